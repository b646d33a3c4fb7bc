"""A cluster with users and roles, and the runner of the scenarios that need one."""
import argparse
import functools
import os
from collections.abc import Callable, Iterable

from harness.api_client import OK, PROTOCOLS, Client
from harness.calls import Caller, Message
from harness.cases import NOT_INSTALLED, run
from harness.certificates import CertificateAuthority
from harness.members import Cluster, wait_until

# Cases count log entries, and the long election timeout keeps a busy machine from adding some.
FLAGS = ["--bcrypt-cost=4", "--election-timeout=3000"]
FOUNDERS = (0, 1, 2)


def password_of(user: str) -> str:
    return f"Pw7-of-{user}-4xQ"


def permission(kind: str, key: bytes, range_end: bytes = b"") -> Message:
    return {"permType": kind, "key": key, "range_end": range_end}


class AuthCluster:
    """Wraps a Cluster. After `start`, `root` is a client at the leader that may do everything."""

    def __init__(self, cluster: Cluster, caller: Caller) -> None:
        self.cluster = cluster
        self.caller = caller
        self.authority: CertificateAuthority | None = None
        self.leader = 0
        self.root_token = ""
        cluster.flags = list(FLAGS)

    @property
    def root(self) -> Client:
        return self.client(self.leader, token=self.root_token)

    @property
    def follower(self) -> int:
        return next(member for member in self.running() if member != self.leader)

    def running(self) -> list[int]:
        return self.cluster.running()

    def client(self, member: int, **fields) -> Client:
        if self.authority:
            fields = {"ca": self.authority.path("ca.pem"), "certificate": self.authority.path("stranger"), **fields}
        return Client(self.caller, self.cluster.client_url(member).partition("://")[2], **fields)

    def clients(self, token: str = "", members: Iterable[int] | None = None) -> list[Client]:
        """Returns a client for each protocol at each of `members`, by default at a follower and at the leader."""
        return [self.client(member, protocol=protocol, token=token)
                for member in members or (self.follower, self.leader) for protocol in PROTOCOLS]

    def use_tls(self, *names: str) -> None:
        """Call it before `start`. It issues certificates with the common names `names`, root and stranger. The members
        present root's, so that a call would succeed if a member made it in its own name. Clients present stranger's,
        which is no user's."""
        self.authority = CertificateAuthority(f"{self.cluster.directory}/ca")
        for name in ("root", "stranger", *names):
            self.authority.issue(name)
        self.cluster.scheme = "https"
        for port in ("", "peer-"):
            self.cluster.flags += [f"--{port}cert-file={self.authority.path('root.pem')}",
                                   f"--{port}key-file={self.authority.path('root.key')}",
                                   f"--{port}trusted-ca-file={self.authority.path('ca.pem')}"]

    def start(self, *flags: str, members: Iterable[int] = FOUNDERS, enable: bool = True) -> None:
        self.cluster.flags += flags
        self.start_members(*members)
        if enable:
            self.enable()

    def start_alone(self, *flags: str, enable: bool = True) -> None:
        self.start(f"--initial-cluster=alpha={self.cluster.peer(0)}", *flags, members=[0], enable=enable)

    def start_members(self, *members: int) -> None:
        for member in members:
            self.cluster.start_member(member)
        for member in members:
            self.wait_until_serving(member)
        self.find_leader()

    def wait_until_serving(self, member: int) -> None:
        wait_until(f"member {member} serves", lambda: self.client(member).verdict("AuthStatus") == OK)

    def restart_all(self) -> None:
        members = self.running()
        self.cluster.kill_all()
        self.start_members(*members)

    def find_leader(self) -> None:
        def is_found() -> bool:
            leaders = [member for member in self.running() if self.client(member).metric("etcd_server_is_leader")]
            self.leader = leaders[0] if leaders else self.leader
            return len(leaders) == 1

        wait_until("one member leads", is_found)

    def member_id(self, member: int) -> str:
        return self.client(member).must("AuthStatus")["header"]["member_id"]

    def enable(self) -> None:
        """Adds the user root and enables authentication."""
        self.root.must("UserAdd", name="root", password=password_of("root"))
        self.root.must("UserGrantRole", user="root", role="root")
        self.enable_again()

    def enable_again(self) -> None:
        self.root.must("AuthEnable")
        self.root_token = self.login("root")
        self.settle()

    def settle(self) -> None:
        """Waits until every running member has applied all changes, for the calls that a member judges by itself."""
        for member in self.running():
            self.client(member, token=self.root_token).must("Range", key=b"any")

    def login(self, user: str) -> str:
        return self.client(self.leader).must("Authenticate", name=user, password=password_of(user))["token"]

    def create_user(self, name: str, *permissions: Message) -> None:
        """The user gets a role of the same name if it has permissions."""
        self.root.must("UserAdd", name=name, password=password_of(name))
        if permissions:
            self.root.must("RoleAdd", name=name)
            self.root.must("UserGrantRole", user=name, role=name)
        for each in permissions:
            self.root.must("RoleGrantPermission", name=name, perm=each)

    def add_user(self, name: str, *permissions: Message) -> str:
        """Creates the user and returns its token."""
        self.create_user(name, *permissions)
        return self.login(name)

    def last_index(self) -> int:
        return int(self.root.must("Status")["raftIndex"])

    def state(self) -> Message:
        """Returns everything that a call can change, except for the length of the Raft log."""
        def ask(method: str, /, **request) -> Message:
            return {name: value for name, value in self.root.must(method, **request).items() if name != "header"}

        everything = self.root.must("Range", key=b"\0", range_end=b"\0")
        return {
            "revision": everything["header"]["revision"], "keys": everything.get("kvs"), "hash": ask("HashKV"),
            "leases": sorted(lease["ID"] for lease in ask("LeaseLeases").get("leases", [])),
            "renewals": self.root.metric("etcd_debugging_lease_renewed_total"),
            "alarms": ask("Alarm"), "members": ask("MemberList"), "leader": ask("Status")["leader"],
            "feature level": self.root.metric("kvstore_feature_level"), "auth": ask("AuthStatus"),
            "users": {name: ask("UserGet", name=name) for name in ask("UserList")["users"]},
            "roles": {name: ask("RoleGet", role=name) for name in ask("RoleList").get("roles", [])}}

    def log_lines(self, member: int, event: str) -> list[str]:
        return [line for line in self.cluster.log(member).splitlines() if event in line]


def run_with_auth(cases: list[Callable[[AuthCluster], None]], description: str, directory: str) -> int:
    """Like cases.run, but each case gets an AuthCluster. The program go-calls must be in kvstore's directory."""
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--kvstore")
    kvstore = parser.parse_known_args()[0].kvstore
    program = os.path.join(os.path.dirname(os.path.abspath(kvstore or "")), "go-calls")
    if kvstore and not os.path.exists(program):
        print("SKIPPED: needs go-calls, which is built with the Debian packages golang-go and golang-etcd-server-dev")
        return NOT_INSTALLED

    def adapted(case: Callable[[AuthCluster], None]) -> Callable[[Cluster], None]:
        @functools.wraps(case)
        def with_caller(cluster: Cluster) -> None:
            caller = Caller(program)
            try:
                case(AuthCluster(cluster, caller))
            finally:
                caller.close()

        return with_caller

    return run([adapted(case) for case in cases], description, directory)

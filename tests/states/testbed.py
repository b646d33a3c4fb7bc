"""A cluster of etcd or kvstore that a test puts into a state, and the requests that it needs for that."""
import base64
import contextlib
import dataclasses
import time
from collections.abc import Iterable

from harness.calls import PATIENCE_SECONDS, Caller, Message, Outcome
from harness.members import Cluster, wait_until

FOUNDERS = (0, 1, 2)
NEWCOMER = 3  # the member that is added later, usually as a learner
SETUP_SECONDS = 40
# etcd refuses to change the members until it has been connected to the others for 5 s, and takes as long to notice that
# a connection has fallen silent.
STEADY_SECONDS = 6.5
FIRST_GROUP = 61000
FLAGS = ["--pre-vote=true", "--bcrypt-cost=4"]  # Pre-vote is kvstore's default, but not etcd's.


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


@dataclasses.dataclass(frozen=True)
class Programs:
    server: str
    older: str | None  # what runs before an upgrade
    calls: str  # go-calls
    # The HTTP statuses of the gRPC codes for which the server's gateway does not follow answers.CODES.
    statuses: dict[str, int] = dataclasses.field(default_factory=dict)


class Testbed(Cluster):
    """Each testbed has a loopback address of its own, so that many can use the same ports at a time. A request that is
    refused or a wait that is in vain raises RuntimeError."""

    def __init__(self, programs: Programs, directory: str, host: str, port: int) -> None:
        super().__init__(programs.server, directory, port, FLAGS)
        self.programs = programs
        self.host = host
        self.processes.append(None)
        self.has_groups = False  # whether each member runs with a group ID of its own, by which a firewall can tell it
        self.skipped_rows: set[str] = set()
        self.ids: dict[int, str] = {}
        self.compacted = 1  # the last revision that was given out to be compacted
        self.cleanup = contextlib.ExitStack()
        self.caller = Caller(programs.calls)

    def close(self) -> None:
        self.cleanup.close()
        for member in self.running():
            self.kill(member)
        self.caller.close()

    def command(self, member: int) -> list[str]:
        wrapper = ["setpriv", f"--regid={FIRST_GROUP + member}", "--keep-groups"] if self.has_groups else []
        return [*wrapper, self.program]

    def next_compaction(self, step: int = 1) -> int:
        self.compacted += step
        return self.compacted

    def send(self, member: int, method: str, request: Message) -> int:
        """Starts a call. `method` is of gRPC, in the package etcdserverpb unless it names another, or it is a path of
        the gateway, which costs go-calls less CPU time for large requests."""
        if method.startswith("/"):
            return self.caller.start(endpoint=self.client(member), requests=[request], path=method)
        return self.caller.start(endpoint=self.client(member), requests=[request],
                                 method=method if "." in method else f"etcdserverpb.{method}")

    def attempt(self, member: int, method: str, request: Message, seconds: float = PATIENCE_SECONDS) -> Outcome:
        return self.caller.finish(self.send(member, method, request), time.monotonic() + seconds)

    def must(self, member: int, method: str, request: Message) -> Message:
        return self.must_all(member, method, [request])[0]

    def must_all(self, member: int, method: str, requests: Iterable[Message]) -> list[Message]:
        """Sends the requests at the same time, and returns their responses."""
        calls = [self.send(member, method, request) for request in requests]
        deadline = time.monotonic() + SETUP_SECONDS
        outcomes = [self.caller.finish(call, deadline) for call in calls]
        for outcome in outcomes:
            if not outcome.messages:
                raise RuntimeError(f"{method} at {self.names[member]}: {outcome}")
        return [outcome.messages[0] for outcome in outcomes]

    def page_status(self, member: int, path: str) -> int:
        """The HTTP status, or 0 if none came."""
        call = self.caller.start(endpoint=self.client(member), path=path)
        ending = self.caller.finish(call, time.monotonic() + PATIENCE_SECONDS).ending
        return ending.http if ending else 0

    def status(self, member: int) -> Message:
        """Empty if the member does not answer."""
        return next(iter(self.attempt(member, "Maintenance/Status", {}, 3).messages), {})

    def wait_until_serving(self, members: Iterable[int]) -> None:
        for member in members:
            wait_until(f"{self.names[member]} serves", lambda: bool(self.status(member).get("leader")), SETUP_SECONDS)
            self.ids[member] = self.status(member)["header"]["member_id"]

    def wait_until_leaderless(self, member: int) -> None:
        wait_until(f"{self.names[member]} knows no leader", lambda: "leader" not in (self.status(member) or ["leader"]))

    def wait_for_leader(self, voters: Iterable[int]) -> int:
        """Returns the one of `voters` that all of them take for the leader."""
        by_id = {self.ids[member]: member for member in voters}
        named: set[str | None] = set()

        def agree() -> bool:
            named.clear()
            named.update(self.status(member).get("leader") for member in by_id.values())
            return len(named) == 1 and named <= by_id.keys()

        wait_until(f"one of {', '.join(self.names[member] for member in by_id.values())} leads", agree)
        return by_id[named.pop()]

    def make_leader(self, member: int, voters: Iterable[int]) -> None:
        """Moves the leadership from another of `voters` to `member`, unless it leads already."""
        def leads() -> bool:
            leader = self.wait_for_leader(voters)
            if leader != member:
                self.attempt(leader, "Maintenance/MoveLeader", {"targetID": self.ids[member]})
            return leader == member

        wait_until(f"{self.names[member]} leads", leads)

    def found(self, founders: Iterable[int] = FOUNDERS) -> None:
        """Starts the founders; member 0 leads afterwards."""
        for member in founders:
            self.start_member(member)
        self.wait_until_serving(founders)
        self.make_leader(0, founders)

    def add_newcomer(self, *, is_learner: bool) -> None:
        request = {"peerURLs": [self.peer(NEWCOMER)], "isLearner": is_learner}
        wait_until("a member is added", lambda: bool(self.attempt(0, "Cluster/MemberAdd", request).messages))
        self.names.append("delta")
        for member in FOUNDERS:  # the newcomer may ask any of them who the members are
            self.must(member, "KV/Range", {"key": encoded("any")})

    def start_newcomer(self) -> None:
        self.start_member(NEWCOMER, initial_cluster_state="existing")
        self.wait_until_serving([NEWCOMER])

    def restart(self, member: int) -> None:
        self.terminate(member)
        self.start_member(member)
        self.wait_until_serving([member])

    def wait_until_applied(self) -> None:
        """Waits until each member that runs holds what member 0 holds now."""
        def revision(member: int) -> int:
            return int(self.status(member).get("header", {}).get("revision", 0))

        newest = int(self.must(0, "KV/Put", {"key": encoded("barrier")})["header"]["revision"])
        wait_until("all members have caught up", lambda: all(revision(member) >= newest for member in self.running()))

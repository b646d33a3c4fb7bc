"""The rows of the table: one line for each way in which a method or a page is asked."""
import dataclasses
import enum
from collections.abc import Callable

from harness.calls import Message
from testbed import NEWCOMER, Testbed, encoded

KV = "etcdserverpb.KV/"
WATCH = "etcdserverpb.Watch/Watch"
LEASES = "etcdserverpb.Lease/"
CLUSTER = "etcdserverpb.Cluster/"
MAINTENANCE = "etcdserverpb.Maintenance/"
AUTH = "etcdserverpb.Auth/"
LOCK = "v3lockpb.Lock/"
ELECTION = "v3electionpb.Election/"
HEALTH = "grpc.health.v1.Health/"

PROTOCOLS = ("gRPC", "JSON")
LEASE, OTHER_LEASE = "1", "2"  # live throughout
TTL = 900
NO_SUCH_ID = "99"
VALUE = encoded("value")
SPARE_REVISIONS = 16  # for the row Compact, which takes one for each client


class Client:
    """What asks one member by one protocol. It has keys and leases of its own, so that all clients can ask at a time."""

    def __init__(self, bed: Testbed, member: int, protocol: str) -> None:
        self.bed = bed
        self.member = member
        self.protocol = protocol
        self.number = len(PROTOCOLS) * member + PROTOCOLS.index(protocol)
        self.prefix = f"client{self.number}/"
        self.account = self.prefix + "account"  # the name of its user and of its role
        self.new_lease = str(100 + self.number)
        self.old_lease = str(200 + self.number)
        self.revision = 0  # at which its keys were written
        self.held: dict[str, Message] = {}  # the responses by which it got a lock or won an election, by name
        self.added = NO_SUCH_ID  # the member that it has added
        self.successor = NO_SUCH_ID  # a voter that can take the leadership

    def key(self, name: str) -> str:
        return encoded(self.prefix + name)

    def range(self, name: str) -> Message:
        return {"key": self.key(name + "/"), "range_end": self.key(name + "0")}

    def watch(self, name: str, start_revision: int = 0) -> Message:
        return {"create_request": {"key": self.key(name), "start_revision": start_revision, "prev_kv": True}}

    def txn(self, operation: str, name: str) -> Message:
        return {"compare": [{"key": self.key("read/a"), "target": "VALUE", "value": VALUE}],
                "success": [{operation: {"key": self.key(name)}}]}

    def claim(self, name: str, lease: str = LEASE) -> Message:
        return {"name": self.key(name), "lease": lease}

    def permission(self) -> Message:
        return {"name": self.account, "perm": {"permType": "WRITE", **self.range("read")}}

    def alarm(self, action: str) -> Message:
        return {"action": action, "alarm": "NOSPACE", "memberID": self.bed.ids[self.member]}

    def unused_url(self, which: int) -> list[str]:
        """A peer URL on the testbed's own network at which no member runs."""
        network = self.bed.host.rpartition(".")[0]
        return [self.bed.peer(NEWCOMER).replace(self.bed.host, f"{network}.{10 + 2 * self.number + which}")]


def prepare(bed: Testbed, clients: list[Client]) -> None:
    """Writes what the rows read, change and delete."""
    bed.must_all(0, "KV/Put", [{"key": encoded("spare")}] * SPARE_REVISIONS)
    leases = [LEASE, OTHER_LEASE, *(client.old_lease for client in clients)]
    bed.must_all(0, "Lease/LeaseGrant", ({"ID": lease, "TTL": TTL} for lease in leases))
    for client in clients:
        puts = [{"key": client.key(name), "value": VALUE} for name in ("read/a", "read/b", "put", "deleted")]
        puts.append({"key": client.key("leased"), "lease": client.old_lease})
        written = bed.must(0, "KV/Txn", {"success": [{"request_put": put} for put in puts]})
        client.revision = int(written["header"]["revision"])
    for method, name in ((LOCK + "Lock", "held"), (ELECTION + "Campaign", "won"), (ELECTION + "Campaign", "proclaimed"),
                         (ELECTION + "Campaign", "resigned")):
        for client, response in zip(clients, bed.must_all(0, method, [client.claim(name) for client in clients])):
            client.held[name] = response
    bed.wait_until_applied()


class When(enum.Enum):
    BEFORE = "the stream is opened before the state begins"
    TOGETHER = "at the same time as all other such rows"
    IN_TURN = "afterwards and one at a time, since the call changes what other calls answer"


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    method: str | None  # of gRPC
    path: str | None  # of HTTP
    request: Callable[[Client], Message | list[Message]] | None = None  # None for a page
    when: When = When.TOGETHER
    messages: int | None = None  # how many are awaited of a stream

    @property
    def requires_leader(self) -> bool:
        return self.name.endswith("!")

    def is_asked_by(self, protocol: str) -> bool:
        return (self.method if protocol == "gRPC" else self.path) is not None


BEFORE, IN_TURN = When.BEFORE, When.IN_TURN

# A name that ends with ! requires a leader. The streams that are opened before the state see what other rows change.
ROWS = [
    Row("Range", KV + "Range", "/v3/kv/range", lambda c: c.range("read")),
    Row("RangeStream", KV + "RangeStream", None, lambda c: c.range("read")),
    Row("Range!", KV + "Range", "/v3/kv/range", lambda c: c.range("read")),
    Row("Range.serializable", KV + "Range", "/v3/kv/range", lambda c: {**c.range("read"), "serializable": True}),
    Row("Put", KV + "Put", "/v3/kv/put", lambda c: {"key": c.key("put"), "prev_kv": True}),
    Row("Put!", KV + "Put", "/v3/kv/put", lambda c: {"key": c.key("new")}),
    Row("Put.leased", KV + "Put", "/v3/kv/put", lambda c: {"key": c.key("service"), "lease": OTHER_LEASE}),
    Row("DeleteRange", KV + "DeleteRange", "/v3/kv/deleterange", lambda c: {"key": c.key("deleted"), "prev_kv": True}),
    Row("Txn.write", KV + "Txn", "/v3/kv/txn", lambda c: c.txn("request_put", "txn")),
    Row("Txn.read", KV + "Txn", "/v3/kv/txn", lambda c: c.txn("request_range", "read/b")),
    Row("Compact", KV + "Compact", "/v3/kv/compaction", lambda c: {"revision": c.bed.next_compaction()}, IN_TURN),

    Row("Watch.history", WATCH, "/v3/watch", lambda c: c.watch("read/a", c.revision), messages=2),
    Row("Watch.history!", WATCH, "/v3/watch", lambda c: c.watch("read/a", c.revision), messages=2),
    Row("Watch.open", WATCH, "/v3/watch", lambda c: c.watch("deleted"), BEFORE, messages=2),
    Row("Watch.open!", WATCH, "/v3/watch", lambda c: c.watch("leased"), BEFORE, messages=2),

    Row("LeaseGrant", LEASES + "LeaseGrant", "/v3/lease/grant", lambda c: {"ID": c.new_lease, "TTL": TTL}),
    Row("LeaseRevoke", LEASES + "LeaseRevoke", "/v3/lease/revoke", lambda c: {"ID": c.old_lease}),
    Row("LeaseRevoke.unknown", LEASES + "LeaseRevoke", "/v3/lease/revoke", lambda c: {"ID": NO_SUCH_ID}),
    Row("LeaseKeepAlive", LEASES + "LeaseKeepAlive", "/v3/lease/keepalive", lambda c: {"ID": LEASE}, messages=1),
    Row("LeaseKeepAlive!", LEASES + "LeaseKeepAlive", "/v3/lease/keepalive", lambda c: {"ID": LEASE}, messages=1),
    Row("LeaseTimeToLive", LEASES + "LeaseTimeToLive", "/v3/lease/timetolive", lambda c: {"ID": LEASE}),
    Row("LeaseLeases", LEASES + "LeaseLeases", "/v3/lease/leases", lambda c: {}),

    Row("Lock", LOCK + "Lock", "/v3/lock/lock", lambda c: c.claim("free")),
    Row("Lock.held", LOCK + "Lock", "/v3/lock/lock", lambda c: c.claim("held", OTHER_LEASE)),
    Row("Unlock", LOCK + "Unlock", "/v3/lock/unlock", lambda c: {"key": c.held["held"]["key"]}),
    Row("Campaign", ELECTION + "Campaign", "/v3/election/campaign", lambda c: {**c.claim("vacant"), "value": VALUE}),
    Row("Proclaim", ELECTION + "Proclaim", "/v3/election/proclaim", lambda c: {"leader": c.held["proclaimed"]["leader"], "value": VALUE}),
    Row("Leader", ELECTION + "Leader", "/v3/election/leader", lambda c: {"name": c.key("won")}),
    Row("Observe", ELECTION + "Observe", "/v3/election/observe", lambda c: {"name": c.key("won")}, messages=1),
    Row("Observe.open!", ELECTION + "Observe", "/v3/election/observe", lambda c: {"name": c.key("proclaimed")}, BEFORE, 2),
    Row("Resign", ELECTION + "Resign", "/v3/election/resign", lambda c: {"leader": c.held["resigned"]["leader"]}),

    Row("MemberList", CLUSTER + "MemberList", "/v3/cluster/member/list", lambda c: {}),
    # The checks for a new voter come before the one of its URL, which is taken: a voter that never starts would stay.
    Row("MemberAdd.voter", CLUSTER + "MemberAdd", "/v3/cluster/member/add", lambda c: {"peerURLs": [c.bed.peer(0)]}, IN_TURN),
    Row("MemberAdd.learner", CLUSTER + "MemberAdd", "/v3/cluster/member/add", lambda c: {"peerURLs": c.unused_url(0), "isLearner": True}, IN_TURN),
    Row("MemberPromote", CLUSTER + "MemberPromote", "/v3/cluster/member/promote", lambda c: {"ID": c.added}, IN_TURN),
    Row("MemberUpdate", CLUSTER + "MemberUpdate", "/v3/cluster/member/update", lambda c: {"ID": c.added, "peerURLs": c.unused_url(1)}, IN_TURN),
    Row("MemberRemove", CLUSTER + "MemberRemove", "/v3/cluster/member/remove", lambda c: {"ID": c.added}, IN_TURN),

    Row("Status", MAINTENANCE + "Status", "/v3/maintenance/status", lambda c: {}),
    Row("Hash", MAINTENANCE + "Hash", "/v3/maintenance/hash", lambda c: {}),
    Row("HashKV", MAINTENANCE + "HashKV", "/v3/maintenance/hashkv", lambda c: {"revision": c.revision}),
    Row("Alarm.get", MAINTENANCE + "Alarm", "/v3/maintenance/alarm", lambda c: {"action": "GET"}),
    Row("Alarm.raise", MAINTENANCE + "Alarm", "/v3/maintenance/alarm", lambda c: c.alarm("ACTIVATE"), IN_TURN),
    Row("Alarm.disarm", MAINTENANCE + "Alarm", "/v3/maintenance/alarm", lambda c: c.alarm("DEACTIVATE"), IN_TURN),
    Row("Defragment", MAINTENANCE + "Defragment", "/v3/maintenance/defragment", lambda c: {}, IN_TURN),
    Row("MoveLeader", MAINTENANCE + "MoveLeader", "/v3/maintenance/transfer-leadership", lambda c: {"targetID": c.successor}, IN_TURN),
    Row("Downgrade", MAINTENANCE + "Downgrade", "/v3/maintenance/downgrade", lambda c: {"action": 0, "version": "3.4"}),  # VALIDATE
    Row("Snapshot", MAINTENANCE + "Snapshot", "/v3/maintenance/snapshot", lambda c: {}, IN_TURN, messages=1),

    Row("Authenticate", AUTH + "Authenticate", "/v3/auth/authenticate", lambda c: {"name": "user", "password": "word"}),
    Row("AuthStatus", AUTH + "AuthStatus", "/v3/auth/status", lambda c: {}),
    # Authentication stays off, since there is no user root. A client's user and role exist only during its turn.
    Row("AuthEnable", AUTH + "AuthEnable", "/v3/auth/enable", lambda c: {}, IN_TURN),
    Row("AuthDisable", AUTH + "AuthDisable", "/v3/auth/disable", lambda c: {}, IN_TURN),
    Row("UserAdd", AUTH + "UserAdd", "/v3/auth/user/add", lambda c: {"name": c.account, "password": "word"}, IN_TURN),
    Row("UserChangePassword", AUTH + "UserChangePassword", "/v3/auth/user/changepw", lambda c: {"name": c.account, "password": "other"}, IN_TURN),
    Row("RoleAdd", AUTH + "RoleAdd", "/v3/auth/role/add", lambda c: {"name": c.account}, IN_TURN),
    Row("RoleGrantPermission", AUTH + "RoleGrantPermission", "/v3/auth/role/grant", lambda c: c.permission(), IN_TURN),
    Row("UserGrantRole", AUTH + "UserGrantRole", "/v3/auth/user/grant", lambda c: {"user": c.account, "role": c.account}, IN_TURN),
    Row("UserGet", AUTH + "UserGet", "/v3/auth/user/get", lambda c: {"name": c.account}, IN_TURN),
    Row("UserList", AUTH + "UserList", "/v3/auth/user/list", lambda c: {}, IN_TURN),
    Row("RoleGet", AUTH + "RoleGet", "/v3/auth/role/get", lambda c: {"role": c.account}, IN_TURN),
    Row("RoleList", AUTH + "RoleList", "/v3/auth/role/list", lambda c: {}, IN_TURN),
    Row("UserRevokeRole", AUTH + "UserRevokeRole", "/v3/auth/user/revoke", lambda c: {"name": c.account, "role": c.account}, IN_TURN),
    Row("RoleRevokePermission", AUTH + "RoleRevokePermission", "/v3/auth/role/revoke", lambda c: {"role": c.account, **c.range("read")}, IN_TURN),
    Row("UserDelete", AUTH + "UserDelete", "/v3/auth/user/delete", lambda c: {"name": c.account}, IN_TURN),
    Row("RoleDelete", AUTH + "RoleDelete", "/v3/auth/role/delete", lambda c: {"role": c.account}, IN_TURN),

    Row("Health.Check", HEALTH + "Check", None, lambda c: {}),
    Row("Health.Watch", HEALTH + "Watch", None, lambda c: {}, messages=1),

    Row("/health", None, "/health"),
    Row("/readyz", None, "/readyz"),
    Row("/livez", None, "/livez"),
    Row("/version", None, "/version"),
    Row("/metrics", None, "/metrics"),
]

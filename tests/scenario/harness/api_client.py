"""A client that calls one member by gRPC or JSON with an identity, and the errors that it can expect."""
import dataclasses
import re
import time
from typing import NamedTuple

from harness.calls import Caller, Message, Outcome
from harness.cases import Failed
from harness.protos import declared_methods

PATIENCE_SECONDS = 30
PROTOCOLS = ("gRPC", "JSON")

# Tests name a method without its service.
METHODS = {method.partition("/")[2]: method for method in declared_methods()} | {
    "HealthCheck": "grpc.health.v1.Health/Check", "HealthWatch": "grpc.health.v1.Health/Watch"}
ONLY_GRPC = {"RangeStream"}  # etcd's gateway has no path for it
PATHS = {
    "Range": "kv/range", "Put": "kv/put", "DeleteRange": "kv/deleterange", "Txn": "kv/txn", "Compact": "kv/compaction",
    "Watch": "watch", "LeaseGrant": "lease/grant", "LeaseRevoke": "lease/revoke", "LeaseKeepAlive": "lease/keepalive",
    "LeaseTimeToLive": "lease/timetolive", "LeaseLeases": "lease/leases", "Lock": "lock/lock", "Unlock": "lock/unlock",
    "Campaign": "election/campaign", "Proclaim": "election/proclaim", "Leader": "election/leader",
    "Observe": "election/observe", "Resign": "election/resign", "MemberAdd": "cluster/member/add",
    "MemberRemove": "cluster/member/remove", "MemberUpdate": "cluster/member/update", "MemberList": "cluster/member/list",
    "MemberPromote": "cluster/member/promote", "Alarm": "maintenance/alarm", "Status": "maintenance/status",
    "Defragment": "maintenance/defragment", "Hash": "maintenance/hash", "HashKV": "maintenance/hashkv",
    "Snapshot": "maintenance/snapshot", "MoveLeader": "maintenance/transfer-leadership",
    "Downgrade": "maintenance/downgrade", "AuthEnable": "auth/enable", "AuthDisable": "auth/disable",
    "AuthStatus": "auth/status", "Authenticate": "auth/authenticate", "UserAdd": "auth/user/add",
    "UserGet": "auth/user/get", "UserList": "auth/user/list", "UserDelete": "auth/user/delete",
    "UserChangePassword": "auth/user/changepw", "UserGrantRole": "auth/user/grant", "UserRevokeRole": "auth/user/revoke",
    "RoleAdd": "auth/role/add", "RoleGet": "auth/role/get", "RoleList": "auth/role/list", "RoleDelete": "auth/role/delete",
    "RoleGrantPermission": "auth/role/grant", "RoleRevokePermission": "auth/role/revoke"}

UNKNOWN, INVALID_ARGUMENT, NOT_FOUND, PERMISSION_DENIED, RESOURCE_EXHAUSTED = 2, 3, 5, 7, 8
FAILED_PRECONDITION, OUT_OF_RANGE, UNIMPLEMENTED, UNAVAILABLE, UNAUTHENTICATED = 9, 11, 12, 14, 16
HTTP_STATUSES = {UNKNOWN: 500, INVALID_ARGUMENT: 400, NOT_FOUND: 404, PERMISSION_DENIED: 403, RESOURCE_EXHAUSTED: 429,
                 FAILED_PRECONDITION: 412, OUT_OF_RANGE: 400, UNIMPLEMENTED: 501, UNAVAILABLE: 503, UNAUTHENTICATED: 401}
WATCH_CODES = {"InvalidArgument": INVALID_ARGUMENT, "PermissionDenied": PERMISSION_DENIED, "Unauthenticated": UNAUTHENTICATED}


class Verdict(NamedTuple):
    code: int
    text: str


def error(code: int, text: str) -> Verdict:
    return Verdict(code, f"etcdserver: {text}")


OK = Verdict(0, "")
NO_ANSWER = Verdict(-1, "no answer in time")
NO_IDENTITY = error(INVALID_ARGUMENT, "user name is empty")
DENIED = error(PERMISSION_DENIED, "permission denied")
INVALID_TOKEN = error(UNAUTHENTICATED, "invalid auth token")
OLD_TOKEN = error(INVALID_ARGUMENT, "revision of auth store is old")
LOGIN_FAILED = error(INVALID_ARGUMENT, "authentication failed, invalid user ID or password")
TOO_MANY_LOGINS = error(RESOURCE_EXHAUSTED, "too many requests")


def verdict_of(outcome: Outcome) -> Verdict:
    """Judges a call by its last message, or by its end if it has none. A refused watcher counts as its error."""
    if not outcome.messages:
        if outcome.ending is None:
            return NO_ANSWER
        code, text, http = dataclasses.astuple(outcome.ending)
        return Verdict(code, text if http in (0, HTTP_STATUSES.get(code)) else f"{text} (HTTP {http})")
    last = outcome.messages[-1]
    if not last.get("canceled"):
        return OK
    reason = re.fullmatch(r"rpc error: code = (\w+) desc = (.*)", last.get("cancel_reason", ""))
    if reason and last.get("created") and last.get("watch_id") == "-1":
        return Verdict(WATCH_CODES.get(reason[1], UNKNOWN), reason[2])
    return Verdict(UNKNOWN, f"a watcher was cancelled in an unusual form: {last}")


def expect_equal(what: object, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failed(f"{what}: found {found}, expected {wanted}")


def prefix(name: bytes) -> Message:
    """The range of all keys that begin with `name`."""
    return {"key": name, "range_end": name[:-1] + bytes([name[-1] + 1])}


@dataclasses.dataclass(frozen=True)
class Client:
    """Immutable. A request is given as keyword arguments, with values of the type bytes for fields of that type."""

    caller: Caller
    endpoint: str
    protocol: str = "gRPC"
    token: str = ""
    source: str = ""  # the client's own IP address
    ca: str = ""  # enables TLS
    certificate: str = ""  # the path without .pem and .key
    headers: tuple[tuple[str, str], ...] = ()

    def __str__(self) -> str:
        identity = "a token" if self.token else self.certificate.rpartition("/")[2] or "no identity"
        return f"by {self.protocol} at {self.endpoint} with {identity}"

    def but(self, **changes) -> "Client":
        return dataclasses.replace(self, **changes)

    def _start(self, **order) -> int:
        headers = dict(self.headers)
        if self.token:
            headers["token" if "method" in order else "Authorization"] = self.token
        return self.caller.start(endpoint=self.endpoint, source=self.source, ca=self.ca, certificate=self.certificate,
                                 headers=headers, **order)

    def start(self, method: str, /, **request) -> int:
        target = {"method": METHODS[method]} if self.protocol == "gRPC" or method in ONLY_GRPC else {"path": f"/v3/{PATHS[method]}"}
        return self._start(requests=[request], **target)

    def wait(self, call: int, messages: int | None = 1) -> Outcome:
        """Waits for so many messages, or with None for the call's end. The call stays open."""
        return self.caller.wait(call, time.monotonic() + PATIENCE_SECONDS, messages)

    def finish(self, call: int, messages: int | None = 1) -> Outcome:
        return self.caller.finish(call, time.monotonic() + PATIENCE_SECONDS, messages)

    def call(self, method: str, /, **request) -> Outcome:
        return self.finish(self.start(method, **request))

    def verdict(self, method: str, /, **request) -> Verdict:
        return verdict_of(self.call(method, **request))

    def expect(self, wanted: Verdict, method: str, /, **request) -> Outcome:
        outcome = self.call(method, **request)
        if METHODS[method].startswith(("v3lockpb", "v3electionpb")) and wanted != OK:
            wanted = wanted._replace(code=UNKNOWN)  # etcd's Lock and Election services keep only the text of an error
        expect_equal(f"{method} {str(request)[:400]} {self}", verdict_of(outcome), wanted)
        return outcome

    def must(self, method: str, /, **request) -> Message:
        """Returns the first response."""
        return self.expect(OK, method, **request).messages[0]

    def open(self, method: str, /, **request) -> int:
        """Opens a stream and waits for its first message, which must not be a refusal."""
        call = self.start(method, **request)
        expect_equal(f"{method} {request} {self}", verdict_of(self.wait(call)), OK)
        return call

    def get(self, path: str) -> tuple[int, str]:
        """Returns the HTTP status and the body. Status 0 means that no response came."""
        ending = self.finish(self._start(path=path)).ending
        return (ending.http, ending.text) if ending else (0, NO_ANSWER.text)

    def metric(self, series: str) -> float:
        found = re.search(rf"^{re.escape(series)} (\S+)$", self.get("/metrics")[1], re.MULTILINE)
        if not found:
            raise Failed(f"/metrics at {self.endpoint} lacks {series}")
        return float(found[1])

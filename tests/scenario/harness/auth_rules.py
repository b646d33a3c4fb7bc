"""The table of what each method requires of its caller, with a request that would take effect if it were let through."""
import dataclasses
import enum

from harness.api_client import FAILED_PRECONDITION, OK, prefix
from harness.auth_cluster import AuthCluster, password_of, permission
from harness.calls import Message

LEASE, SPARE_LEASE = 7, 8  # keys are attached to both


class Needs(enum.Enum):
    NOTHING = "the method ignores the caller's identity"
    VALID_TOKEN = "a caller without an identity gets a reduced answer"
    USER = "any user may call it"
    RIGHTS = "the caller needs permissions on the request's keys"
    LEASE_RULE = "like RIGHTS, but only the state machine can decide, so a refusal may cost a log entry"
    ROOT = "the caller needs the role root"


@dataclasses.dataclass(frozen=True)
class Rule:
    method: str
    needs: Needs
    request: Message = dataclasses.field(default_factory=dict)
    code_for_root: int = OK.code


def prepare_rules(auth: AuthCluster) -> list[Rule]:
    """Creates what the requests refer to. Root can send them in the order of the list. Needs --max-learners=2."""
    root = auth.root
    for lease in (LEASE, SPARE_LEASE):
        root.must("LeaseGrant", ID=lease, TTL=3600)
        root.must("Put", key=b"data/%d" % lease, value=b"value", lease=lease)
    return [*_key_rules(), *_lease_rules(), *_lock_rules(auth), *_auth_rules(auth), *_cluster_rules(auth),
            Rule("AuthDisable", Needs.ROOT)]


def _key_rules() -> list[Rule]:
    key = {"key": b"data/7"}
    return [
        Rule("RangeStream", Needs.RIGHTS, key),
        Rule("RangeStream", Needs.RIGHTS, {**prefix(b"data/"), "serializable": True}),
        Rule("Range", Needs.RIGHTS, key),
        Rule("Range", Needs.RIGHTS, {**key, "serializable": True}),
        Rule("Range", Needs.RIGHTS, {**prefix(b"data/"), "count_only": True}),
        Rule("Watch", Needs.RIGHTS, {"create_request": {**key, "start_revision": 1}}),
        Rule("Put", Needs.RIGHTS, {"key": b"data/new"}),
        Rule("Txn", Needs.RIGHTS, {"success": [{"request_put": {"key": b"data/new"}}]}),
        Rule("Txn", Needs.RIGHTS, {"success": [{"request_range": key}]}),
        Rule("Txn", Needs.RIGHTS, {"success": [{"request_range": {**key, "serializable": True}}]}),
        Rule("DeleteRange", Needs.RIGHTS, key),
        Rule("Compact", Needs.ROOT, {"revision": 2}),
    ]


def _lease_rules() -> list[Rule]:
    return [
        Rule("LeaseGrant", Needs.USER, {"TTL": 3600}),
        Rule("LeaseTimeToLive", Needs.USER, {"ID": SPARE_LEASE}),
        Rule("LeaseTimeToLive", Needs.RIGHTS, {"ID": SPARE_LEASE, "keys": True}),
        Rule("LeaseLeases", Needs.RIGHTS),
        Rule("LeaseKeepAlive", Needs.RIGHTS, {"ID": SPARE_LEASE}),
        Rule("LeaseRevoke", Needs.LEASE_RULE, {"ID": SPARE_LEASE}),
    ]


def _lock_rules(auth: AuthCluster) -> list[Rule]:
    held = auth.root.must("Lock", name=b"held", lease=LEASE)["key"]
    leader = auth.root.must("Campaign", name=b"won", lease=LEASE, value=b"value")["leader"]
    return [
        Rule("Lock", Needs.RIGHTS, {"name": b"free", "lease": LEASE}),
        Rule("Lock", Needs.RIGHTS, {"name": b"without-a-lease"}),  # for which the server grants one
        Rule("Unlock", Needs.RIGHTS, {"key": held}),
        Rule("Campaign", Needs.RIGHTS, {"name": b"vacant", "lease": LEASE}),
        Rule("Campaign", Needs.RIGHTS, {"name": b"vacant-without-a-lease"}),
        Rule("Proclaim", Needs.RIGHTS, {"leader": leader, "value": b"other"}),
        Rule("Leader", Needs.RIGHTS, {"name": b"won"}),
        Rule("Observe", Needs.RIGHTS, {"name": b"won"}),
        Rule("Resign", Needs.RIGHTS, {"leader": leader}),
    ]


def _auth_rules(auth: AuthCluster) -> list[Rule]:
    auth.create_user("other", permission("READ", b"data/7"))
    return [
        Rule("AuthStatus", Needs.NOTHING),
        Rule("Authenticate", Needs.NOTHING, {"name": "other", "password": password_of("other")}),
        Rule("AuthEnable", Needs.ROOT),
        Rule("UserAdd", Needs.ROOT, {"name": "new", "password": "new"}),
        Rule("UserGet", Needs.ROOT, {"name": "other"}),
        Rule("UserList", Needs.ROOT),
        Rule("UserChangePassword", Needs.ROOT, {"name": "other", "password": "new"}),
        Rule("UserGrantRole", Needs.ROOT, {"user": "other", "role": "root"}),
        Rule("UserRevokeRole", Needs.ROOT, {"name": "other", "role": "other"}),
        Rule("UserDelete", Needs.ROOT, {"name": "other"}),
        Rule("RoleAdd", Needs.ROOT, {"name": "new"}),
        Rule("RoleGet", Needs.ROOT, {"role": "other"}),
        Rule("RoleList", Needs.ROOT),
        Rule("RoleGrantPermission", Needs.ROOT, {"name": "other", "perm": permission("WRITE", b"data/8")}),
        Rule("RoleRevokePermission", Needs.ROOT, {"role": "other", "key": b"data/7"}),
        Rule("RoleDelete", Needs.ROOT, {"role": "other"}),
    ]


def _cluster_rules(auth: AuthCluster) -> list[Rule]:
    def unused_url(number: int) -> list[str]:
        return [auth.cluster.peer(3).replace("127.0.0.1", f"127.0.0.{number}")]

    learner = auth.root.must("MemberAdd", peerURLs=unused_url(1), isLearner=True)["member"]["ID"]
    follower = auth.member_id(auth.follower)
    raised = {"alarm": "NOSPACE", "memberID": follower}
    return [
        Rule("MemberList", Needs.VALID_TOKEN),
        Rule("MemberList", Needs.VALID_TOKEN, {"linearizable": True}),
        Rule("MemberAdd", Needs.ROOT, {"peerURLs": unused_url(2), "isLearner": True}),
        Rule("MemberUpdate", Needs.ROOT, {"ID": learner, "peerURLs": unused_url(3)}),
        Rule("MemberPromote", Needs.ROOT, {"ID": learner}, FAILED_PRECONDITION),  # the learner has not started
        Rule("MemberRemove", Needs.ROOT, {"ID": learner}),
        Rule("Status", Needs.USER),
        Rule("Alarm", Needs.USER, {"action": "GET"}),
        Rule("Alarm", Needs.ROOT, {"action": "ACTIVATE", **raised}),
        Rule("Alarm", Needs.ROOT, {"action": "DEACTIVATE", **raised}),
        Rule("Defragment", Needs.ROOT),
        Rule("Hash", Needs.ROOT),
        Rule("HashKV", Needs.ROOT),
        Rule("Snapshot", Needs.ROOT),
        Rule("Downgrade", Needs.ROOT, {"action": 0, "version": "3.4"}, FAILED_PRECONDITION),  # VALIDATE
        Rule("Downgrade", Needs.ROOT, {"action": 1, "version": "3.4"}, FAILED_PRECONDITION),  # ENABLE
        Rule("Downgrade", Needs.ROOT, {"action": 2}, FAILED_PRECONDITION),  # CANCEL
        Rule("MoveLeader", Needs.ROOT, {"targetID": follower}),
    ]

"""Generated histories of keys, leases and users, and a record of everything that clients can read of them."""
import itertools
import random

from harness.api_client import OK, OUT_OF_RANGE, Client, error, prefix, verdict_of
from harness.calls import Message
from harness.cases import Failed

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
COMPACTED = error(OUT_OF_RANGE, "mvcc: required revision has been compacted")
KEYS = [f"{folder}/{number}".encode() for folder in "abc" for number in range(6)] + [b"\0", b"\0\xff", b"a", b"\xff" * 3]
# kvstore keeps values from 1 KiB on in value files, and bbolt needs overflow pages for those above 4 KiB.
VALUE_SIZES = [0, 1, 10, 10, 10, 100, 100, 1023, 1024, 4000, 4100, 20_000]
# kvstore carries out a deletion of more than 1 MiB in the background.
BULK_KEYS, BULK_VALUE_BYTES = 100, 11_000
USERS = ["alice", "bob", "carol"]
ROLES = ["readers", "writers", "auditors"]


def password_of(user: str) -> str:
    return f"{user}pw"


def as_root(client: Client) -> Client:
    """Logs in if authentication is enabled."""
    login = client.call("Authenticate", name="root", password=password_of("root"))
    return client.but(token=login.messages[0]["token"]) if login.messages else client


def revision_of(client: Client) -> int:
    return int(client.must("Range", key=b"any")["header"]["revision"])


def lease_ids(client: Client) -> list[int]:
    return sorted(int(lease["ID"]) for lease in client.must("LeaseLeases").get("leases", []))


def oldest_revision(client: Client) -> int:
    """Returns the lowest revision that is not compacted."""
    low, high = 1, revision_of(client)
    while low < high:
        middle = (low + high) // 2
        low, high = (middle + 1, high) if client.verdict("Range", key=b"any", revision=middle) == COMPACTED else (low, middle)
    return low


class History:
    """Sends random requests. It remembers nothing about the store, so that it can continue on a restored cluster."""

    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)

    def begin(self, client: Client, with_auth: bool, is_large: bool) -> None:
        """Fills an empty store. A large history has a long key with a large value, and two large deletions. The first is
        near the last compaction. The second is the newest revision."""
        self.write(client, 30)
        self.compact(client)
        self.write(client, 10)
        if is_large:
            self._write_and_delete_many(client)
        self.write(client, 10)
        self.compact(client)
        self.write(client, 20)
        self._add_users(client)
        if with_auth:
            client.must("AuthEnable")
        if is_large:
            root = as_root(client)
            root.must("Put", key=b"long/" + b"k" * 40_000, value=self._random.randbytes(300_000))
            root.must("DeleteRange", **prefix(b"long/"))
            self._write_and_delete_many(root)

    def write(self, client: Client, requests: int) -> None:
        for _ in range(requests):
            leases = lease_ids(client)
            kind = self._random.choices(["put", "delete", "transaction", "grant", "revoke"], [8, 2, 5, 2, 1])[0]
            if kind == "grant":
                client.must("LeaseGrant", ID=self._random.randrange(-1 << 62, 1 << 62), TTL=self._random.randrange(3600, 7200))
            elif kind == "revoke" and leases:
                client.must("LeaseRevoke", ID=self._random.choice(leases))
            elif kind == "delete":
                client.must("DeleteRange", **self._random.choice([{"key": self._random.choice(KEYS)}, prefix(b"b/")]))
            elif kind == "transaction":
                exists = {"key": self._random.choice(KEYS), "target": "VERSION", "result": "GREATER", "version": 0}
                client.must("Txn", compare=[exists], success=self._operations(leases), failure=self._operations(leases))
            else:
                client.must("Put", **self._put(self._random.choice(KEYS), leases))

    def compact(self, client: Client) -> None:
        revision = max(oldest_revision(client) + 1, revision_of(client) - self._random.randrange(15))
        client.must("Compact", revision=revision, physical=self._random.random() < 0.5)

    def _put(self, key: bytes, leases: list[int]) -> Message:
        return {"key": key, "value": self._random.randbytes(self._random.choice(VALUE_SIZES)),
                "lease": self._random.choice([0, 0, *leases[:2]])}

    def _operations(self, leases: list[int]) -> list[Message]:
        """The keys are not sorted, so that the order of a revision's events is not that of its keys."""
        return [{"request_put": self._put(key, leases)} if self._random.random() < 0.7 else {"request_delete_range": {"key": key}}
                for key in self._random.sample(KEYS, self._random.randint(1, 5))]

    def _write_and_delete_many(self, client: Client) -> None:
        client.must("Txn", success=[{"request_put": {"key": b"bulk/%d" % number, "value": self._random.randbytes(BULK_VALUE_BYTES)}}
                                    for number in range(BULK_KEYS)])
        client.must("DeleteRange", **prefix(b"bulk/"))

    def _add_users(self, client: Client) -> None:
        for role in ["root", *ROLES]:
            client.must("RoleAdd", name=role)
        for role in ROLES:
            for keys in self._random.sample([prefix(b"a/"), prefix(b"b/"), {"key": b"c/1"}, {"key": b"c/", "range_end": b"\0"}], 2):
                client.must("RoleGrantPermission", name=role,
                            perm={"permType": self._random.choice(["READ", "WRITE", "READWRITE"]), **keys})
        for user in ["root", "deleted", *USERS]:
            client.must("UserAdd", name=user, password=password_of(user))
            for role in ["root"] if user == "root" else self._random.sample(ROLES, self._random.randint(0, 3)):
                client.must("UserGrantRole", user=user, role=role)
        client.must("UserAdd", name="certificate", options={"no_password": True})
        client.must("UserDelete", name="deleted")


def _events(client: Client, first: int, last: int) -> list[Message]:
    call = client.start("Watch", create_request={**ALL_KEYS, "start_revision": first, "prev_kv": True, "fragment": True})
    for count in itertools.count(2):
        outcome = client.wait(call, count)
        events = [event for message in outcome.messages for event in message.get("events", [])]
        if events and int(events[-1]["kv"]["mod_revision"]) == last and not outcome.messages[-1].get("fragment"):
            client.finish(call, 0)
            return events
        if len(outcome.messages) < count or verdict_of(outcome) != OK:
            break
    raise Failed(f"a watch from revision {first} does not reach {last}: {str(outcome)[-300:]}")


def _observe_keys(client: Client) -> dict[str, object]:
    first, last = oldest_revision(client), revision_of(client)
    seen = {"the oldest and the newest revision": (first, last)}
    for revision in range(first, last + 1):
        seen[f"the keys at revision {revision}"] = client.must("Range", **ALL_KEYS, revision=revision).get("kvs", [])
    if first < last:
        events = _events(client, first, last)
        seen["the events"] = [event for event in events if int(event["kv"]["mod_revision"]) > first]
        # At the compacted revision, previous values are gone, and etcd 3.4 has dropped the deletions.
        seen["the puts at the compacted revision"] = [event["kv"] for event in events
                                                      if int(event["kv"]["mod_revision"]) == first and "type" not in event]
    return seen


def _observe_access(root: Client) -> dict[str, object]:
    anonymous = root.but(token="")
    seen = {"an anonymous read": anonymous.verdict("Range", key=b"a/1")}
    seen["the roles"] = roles = root.must("RoleList").get("roles", [])
    for role in set(roles) - {"root"}:  # only kvstore lists permissions for root
        seen[f"the permissions of {role}"] = root.must("RoleGet", role=role).get("perm", [])
    seen["the users"] = users = root.must("UserList").get("users", [])
    for user in users:
        seen[f"the roles of {user}"] = root.must("UserGet", name=user).get("roles", [])
        for password in (password_of(user), "wrong"):
            login = anonymous.call("Authenticate", name=user, password=password).messages
            seen[f"the reads of {user} with the password {password}"] = login and [
                root.but(token=login[0]["token"]).verdict("Range", key=key) for key in (b"a/1", b"b/1", b"c/1", b"c/2", b"n/1")]
    return seen


def observe(root: Client) -> dict[str, object]:
    """Returns what a backup must preserve, by descriptions."""
    seen = {**_observe_keys(root), **_observe_access(root), "the leases": lease_ids(root)}
    for lease in seen["the leases"]:
        answer = root.must("LeaseTimeToLive", ID=lease, keys=True)
        seen[f"lease {lease}"] = answer["grantedTTL"], sorted(answer.get("keys", []))
    return seen


def expect_same(where: str, found: dict[str, object], wanted: dict[str, object]) -> None:
    """Compares two results of `observe`, and reports the first difference."""
    for what in wanted | found:
        ours, theirs = found.get(what), wanted.get(what)
        if ours != theirs and isinstance(ours, list) and isinstance(theirs, list):
            ours, theirs = next(pair for pair in itertools.zip_longest(ours, theirs) if pair[0] != pair[1])
        if ours != theirs:
            raise Failed(f"{where}: {what}: found {str(ours)[:500]}, expected {str(theirs)[:500]}")

#!/usr/bin/env python3
"""Checks who may call which method on which keys, by gRPC and JSON, at the leader and at a follower.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl or go-calls is missing.
"""
import contextlib
import itertools
import sys

from harness.api_client import (DENIED, INVALID_ARGUMENT, INVALID_TOKEN, METHODS, NO_IDENTITY, NOT_FOUND, OK, ONLY_GRPC, OUT_OF_RANGE, PATHS,
                                error, expect_equal, prefix)
from harness.auth_cluster import permission, run_with_auth
from harness.auth_rules import Needs, prepare_rules
from harness.protos import declared_methods
from harness.traffic import encoded

BAD_TOKEN = "not.a.token"
OWN = permission("READWRITE", **prefix(b"own/"))
WRITE_ONLY = permission("WRITE", **prefix(b"write/"))
READ_ONLY = permission("READ", **prefix(b"read/"))


@contextlib.contextmanager
def nothing_changes(auth, may_append=False):
    """Fails if the block changes the cluster's state or, unless `may_append`, adds an entry to the Raft log."""
    before, index = auth.state(), auth.last_index()
    yield
    for name, found in auth.state().items():
        expect_equal(f"{name} after refused calls", found, before[name])
    if not may_append:
        expect_equal("the Raft index after refused calls", auth.last_index(), index)


def expect_no_user(client, rules, refusal):
    """The client is no user, so that only the methods that need none answer it."""
    for rule in rules:
        if rule.needs is Needs.NOTHING:
            client.must(rule.method, **rule.request)
        elif rule.needs is Needs.VALID_TOKEN and not client.token:
            fields = {field for member in client.must(rule.method, **rule.request)["members"] for field in member}
            expect_equal(f"the fields of {rule.method} {client}", fields - {"isLearner"}, {"ID", "name", "clientURLs"})
        else:
            client.expect(refusal, rule.method, **rule.request)


def every_method_obeys_its_rule(auth):
    # CVE-2026-33413
    auth.start("--max-learners=2")
    nobody = auth.clients(auth.add_user("nobody"))
    rules = prepare_rules(auth)
    covered = {METHODS[rule.method] for rule in rules if rule.method in PATHS.keys() | ONLY_GRPC}
    expect_equal("the methods without a row in auth_rules.py and a path in api_client.py", set(declared_methods()) - covered, set())
    auth.settle()

    with nothing_changes(auth):
        for client in auth.clients():
            expect_no_user(client, rules, NO_IDENTITY)
            expect_no_user(client.but(token=BAD_TOKEN), rules, INVALID_TOKEN)
        for client, rule in itertools.product(nobody, rules):
            if rule.needs in (Needs.RIGHTS, Needs.ROOT):
                client.expect(DENIED, rule.method, **rule.request)
    with nothing_changes(auth, may_append=True):
        for client, rule in itertools.product(nobody, rules):
            if rule.needs is Needs.LEASE_RULE:
                client.expect(DENIED, rule.method, **rule.request)

    for client, rule in itertools.product(nobody, rules):
        if rule.needs in (Needs.NOTHING, Needs.VALID_TOKEN, Needs.USER):
            client.must(rule.method, **rule.request)
    for rule in rules:  # This shows that nothing but the caller's identity stood in the way.
        found = auth.root.verdict(rule.method, **rule.request)
        expect_equal(f"the code for root's {rule.method} {rule.request} ({found.text})", found.code, rule.code_for_root)


def only_probes_and_metrics_need_no_identity(auth):
    auth.start()
    for client in auth.clients() + auth.clients(BAD_TOKEN):
        if client.protocol == "gRPC":
            for method in ("HealthCheck", "HealthWatch"):
                expect_equal(method, client.must(method)["status"], "SERVING")
            continue
        for path in ("/health", "/health?serializable=true", "/livez", "/readyz", "/version", "/metrics"):
            expect_equal(f"{path} {client}", client.get(path)[0], 200)


def certificate_is_an_identity_only_for_a_grpc_call_without_a_token(auth):
    # CVE-2018-16886, CVE-2018-1098: the members' certificate has the common name root, and so may that of a browser.
    auth.use_tls("app")
    auth.start("--client-cert-auth", "--max-learners=2")
    auth.root.must("UserAdd", name="app", options={"no_password": True})
    auth.root.must("RoleAdd", name="app")
    auth.root.must("RoleGrantPermission", name="app", perm=OWN)
    auth.root.must("UserGrantRole", user="app", role="app")
    nobody = auth.add_user("nobody")
    rules = prepare_rules(auth)
    auth.settle()
    by_grpc, by_json = ([client for client in auth.clients() if client.protocol == name] for name in ("gRPC", "JSON"))
    root, app = auth.authority.path("root"), auth.authority.path("app")

    with nothing_changes(auth):
        for client in by_json:
            expect_no_user(client.but(certificate=root), [rule for rule in rules if rule.method in PATHS], NO_IDENTITY)
        for client in by_grpc:
            expect_no_user(client, rules, DENIED)  # the common name is no user's
            expect_no_user(client.but(certificate=root, token=BAD_TOKEN), rules, INVALID_TOKEN)
            for rule in rules:
                if rule.needs in (Needs.RIGHTS, Needs.ROOT):
                    client.but(certificate=app).expect(DENIED, rule.method, **rule.request)
        for client in auth.clients(nobody):
            client.but(certificate=root).expect(DENIED, "Lock", name=b"own/lock")
            client.but(certificate=root).expect(DENIED, "UserList")

    for client in by_grpc:
        client.but(certificate=root).must("UserList")
        client.but(certificate=app).must("Put", key=b"own/key")
        client.but(certificate=app).must("Unlock", key=client.but(certificate=app).must("Lock", name=b"own/lock")["key"])


def certificate_is_no_identity_without_client_cert_auth(auth):
    auth.use_tls()
    auth.start_alone()
    for client in auth.clients(members=[0]):
        client.but(certificate=auth.authority.path("root")).expect(NO_IDENTITY, "Range", key=b"key")


def nested(part, *branches):
    """Returns a transaction in which `part` is reached through `branches`."""
    for branch in reversed(branches):
        part = {branch: [{"request_txn": part}]}
    return part


def placements(operation):
    """Yields a transaction for each branch at the depths 1 to 3, with `operation` there."""
    for depth in (1, 2, 3):
        for *outer, inner in itertools.product(("success", "failure"), repeat=depth):
            yield nested({inner: [operation]}, *outer)


def beside_an_allowed_put(txn):
    return {**txn, "success": [{"request_put": {"key": b"own/marker"}}, *txn.get("success", [])]}


def one_forbidden_part_refuses_the_whole_transaction(auth):
    # CVE-2026-33343
    def transactions(readable, writable):
        for operation in ({"request_range": readable}, {"request_put": {"key": writable["key"]}},
                          {"request_delete_range": writable}, {"request_txn": {"compare": [readable]}}):
            yield from map(beside_an_allowed_put, placements(operation))
        yield beside_an_allowed_put({"compare": [{"key": b"own/key"}, readable]})

    auth.start()
    clients = auth.clients(auth.add_user("app", OWN, READ_ONLY, WRITE_ONLY))
    too_wide = {"key": b"own/x", "range_end": b"own1"}
    with nothing_changes(auth):
        for client in clients:
            for txn in transactions(readable={"key": b"write/key"}, writable={"key": b"read/key"}):
                client.expect(DENIED, "Txn", **txn)
            client.expect(DENIED, "Txn", compare=[too_wide])
            client.expect(DENIED, "Txn", **nested({"failure": [{"request_delete_range": too_wide}]}, "failure"))
    for client, txn in zip(itertools.cycle(clients), transactions({"key": b"read/key"}, {"key": b"write/key"})):
        client.must("Txn", **txn)
    for client in auth.clients() + auth.clients(auth.add_user("nobody")):
        client.must("Txn")


def previous_values_need_the_right_to_read(auth):
    # CVE-2026-44283
    auth.start()
    clients = auth.clients(auth.add_user("app", OWN, WRITE_ONLY))
    writes = (("Put", "request_put"), ("DeleteRange", "request_delete_range"))
    auth.root.must("Put", key=b"write/key", value=b"secret")
    with nothing_changes(auth):
        for client, (method, operation) in itertools.product(clients, writes):
            client.expect(DENIED, method, key=b"write/key", prev_kv=True)
            for txn in placements({operation: {"key": b"write/key", "prev_kv": True}}):
                client.expect(DENIED, "Txn", **txn)
    for client, (method, operation) in itertools.product(clients, writes):
        client.must(method, key=b"write/key")
        client.must(method, key=b"own/key", prev_kv=True)
        client.must("Txn", success=[{operation: {"key": b"own/key", "prev_kv": True}}])


def using_a_lease_needs_the_right_to_write_all_its_keys(auth):
    # CVE-2026-44283, CVE-2026-33413
    auth.start()
    clients = auth.clients(auth.add_user("app", OWN, READ_ONLY))
    auth.root.must("LeaseGrant", ID=1, TTL=3600)
    for key in (b"own/first", b"read/key"):
        auth.root.must("Put", key=key, lease=1)
    with nothing_changes(auth, may_append=True):
        for client in clients:
            client.expect(DENIED, "Put", key=b"own/key", lease=1)
            for txn in placements({"request_put": {"key": b"own/key", "lease": 1}}):
                client.expect(DENIED, "Txn", **beside_an_allowed_put(txn))
            for method in ("Lock", "Campaign"):
                client.expect(DENIED, method, name=b"own/name", lease=1)
            for method in ("LeaseKeepAlive", "LeaseRevoke"):
                client.expect(DENIED, method, ID=1)
    for client in clients:
        lease = client.must("LeaseGrant", TTL=3600)["ID"]
        client.must("Put", key=b"own/key", lease=lease)
        client.must("Txn", success=[{"request_put": {"key": b"own/other", "lease": lease}}])
        client.must("LeaseKeepAlive", ID=lease)
        client.must("LeaseRevoke", ID=lease)


def lease_names_no_key_that_the_caller_may_not_read(auth):
    # CVE-2023-32082
    auth.start()
    clients = auth.clients(auth.add_user("app", READ_ONLY, WRITE_ONLY))
    auth.root.must("LeaseGrant", ID=1, TTL=3600)
    auth.root.must("Put", key=b"read/key", lease=1)
    for client in clients:
        expect_equal("the lease's keys", client.must("LeaseTimeToLive", ID=1, keys=True)["keys"], [encoded("read/key")])
        expect_equal("the leases", client.must("LeaseLeases")["leases"], [{"ID": "1"}])
    auth.root.must("Put", key=b"write/key", lease=1)
    for client in clients:
        client.expect(DENIED, "LeaseTimeToLive", ID=1, keys=True)
        client.expect(DENIED, "LeaseLeases")
        expect_equal("keys that were not asked for", client.must("LeaseTimeToLive", ID=1).get("keys"), None)


def whole_range_must_be_covered_by_the_union_of_all_roles(auth):
    # GHSA-xg4h-6gfc-h4m8 is the watch from the key a on.
    auth.start()
    token = auth.add_user("app", permission("READ", b"a"), permission("READ", b"c", b"e"), permission("READ", b"x", b"\0"))
    auth.create_user("second", permission("READWRITE", b"e", b"g"), permission("WRITE", b"g", b"i"))
    auth.root.must("UserGrantRole", user="app", role="second")
    ranges = [  # key, range_end, may read, may write
        (b"a", b"", True, False), (b"a", b"a\0", True, False), (b"a", b"\0", False, False), (b"a", b"b", False, False),
        (b"a\0", b"", False, False), (b"a", b"d", False, False), (b"c", b"g", True, False), (b"c", b"g\0", False, False),
        (b"e", b"g", True, True), (b"e", b"i", False, True), (b"g", b"", False, True), (b"i", b"", False, False),
        (b"e", b"\0", False, False), (b"x", b"\0", True, False), (b"\xff\xff", b"", True, False), (b"\0", b"\0", False, False)]
    for client, (key, range_end, may_read, may_write) in itertools.product(auth.clients(token), ranges):
        keys = {"key": key, "range_end": range_end}
        client.expect(OK if may_read else DENIED, "Range", **keys)
        client.expect(OK if may_read else DENIED, "Watch", create_request=keys)
        client.expect(OK if may_write else DENIED, "DeleteRange", **keys)
    for client in auth.clients(token):
        client.expect(DENIED, "Watch", create_request={"range_end": b"\0"})  # the empty key stands for the first one


def locks_and_elections_need_the_rights_of_their_keys(auth):
    # CVE-2018-16886
    auth.start()
    clients = auth.clients(auth.add_user("app", OWN, READ_ONLY, WRITE_ONLY))
    won = {}
    for name in (b"read", b"write"):
        lease = auth.root.must("LeaseGrant", TTL=3600)["ID"]
        won[name] = auth.root.must("Campaign", name=name, lease=lease, value=b"value")["leader"]
    with nothing_changes(auth):
        for client, (name, leader) in itertools.product(clients, won.items()):
            client.expect(DENIED, "Lock", name=name)
            client.expect(DENIED, "Campaign", name=name)
            client.expect(DENIED, "Proclaim", leader=leader, value=b"other")
            client.expect(DENIED, "Resign", leader=leader)
            for method in ("Leader", "Observe"):
                client.expect(OK if name == b"read" else DENIED, method, name=name)
            client.expect(DENIED, "Unlock", key=won[b"read"]["key"])
    for client in clients:
        client.must("Unlock", key=won[b"write"]["key"])
        client.must("Unlock", key=client.must("Lock", name=b"own")["key"])
        leader = client.must("Campaign", name=b"own", lease=client.must("LeaseGrant", TTL=3600)["ID"])["leader"]
        client.must("Proclaim", leader=leader, value=b"other")
        client.must("Resign", leader=leader)


def user_may_see_but_not_change_its_own_account(auth):
    auth.start()
    token = auth.add_user("app", permission("READWRITE", b"\0", b"\0"))
    with nothing_changes(auth):
        for client in auth.clients(token):
            expect_equal("its roles", client.must("UserGet", name="app")["roles"], ["app"])
            client.must("RoleGet", role="app")
            client.expect(DENIED, "UserChangePassword", name="app", password="new")
            client.expect(DENIED, "UserGrantRole", user="app", role="root")
            client.expect(DENIED, "Compact", revision=1)
            for name in ("root", "missing"):  # The refusal does not tell whether the name exists.
                client.expect(DENIED, "UserGet", name=name)
                client.expect(DENIED, "RoleGet", role=name)
    auth.root.must("UserGrantRole", user="app", role="root")
    for client in auth.clients(token):
        client.must("UserList")


def errors_come_in_the_order_of_etcd(auth):
    """A malformed request comes first, then the identity, then the permission, and last the errors of the store."""
    auth.start()
    callers = ((BAD_TOKEN, INVALID_TOKEN), ("", NO_IDENTITY), (auth.add_user("nobody"), DENIED), (auth.root_token, None))
    for token, refusal in callers:
        for client in auth.clients(token):
            for method in ("Range", "Put", "DeleteRange"):
                client.expect(error(INVALID_ARGUMENT, "key is not provided"), method)
            client.expect(error(INVALID_ARGUMENT, "duplicate key given in txn request"), "Txn",
                          success=[{"request_put": {"key": b"key"}}] * 2)
            future = error(OUT_OF_RANGE, "mvcc: required revision is a future revision")
            client.expect(refusal or future, "Range", key=b"key", revision=1000)
            client.expect(refusal or future, "Compact", revision=1000)
            client.expect(refusal or error(NOT_FOUND, "requested lease not found"), "Put", key=b"key", lease=99)


CASES = [every_method_obeys_its_rule, certificate_is_an_identity_only_for_a_grpc_call_without_a_token,
         only_probes_and_metrics_need_no_identity, certificate_is_no_identity_without_client_cert_auth,
         one_forbidden_part_refuses_the_whole_transaction, previous_values_need_the_right_to_read,
         using_a_lease_needs_the_right_to_write_all_its_keys, lease_names_no_key_that_the_caller_may_not_read,
         whole_range_must_be_covered_by_the_union_of_all_roles, locks_and_elections_need_the_rights_of_their_keys,
         user_may_see_but_not_change_its_own_account, errors_come_in_the_order_of_etcd]

if __name__ == "__main__":
    sys.exit(run_with_auth(CASES, __doc__, "auth_guards.data"))

#!/usr/bin/env python3
"""Checks that all members decide alike, also after they were down, lagged behind, or joined late.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl or go-calls is missing.
"""
import contextlib
import signal
import sys

from harness.api_client import (DENIED, INVALID_TOKEN, NO_IDENTITY, OK, OUT_OF_RANGE, UNAVAILABLE,
                                expect_equal, prefix, verdict_of)
from harness.auth_cluster import permission, run_with_auth
from harness.members import wait_until
from harness.seeds import RANDOM

OWN = permission("READWRITE", **prefix(b"own/"))
KEY = b"own/key"
SMALL_LOG = ["--snapshot-count=20", "--snapshot-catchup-entries=2"]
MAX_INFLIGHT_APPENDS = 512  # A frozen member finds so many in its connection, and needs no snapshot for them.
NEWCOMER = 3


def add_users(auth):
    return {name: auth.add_user(name, OWN) for name in ("kept", "revoked", "changed", "deleted")}


def change_users(auth, tokens):
    """Returns the verdict that each token gets from now on."""
    auth.root.must("RoleRevokePermission", role="revoked", **prefix(b"own/"))
    auth.root.must("UserChangePassword", name="changed", password="other")
    auth.root.must("UserDelete", name="deleted")
    return {"": NO_IDENTITY, tokens["kept"]: OK, tokens["revoked"]: DENIED, tokens["changed"]: INVALID_TOKEN,
            tokens["deleted"]: INVALID_TOKEN, auth.add_user("added", OWN): OK}


def expect_same_decisions(auth, verdicts):
    for token, wanted in verdicts.items():
        for client in auth.clients(token, auth.running()):
            client.expect(wanted, "Put", key=KEY)
            client.expect(wanted, "Range", key=KEY)
            client.expect(wanted, "Range", key=KEY, serializable=True)
    auth.settle()
    found = {(client.must("HashKV")["hash"], client.must("AuthStatus")["authRevision"])
             for client in auth.clients(auth.root_token, auth.running())}
    expect_equal(f"the number of different hashes and auth revisions in {found}", len(found), 1)


def lengthen_log(auth, entries=150):
    for _ in range(entries):
        auth.root.must("Put", key=b"filler")


def snapshots_restored(auth, member):
    return len(auth.log_lines(member, "snapshot_restore"))


def restarted_members_decide_alike_and_leases_still_expire(auth):
    # Fixed in etcd 3.4.8, 3.4.19, 3.4.21 and 3.4.22. Refused entries are replayed too.
    auth.start()
    tokens = add_users(auth)
    auth.root.must("LeaseGrant", ID=1, TTL=3600)
    auth.root.must("Put", key=b"foreign", lease=1)
    auth.client(auth.leader, token=tokens["kept"]).expect(DENIED, "LeaseRevoke", ID=1)
    for name, token in tokens.items():
        auth.client(auth.follower, token=token).must("Put", key=b"own/" + name.encode())
    verdicts = change_users(auth, tokens)
    before = auth.state()
    auth.restart_all()
    expect_equal("the state after the restart", {**auth.state(), "leader": ""}, {**before, "leader": ""})
    expect_same_decisions(auth, verdicts)
    expect_lease_to_expire(auth, auth.restart_all)


def expect_lease_to_expire(auth, meanwhile=lambda: None):
    def is_attached():  # On a busy machine, the lease can expire before the put.
        return auth.root.verdict("Put", key=b"leased", lease=auth.root.must("LeaseGrant", TTL=1)["ID"]) == OK

    wait_until("a key is attached to a lease", is_attached)
    meanwhile()
    for client in auth.clients(auth.root_token, auth.running()):
        wait_until("the lease expires", lambda: "kvs" not in client.must("Range", key=b"leased"))


def member_that_was_down_catches_up_by_the_log(auth):
    auth.start()
    tokens, away = add_users(auth), auth.follower
    auth.cluster.kill(away)
    verdicts = change_users(auth, tokens)
    auth.start_members(away)
    expect_same_decisions(auth, verdicts)
    expect_equal("the snapshots", snapshots_restored(auth, away), 0)


def member_that_missed_auth_enable_catches_up_by_a_snapshot(auth):
    # Fixed in etcd 3.4.8, 3.4.19, 3.4.21 and 3.4.22.
    auth.start(*SMALL_LOG, enable=False)
    away = auth.follower
    auth.cluster.kill(away)
    auth.enable()
    verdicts = change_users(auth, add_users(auth))
    lengthen_log(auth)
    auth.cluster.start_member(away)
    early = auth.client(away)
    answers = []

    def answers_a_read():
        answers.append(early.verdict("Range", key=b"filler"))
        return answers[-1].code != UNAVAILABLE

    wait_until("the member answers", answers_a_read)
    expect_equal("its first answer to an anonymous client", answers[-1], NO_IDENTITY)
    wait_until("the member restores a snapshot", lambda: snapshots_restored(auth, away))
    expect_same_decisions(auth, verdicts)
    auth.root.must("MoveLeader", targetID=auth.member_id(away))
    auth.find_leader()
    expect_lease_to_expire(auth)
    auth.restart_all()
    expect_same_decisions(auth, verdicts)


@contextlib.contextmanager
def frozen(auth, member):
    auth.cluster.processes[member].send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        auth.cluster.processes[member].send_signal(signal.SIGCONT)


def check_lagging_member(auth, earlier_entries):
    """Freezes a follower, so that the calls reach it before it has applied the changes. Returns that follower."""
    tokens, slow = add_users(auth), auth.follower
    watches = [(client, client.open("Watch", create_request={"key": b"own/secret"}))
               for name in ("revoked", "changed", "deleted") for client in auth.clients(tokens[name], [slow])]
    with frozen(auth, slow):
        lengthen_log(auth, earlier_entries)
        verdicts = change_users(auth, tokens)
        auth.root.must("Put", key=b"own/secret")
        calls = [(client, method, wanted, client.start(method, **request))
                 for token, wanted in verdicts.items() for client in auth.clients(token, [slow])
                 for method, request in (("Range", {"key": KEY}), ("Put", {"key": KEY}), ("Watch", {"create_request": {"key": KEY}}))]
    for client, method, wanted, call in calls:
        # A member that has been silent for long may have lost its leader, so the client may have to try again.
        if (found := verdict_of(client.finish(call))).code != UNAVAILABLE:
            expect_equal(f"{method} {client}", found, wanted)
    for client, call in watches:
        outcome = client.finish(call, None)
        expect_equal(f"the events and the end of a watch {client}", (outcome.messages[1:], outcome.ending and outcome.ending.code),
                     ([], UNAVAILABLE))
    auth.find_leader()
    expect_same_decisions(auth, verdicts)
    return slow


def lagging_member_decides_by_the_changes_that_it_has_not_applied_yet(auth):
    auth.start()
    check_lagging_member(auth, 0)


def snapshot_ends_the_watches_whose_rights_it_revokes(auth):
    auth.start(*SMALL_LOG)
    slow = check_lagging_member(auth, MAX_INFLIGHT_APPENDS + 100)
    expect_equal("the member has restored a snapshot", snapshots_restored(auth, slow) > 0, True)


def founder_that_starts_late_obeys_auth(auth):
    auth.start(members=(0, 1))
    verdicts = change_users(auth, add_users(auth))
    expect_same_decisions(auth, verdicts)
    auth.start_members(2)
    expect_same_decisions(auth, verdicts)


def root_promotes_a_learner_through_a_follower(auth):
    # Fixed in etcd 3.5.28.
    auth.start()
    verdicts = change_users(auth, add_users(auth))
    root = auth.client(auth.follower, token=auth.root_token)
    learner = root.must("MemberAdd", peerURLs=[auth.cluster.peer(NEWCOMER)], isLearner=True)["member"]["ID"]
    auth.settle()
    auth.cluster.names.append("delta")
    auth.cluster.processes.append(None)
    auth.cluster.flags.append("--initial-cluster-state=existing")
    auth.start_members(NEWCOMER)
    expect_same_decisions(auth, verdicts)
    wait_until("the learner is promoted", lambda: root.verdict("MemberPromote", ID=learner) == OK)
    expect_equal("the learners", [each for each in root.must("MemberList")["members"] if each.get("isLearner")], [])


def server_compacts_and_raises_alarms_without_a_user(auth):
    auth.start("--auto-compaction-retention=1s", f"--quota-backend-bytes={4 << 20}")
    lengthen_log(auth, 2)
    wait_until("the history is compacted", lambda: auth.root.verdict("Range", key=b"filler", revision=2).code == OUT_OF_RANGE)
    app = auth.client(auth.follower, protocol="JSON", token=auth.add_user("app", OWN))
    wait_until("the store is full", lambda: app.verdict("Put", key=b"own/" + RANDOM.randbytes(8), value=RANDOM.randbytes(1 << 20)) != OK)
    wait_until("the alarm is raised", lambda: "NOSPACE" in str(auth.root.must("Alarm")))
    auth.root.must("UserDelete", name="app")  # An operator can still lock out the user who filled the store.
    auth.login("root")


def member_without_a_quorum_judges_local_calls_by_what_it_has_applied(auth):
    auth.start()
    app, nobody = auth.add_user("app", OWN), auth.add_user("nobody")
    auth.settle()
    survivor = auth.follower
    for member in set(auth.running()) - {survivor}:
        auth.cluster.kill(member)
    refused = []
    for client in auth.clients(members=[survivor]):
        client.but(token=app).must("Range", key=KEY, serializable=True)
        client.but(token=app).must("Status")
        client.but(token=app).must("MemberList")
        for method in ("Hash", "HashKV", "Defragment"):
            client.but(token=auth.root_token).must(method)
        client.but(token="invalid").expect(INVALID_TOKEN, "Range", key=KEY, serializable=True)
        refused += [(client.start("Range", key=KEY, serializable=True), NO_IDENTITY),
                    (client.but(token=nobody).start("Range", key=KEY, serializable=True), DENIED),
                    (client.but(token=app).start("Defragment"), DENIED)]
    for call, refusal in refused:  # The member may try to confirm a refusal with the quorum that it lacks.
        if (found := verdict_of(auth.root.finish(call))).code != UNAVAILABLE:
            expect_equal("a call without the right", found, refusal)


CASES = [restarted_members_decide_alike_and_leases_still_expire, member_that_missed_auth_enable_catches_up_by_a_snapshot,
         snapshot_ends_the_watches_whose_rights_it_revokes, member_that_was_down_catches_up_by_the_log,
         lagging_member_decides_by_the_changes_that_it_has_not_applied_yet, founder_that_starts_late_obeys_auth,
         root_promotes_a_learner_through_a_follower, server_compacts_and_raises_alarms_without_a_user,
         member_without_a_quorum_judges_local_calls_by_what_it_has_applied]

if __name__ == "__main__":
    sys.exit(run_with_auth(CASES, __doc__, "auth_guards_members.data"))

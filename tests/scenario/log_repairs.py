#!/usr/bin/env python3
"""Damages entries in the logs of stopped kvstore members, which must get them again from each other."""
import os
import pathlib
import sys

from harness.api_client import expect_equal
from harness.bad_days import MIB, Member, flip_bit, members_of, restore, snapshot_command, start
from harness.cases import expect, run
from harness.damage import FAST_ELECTIONS
from harness.members import Cluster
from harness.seeds import RANDOM

VALUES = {b"key%02d" % number: RANDOM.randbytes(100) for number in range(20)}
WITNESS = 2


def fill(member: Member) -> None:
    """Each value gets a frame of its own on each data member."""
    for key, value in VALUES.items():
        member.soon("kv/put", key=key, value=value)
        for number in data_members(member.cluster):
            Member(member.cluster, number, member.token).soon("kv/range", key=key)


def data_members(cluster: Cluster) -> list[int]:
    return [number for number in members_of(cluster) if cluster.options(number).get("witness") != "true"]


def damage_log(cluster: Cluster, number: int) -> None:
    """Each member loses another entry."""
    if number in data_members(cluster):
        return flip_bit(cluster, number, "*.wal", VALUES[b"key%02d" % (5 + 5 * number)])
    # A witness has no commands, but it has the entry in which a member publishes its client URL.
    return flip_bit(cluster, number, "*.wal", cluster.client_url(1).encode())


def repair(cluster: Cluster, *damaged: int, by_state: bool = False) -> None:
    for number in damaged:
        damage_log(cluster, number)
    for number in set(members_of(cluster)) - set(cluster.running()):
        cluster.start_member(number)
    for number in damaged:
        Member(cluster, number).wait_for_log("the log is whole")
        expect_equal("the damaged files that are kept", len(list(pathlib.Path(cluster.data(number)).rglob("*.wal.damaged"))), 1)
        if by_state:
            expect(cluster.log(number), "snapshot_receive")


def expect_service(cluster: Cluster, has_auth: bool = False) -> None:
    for number in set(data_members(cluster)) & set(cluster.running()):
        member = Member(cluster, number)
        member.wait_for_page("/readyz", 200)
        member = member.login() if has_auth else member
        member.soon("kv/deleterange", key=b"ballast")
        expect_equal("the values", member.values(), VALUES)


def start_with_witness(cluster: Cluster, *flags: str) -> Member:
    usual = cluster.options
    cluster.options = lambda number: usual(number) | {"witness": str(number == WITNESS).lower()}
    cluster.flags += [*FAST_ELECTIONS, *flags, f"--initial-witnesses={cluster.names[WITNESS]}"]
    for number in members_of(cluster):
        cluster.start_member(number)
    for number in members_of(cluster):
        Member(cluster, number).wait_for_page("/readyz", 200)
    return Member(cluster)


def all_members_after_sigterm(cluster: Cluster) -> None:
    fill(start(cluster, *FAST_ELECTIONS))
    cluster.stop()
    repair(cluster, 0, 1, 2)
    expect_service(cluster)


def all_members_after_sigkill(cluster: Cluster) -> None:
    fill(start(cluster, *FAST_ELECTIONS))
    cluster.kill_all()
    repair(cluster, 0, 1, 2)
    expect_service(cluster)


def all_members_with_auth(cluster: Cluster) -> None:
    fill(start(cluster, *FAST_ELECTIONS).enable_auth())
    cluster.stop()
    repair(cluster, 0, 1, 2)
    expect_service(cluster, has_auth=True)
    expect(Member(cluster).post("kv/range", key=b"key00")[1], "user name is empty")


def all_members_after_a_restore(cluster: Cluster) -> None:
    """The backup comes from a member whose damaged entry is applied."""
    fill(start(cluster, *FAST_ELECTIONS))
    cluster.stop()
    damage_log(cluster, 0)
    snapshot_command(cluster, "save", f"{cluster.directory}/saved.db", f"--data-dir={cluster.data(0)}")
    member = restore(cluster, f"{cluster.directory}/saved.db")
    expect_service(cluster)
    fill(member)
    cluster.stop()
    repair(cluster, 0, 1, 2)
    expect_service(cluster)


def witness_and_data_member(cluster: Cluster) -> None:
    fill(start_with_witness(cluster))
    cluster.stop()
    repair(cluster, 0, WITNESS)
    expect_service(cluster)
    cluster.terminate(1)
    expect_service(cluster)


def outrun(cluster: Cluster, number: int) -> None:
    cluster.terminate(number)
    for _ in range(100):  # more than the log retains
        Member(cluster).soon("kv/put", key=b"ballast", value=os.urandom(MIB))
        Member(cluster).compact()
    repair(cluster, number, by_state=True)
    expect_service(cluster)


def peers_have_compacted(cluster: Cluster) -> None:
    fill(start(cluster, *FAST_ELECTIONS, "--snapshot-count=50", "--snapshot-catchup-entries=1"))
    outrun(cluster, 1)


def peers_of_a_witness_have_compacted(cluster: Cluster) -> None:
    fill(start_with_witness(cluster, "--snapshot-count=50", "--snapshot-catchup-entries=1"))
    outrun(cluster, WITNESS)


def only_source_has_joined_after_the_lost_entry(cluster: Cluster) -> None:
    """Member 1 stays down, so the new member 2 cannot become the leader without member 0."""
    name, _ = cluster.names.pop(), cluster.processes.pop()
    first, second = start(cluster, *FAST_ELECTIONS), Member(cluster, 1)
    second_id = second.header()["member_id"]
    first.post("maintenance/transfer-leadership", targetID=second_id)  # The leader takes a snapshot for a new member.
    fill(first)
    cluster.names.append(name), cluster.processes.append(None)
    second.soon("cluster/member/add", peerURLs=[cluster.peer(2)])
    cluster.start_member(2, initial_cluster_state="existing")
    Member(cluster, 2).wait_for_page("/readyz", 200)
    cluster.stop()
    damage_log(cluster, 0)
    for number in 0, 2:
        cluster.start_member(number)
    expect_service(cluster)


CASES = [peers_have_compacted, peers_of_a_witness_have_compacted, all_members_after_sigterm, all_members_after_sigkill, all_members_with_auth,
         all_members_after_a_restore, witness_and_data_member, only_source_has_joined_after_the_lost_entry]

if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "log_repairs.data"))

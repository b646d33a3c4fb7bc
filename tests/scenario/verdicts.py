#!/usr/bin/env python3
"""Starts members on missing, old and cloned data directories, and takes the ways back that troubleshooting.md describes.

With --older, it frees directories that 0.5.0 has barred instead.
"""
import argparse
import functools
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable

from harness.api_client import expect_equal
from harness.bad_days import Case, Member, ctl, restore, snapshot_command, start, with_members
from harness.cases import expect, run
from harness.members import Cluster, wait_until
from harness.releases import released_program
from harness.steps import accused, await_verdict, refused

ALL = (0, 1, 2)
LOST_ENTRIES = "acknowledged entries were lost from its log"
OTHER_DIRECTORY = "it is registered with another data directory"
ONLY_COPY = "it may hold the only copy"


def launch(cluster: Cluster, *members: int, **changed: str | None) -> None:
    for member in members:
        cluster.start_member(member, **changed)


def launch_alone(cluster: Cluster, member: int = 0) -> None:
    launch(cluster, member, initial_cluster=f"{cluster.names[member]}={cluster.peer(member)}")


def put(cluster: Cluster, key: bytes) -> None:
    """Writes through each running member, so that each has applied the key."""
    for member in cluster.running():
        Member(cluster, member).soon("kv/put", key=key)


def expect_service(cluster: Cluster, *keys: bytes) -> None:
    """The running members are ready, take writes as one cluster, and have exactly these keys."""
    members = [Member(cluster, member) for member in cluster.running()]
    for member in members:
        member.wait_for_page("/readyz", 200)
    members[-1].soon("kv/put", key=b"probe")
    for member in members:
        member.soon("kv/range", key=b"probe")
        expect_equal(f"the keys of member {member.number}", set(member.values(serializable=True)), {b"probe", *keys})
    members[0].soon("kv/deleterange", key=b"probe")


def copy(source: str, target: str) -> None:
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def take_images(cluster: Cluster, *members: int) -> None:
    cluster.kill_all()
    for member in members:
        copy(cluster.data(member), f"{cluster.data(member)}.aside")


def swap(cluster: Cluster, *members: int) -> None:
    """Exchanges the directory of each stopped member with the one that lies aside."""
    for data in map(cluster.data, members):
        shutil.move(data, f"{data}.swapped")
        shutil.move(f"{data}.aside", data)
        shutil.move(f"{data}.swapped", f"{data}.aside")


def move_aside(cluster: Cluster, *members: int) -> None:
    for data in map(cluster.data, members):
        shutil.move(data, f"{data}.aside")


def inspection(cluster: Cluster, member: int) -> str:
    return subprocess.run([cluster.inspect, cluster.data(member)], capture_output=True, text=True, check=False).stdout


def id_of(cluster: Cluster, member: int) -> str:
    return Member(cluster, member).header()["member_id"]


def leader_and_followers(cluster: Cluster) -> list[int]:
    wait_until("a member leads", lambda: cluster.leader() is not None)
    leader = cluster.leader()
    return sorted(ALL, key=lambda member: member != leader)


def add_machine(cluster: Cluster) -> int:
    cluster.names.append("delta")
    cluster.processes.append(None)
    return len(cluster.names) - 1


def grow(cluster: Cluster, *members: int) -> None:
    """Adds each of `members`, with an empty directory, to the cluster of those that run."""
    for member in members:
        shutil.rmtree(cluster.data(member), ignore_errors=True)
        Member(cluster, cluster.running()[0]).soon("cluster/member/add", peerURLs=[cluster.peer(member)])
        listed = ",".join(f"{cluster.names[each]}={cluster.peer(each)}" for each in (*cluster.running(), member))
        launch(cluster, member, initial_cluster=listed, initial_cluster_state="existing")
        Member(cluster, member).wait_for_page("/readyz", 200)


def force(cluster: Cluster, member: int) -> None:
    launch(cluster, member, force_new_cluster="true")
    Member(cluster, member).wait_for_page("/readyz", 200)
    cluster.terminate(member)
    launch(cluster, member)


def wait_for_difference(cluster: Cluster, *members: int) -> None:
    for member in members:
        Member(cluster, member).wait_for_page("/metrics", 200)
    wait_until("a member counts a differing peer",
               lambda: any(Member(cluster, member).metric("kvstore_differing_peers") > 0 for member in members))


# --- volumes that were not mounted

def start_without_volumes(cluster: Cluster) -> None:
    start(cluster)
    put(cluster, b"kept")
    cluster.kill_all()
    move_aside(cluster, *ALL)
    start(cluster)
    put(cluster, b"astray")


def volumes_return_one_by_one(cluster: Cluster) -> None:
    start_without_volumes(cluster)
    for member in ALL:
        cluster.kill(member)
        swap(cluster, member)
        launch(cluster, member)
        if member == 0:
            wait_for_difference(cluster, 0)
        else:
            Member(cluster, member).soon("kv/put", key=b"later")
    expect_service(cluster, b"kept", b"later")


def one_volume_returns(cluster: Cluster) -> None:
    start(cluster)
    put(cluster, b"kept")
    cluster.kill(2)
    move_aside(cluster, 2)
    refused(cluster, 2, 1, "has already been bootstrapped")
    swap(cluster, 2)
    launch(cluster, 2)
    expect_service(cluster, b"kept")


# --- old copies

def put_old_copy_back(cluster: Cluster) -> list[int]:
    """Returns the leader, the intact follower, and the stopped follower that has the copy."""
    start(cluster)
    take_images(cluster, *ALL)
    start(cluster)
    put(cluster, b"kept")
    leader, intact, old = leader_and_followers(cluster)
    # While the other follower is down, a write proves that the leader has this one's acknowledgement.
    cluster.kill(intact)
    put(cluster, b"kept")
    launch(cluster, intact)
    put(cluster, b"kept")
    cluster.kill(old)
    swap(cluster, old)
    return [leader, intact, old]


def expect_lifting(cluster: Cluster, member: int) -> None:
    Member(cluster, member).wait_for_log("verdict_lifted")
    expect_service(cluster, b"kept")
    cluster.terminate(member)
    expect_equal("the verdict is still stored", LOST_ENTRIES in inspection(cluster, member), False)


def old_copy_catches_up_under_the_same_leader(cluster: Cluster) -> None:
    leader, _, old = put_old_copy_back(cluster)
    accused(cluster, old, "this member has acknowledged index", "--withdraw-verdict")
    expect_lifting(cluster, old)
    expect_equal("the leader", cluster.leader(), leader)


def fork_without_member_2(cluster: Cluster) -> None:
    start(cluster)
    take_images(cluster, 0, 1)
    start(cluster)
    put(cluster, b"kept")
    cluster.kill_all()
    swap(cluster, 0, 1)
    launch(cluster, 0, 1)
    put(cluster, b"astray")


def bar_only_copy(cluster: Cluster) -> None:
    """Members 0 and 1 go on from images, and leave member 2 behind. All end up stopped."""
    fork_without_member_2(cluster)
    accused(cluster, 2, "Keep this data directory")
    cluster.terminate(2)
    expect(inspection(cluster, 2), ONLY_COPY)
    cluster.kill_all()


def only_copy_meets_a_newest_directory(cluster: Cluster) -> None:
    bar_only_copy(cluster)
    swap(cluster, 0)
    launch(cluster, 0, 2)
    Member(cluster, 2).wait_for_log("verdict_lifted")
    expect_service(cluster, b"kept")


def withdraw_and_rebuild(cluster: Cluster) -> None:
    launch(cluster, 2)
    Member(cluster, 2).wait_for_log("verdict_stands")
    cluster.terminate(2)
    expect(inspection(cluster, 2), ONLY_COPY)
    launch(cluster, 2, withdraw_verdict="true")
    Member(cluster, 2).wait_for_log("verdict_lifted")
    cluster.terminate(2)
    expect_equal("the verdict is still stored", ONLY_COPY in inspection(cluster, 2), False)
    force(cluster, 2)
    grow(cluster, 0, 1)
    expect_service(cluster, b"kept")


def only_copy_has_its_verdict_withdrawn(cluster: Cluster) -> None:
    bar_only_copy(cluster)
    withdraw_and_rebuild(cluster)


def only_copy_is_forced(cluster: Cluster) -> None:
    bar_only_copy(cluster)
    force(cluster, 2)
    expect_service(cluster, b"kept")


def only_copy_is_exported(cluster: Cluster) -> None:
    bar_only_copy(cluster)
    backup = f"{cluster.directory}/backup.db"
    snapshot_command(cluster, "save", backup, f"--data-dir={cluster.data(2)}")
    restore(cluster, backup)
    expect_service(cluster, b"kept")


def restored_quorum_elects_the_newer_member(cluster: Cluster) -> None:
    start(cluster)
    take_images(cluster, 0, 1)
    start(cluster)
    put(cluster, b"kept")
    cluster.kill_all()
    swap(cluster, 0, 1)
    launch(cluster, 2)
    Member(cluster, 2).wait_for_page("/metrics", 200)
    launch(cluster, 0, 1)
    expect_service(cluster, b"kept")


def restored_voters_wait_until_a_newer_learner_stops(cluster: Cluster) -> None:
    first, learner = start(cluster), Member(cluster, add_machine(cluster))
    first.soon("cluster/member/add", peerURLs=[cluster.peer(learner.number)], isLearner=True)
    launch(cluster, learner.number, initial_cluster_state="existing")
    learner.wait_for_log("ready:")
    for member in ALL:
        Member(cluster, member).soon("kv/put", key=b"early")
    take_images(cluster, *ALL)
    launch(cluster, *ALL, learner.number)
    first.soon("kv/put", key=b"lost")
    wait_until("the learner has the key", lambda: '"kvs"' in learner.post("kv/range", key=b"lost", serializable=True)[1])
    for member in ALL:
        cluster.kill(member)
    swap(cluster, *ALL)
    launch(cluster, *ALL)
    wait_until("a candidate gives up", lambda: any("election_given_up" in cluster.log(member) for member in ALL))
    cluster.kill(learner.number)
    expect_service(cluster, b"early")


# --- images from before a change of the members

def grow_after_an_image(cluster: Cluster) -> str:
    """Member 0 grows into a cluster of three, and returns to its image. Only it runs at the end. Returns its ID."""
    launch_alone(cluster)
    put(cluster, b"early")
    take_images(cluster, 0)
    launch_alone(cluster)
    grow(cluster, 1, 2)
    put(cluster, b"kept")
    cluster.kill_all()
    swap(cluster, 0)
    launch_alone(cluster)
    put(cluster, b"astray")
    return id_of(cluster, 0)


def sole_voter_that_has_forgotten_the_growth_waits(cluster: Cluster) -> None:
    grow_after_an_image(cluster)
    launch(cluster, 1, 2)
    await_verdict(cluster, 0, 0, "has committed a membership change")
    wait_for_difference(cluster, 1, 2)
    Member(cluster).wait_for_page("/readyz", 503)
    expect_equal("kvstore_has_verdict", Member(cluster).metric("kvstore_has_verdict"), 1)
    for member in (1, 2):
        Member(cluster, member).wait_for_page("/readyz", 200)
    cluster.terminate(0)
    expect(inspection(cluster, 0), "its side of the cluster lacks a membership change")
    expect_service(cluster, b"early", b"kept")
    swap(cluster, 0)
    launch_alone(cluster)
    expect_service(cluster, b"early", b"kept")
    wait_until("no member counts a differing peer",
               lambda: not any(Member(cluster, member).metric("kvstore_differing_peers") for member in ALL))


def both_sides_have_changed_their_members(cluster: Cluster) -> None:
    restored_id = grow_after_an_image(cluster)
    added = add_machine(cluster)
    grow(cluster, added)
    launch(cluster, 1, 2)
    for member in cluster.running():
        await_verdict(cluster, member, 0, "history", "--withdraw-verdict")
        Member(cluster, member).wait_for_page("/readyz", 503)
    cluster.kill_all()
    launch(cluster, 1, 2, withdraw_verdict="true")
    Member(cluster, 1).soon("cluster/member/remove", ID=restored_id)
    grow(cluster, 0)
    expect_service(cluster, b"early", b"kept")


# --- clones and new addresses

def wait_for_address(cluster: Cluster, member: int) -> None:
    wait_until("the new peer URL is recorded", lambda: cluster.peer(member) in Member(cluster, member).post("cluster/member/list")[1])


def moved_volume_is_taken_for_a_clone(cluster: Cluster) -> None:
    start(cluster)
    put(cluster, b"kept")
    old, new = leader_and_followers(cluster)[-1], add_machine(cluster)
    Member(cluster, old).soon("kv/range", key=b"kept")
    cluster.processes[old].send_signal(signal.SIGSTOP)
    copy(cluster.data(old), cluster.data(new))
    cluster.processes[old].send_signal(signal.SIGCONT)
    options = {"name": cluster.names[old], "initial_cluster": None}
    accused(cluster, new, "two processes run as member", **options)
    cluster.terminate(old)
    Member(cluster, new).wait_for_log("verdict_lifted")
    wait_for_address(cluster, new)
    expect_service(cluster, b"kept")


def sole_member_without_identity_is_salvaged(cluster: Cluster) -> None:
    start(cluster)
    put(cluster, b"kept")
    cluster.kill_all()
    os.unlink(f"{cluster.data(0)}/member/identity")
    refused(cluster, 0, 1, "identity is missing", "--salvage")
    file = f"{cluster.directory}/salvaged.db"
    snapshot_command(cluster, "save", file, f"--data-dir={cluster.data(0)}", "--salvage")
    restore(cluster, file, "--bump-revision=1000", "--mark-compacted")
    expect_service(cluster, b"kept")


def sole_member_records_its_new_address(cluster: Cluster) -> None:
    launch_alone(cluster)
    put(cluster, b"kept")
    cluster.terminate(0)
    cluster.port += 2
    launch_alone(cluster)
    wait_for_address(cluster, 0)
    grow(cluster, 1)
    expect_service(cluster, b"kept")


# --- clusters of one member

def refuse_lone_directory(cluster: Cluster) -> str:
    """Returns a backup of that directory."""
    backup = f"{cluster.directory}/backup.db"
    launch_alone(cluster)
    put(cluster, b"kept")
    ctl(cluster, 0, "snapshot", "save", backup)
    cluster.terminate(0)
    refused(cluster, 0, 1, "holds a cluster of one member", "move this directory aside", "name only this member")
    return backup


def lone_directory_is_moved_aside(cluster: Cluster) -> None:
    refuse_lone_directory(cluster)
    move_aside(cluster, 0)
    start(cluster)
    expect_service(cluster)


def lone_directory_is_restored_again(cluster: Cluster) -> None:
    backup = refuse_lone_directory(cluster)
    snapshot_command(cluster, "restore", backup, f"--data-dir={cluster.data(1)}", "--name=beta",
                     f"--initial-advertise-peer-urls={cluster.peer(1)}", f"--initial-cluster=beta={cluster.peer(1)}")
    refused(cluster, 1, 1, "holds a cluster of one member")
    restore(cluster, backup)
    expect_service(cluster, b"kept")


def lone_directory_grows(cluster: Cluster) -> None:
    refuse_lone_directory(cluster)
    launch_alone(cluster)
    grow(cluster, 1, 2)
    cluster.terminate(0)
    launch(cluster, 0)
    expect_service(cluster, b"kept")


def shrunk_cluster_restarts_with_its_old_options(cluster: Cluster) -> None:
    start(cluster)
    put(cluster, b"kept")
    leader, *followers = leader_and_followers(cluster)
    for member in followers:
        Member(cluster, leader).soon("cluster/member/remove", ID=id_of(cluster, member))
    cluster.stop()
    launch(cluster, leader)
    expect_service(cluster, b"kept")


def forced_cluster_restarts_with_a_new_id(cluster: Cluster) -> None:
    before = start(cluster).header()["cluster_id"]
    put(cluster, b"kept")
    cluster.kill_all()
    force(cluster, 0)
    expect_service(cluster, b"kept")
    expect_equal("the cluster ID is the old one", Member(cluster).header()["cluster_id"] == before, False)


# --- directories that 0.5.0 has barred. Each case starts with that release, and gets the current program.

def barred_volumes_are_freed(cluster: Cluster, current: str) -> None:
    start_without_volumes(cluster)
    cluster.kill(0)
    swap(cluster, 0)
    refused(cluster, 0, 1, "is registered with data directory ID")
    expect(inspection(cluster, 0), OTHER_DIRECTORY)
    cluster.kill_all()
    swap(cluster, 1, 2)
    cluster.program = current
    launch(cluster, *ALL)
    Member(cluster).wait_for_log("verdict_lifted")
    expect_service(cluster, b"kept")


def barred_old_copy_is_freed(cluster: Cluster, current: str) -> None:
    *_, old = put_old_copy_back(cluster)
    refused(cluster, old, 1, "this member has acknowledged index")
    expect(inspection(cluster, old), LOST_ENTRIES)
    cluster.kill_all()
    cluster.program = current
    launch(cluster, *ALL)
    expect_lifting(cluster, old)


def barred_only_copy_has_its_verdict_withdrawn(cluster: Cluster, current: str) -> None:
    fork_without_member_2(cluster)
    refused(cluster, 2, 1, "Keep this data directory")
    cluster.kill_all()
    cluster.program = current
    withdraw_and_rebuild(cluster)


def starting_with(older: str, case: Callable[[Cluster, str], None]) -> Case:
    @functools.wraps(case)
    def variant(cluster: Cluster) -> None:
        current, cluster.program = cluster.program, older
        case(cluster, current)
    return variant


CASES = [
    volumes_return_one_by_one, one_volume_returns, old_copy_catches_up_under_the_same_leader, only_copy_meets_a_newest_directory,
    only_copy_has_its_verdict_withdrawn, sole_voter_that_has_forgotten_the_growth_waits, both_sides_have_changed_their_members,
    moved_volume_is_taken_for_a_clone, sole_member_records_its_new_address, lone_directory_is_moved_aside,
    lone_directory_is_restored_again, lone_directory_grows, shrunk_cluster_restarts_with_its_old_options,
    only_copy_is_forced, only_copy_is_exported, restored_quorum_elects_the_newer_member,
    restored_voters_wait_until_a_newer_learner_stops, *with_members(1, 3)(forced_cluster_restarts_with_a_new_id),
    *with_members(1)(sole_member_without_identity_is_salvaged),
]
UPGRADE_CASES = [barred_volumes_are_freed, barred_old_copy_is_freed, barred_only_copy_has_its_verdict_withdrawn]


def main() -> int:
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--older", help="kvstore 0.5.0: the program, or the commit to build it from")
    older = parser.parse_known_args()[0].older
    cases = [starting_with(released_program(older), case) for case in UPGRADE_CASES] if older else CASES
    return run(cases, __doc__, "verdicts.data", "inspect", parents=[parser])


if __name__ == "__main__":
    sys.exit(main())

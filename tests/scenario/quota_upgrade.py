#!/usr/bin/env python3
"""A store of an older release that needs a larger quota is refused at the start, and the refusal has a way out.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl is not installed, or this clone lacks a commit.
"""
import argparse
import os
import re
import sys

from harness.api_client import expect_equal
from harness.bad_days import EVERYTHING, MIB, Member, ctl, exit_status, restore_without_starting, start, with_members
from harness.cases import Failed, expect, run
from harness.members import Cluster
from harness.releases import released_program

QUOTA = 4 * MIB
PROGRAMS: dict[str, str] = {}  # by release


def set_quota(cluster: Cluster, quota: int) -> None:
    cluster.flags = [f"--quota-backend-bytes={quota}", "--snapshot-count=20", "--snapshot-catchup-entries=2"]


def put_zeros(member: Member, number: int) -> str:
    puts = [{"request_put": {"key": b"%d/%d" % (number, part), "value": bytes(900)}} for part in range(128)]
    return member.post("kv/txn", success=puts)[1]


def start_release(cluster: Cluster, release: str, quota: int) -> Member:
    cluster.stop()
    cluster.program = PROGRAMS[release]
    set_quota(cluster, quota)
    return start(cluster)


def outgrow_the_quota(cluster: Cluster, transactions: int = 48) -> None:
    """Version 0.6.0 counts compressed bytes, so it takes more than the quota."""
    for number in range(transactions):
        expect(put_zeros(Member(cluster), number), "succeeded")
        if number % 8 == 0:
            for member in cluster.running():
                ctl(cluster, member, "defrag")


def refused(cluster: Cluster, member: int = 0) -> int:
    """Starts the new program, and returns the quota that its last line names."""
    cluster.program = PROGRAMS["new"]
    cluster.start_member(member)
    if exit_status(cluster, member) == 0:
        raise Failed("a refused start has the exit status 0")
    last = cluster.log(member).splitlines()[-1]
    expect(last, "set --quota-backend-bytes=")
    return int(re.findall(r"set --quota-backend-bytes=(\d+)", last)[0])


def expect_quota(member: Member, quota: int) -> None:
    member.soon("kv/put", key=b"small")
    expect_equal("the quota", member.metric("etcd_server_quota_backend_bytes"), quota)
    expect_equal("the alarms", member.must("maintenance/alarm").get("alarms"), None)


def recover_from_no_space(cluster: Cluster, member: Member) -> None:
    expect(put_zeros(member, 0), "space exceeded")
    member.must("kv/deleterange", **EVERYTHING)
    member.compact()
    ctl(cluster, 0, "alarm", "disarm")
    expect_quota(member, QUOTA)


def named_quota_starts_the_member_and_can_be_lowered_later(cluster: Cluster) -> None:
    start_release(cluster, "0.6.0", QUOTA)
    outgrow_the_quota(cluster)
    cluster.kill(0)
    needed = refused(cluster)
    expect_equal("the quota that the second start names", refused(cluster), needed)

    member = start_release(cluster, "new", needed)
    expect_quota(member, needed)
    expect_equal("the keys", member.must("kv/range", **EVERYTHING, count_only=True)["count"], str(48 * 128 + 1))
    cluster.kill(0)
    expect_quota(start_release(cluster, "new", needed), needed)
    recover_from_no_space(cluster, start_release(cluster, "new", QUOTA))


def older_release_can_shrink_a_refused_store(cluster: Cluster) -> None:
    member = start_release(cluster, "0.6.0", QUOTA)
    outgrow_the_quota(cluster)
    member.must("kv/deleterange", **EVERYTHING)
    cluster.stop()
    refused(cluster)

    start_release(cluster, "0.6.0", QUOTA).compact()
    expect_quota(start_release(cluster, "new", QUOTA), QUOTA)


def backup_of_an_older_release_is_refused_at_the_first_start(cluster: Cluster) -> None:
    start_release(cluster, "0.6.0", QUOTA)
    outgrow_the_quota(cluster)
    backup = f"{cluster.directory}/backup.db"
    ctl(cluster, 0, "snapshot", "save", backup)
    cluster.program = PROGRAMS["new"]
    restore_without_starting(cluster, backup)

    needed = refused(cluster)
    expect_equal("the quota that the second start names", refused(cluster), needed)
    expect_quota(start_release(cluster, "new", needed), needed)


def full_store_of_the_previous_release_starts_with_its_alarm(cluster: Cluster) -> None:
    member = start_release(cluster, "0.7.0", QUOTA)
    expect([put_zeros(member, number) for number in range(48)][-1], "space exceeded")

    recover_from_no_space(cluster, start_release(cluster, "new", QUOTA))


def extension_of_the_previous_release_is_named_and_its_snapshot_is_taken(cluster: Cluster) -> None:
    start_release(cluster, "0.6.0", QUOTA)
    cluster.terminate(2)
    Member(cluster).soon("kv/put", key=b"small")
    outgrow_the_quota(cluster, 220)  # More than the log keeps for a member that is behind.
    cluster.stop()
    cluster.program = PROGRAMS["0.7.0"]
    cluster.start_member(0)
    cluster.start_member(1)
    Member(cluster).soon("kv/put", key=b"small")
    extended = [int(Member(cluster, each).must("maintenance/status")["dbSizeQuota"]) for each in (0, 1)]

    def restart(member: int, release: str, quota: int) -> None:
        if cluster.processes[member] is not None:
            cluster.terminate(member)
        cluster.program = PROGRAMS[release]
        set_quota(cluster, quota)
        cluster.start_member(member)
        Member(cluster, member).wait_for_page("/readyz", 200)
        expect_quota(Member(cluster, member), quota)

    restart(2, "new", min(extended) - 1)
    expect(cluster.log(2), "snapshot_restore")
    restart(2, "new", min(extended) - 1)
    cluster.terminate(0)
    set_quota(cluster, QUOTA)
    expect_equal("the quotas that two starts name", [refused(cluster), refused(cluster)], 2 * extended[:1])
    restart(0, "new", extended[0])
    restart(0, "0.7.0", extended[0])


def main() -> int:
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--compressing", required=True, help="the program or the commit of 0.6.0")
    parser.add_argument("--extending", required=True, help="the program or the commit of 0.7.0")
    own = argparse.ArgumentParser(add_help=False, parents=[parser])
    own.add_argument("--kvstore", required=True)
    options = own.parse_known_args()[0]
    PROGRAMS.update({"0.6.0": released_program(options.compressing), "0.7.0": released_program(options.extending),
                     "new": os.path.abspath(options.kvstore)})
    alone = with_members(1)(named_quota_starts_the_member_and_can_be_lowered_later, older_release_can_shrink_a_refused_store,
                            backup_of_an_older_release_is_refused_at_the_first_start,
                            full_store_of_the_previous_release_starts_with_its_alarm)
    return run([*alone, extension_of_the_previous_release_is_named_and_its_snapshot_is_taken], __doc__, "quota_upgrade.data",
               parents=[parser])


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Fills real file systems, and takes the ways out that troubleshooting.md describes. Most cases need root."""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import time

from harness.api_client import expect_equal, prefix
from harness.bad_days import (MIB, Member, ctl, enter_mount_namespace, exit_status, fill_disk, members_of, restore, small_disks,
                              start, with_members)
from harness.cases import Failed, expect, run
from harness.members import SLOWDOWN, Cluster, etcdctl, wait_until
from harness.pages import ROOT

LARGE = random.Random(1).randbytes(MIB)
NO_SPACE = r'etcd_debugging_server_alarms{alarm_type="NOSPACE".*}'


def put_until(member: Member, is_full, *, has_small_values: bool = False) -> None:
    """Eight clients write new keys."""
    numbers = itertools.count()
    deadline = time.monotonic() + 240 * SLOWDOWN

    def write(_: int) -> None:
        while not is_full():
            if (number := next(numbers)) > 20000 or time.monotonic() > deadline:
                raise Failed("the member is never full")
            values = [LARGE[at:at + 900] for at in range(0, 128000, 1000)] if has_small_values else [LARGE]
            member.post("kv/txn", success=[{"request_put": {"key": b"bulk/%d/%d" % (number, part), "value": value}}
                                           for part, value in enumerate(values)])

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(8)))


def fill_with_keys(member: Member, **options) -> None:
    """Writes until the disk stays full although the member has dropped its log."""
    while True:
        put_until(member, lambda: member.page("/health?serializable=true")[0] != 200, **options)
        try:
            wait_until("there is room again", lambda: member.page("/health")[0] == 200, 6)
        except RuntimeError:
            return


def free_space(member: Member) -> None:
    member.soon("kv/deleterange", **prefix(b"bulk/"))
    member.compact()
    ctl(member.cluster, member.number, "defrag", "--cluster")


def all_take_puts(cluster: Cluster) -> None:
    for number in members_of(cluster):
        member = Member(cluster, number)
        member.soon("kv/put", key=b"again", value=b"yes")
        member.wait_for_page("/health", 200)
        expect_equal("the keys", member.values(), {b"again": b"yes", b"kept": b"yes"})


def quota_alarm(cluster: Cluster) -> None:
    member = start(cluster, f"--quota-backend-bytes={16 * MIB}")
    member.must("kv/put", key=b"kept", value=b"yes")
    put_until(member, lambda: "NOSPACE" in member.post("maintenance/alarm")[1])
    expect(member.post("kv/put", key=b"more")[1], "database space exceeded")
    free_space(member)
    ctl(cluster, 0, "alarm", "disarm")
    all_take_puts(cluster)


def larger_quota_leaves_the_alarm(cluster: Cluster) -> None:
    member = start(cluster, f"--quota-backend-bytes={4 * MIB}")
    member.must("kv/put", key=b"kept", value=b"yes")
    put_until(member, lambda: "NOSPACE" in member.post("maintenance/alarm")[1])
    cluster.flags.append(f"--quota-backend-bytes={64 * MIB}")
    for number in members_of(cluster):  # A member with the old quota would raise the alarm again.
        cluster.terminate(number)
        cluster.start_member(number)
        Member(cluster, number).wait_for_log("run 'etcdctl alarm disarm'")
    ctl(cluster, 0, "alarm", "disarm")
    member.soon("kv/put", key=b"again", value=b"yes")


def keys_fill_the_disk(cluster: Cluster, **options) -> None:
    with small_disks(cluster, 200):
        member = start(cluster)
        member.must("kv/put", key=b"kept", value=b"yes")
        fill_with_keys(member, **options)
        expect_equal("the status of a put", member.post("kv/put", key=b"more")[0], 429)
        restart_and_free_space(cluster)


def restart_and_free_space(cluster: Cluster) -> None:
    """A follower that has fallen behind has no room for a snapshot, so only the others can shrink the store."""
    def serving() -> list[Member]:
        return [each for each in members if "ready to serve" in cluster.log(each.number)[starts[each.number]:]]

    cluster.stop()
    members = [Member(cluster, number) for number in members_of(cluster)]
    starts = [len(cluster.log(number)) for number in members_of(cluster)]
    for number in members_of(cluster):
        cluster.start_member(number)
    wait_until("a quorum serves", lambda: 2 * len(serving()) > len(members))
    first = serving()
    first[0].soon("kv/deleterange", **prefix(b"bulk/"))
    first[0].compact()
    for member in sorted(members, key=lambda each: each not in first):
        member.soon("kv/range", key=b"kept")
        ctl(cluster, member.number, "defrag")
    all_take_puts(cluster)


def follower_falls_behind_while_the_disks_fill(cluster: Cluster) -> None:
    with small_disks(cluster, 200):
        member = start(cluster)
        member.must("kv/put", key=b"kept", value=b"yes")
        for number in range(60):
            member.soon("kv/put", key=b"bulk/early/%d" % number, value=LARGE)
        cluster.terminate(2)
        member.soon("kv/put", key=b"bulk/late")
        fill_with_keys(member)
        cluster.start_member(2)
        Member(cluster, 2).wait_for_log("snapshot_no_space")
        restart_and_free_space(cluster)


def small_keys_fill_the_disk(cluster: Cluster) -> None:
    keys_fill_the_disk(cluster, has_small_values=True)


def two_full_members_stop_the_puts_of_the_third(cluster: Cluster) -> None:
    with small_disks(cluster, 200, [1, 2]):
        member = start(cluster)
        member.must("kv/put", key=b"kept", value=b"yes")
        fill_with_keys(member)
        expect(member.post("kv/put", key=b"more")[1], "database space exceeded")
        for number in members_of(cluster):
            Member(cluster, number).wait_for_page("/readyz/disk_space", 200)
        free_space(member)
        all_take_puts(cluster)


def log_on_another_disk(cluster: Cluster) -> None:
    cluster.flags.append(f"--wal-dir={cluster.directory}/log")
    keys_fill_the_disk(cluster)


def applied_log_makes_room(cluster: Cluster) -> None:
    with small_disks(cluster, 200):
        member = start(cluster)
        for number in range(250):
            member.soon("kv/put", key=b"key", value=LARGE)
            if number % 8 == 7:
                member.compact()


def another_program_fills_the_disk(cluster: Cluster) -> None:
    """It takes all space three times: before a start, while the member lives on its reserve, and before another start."""
    with small_disks(cluster, 200):
        member = start(cluster)
        member.must("kv/put", key=b"kept", value=b"yes")
        member.must("kv/put", key=b"bulk/key")
        expect_equal("the alarm's metric", member.metric(NO_SPACE), 0)
        cluster.stop()
        fillers = [fill_disk(cluster, each) for each in members_of(cluster)]
        start(cluster).must("kv/deleterange", key=b"bulk/key")
        expect_equal("the alarm's metric", member.metric(NO_SPACE), 1)

        cluster.stop()
        for each in members_of(cluster):
            fill_disk(cluster, each, left_mib=8)
            cluster.start_member(each)
        member.soon("kv/range", key=b"kept", serializable=True)
        expect_equal("little space is shown", member.metric('kvstore_disk_free_bytes{directory="data"}') < 32 * MIB, True)

        cluster.stop()
        fill_disk(cluster, 0)
        cluster.start_member(0)
        expect_equal("the exit status", exit_status(cluster, 0), 1)
        expect(cluster.log(0), "No space left on device")
        for filler in fillers:
            filler.unlink()
        start(cluster)
        all_take_puts(cluster)


def another_program_takes_the_inodes(cluster: Cluster) -> None:
    others = pathlib.Path(cluster.data(0), "others")
    names = map(str, itertools.count())

    def take_inodes() -> None:
        with contextlib.suppress(OSError):
            for _ in range(os.statvfs(others).f_favail):
                (others / next(names)).touch()

    with small_disks(cluster, 900, [0]):
        subprocess.run(["mount", "-o", "remount,nr_inodes=150", cluster.data(0)], check=True)
        member = start(cluster)
        member.must("kv/put", key=b"kept", value=b"yes")
        member.must("kv/put", key=b"bulk/key")
        others.mkdir()
        take_inodes()
        member.wait_for_log("run out of inodes")
        expect_equal("the status of a put", member.post("kv/put", key=b"more")[0], 429)
        expect_equal("the readiness", member.page("/readyz")[0], 200 if len(cluster.names) == 1 else 503)
        expect_equal("few inodes are shown", member.metric('kvstore_disk_free_inodes{directory="data"}') < 50, True)
        cluster.terminate(0)
        cluster.start_member(0)
        free_space(member)

        cluster.stop()
        take_inodes()
        cluster.start_member(0)
        expect_equal("the exit status", exit_status(cluster, 0), 1)
        expect(cluster.log(0), "no free inodes")
        shutil.rmtree(others)
        start(cluster)
        all_take_puts(cluster)


def overwrite(member: Member, keys: int, puts: int) -> None:
    for number in range(puts):
        member.must("kv/put", key=b"key%d" % (number * 7 % keys), value=LARGE)
        if number % 4 == 3:
            member.compact()


def snapshot_waits_for_space(cluster: Cluster) -> None:
    with small_disks(cluster, 300, [2]):
        member = start(cluster, "--snapshot-count=10", "--snapshot-catchup-entries=10")
        cluster.terminate(2)
        filler = fill_disk(cluster, 2, left_mib=100)
        member.soon("kv/put", key=b"key0")
        overwrite(member, 50, 90)
        cluster.start_member(2)
        Member(cluster, 2).wait_for_log("snapshot_no_space")
        wait_until("the member counts as full", lambda: Member(cluster, 2).metric(NO_SPACE) == 1)
        needed = int(re.findall(r"needs at least (\d+) bytes", cluster.log(2))[-1])
        filler.unlink()
        fill_disk(cluster, 2, left_mib=needed // MIB + 2)
        Member(cluster, 2).wait_for_page("/readyz", 200)
        expect_equal("the member has all values", Member(cluster, 2).values() == member.values(), True)


def formula_of_the_manual_is_enough(cluster: Cluster) -> None:
    """With a store close to its quota, a member collects garbage, keeps a full log, sends a backup and gets a snapshot."""
    quota_mib = int(os.environ.get("RAFTKIT_QUOTA_MIB", "64"))
    factor, more_mib = re.search(r"disk size = ([\d.]+) × quota \+ (\d+) MiB", (ROOT / "docs/kvstore/operations.md").read_text()).groups()
    keys = (quota_mib - 10) // 7 * 7 + 1
    with small_disks(cluster, int(float(factor) * quota_mib) + int(more_mib), [2], is_ext4=True):
        member = start(cluster, f"--quota-backend-bytes={quota_mib * MIB}", "--unsafe-no-fsync", "--election-timeout=3000")
        overwrite(member, keys, max(380, 3 * keys))
        ctl(cluster, 2, "snapshot", "save", f"{cluster.directory}/backup.db")
        cluster.terminate(2)
        member.soon("kv/put", key=b"key0")
        overwrite(member, keys, 280)
        cluster.start_member(2)
        least_free = []
        wait_until("the member catches up", lambda: least_free.append(shutil.disk_usage(cluster.data(2)).free)
                   or Member(cluster, 2).page("/readyz")[0] == 200, 120 * SLOWDOWN)
        ctl(cluster, 2, "defrag")
        expect(cluster.log(2), "snapshot_restore")
        expect_equal("lines about disk space", re.findall("log_full|disk_full|no_space", cluster.log(2)), [])
        print(f"with a quota of {quota_mib} MiB, at least {min(least_free) // MIB} MiB were free during the snapshot")


def full_follower_serves_its_users_and_gives_no_backup(cluster: Cluster) -> None:
    with small_disks(cluster, 200, [2]):
        root, full = start(cluster).enable_auth(), Member(cluster, 2)
        root.must("lease/grant", ID=7, TTL=600)
        full.login().post("maintenance/transfer-leadership", targetID=root.header()["member_id"])
        fill_disk(cluster, 2, left_mib=8)
        root.soon("kv/put", key=b"key")
        full.wait_for_log("disk_full")
        fill_disk(cluster, 2, left_mib=8)  # takes what the reserve has freed
        root.must("kv/put", key=b"key")
        wait_until("the log is full again", lambda: cluster.log(2).rfind("log_full") > cluster.log(2).rfind("log_has_room"))

        user = full.login()
        expect_equal("the renewal", user.must("lease/keepalive", ID=7)["result"]["TTL"], "600")
        user.must("lease/timetolive", ID=7)
        expect(str(user.must("maintenance/status")), "NOSPACE")
        expect(str(user.must("maintenance/alarm")), "NOSPACE")
        saved = etcdctl(["--user=root:secret", "snapshot", "save", f"{cluster.directory}/backup.db"], cluster.client(2))
        expect(saved.stderr.decode(), "cannot catch up")
        root.must("auth/user/changepw", name="root", password="new")
        expect_equal("a login with the old password", full.post("auth/authenticate", name="root", password="secret")[0], 503)


CASES = [
    formula_of_the_manual_is_enough,
    *with_members(1, 3)(larger_quota_leaves_the_alarm),
    *with_members(1, 3)(quota_alarm, keys_fill_the_disk, another_program_fills_the_disk, another_program_takes_the_inodes),
    *with_members(1)(small_keys_fill_the_disk, log_on_another_disk, applied_log_makes_room),
    two_full_members_stop_the_puts_of_the_third, snapshot_waits_for_space,
    full_follower_serves_its_users_and_gives_no_backup, follower_falls_behind_while_the_disks_fill,
]

if __name__ == "__main__":
    enter_mount_namespace()
    sys.exit(run(CASES, __doc__, "full_disks.data"))

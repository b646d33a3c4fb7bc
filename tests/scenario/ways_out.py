#!/usr/bin/env python3
"""Causes each exit status and the CORRUPT alarm, and takes the ways out that troubleshooting.md describes.

full_disks.py does the same for the NOSPACE alarm, and repairs.py tests the automatic repair.
"""
import pathlib
import random
import re
import shutil
import subprocess
import sys

from harness.api_client import expect_equal
from harness.bad_days import Member, add_again, ctl, exit_status, flip_bit, members_of, restore, snapshot_command, start, with_members
from harness.cases import Failed, expect, run
from harness.members import Cluster, wait_until

DRAW = random.Random(1)
LARGE = {b"key%d" % number: DRAW.randbytes(4096) for number in range(30)}
SMALL = {b"small%04d" % number: DRAW.randbytes(100) for number in range(2000)}
INTACT = {key: value for key, value in LARGE.items() if key != b"key7"}


def put_all(member: Member, values: dict[bytes, bytes], **more) -> None:
    puts = [{"request_put": {"key": key, "value": value, **more}} for key, value in values.items()]
    for at in range(0, len(puts), 100):
        member.must("kv/txn", success=puts[at:at + 100])


def expect_values(member: Member, wanted: dict[bytes, bytes]) -> None:
    expect_equal("the keys that differ", {key for key, _ in member.values().items() ^ wanted.items()}, set())


def with_damaged_value(cluster: Cluster, members=(0,)) -> Member:
    put_all(start(cluster, *(["--max-repairs=0"] if len(members) == 1 else [])), LARGE)
    for member in members:
        expect_values(Member(cluster, member), LARGE)
        flip_bit(cluster, member, "*.val", LARGE[b"key7"][100:132])
    return Member(cluster)


def salvage(cluster: Cluster) -> tuple[str, Member]:
    cluster.stop()
    words = ["save", f"{cluster.directory}/salvaged.db", f"--data-dir={cluster.data(0)}"]
    expect(snapshot_command(cluster, *words, status=1), "--salvage")
    listed = snapshot_command(cluster, *words, "--salvage")
    expect(listed, "It is incomplete")
    return listed, restore(cluster, words[1], "--bump-revision=1000", "--mark-compacted")


def replace_first(cluster: Cluster, member_id: str) -> Member:
    other = Member(cluster, 1)
    other.soon("cluster/member/remove", ID=member_id)
    if cluster.processes[0] is not None:
        expect_equal("the exit status", exit_status(cluster, 0), 3)
    return add_again(cluster, 0, other)


def wrong_options(cluster: Cluster) -> None:
    put_all(start(cluster), LARGE)
    cluster.terminate(0)
    for status, options in (0, {"version": "true"}), (1, {"election_timeout": "1"}), (2, {"no_such_option": "1"}):
        cluster.start_member(0, **options)
        expect_equal(f"the exit status with {options}", exit_status(cluster, 0), status)
    cluster.start_member(0)
    cluster.wait_until_healthy()
    expect_values(Member(cluster), LARGE)


def removed_member(cluster: Cluster) -> None:
    """The last member cannot be removed, but a removed member may be all that is left."""
    member = start(cluster)
    put_all(member, LARGE)
    member_id = member.header()["member_id"]
    if len(cluster.names) == 1:
        expect(member.post("cluster/member/remove", ID=member_id)[1], "not enough started members")
        return
    expect_values(replace_first(cluster, member_id), LARGE)
    Member(cluster, 1).soon("cluster/member/remove", ID=member.header()["member_id"])
    expect_equal("the exit status", exit_status(cluster, 0), 3)
    cluster.stop()
    cluster.start_member(0, force_new_cluster="true")
    member.soon("kv/range", key=b"any")
    expect_values(member, LARGE)


def damaged_value_is_overwritten(cluster: Cluster) -> None:
    member = with_damaged_value(cluster)
    sound = Member(cluster, members_of(cluster)[-1])
    with member.watch(key=b"key7", prev_kv=True) as lines:
        expect(member.post("kv/put", key=b"key7", value=b"new", prev_kv=True)[1], "was carried out")
        expect_equal("a watcher gets the damaged value", b"prev_kv" in next(lines), False)
    expect_equal("/readyz", member.page("/readyz")[0], 503)
    expect_equal("an error line names the key", bool(re.search(r" E \| store_damaged.*'key7'", cluster.log(0))), True)
    if sound.number != 0:
        member.wait_for_log("quarantined")
        expect(member.post("kv/range", key=b"key8")[1], "corrupt cluster")
    expect(ctl(cluster, sound.number, "alarm", "list"), "CORRUPT")
    sound.compact()
    member.wait_for_page("/readyz", 200)
    expect_values(member, {**LARGE, b"key7": b"new"})


def damage_everywhere_leaves_members_in_service(cluster: Cluster) -> None:
    with_damaged_value(cluster, members_of(cluster))
    members = [Member(cluster, number) for number in members_of(cluster)]
    for member in members:
        member.post("kv/range", key=b"key7")
    wait_until("one member is quarantined", lambda: [each.post("kv/range", key=b"key8")[0] for each in members].count(200) == 2)


def lost_value_file(cluster: Cluster) -> None:
    member = start(cluster, "--max-repairs=0")
    put_all(member, LARGE | SMALL)
    member_id = member.header()["member_id"]
    cluster.terminate(0)
    for path in pathlib.Path(cluster.data(0)).rglob("*.val"):
        path.unlink()
    cluster.start_member(0)
    member.wait_for_log("store_damaged")
    member.wait_for_page("/readyz/data_corruption", 503)
    if len(cluster.names) > 1:
        member.wait_for_log("quarantined")
        expect_values(replace_first(cluster, member_id), LARGE | SMALL)
        wait_until("the alarm is cleared", lambda: ctl(cluster, 1, "alarm", "list") == "")
    else:
        listed, member = salvage(cluster)
        expect(listed, *(f"'{key.decode()}'" for key in LARGE))
        expect_values(member, SMALL)


def write_needs_a_damaged_value(cluster: Cluster) -> None:
    root = with_damaged_value(cluster).enable_auth()
    member_id = root.header()["member_id"]
    root.must("lease/grant", ID=7, TTL=600)
    root.must("kv/put", key=b"leased", lease=7)
    root.post("kv/txn", compare=[{"key": b"key7", "target": "VALUE", "value": b"other"}], success=[{"request_put": {"key": b"result"}}])
    expect_equal("the exit status", exit_status(cluster, 0), 1)
    expect(cluster.log(0), "'key7'", "--salvage")
    if len(cluster.names) > 1:
        Member(cluster, 1, root.token).soon("auth/disable")
        expect_values(replace_first(cluster, member_id), {**LARGE, b"leased": b""})
        return
    listed, member = salvage(cluster)
    expect(listed, "the value of the key 'key7'", "wrong branch for 'result'")
    expect_values(member.login(), {**INTACT, b"leased": b""})
    member.login().must("lease/revoke", ID=7)
    expect_values(member.login(), INTACT)


def with_tables(cluster: Cluster) -> Member:
    """A start writes what LevelDB's log holds into a table."""
    member = start(cluster)
    put_all(member, {b"deleted": b"", b"small0001": b"old"})
    put_all(member, SMALL)
    member.must("kv/deleterange", key=b"deleted")
    cluster.stop()
    return start(cluster)


def damaged_block_of_a_table(cluster: Cluster) -> None:
    with_tables(cluster)
    cluster.stop()
    flip_bit(cluster, 0, "*.ldb", SMALL[b"small1000"][30:60])
    listed, member = salvage(cluster)
    first, last = (bound.encode() for bound in re.search(r"keys after '(\w+)' up to '(\w+)'", listed).groups())
    kept = {key: value for key, value in SMALL.items() if not first < key < last}
    expect_equal("one block is lost", 0 < len(SMALL) - len(kept) < 50, True)
    expect_values(member, kept)


def files_that_hold_no_only_copy(cluster: Cluster) -> None:
    """The member cannot start, and the salvage loses no key."""
    put_all(with_tables(cluster), LARGE)
    cluster.stop()
    data, original = cluster.data(0), f"{cluster.directory}/original"
    shutil.move(data, original)
    for pattern in ("MANIFEST-*", "CURRENT", "current", "*1.wal"):
        shutil.rmtree(data, ignore_errors=True)
        subprocess.run(["cp", "-a", "--sparse=always", original, data], check=True)
        with open(next(pathlib.Path(data).rglob(pattern)), "r+b") as file:
            file.truncate(2000) if pattern == "*1.wal" else file.write(b"damaged")
        cluster.start_member(0)
        expect_equal(f"the exit status with a damaged {pattern}", exit_status(cluster, 0), 1)
        expect_values(salvage(cluster)[1], LARGE | SMALL)
        cluster.stop()


def check_reads_the_roles(cluster: Cluster) -> None:
    """The member has them in its cache, which must not hide the damage."""
    member = start(cluster, "--corrupt-check-time=200ms")
    keys = [DRAW.randbytes(8000) for _ in range(20)]
    for number, key in enumerate(keys):
        member.must("auth/role/add", name=f"role{number:02}")
        member.must("auth/role/grant", name=f"role{number:02}", perm={"key": key})
    cluster.stop()
    start(cluster)
    flip_bit(cluster, 0, "*.ldb", keys[3][1000:1030])
    member.wait_for_page("/readyz/data_corruption", 503)


def check_reads_the_end_of_a_table(cluster: Cluster) -> None:
    """A running member has the index in memory, so a defragmentation repairs it."""
    cluster.flags.append("--corrupt-check-time=200ms")
    member = with_tables(cluster)
    flip_bit(cluster, 0, "*.ldb", b"BuiltinBloomFilter")
    member.wait_for_page("/readyz", 503)
    ctl(cluster, 0, "defrag")
    member.wait_for_page("/readyz", 200)
    cluster.stop()
    expect_values(start(cluster), SMALL)


def alarm_without_damage_is_disarmed(cluster: Cluster) -> None:
    member = start(cluster)
    for named in ("0", member.header()["member_id"]):
        member.must("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT", memberID=named)
        if member.page("/health")[0] != 503:
            raise Failed(f"the member is healthy although the alarm names {named}")
        ctl(cluster, 0, "alarm", "disarm")
        member.wait_for_page("/health", 200)


def different_damage_on_each_member_is_salvaged(cluster: Cluster) -> None:
    """Each member has another damaged value, which a transaction compares, and another damaged block of a table."""
    put_all(start(cluster), LARGE | SMALL)
    for number in range(3):
        Member(cluster, number).soon("kv/range", key=b"none")
        Member(cluster, number).must("maintenance/defragment")
    for number in range(3):
        cluster.terminate(number)
    member = start(cluster)  # If it found the damage at its start, it could be in quarantine before the transaction comes.
    for number in range(3):
        flip_bit(cluster, number, "*.val", LARGE[b"key%d" % number][100:132])
    compare = [{"key": b"key%d" % number, "target": "VALUE", "value": LARGE[b"key%d" % number]} for number in range(3)]
    member.post("kv/txn", compare=compare, success=[{"request_put": {"key": b"equal", "value": b"yes"}}])
    words = ["save", f"{cluster.directory}/salvaged.db", f"--data-dir={cluster.data(0)}", "--salvage"]
    peers = f"--peer-dirs={cluster.data(1)},{cluster.data(2)}"
    cluster.terminate(0)
    for wrong in peers, f"--peer-dirs={cluster.directory}":
        expect(snapshot_command(cluster, *words, wrong, status=1), "another stopped member of this cluster")
    cluster.stop()
    for number in range(3):
        flip_bit(cluster, number, "*.ldb", SMALL[b"small%04d" % (500 + 500 * number)][30:60])

    listed = snapshot_command(cluster, *words, peers)

    expect_equal("the losses beside the history", listed.count("salvage_lost:") - 1, 0)
    expect_values(restore(cluster, words[1], "--bump-revision=1000", "--mark-compacted"), LARGE | SMALL | {b"equal": b"yes"})


CASES = [
    *with_members(1, 3)(wrong_options, removed_member, damaged_value_is_overwritten, lost_value_file, write_needs_a_damaged_value,
                        alarm_without_damage_is_disarmed),
    *with_members(1)(damaged_block_of_a_table, files_that_hold_no_only_copy, check_reads_the_roles, check_reads_the_end_of_a_table),
    damage_everywhere_leaves_members_in_service, different_damage_on_each_member_is_salvaged,
]

if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "ways_out.data"))

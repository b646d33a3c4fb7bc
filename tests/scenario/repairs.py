#!/usr/bin/env python3
"""Damages a file of one kvstore member under load, and expects it to heal without a command and without a wrong answer.

Each trial is one cell of the table in docs/kvstore/troubleshooting.md: a kind of file, a kind of damage, and a member that runs or is stopped.
Only a member that has lost its identity or the end of its log may refuse to start instead. The last lines count the outcomes.
"""
import base64
import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import threading
import time

from harness.api_client import expect_equal
from harness.bad_days import VALUE_FILES_LEVEL, Member, ctl, exit_status, flip_bit, members_of, start
from harness.cases import Failed, expect
from harness.damage import BLOCK, FAST_ELECTIONS, KINDS, STATES, Cell, damage, delete_directory, put_back, run_table, shuffled_cells, used_part
from harness.members import SLOWDOWN, Cluster, environment, etcdctl, wait_until

FLAGS = ["--corrupt-check-time=300ms", *FAST_ELECTIONS]
SHORT_LOG = ["--snapshot-count=10", "--snapshot-catchup-entries=10"]
KEYS = 100
FILES = {"table": "state/*/*.ldb", "store's log": "state/*/*.log", "manifest": "state/*/MANIFEST-*", "CURRENT": "state/*/CURRENT",
         "CURRENT-LOG": "state/*/CURRENT-LOG", "current": "state/current", "values": "state/*/*.val",
         "history": "state/*/*.hist", "log": "wal/*1.wal",
         "next segment": "wal/*2.wal", "identity": "identity", "advertised": "advertised", "reserve": "reserve"}
SNAPSHOTS = {"unfinished snapshot": "*.tmp", "snapshot": "*.snap"}
DIRECTORIES = {"state directory": "state", "database directory": "state/db-*", "snapshots directory": "snapshots", "log directory": "wal"}
MAY_BE_REFUSED = ["log", "identity", "log directory"]


def value_of(key: int, round_number: int) -> bytes:
    return b"%d " % round_number + random.Random(key * 1_000_003 + round_number).randbytes(5000 if key % 4 == 0 else 200)


class Load:
    """Overwrites half of the keys again and again, and reads all of them from all members."""

    def __init__(self, cluster: Cluster) -> None:
        self.members = [Member(cluster, number) for number in members_of(cluster)]
        self.acknowledged = [0] * KEYS
        self.is_over = threading.Event()
        self.members[0].soon("kv/txn", success=[{"request_put": {"key": b"%d" % key, "value": value_of(key, 0)}} for key in range(KEYS)])

    def check(self, key: int, value: bytes) -> None:
        round_number = int(value.split()[0]) if value else -1
        if round_number < self.acknowledged[key] or value != value_of(key, round_number):
            raise Failed(f"the key {key} has a wrong value: {value[:20]!r}")

    def run(self, draw: random.Random) -> None:
        unknown = set()  # A write that has failed may still take effect, after any later one.
        for round_number in itertools.takewhile(lambda _: not self.is_over.wait(0.01), itertools.count(1)):
            key = draw.randrange(KEYS // 2)
            if draw.choice(self.members).post("kv/put", key=b"%d" % key, value=value_of(key, round_number))[0] != 200:
                unknown.add(key)
            elif key not in unknown:
                self.acknowledged[key] = round_number
            key = draw.randrange(KEYS)
            status, text = draw.choice(self.members).post("kv/range", key=b"%d" % key)
            if status == 200:
                self.check(key, base64.b64decode(json.loads(text).get("kvs", [{}])[0].get("value", "")))


def is_whole(member: Member) -> bool:
    """The hash reads the whole store."""
    return member.post("maintenance/hashkv")[0] == 200 and member.page("/readyz")[0] == 200


def heals(cluster: Cluster, victim: Member, needs: str = "") -> bool:
    """Returns False if the member exits instead."""
    process = cluster.processes[victim.number]
    wait_until("the member heals or exits", lambda: process.poll() is not None or needs in cluster.log(victim.number) and is_whole(victim))
    return process.poll() is None


def strike(cluster: Cluster, victim: Member, cell: Cell, draw: random.Random) -> str:
    place, kind, state = cell

    def choose_file() -> pathlib.Path:
        return draw.choice(sorted(pathlib.Path(cluster.data(victim.number), "member").glob((FILES | DIRECTORIES)[place])))

    path = choose_file()
    if kind == "older":
        older, size = used_part(path), path.stat().st_size
        victim.soon("kv/put", key=b"newer", value=value_of(0, 0))
        victim.must("maintenance/defragment")
        victim.soon("kv/put", key=b"newest", value=value_of(1, 0))  # It begins a history file, if none is left.
    if state == "stopped":
        cluster.terminate(victim.number)
    while True:
        try:
            is_salvageable = put_back(path, older, size) if kind == "older" else damage(cluster, victim.number, path, kind, draw)
            break
        except FileNotFoundError:  # The store deletes its unused files at any time.
            path = choose_file()
    # Some files are read only at a start.
    if state == "running":
        if place == "log":
            seen = victim.metric("kvstore_comparisons_total")
            # Damage at the very end may be overwritten.
            wait_until("the log is checked", lambda: "log_damaged" in cluster.log(victim.number) or victim.metric("kvstore_comparisons_total") > seen + 5)
        if not heals(cluster, victim, "log_repaired:" if "log_damaged" in cluster.log(victim.number) else ""):
            # As after a crash, it is started again.
            expect_equal("the damage that has stopped the running member", place, "log directory")
        cluster.kill(victim.number)
    cluster.start_member(victim.number)
    if heals(cluster, victim):
        return "repaired" if any(event in cluster.log(victim.number) for event in ("repaired:", "log_salvaged")) else "no repair needed"
    expect_equal("the member may refuse this damage, and its exit status", (place in MAY_BE_REFUSED and not is_salvageable, exit_status(cluster, victim.number)), (True, 1))
    expect(cluster.log(victim.number), "start_failed", "add it again")
    return "refused"


def freeze_with_snapshot(cluster: Cluster, victim: Member, pattern: str) -> pathlib.Path:
    """kvstore has a snapshot file only from the start of a transfer to the end of the restore."""
    other = Member(cluster, (victim.number + 1) % 3)
    directory = pathlib.Path(cluster.data(victim.number), "member/snapshots")
    for _ in range(5):
        cluster.terminate(victim.number)
        for number in range(100):  # more than the log retains for a small state
            other.soon("kv/put", key=b"ballast/%d" % (number % 16), value=os.urandom(1 << 20))
            other.compact()
        process = cluster.start_member(victim.number)
        deadline = time.monotonic() + 10
        while time.monotonic() < deadline:
            time.sleep(0.002)
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
            if files := [path for path in directory.glob(pattern) if path.stat().st_size > BLOCK]:
                return files[0]
            process.send_signal(signal.SIGCONT)
    raise Failed("the member gets no snapshot")


def strike_snapshot(cluster: Cluster, victim: Member, cell: Cell, draw: random.Random) -> str:
    place, kind, state = cell
    damage(cluster, victim.number, freeze_with_snapshot(cluster, victim, SNAPSHOTS[place]), kind, draw)
    if state == "stopped":
        cluster.kill(victim.number)
        cluster.start_member(victim.number)
    cluster.processes[victim.number].send_signal(signal.SIGCONT)
    expect_equal("the member heals", heals(cluster, victim), True)
    return "repaired" if "repaired:" in cluster.log(victim.number) else "no repair needed"


def trial(cluster: Cluster, cell: Cell, seed: int) -> str:
    """An even seed strikes the leader."""
    place = cell[0]
    start(cluster, *FLAGS, *(SHORT_LOG if place in SNAPSHOTS else []))
    load = Load(cluster)
    for member in load.members:
        member.soon("kv/range", key=b"0")
        member.must("maintenance/defragment")  # It writes a table.
    victim = load.members[(cluster.leader() + seed % 2) % 3]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(load.run, random.Random(seed))
        try:
            wait_until("the load runs", lambda: max(load.acknowledged) > 5)
            outcome = (strike_snapshot if place in SNAPSHOTS else strike)(cluster, victim, cell, random.Random(seed))
        finally:
            load.is_over.set()
        running.result()
    for member in load.members:
        if member is not victim or outcome != "refused":
            wait_until("no alarm is left", lambda: "CORRUPT" not in member.post("maintenance/alarm", action="GET")[1])
            values = member.values()
            for key in range(KEYS):
                load.check(key, values.get(b"%d" % key, b""))
    return outcome


def users_and_leases_survive_a_repair(cluster: Cluster) -> None:
    """The empty store that stands in for the lost one has no users, and must not let anybody in."""
    root = start(cluster, *FLAGS).enable_auth()
    root.must("lease/grant", ID=7, TTL=600)
    root.must("kv/put", key=b"leased", lease=7)
    cluster.stop()
    pathlib.Path(cluster.data(0), "member/state/current").unlink()
    cluster.start_member(0)
    root.wait_for_log("repair_started")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        anonymous = pool.submit(Member(cluster).post, "kv/range", key=b"leased", serializable=True)
        cluster.processes[0].send_signal(signal.SIGUSR2)
        expect_equal("the damaged store is kept", pathlib.Path(cluster.data(0), "member/state/db-1").exists(), True)
        cluster.start_member(1)
        expect_equal("an anonymous read succeeds", anonymous.result()[0] == 200, False)
    root.wait_for_page("/readyz", 200)
    expect_equal("the values", root.login().values(), {b"leased": b""})
    root.login().must("lease/revoke", ID=7)
    expect_equal("the values", root.login().values(), {})


def repeated_damage_names_the_disk(cluster: Cluster) -> None:
    member = start(cluster, *FLAGS, "--max-repairs=1")
    member.soon("kv/put", key=b"large", value=value_of(0, 0))
    flip_bit(cluster, 0, "*.val", value_of(0, 0)[100:132])
    member.wait_for_log("quarantine_ended")
    expect_equal("the repairs", member.metric("kvstore_repairs_total"), 1)
    expect_equal("the alarms", ctl(cluster, 0, "alarm", "list"), "")
    flip_bit(cluster, 0, "*.val", value_of(0, 0)[100:132])
    expect_equal("the exit status", exit_status(cluster, 0), 1)
    expect(cluster.log(0), "the disk that holds these data", "member/state")


def a_write_meets_the_missing_store(cluster: Cluster) -> None:
    """The first large value needs a new file. No check finds the damage before."""
    member = start(cluster)
    member.soon("kv/put", key=b"small", value=b"1")
    delete_directory(pathlib.Path(cluster.data(0), "member/state"))
    Member(cluster, 1).soon("kv/put", key=b"large", value=value_of(0, 0))
    expect_equal("the member heals", heals(cluster, member, "repaired:"), True)
    expect_equal("the values", member.values(), {b"small": b"1", b"large": value_of(0, 0)})


def clients_do_not_notice_repairs(cluster: Cluster) -> None:
    """Each member is repaired in turn, slowly, while clients that know all endpoints watch, write and read."""
    # Clients do notice an election, and under a sanitizer a member may pause for seconds.
    flags = [*FLAGS, f"--election-timeout={500 * SLOWDOWN}", "--snapshot-bytes-per-second=500000"]
    start(cluster, *flags).soon("kv/put", key=b"ballast", value=os.urandom(1 << 20))
    Member(cluster).soon("kv/put", key=b"large", value=value_of(0, 0))
    line = ["etcdctl", f"--endpoints={cluster.all_clients()}", "watch", "--rev=1", "service"]
    with contextlib.ExitStack() as cleanup:
        watchers = [cleanup.enter_context(subprocess.Popen(line, stdout=subprocess.PIPE, env=environment())) for _ in range(4)]
        for watcher in watchers:
            cleanup.callback(watcher.kill)
        for member in map(functools.partial(Member, cluster), members_of(cluster)):
            member.soon("kv/range", key=b"large", keys_only=True)
            flip_bit(cluster, member.number, "*.val", value_of(0, 0)[100:132])
            member.wait_for_log("quarantined")
            other = Member(cluster, (member.number + 1) % 3)
            wait_until("another member leads", lambda: other.must("maintenance/status").get("leader") not in (None, member.header()["member_id"]))
            for words in 3 * [["put", "service", "moved"], ["get", "service"]]:
                expect_equal(f"the errors of {words[0]}", etcdctl(words, cluster.all_clients()).stderr, b"")
            member.wait_for_log("quarantine_ended")
        ctl(cluster, 0, "put", "service", "last")
        for watcher in watchers:
            events = [each for each in itertools.takewhile(lambda text: text != b"last\n", watcher.stdout) if each == b"moved\n"]
            expect_equal("the events that a watcher got, and its exit status", (len(events), watcher.poll()), (9, None))


def start_two_sites(cluster: Cluster, *flags: str) -> tuple[Member, Member]:
    """Both have the key `large` in a value file."""
    site_a, site_b = Member(cluster, 0), Member(cluster, 1)
    cluster.flags += [*FLAGS, *flags, f"--initial-witnesses={cluster.names[2]}"]
    for number in members_of(cluster):
        cluster.start_member(number, witness=str(number == 2).lower())
    site_a.wait_for_page("/readyz", 200)
    wait_until("the feature level is raised", lambda: site_a.metric("kvstore_feature_level") >= VALUE_FILES_LEVEL)
    site_a.soon("kv/put", key=b"large", value=value_of(0, 0))
    site_b.soon("kv/range", key=b"large")
    return site_a, site_b


def quarantine_ends_when_the_leader_fails_too(cluster: Cluster) -> None:
    """The leader meets its damage in a write, before the follower's slow repair is over."""
    sites = start_two_sites(cluster, "--snapshot-bytes-per-second=100000", "--corrupt-check-time=1h")
    leader, follower = sorted(sites, key=lambda site: site.must("maintenance/status").get("leader") != site.header()["member_id"])
    leader.must("kv/put", key=b"ballast", value=os.urandom(1 << 20))
    leader.must("kv/put", key=b"other", value=value_of(4, 0))
    follower.soon("kv/range", key=b"other", keys_only=True)
    for site, key in (follower, 0), (leader, 4):
        cluster.terminate(site.number)  # to empty its caches
        flip_bit(cluster, site.number, "*.val", value_of(key, 0)[100:132])
        cluster.start_member(site.number, witness="false")
        site.soon("kv/range", key=b"none")
    follower.post("maintenance/transfer-leadership", targetID=leader.header()["member_id"])
    follower.post("kv/range", key=b"large")
    follower.wait_for_log("quarantined")

    leader.post("kv/txn", compare=[{"key": b"other", "target": "VALUE", "value": b"x"}], success=[{"request_put": {"key": b"result"}}])

    follower.wait_for_log("quarantine_ended")
    follower.soon("kv/deleterange", key=b"large")


def last_data_member_keeps_serving(cluster: Cluster) -> None:
    """Site A has damage while site B is down. It is repaired when B returns."""
    site_a, _ = start_two_sites(cluster)
    cluster.terminate(1)
    site_a.soon("kv/put", key=b"intact", value=b"1")
    flip_bit(cluster, 0, "*.val", value_of(0, 0)[100:132])
    site_a.wait_for_log("repair_waits")
    site_a.soon("kv/put", key=b"intact", value=b"2")

    cluster.start_member(1, witness="false")
    site_a.wait_for_log("repaired")
    site_a.wait_for_page("/readyz", 200)
    expect_equal("the values", site_a.values(), {b"intact": b"2", b"large": value_of(0, 0)})


def initial_check_does_not_prevent_a_repair(cluster: Cluster) -> None:
    member = start(cluster, "--experimental-initial-corrupt-check")
    member.soon("kv/put", key=b"large", value=value_of(0, 0))
    cluster.terminate(0)
    flip_bit(cluster, 0, "*.val", value_of(0, 0)[100:132])
    cluster.start_member(0)
    expect_equal("the member heals", heals(cluster, member, "repaired:"), True)


def repair_resumes_after_a_restart(cluster: Cluster) -> None:
    """Only the alarm tells the member of its damage, because nothing reads the value."""
    member = start(cluster)
    member.soon("kv/put", key=b"large", value=value_of(0, 0))
    own_id = member.header()["member_id"]
    cluster.terminate(0)
    flip_bit(cluster, 0, "*.val", value_of(0, 0)[100:132])
    Member(cluster, 1).soon("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT", memberID=own_id)
    cluster.start_member(0)
    member.wait_for_log("repaired:")
    member.wait_for_page("/readyz", 200)


CASES = [users_and_leases_survive_a_repair, repeated_damage_names_the_disk, clients_do_not_notice_repairs, last_data_member_keeps_serving,
         quarantine_ends_when_the_leader_fails_too, initial_check_does_not_prevent_a_repair, repair_resumes_after_a_restart,
         a_write_meets_the_missing_store]
# The cells of snapshots are slow, so a short run leaves them out.
CELLS = [*shuffled_cells(FILES, DIRECTORIES), *itertools.product(SNAPSHOTS, KINDS[:-1], STATES)]

if __name__ == "__main__":
    sys.exit(run_table(CELLS, trial, CASES, __doc__, "repairs.data"))

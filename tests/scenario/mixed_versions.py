#!/usr/bin/env python3
"""A cluster gets a newer version, member by member, and goes back by the runbook, under writes, leases and a watch.

Whenever both versions are there, members of each lead, die, and need a snapshot from the other; thousands of
keys are deleted at once, and history is compacted. All members must hold the same after each step, now and at an
older revision, and in the end all that clients were told is written. No member may end by itself. The older program
is kept out of the upgraded cluster, with a data directory and without one.

The older program is built from its commit, which takes minutes the first time; or say where it is. With the first
release there are no leases, no watch and no way back.

Exit status: 0 all holds, 1 not, 77 etcdctl is not installed, or this clone lacks the commit.
"""
import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import time

import pages
from catch_up import status
from hardship import hashes
from members import NAMES, START_SECONDS, STOP_SECONDS, Cluster, environment, etcdctl, wait_until
from refusals import NOT_INSTALLED, Failed
from traffic import ABANDONED, Services, Watcher, Writers, encoded

PREVIOUS_RELEASE = "a66942f"
RUNBOOK = pages.blocks("docs/upgrade.md")
KEYS = 3000  # of each prefix
PUTS_PER_WRITE = 120
SMALL_LOG = ["--snapshot-count=100", "--snapshot-catchup-entries=10"]
# The first release does not know these.
COMPARISONS = ["--experimental-initial-corrupt-check", "--experimental-corrupt-check-time=2s"]
# Well beyond what the log keeps with these flags.
ENTRIES_AWAY = 300
TRIES = 20
IDLE_TTL = 3000


class Upgrade:
    """A cluster whose members each have a program of their own."""

    def __init__(self, cluster, older, newer):
        self.cluster = cluster
        self.older = older
        self.newer = newer
        help_text = subprocess.run([older, "--help"], capture_output=True, check=False)
        self.is_first_release = b"--max-learners" not in help_text.stdout + help_text.stderr
        self.watcher = None
        self.programs = [older] * len(NAMES)
        self.fills = 0

    def start(self, member):
        self.cluster.program = self.programs[member]
        compares = self.programs[member] == self.newer or not self.is_first_release
        self.cluster.flags = SMALL_LOG + (COMPARISONS if compares else [])
        self.cluster.start_member(member)

    def stop(self, member):
        process = self.cluster.processes[member]
        process.send_signal(signal.SIGTERM)
        if process.wait(STOP_SECONDS) not in (0, -signal.SIGTERM):
            raise Failed(f"{NAMES[member]} stops with {process.returncode}")

    def replace(self, member, program):
        """As operators do it: stop, exchange the program, start."""
        self.stop(member)
        self.programs[member] = program
        self.start(member)
        self.cluster.wait_until_healthy(member)
        self.compare(f"{NAMES[member]} runs the {'newer' if program == self.newer else 'older'} program")

    def carry_out(self, runbook):
        endpoints = ",".join(self.cluster.client_url(member) for member in range(len(NAMES)))
        subprocess.run(["bash", "-ec", RUNBOOK[runbook]], env=dict(environment(), ETCDCTL_ENDPOINTS=endpoints),
                       capture_output=True, timeout=START_SECONDS, check=True)

    def wait_for_level(self, level):
        for member, name in enumerate(NAMES):
            command = ["curl", "--silent", f"{self.cluster.client_url(member)}/metrics"]
            wait_until(f"{name} is at feature level {level}", lambda c=command: f"\nkvstore_feature_level {level}\n" in
                       subprocess.run(c, capture_output=True, text=True, check=False).stdout)

    def seconds_left(self, lease):
        return json.loads(self.ask(0, "lease", "timetolive", lease, "-w", "json"))["ttl"]

    def ask(self, member, *arguments, stdin=""):
        """Again while it is refused, as clients do while leaders change."""
        deadline = time.monotonic() + START_SECONDS
        while (result := etcdctl([*arguments], self.cluster.client(member), stdin.encode())).returncode != 0:
            if time.monotonic() > deadline:
                raise Failed(f"{NAMES[member]} refuses {arguments}: {result.stderr.decode()}")
            time.sleep(0.1)
        return result.stdout.decode()

    def fill(self, prefix):
        """Each member takes a third of the writes."""
        for first in range(0, KEYS, PUTS_PER_WRITE):
            self.fills += 1
            puts = "".join(f"put {prefix}{key:05} {self.fills}\n" for key in range(first, first + PUTS_PER_WRITE))
            self.ask(self.fills % len(NAMES), "txn", stdin=f"\n{puts}\n\n")

    def delete(self, member, prefix, expected, *flags):
        answer = self.ask(member, "del", prefix, "--prefix", *flags).split("\n")[0]
        if answer != str(expected):
            raise Failed(f"{NAMES[member]} deleted {answer} keys of {prefix}, and not {expected}")

    def revision(self, member):
        return json.loads(self.ask(member, "get", "none", "--consistency=s", "-w", "json"))["header"]["revision"]

    def contents(self, member, revision):
        answer = self.ask(member, "get", "", "--prefix", "--consistency=s", f"--rev={revision}", "-w", "json")
        return json.loads(answer).get("kvs", [])

    def compare(self, what, *older):
        """At the newest revision, and at `older` ones that are there still. Returns the newest one."""
        for member, process in enumerate(self.cluster.processes):
            if process.poll() is not None:
                raise Failed(f"{what}: {NAMES[member]} ended with {process.returncode}")
        newest = max(self.revision(member) for member in range(len(NAMES)))
        for member in range(len(NAMES)):
            wait_until(f"{NAMES[member]} is at revision {newest}", lambda m=member: self.revision(m) >= newest)
        for revision in (*older, newest):
            first, *others = (self.contents(member, revision) for member in range(len(NAMES)))
            if any(other != first for other in others):
                raise Failed(f"{what}: members differ at revision {revision}")
        print(f"{what}: {len(first)} keys at revision {newest}, the same at all members", flush=True)
        return newest

    def leader(self):
        seen = [status(self.cluster, member) for member in range(len(NAMES))]
        return next((member for member, of in enumerate(seen) if of and of["header"]["member_id"] == of["leader"]), None)

    def lead(self, member):
        """Another one that leads is killed and started again, until it is this one."""
        for _ in range(TRIES):
            wait_until("a member leads", lambda: self.leader() is not None)
            if (leader := self.leader()) == member:
                return
            if leader is not None:
                self.cluster.kill(leader)
                self.ask(member, "put", "last", "another leads")
                self.start(leader)
                self.cluster.wait_until_healthy(leader)
        raise Failed(f"{NAMES[member]} does not come to lead")

    def send_snapshot(self, leader, away):
        self.lead(leader)
        self.cluster.kill(away)
        before = self.cluster.log(away).count("snapshot_restore")
        enough = self.revision(leader) + ENTRIES_AWAY
        wait_until("clients write", lambda: self.revision(leader) >= enough)
        if self.leader() != leader:
            raise Failed(f"{NAMES[leader]} does not lead any more: nothing was shown")
        self.start(away)
        wait_until(f"{NAMES[away]} restores a snapshot", lambda: self.cluster.log(away).count("snapshot_restore") > before)
        self.compare(f"snapshot from {NAMES[leader]} to {NAMES[away]}")

    def live_mixed(self):
        """While there are members of both versions."""
        newer, older = (next(i for i in range(len(NAMES)) if (self.programs[i] == self.newer) == is_newer)
                        for is_newer in (True, False))
        for prefix in ("a/", "b/", "c/"):
            self.fill(prefix)
        full = self.compare("keys written")
        if self.is_first_release and etcdctl(["lease", "grant", "600"], self.cluster.client(newer)).returncode == 0:
            raise Failed(f"{NAMES[newer]} grants a lease, which older members do not know")
        self.delete(newer, "a/", KEYS)
        self.delete(older, "b/", KEYS, "--prev-kv")
        deleted = self.compare("prefixes deleted", full)
        self.fill("a/")
        if self.watcher is not None:
            wait_until(f"the watcher has seen revision {deleted}", lambda: self.watcher.revision >= deleted)
        self.ask(older, "compaction", str(deleted))
        self.compare("compacted", deleted)
        self.send_snapshot(newer, older)
        self.send_snapshot(older, newer)

    def go_forward(self):
        for member in range(len(NAMES)):
            self.replace(member, self.newer)
            if member + 1 < len(NAMES):
                self.live_mixed()
        self.wait_for_level(4)

    def keep_older_out(self):
        cluster = self.cluster
        self.stop(0)
        self.programs[0] = self.older
        self.start(0)
        if cluster.processes[0].wait(START_SECONDS) != 1 or "its format is 5" not in cluster.log(0):
            raise Failed("the older program does not refuse a store of the newer level")
        self.programs[0] = self.newer
        self.start(0)
        cluster.wait_until_healthy()

        joiner = len(NAMES)
        cluster.names.append("delta")
        cluster.processes.append(None)
        added = self.ask(1, "member", "add", "delta", "--learner", f"--peer-urls={cluster.peer(joiner)}").split()[1]
        cluster.program = self.older
        cluster.start_member(joiner, initial_cluster_state="existing")
        wait_until("the older program is told why it cannot join", lambda: "runs an older kvstore" in cluster.log(joiner))
        if "ready: serving" in cluster.log(joiner):
            raise Failed("the older program has joined a cluster of the newer level")
        cluster.kill(joiner)
        cluster.names.pop()
        cluster.processes.pop()
        self.ask(1, "member", "remove", added)

    def checkpoint(self):
        """A lease that no client renews, with a checkpoint. Returns its ID."""
        lease = self.ask(0, "lease", "grant", str(IDLE_TTL)).split()[1]
        for turn in range(TRIES):
            self.lead(turn % 2)
            if self.seconds_left(lease) < IDLE_TTL - 3:
                return lease
            time.sleep(2)
        raise Failed("each new leader gives a lease its whole TTL")

    def go_back(self):
        lease = self.checkpoint()
        self.carry_out("prepare a rollback")
        for member in range(len(NAMES)):
            self.replace(member, self.older)
            if member == 0:
                self.send_snapshot(1, 0)
        before = time.monotonic()
        self.lead(1 if self.leader() == 0 else 0)
        if self.seconds_left(lease) < IDLE_TTL - 1 - (time.monotonic() - before):
            raise Failed("the older program has met a checkpoint, which its renewals would not remove")


def check_hashes(cluster):
    wait_until(f"all members have one hash: {hashes(cluster)}", lambda: len(set(hashes(cluster))) == 1)
    for member, name in enumerate(NAMES):
        if "members_differ" in cluster.log(member):
            raise Failed(f"{name} says that members differ")


def check_writes(upgrade, writers):
    """Returns all keys with their values, encoded."""
    held = {entry["key"]: entry.get("value", "") for entry in upgrade.contents(0, upgrade.compare("in the end"))}
    missing = [key for key, value in writers.acknowledged.items() if held.get(encoded(key)) != encoded(value)]
    print(f"{len(writers.acknowledged)} writes acknowledged, {writers.refused} tries not, {len(missing)} lost; "
          f"{writers.transactions} transactions")
    if missing or not writers.acknowledged or not writers.transactions:
        raise Failed(f"lost: {missing[:5]}")
    return held


def from_first_release(upgrade):
    with Writers(upgrade.cluster) as writers:
        upgrade.go_forward()
        upgrade.keep_older_out()
    lease = upgrade.ask(0, "lease", "grant", "600").split()[1]
    upgrade.ask(1, "put", "leased", "now", f"--lease={lease}")
    for member in range(len(NAMES)):  # followers forward renewals to the leader, without a log entry
        upgrade.ask(member, "lease", "keep-alive", "--once", lease)
    check_writes(upgrade, writers)
    check_hashes(upgrade.cluster)


def there_and_back(upgrade):
    cluster = upgrade.cluster
    with Watcher(cluster) as upgrade.watcher:
        with Writers(cluster) as writers, Services(cluster) as services:
            wait_until("a service has registered", services.is_holding.is_set)
            upgrade.go_forward()
            upgrade.keep_older_out()
            upgrade.go_back()
            if not upgrade.ask(0, "get", "held"):
                raise Failed("the key of a service that renews its lease is gone")
        if services.has_lost_its_lease or not services.abandoned:
            raise Failed(f"etcd's client has given its lease up, or none was granted ({services.abandoned} others)")
        wait_until("the keys of dead services are gone", lambda: not upgrade.ask(0, "get", "--prefix", ABANDONED))
        upgrade.ask(0, "del", "held")
        held = check_writes(upgrade, writers)
        watcher, newest = upgrade.watcher, upgrade.revision(0)
        wait_until("the watcher has seen all", lambda: watcher.faults or watcher.revision >= newest)
    if watcher.faults or watcher.keys != held:
        raise Failed(f"the watcher's events do not add up to what the members hold: {watcher.faults[:3]}")
    print(f"{services.abandoned} leases have expired, and the watcher has seen {newest - 1} revisions in order")
    check_hashes(cluster)

    for member in range(len(NAMES)):
        upgrade.replace(member, upgrade.newer)
    upgrade.wait_for_level(3)
    upgrade.carry_out("end the hold")
    upgrade.wait_for_level(4)
    check_hashes(cluster)


def run(upgrade):
    for member in range(len(NAMES)):
        upgrade.start(member)
    upgrade.cluster.wait_until_healthy()
    (from_first_release if upgrade.is_first_release else there_and_back)(upgrade)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kvstore", required=True, help="the newer program")
    parser.add_argument("--older", default=PREVIOUS_RELEASE, help="a program, or a commit to build it from (default: %(default)s)")
    parser.add_argument("--directory", default="mixed_versions.data", help="for data and logs; removed first, and after success")
    parser.add_argument("--port", type=int, default=24300, help="the first of eight on 127.0.0.1")
    options = parser.parse_args()
    if shutil.which("etcdctl") is None:
        print("SKIPPED: etcdctl is not installed (Debian package etcd-client)")
        return NOT_INSTALLED

    newer = os.path.abspath(options.kvstore)
    older = os.path.abspath(options.older)
    if not os.path.isfile(older):
        built = subprocess.run([pages.ROOT / "tests/scenario/released.sh", options.older], stdout=subprocess.PIPE, text=True,
                               check=False)
        if built.returncode != 0:
            return built.returncode
        older = built.stdout.strip()
    cluster = Cluster(newer, os.path.abspath(options.directory), options.port)
    try:
        run(Upgrade(cluster, older, newer))
    except (Failed, RuntimeError, subprocess.SubprocessError) as failure:
        print(f"FAILED: {failure}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

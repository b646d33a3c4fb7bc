#!/usr/bin/env python3
"""A cluster gets a newer version, member by member, and goes back by the runbook, under writes, leases and a watch.

Whenever both versions are there, members of each lead, die, and need a snapshot from the other; thousands of
keys are deleted at once, and history is compacted. All members must hold the same after each step, now and at an
older revision, and in the end all that clients were told is written. No member may end by itself. The older program
is kept out of the upgraded cluster, with a data directory and without one. Values of up to 20 KiB are written in every
phase. After each step, every member must return them and their history byte for byte. Users and roles are
refused while an older member runs. Once authentication is enabled, there is no way back.

The older program is built from its commit, which takes minutes the first time; or say where it is. With the first
release there are no leases, no watch and no way back. Releases from 0.3.0 on have the newest feature level, so
nothing is refused to them. A member only has to empty its history files before it returns to one before 0.6.0.

Exit status: 0 all holds, 1 not, 77 etcdctl is not installed, or this clone lacks the commit.
"""
import argparse
import json
import os
import shutil
import subprocess
import sys
import time

from harness import pages
from harness.cases import NOT_INSTALLED, Failed
from harness.large_values import ValueWatcher
from harness.members import NAMES, START_SECONDS, Cluster, environment, etcdctl, wait_until
from harness.mixed_cluster import KEYS, SMALL_LOG, TRIES, MixedCluster, check_hashes, check_writes
from harness.releases import PREVIOUS_RELEASE, reads_history_files, released_program
from harness.traffic import ABANDONED, Services, Writers

RUNBOOK = pages.blocks("docs/upgrade.md")
IDLE_TTL = 3000
NEWEST_LEVEL = 5
FAILED_PRECONDITION = 9
ROOT = "root:password"


class ClusterOfAnyRelease(Cluster):
    def is_healthy(self, endpoints):
        """The health check of etcdctl 3.5 also lists the alarms, which 0.1.0 does not have."""
        return all(etcdctl(["get", "health"], endpoint).returncode == 0 for endpoint in endpoints.split(","))


class Upgrade(MixedCluster):
    """A cluster whose members each run the older or the newer program."""

    def __init__(self, cluster, older, newer):
        super().__init__(cluster, [older] * len(NAMES))
        self.older = older
        self.newer = newer
        help_text = subprocess.run([older, "--help"], capture_output=True, check=False)
        self.is_first_release = b"--max-learners" not in help_text.stdout + help_text.stderr
        self.has_newest_level = b"--initial-witnesses" in help_text.stdout + help_text.stderr
        self.watcher = None
        self.leaving = None  # the member that is being prepared for a rollback
        self.login = []  # etcdctl's flags

    def ask(self, member, *arguments, stdin=""):
        return super().ask(member, *self.login, *arguments, stdin=stdin)

    def flags(self, member):
        is_too_old_to_compare = self.programs[member] == self.older and self.is_first_release
        if is_too_old_to_compare:
            return SMALL_LOG
        return [*super().flags(member), *(["--history-files=false"] if member == self.leaving else [])]

    def compare_hashes(self, what, revision):
        if not (self.is_first_release and self.older in self.programs):
            super().compare_hashes(what, revision)

    def compact(self, member, revision):
        if self.watcher is not None:
            wait_until(f"the watcher has seen revision {revision}", lambda: self.watcher.revision >= revision)
        self.ask(member, "compaction", str(revision))
        self.large.compacted(revision)
        self.large.change(member)
        self.compare("compacted", revision)

    def rewrite_large_values(self):
        """Leaves large values in the history on both sides of a compaction."""
        self.large.change(0)
        middle = self.large.change(1)
        self.large.change(2)
        self.compact(0, middle)

    def replace(self, member, program):
        """As operators do it: stop, exchange the program, start."""
        self.stop(member)
        self.large.change((member + 1) % len(NAMES))
        self.programs[member] = program
        self.start(member)
        self.cluster.wait_until_healthy(member)
        self.compare(f"{NAMES[member]} runs the {'newer' if program == self.newer else 'older'} program")

    def empty_history_files(self, member):
        """Before that, the older program refuses the member's store, and leaves it whole."""
        self.refuse_store(member)
        self.leaving = member
        self.start(member)
        self.carry_out("wait for the history", [member])
        self.leaving = None

    def refuse_store(self, member):
        """Leaves the member stopped."""
        self.ask(member, "put", "small", "value")
        self.ask(member, "del", "small")
        self.stop(member)
        self.programs[member] = self.older
        before = len(self.cluster.log(member))
        self.start(member)
        if self.cluster.processes[member].wait(START_SECONDS) != 1 or "its format is 7" not in self.cluster.log(member)[before:]:
            raise Failed("the older program does not refuse a store with history files")
        self.programs[member] = self.newer

    def carry_out(self, runbook, members=range(len(NAMES))):
        endpoints = ",".join(self.cluster.client_url(member) for member in members)
        subprocess.run(["bash", "-ec", RUNBOOK[runbook]], env=dict(environment(), ETCDCTL_ENDPOINTS=endpoints),
                       capture_output=True, timeout=START_SECONDS, check=True)

    def wait_for_level(self, level):
        for member, name in enumerate(NAMES):
            command = ["curl", "--silent", f"{self.cluster.client_url(member)}/metrics"]
            wait_until(f"{name} is at feature level {level}", lambda c=command: f"\nkvstore_feature_level {level}\n" in
                       subprocess.run(c, capture_output=True, text=True, check=False).stdout)

    def seconds_left(self, lease):
        return json.loads(self.ask(0, "lease", "timetolive", lease, "-w", "json"))["ttl"]

    def refuse_auth(self, member):
        """Repeats a command that fails for another reason, as it can while leaders change."""
        for command in (["user", "add", ROOT], ["role", "add", "root"], ["auth", "enable"]):
            def is_refused(arguments=command):
                done = etcdctl(arguments, self.cluster.client(member))
                if done.returncode == 0:
                    raise Failed(f"{NAMES[member]} accepts {arguments}, which the older program cannot apply")
                return b"etcdserver: not capable" in done.stderr

            wait_until(f"{NAMES[member]} says why it refuses {command}", is_refused)

    def refuse_rollback(self):
        """Asks without a token, so authentication must be off."""
        for action in ("VALIDATE", "ENABLE"):
            answer = subprocess.run(["curl", "--silent", f"{self.cluster.client_url(0)}/v3/maintenance/downgrade", "--data",
                                     json.dumps({"action": action, "version": "3.4"})], capture_output=True, check=False).stdout
            if json.loads(answer).get("code") != FAILED_PRECONDITION:
                raise Failed(f"the cluster does not refuse the downgrade request {action}: {answer}")

    def enable_auth_for_good(self):
        self.ask(0, "user", "add", ROOT)
        self.refuse_rollback()
        self.ask(0, "auth", "enable")
        self.login = [f"--user={ROOT}"]
        if not self.has_newest_level:
            self.keep_older_out()
        self.compare("authentication enabled")
        self.ask(0, "auth", "disable")
        self.login = []
        self.ask(0, "user", "delete", "root")
        self.ask(0, "role", "delete", "root")
        self.refuse_rollback()

    def live_mixed(self):
        """While there are members of both versions."""
        newer, older = (next(i for i in range(len(NAMES)) if (self.programs[i] == self.newer) == is_newer)
                        for is_newer in (True, False))
        for prefix in ("a/", "b/", "c/"):
            self.fill(prefix)
        full = self.compare("keys written")
        if self.is_first_release and etcdctl(["lease", "grant", "600"], self.cluster.client(newer)).returncode == 0:
            raise Failed(f"{NAMES[newer]} grants a lease, which older members do not know")
        if not self.has_newest_level:
            self.refuse_auth(newer)
        self.delete(newer, "a/", KEYS)
        self.delete(older, "b/", KEYS, "--prev-kv")
        deleted = self.compare("prefixes deleted", full)
        self.fill("a/")
        self.large.change(newer)
        self.compact(older, deleted)
        self.send_snapshot(newer, older)
        self.send_snapshot(older, newer)

    def go_forward(self):
        self.rewrite_large_values()
        for member in range(len(NAMES)):
            self.replace(member, self.newer)
            if member + 1 < len(NAMES):
                self.live_mixed()
        self.wait_for_level(NEWEST_LEVEL)
        self.large.change(0)
        self.compare("upgraded")
        self.compact(0, self.large.churn())
        self.send_snapshot(1, 2)

    def keep_older_out(self):
        cluster = self.cluster
        self.refuse_store(0)
        self.start(0)
        for member in range(len(NAMES)):
            self.ask(member, "get", "none")
        if self.is_first_release:  # It cannot join any running cluster.
            return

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
        shutil.rmtree(cluster.data(joiner), ignore_errors=True)
        os.remove(f"{cluster.data(joiner)}.log")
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

    def return_to_older(self):
        for member in range(len(NAMES)):
            if self.has_newest_level and not reads_history_files(self.older):
                self.empty_history_files(member)
            self.replace(member, self.older)
            if member == 0:
                self.send_snapshot(1, 0)
                self.send_snapshot(0, 1)
        self.rewrite_large_values()

    def go_back(self):
        lease = self.checkpoint()
        self.large.change(0)
        self.carry_out("prepare a rollback")
        self.refuse_auth(0)
        self.return_to_older()
        before = time.monotonic()
        self.lead(1 if self.leader() == 0 else 0)
        if self.seconds_left(lease) < IDLE_TTL - 1 - (time.monotonic() - before):
            raise Failed("the older program has met a checkpoint, which its renewals would not remove")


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
    with ValueWatcher(cluster) as upgrade.watcher:
        with Writers(cluster) as writers, Services(cluster) as services:
            wait_until("a service has registered", services.is_holding.is_set)
            upgrade.go_forward()
            if upgrade.has_newest_level:
                upgrade.return_to_older()
            else:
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
    watcher.verify(upgrade.large)
    print(f"{services.abandoned} leases have expired, and the watcher has seen {newest - 1} revisions in order")
    check_hashes(cluster)

    upgrade.watcher = None
    for member in range(len(NAMES)):
        upgrade.replace(member, upgrade.newer)
    if not upgrade.has_newest_level:
        upgrade.wait_for_level(3)
        upgrade.carry_out("end the hold")
    upgrade.wait_for_level(NEWEST_LEVEL)
    upgrade.rewrite_large_values()
    check_hashes(cluster)


def run(upgrade):
    for member in range(len(NAMES)):
        upgrade.start(member)
    upgrade.cluster.wait_until_healthy()
    (from_first_release if upgrade.is_first_release else there_and_back)(upgrade)
    upgrade.enable_auth_for_good()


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
    older = released_program(options.older)
    cluster = ClusterOfAnyRelease(newer, os.path.abspath(options.directory), options.port)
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

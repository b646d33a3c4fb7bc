#!/usr/bin/env python3
"""A cluster gets the newer kvstore member by member, and goes back to the previous release, under writes, leases and a watch.

Whenever both versions are there, members of each lead, die, and need a snapshot from the other; thousands of
keys are deleted at once, and history is compacted. All members must hold the same after each step, now and at an
older revision, and in the end all that clients were told is written. No member may end by itself. Values of up to
20 KiB are written in every phase. After each step, every member must return them and their history byte for byte.

The older program is built from its commit, which takes minutes the first time; or say where it is.

Exit status: 0 all holds, 1 not, 77 etcdctl is not installed, or this clone lacks the commit.
"""
import sys

from harness import upgrades
from harness.cases import Failed
from harness.large_values import ValueWatcher
from harness.members import NAMES, wait_until
from harness.mixed_cluster import KEYS, check_hashes, check_writes
from harness.traffic import ABANDONED, Services, Writers


class RollingUpgrade(upgrades.Upgrade):
    def replace(self, member, program):
        """As operators do it: stop, exchange the program, start."""
        self.stop(member)
        self.large.change((member + 1) % len(NAMES))
        self.programs[member] = program
        self.start(member)
        self.cluster.wait_until_healthy(member)
        self.compare(f"{NAMES[member]} runs the {'newer' if program == self.newer else 'older'} program")

    def live_mixed(self):
        """While there are members of both versions."""
        newer, older = (next(i for i in range(len(NAMES)) if (self.programs[i] == self.newer) == is_newer)
                        for is_newer in (True, False))
        for prefix in ("a/", "b/", "c/"):
            self.fill(prefix)
        full = self.compare("keys written")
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
        self.large.change(0)
        self.compare("upgraded")
        self.compact(0, self.large.churn())
        self.send_snapshot(1, 2)

    def return_to_older(self):
        for member in range(len(NAMES)):
            self.replace(member, self.older)
            if member == 0:
                self.send_snapshot(1, 0)
                self.send_snapshot(0, 1)
        self.rewrite_large_values()


def run(upgrade):
    upgrade.start_all()
    cluster = upgrade.cluster
    with ValueWatcher(cluster) as upgrade.watcher:
        with Writers(cluster) as writers, Services(cluster) as services:
            wait_until("a service has registered", services.is_holding.is_set)
            upgrade.go_forward()
            upgrade.return_to_older()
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
    upgrade.rewrite_large_values()
    check_hashes(cluster)


if __name__ == "__main__":
    sys.exit(upgrades.main(__doc__, RollingUpgrade, run))

#!/usr/bin/env python3
"""Upgrades a kvstore cluster of any release by stopping all members, as upgrade.md describes it.

The release writes keys, large values, history, snapshots and a lease. One member lacks the newest writes, and another one is killed.
A release that can hold the feature level does so. The newer program must return all of it, and reach the newest level.
If a member is upgraded alone beside 0.4.0 or earlier, it must say why it refuses the others.

Exit status: 0 all holds, 1 not, 77 etcdctl is not installed, or this clone lacks the commit.
"""
import subprocess
import sys

from harness import pages, upgrades
from harness.cases import Failed
from harness.members import START_SECONDS, environment, wait_until
from harness.mixed_cluster import KEYS, SMALL_LOG, check_hashes, check_writes
from harness.traffic import Writers
from harness.upgrades import MEMBERS, NEWEST_LEVEL

HELD_LEVEL = 3


class StoppedUpgrade(upgrades.Upgrade):
    def older_has(self, flag: str) -> bool:
        """0.2.0 reports the version 0.1.0, so the flags tell the releases apart."""
        done = subprocess.run([self.older, "--help"], capture_output=True, text=True, check=False)
        return flag in done.stdout + done.stderr

    def runs_first_release(self, member: int) -> bool:
        return self.programs[member] == self.older and not self.older_has("--max-learners")

    def flags(self, member: int) -> list[str]:
        return SMALL_LOG if self.runs_first_release(member) else super().flags(member)

    def compare_hashes(self, what: str, revision: int) -> None:
        if not self.runs_first_release(0):
            super().compare_hashes(what, revision)

    def shell(self, command: str) -> None:
        endpoints = ",".join(self.cluster.client_url(member) for member in MEMBERS)
        subprocess.run(["bash", "-ec", command], env=dict(environment(), ETCDCTL_ENDPOINTS=endpoints), capture_output=True,
                       timeout=START_SECONDS, check=True)

    def hold_level(self) -> None:
        self.shell("""curl --fail "${ETCDCTL_ENDPOINTS%%,*}/v3/maintenance/downgrade" -d '{"action": "ENABLE", "version": "3.4"}'""")
        self.wait_for_level(HELD_LEVEL)

    def expect_refusal(self, member: int) -> None:
        """The member is stopped, and the others run the release."""
        self.programs[member] = self.newer
        self.start(member)
        wait_until("the upgraded member names the cause", lambda: "runs raftkit 0.4.0 or earlier" in self.cluster.log(member))
        self.stop(member)


def run(upgrade: StoppedUpgrade) -> None:
    upgrade.start_all()
    lease = None if upgrade.runs_first_release(0) else upgrade.ask(0, "lease", "grant", "600").split()[1]
    upgrade.ask(1, "put", "leased", "value", *([f"--lease={lease}"] if lease else []))
    is_held = upgrade.older_has("--initial-witnesses")
    with Writers(upgrade.cluster) as writers:
        upgrade.fill("a/")
        upgrade.fill("b/")
        upgrade.delete(0, "a/", KEYS)
        upgrade.rewrite_large_values()
        upgrade.send_snapshot(0, 1)
        if is_held:
            upgrade.hold_level()
        before = upgrade.compare("before the upgrade")
        expected = upgrade.contents(0, before)
        upgrade.stop(2)
        upgrade.large.change(0)
        if not upgrade.older_has("--memory-limit-bytes"):
            upgrade.expect_refusal(2)
        upgrade.cluster.kill(0)
        upgrade.stop(1)

        upgrade.programs = [upgrade.newer for _ in MEMBERS]
        upgrade.start_all()
        upgrade.compare("upgraded", before)
        if upgrade.contents(0, before) != expected:
            raise Failed(f"the upgrade has changed revision {before}")
        if is_held:
            upgrade.wait_for_level(HELD_LEVEL)
            upgrade.shell(pages.blocks("docs/kvstore/upgrade.md")["end the hold"])
        upgrade.wait_for_level(NEWEST_LEVEL)
        upgrade.delete(1, "b/", KEYS)
        upgrade.compact(0, upgrade.large.churn())
        upgrade.send_snapshot(1, 2)
    if lease and "keys([leased])" not in upgrade.ask(2, "lease", "timetolive", "--keys", lease):
        raise Failed("the lease has lost its key")
    check_writes(upgrade, writers)
    check_hashes(upgrade.cluster)


if __name__ == "__main__":
    sys.exit(upgrades.main(__doc__, StoppedUpgrade, run))

#!/usr/bin/env python3
"""Upgrades a placed cluster by the commands of upgrade.md, while the callers of placed_faults.py keep calling and have their history checked.

The previous release is upgraded one host at a time, and rolled back. Both are repeated with a kill in place of SIGTERM.
One host returns to the old binary after a failed start of the new one. For an earlier release
all hosts stop. All hosts must end with one origin. Founders lose their directories in a mixed cluster and at the end, and must get their
shares again.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices, or if this clone lacks the commit.
"""
import argparse
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile

import placed_faults
from harness import host_faults, pages
from harness.cases import Failed
from harness.host_machines import HOSTS, STEP_SECONDS, Machines
from harness.members import wait_until
from harness.releases import PREVIOUS_RELEASE, released_program

STEPS = pages.blocks("docs/operating/upgrade.md")


class Upgrade:
    def __init__(self, cluster: Machines, seed: int) -> None:
        self.cluster = cluster
        self.tools = pathlib.Path(cluster.program).parent
        self.load = placed_faults.Load(cluster, seed)

    def data(self, host: int) -> str:
        return f"{self.cluster.directory}/host{host}/data"

    def shell(self, host: int, commands: str) -> str:
        """Runs in the network namespace of the host, because the control socket has an abstract name."""
        with tempfile.TemporaryDirectory() as home:
            variables = dict(os.environ, PATH=f"{self.tools}:{os.environ['PATH']}", RAFTKIT_DATA_DIR=self.data(host))
            done = subprocess.run(["nsenter", f"--net=/run/netns/host{host}", "bash", "-ec", commands], cwd=home, env=variables,
                                  capture_output=True, text=True, timeout=2 * STEP_SECONDS, check=False)
        if done.returncode != 0:
            raise Failed(f"{commands!r} has ended with {done.returncode} on host {host}: {done.stdout}{done.stderr}")
        return done.stdout

    def origin_of(self, host: int) -> str | None:
        """raftkit-inspect reads only a directory that is not in use. Files may vanish while they are copied."""
        report = self.shell(host, 'cp -r "$RAFTKIT_DATA_DIR" copy || true; raftkit-inspect copy || true')
        found = re.search(r"origin of the cluster: (\w+)", report)
        return found and found.group(1)

    def settle(self) -> None:
        self.load.await_answers(list(HOSTS))
        wait_until("all is well", lambda: self.shell(0, "raftkit-ctl status || true").startswith("All is well with 4 hosts"),
                   STEP_SECONDS)

    def stop(self, host: int, how: signal.Signals) -> None:
        process = self.cluster.processes.pop(host)
        process.send_signal(how)
        process.wait(STEP_SECONDS)

    def roll(self, program: str, how: signal.Signals) -> None:
        print(f"restarting the hosts as {program} with {how.name}, after {self.load.answered.total()} answers", flush=True)
        self.shell(0, STEPS["before the first host"])
        self.cluster.program = program
        for host in HOSTS:
            self.shell(host, STEPS["before each host"])
            self.stop(host, how)
            self.load.await_answers([other for other in HOSTS if other != host])
            self.cluster.start(host)
            self.shell(host, STEPS["after each host"])
        self.shell(0, STEPS["after the last host"])
        self.settle()

    def return_after_a_failed_start(self, host: int, newer: str) -> None:
        """The peer port is on an address that the host does not have."""
        self.stop(host, signal.SIGTERM)
        command = [newer if word == self.cluster.program else word for word in self.cluster.command(host) if "--listen" not in word]
        failed = subprocess.run([*command, "--listen-peer-urls=http://10.0.0.200:7101"], stdin=subprocess.DEVNULL, capture_output=True,
                                text=True, timeout=STEP_SECONDS, check=False)
        if failed.returncode != 1 or "10.0.0.200" not in failed.stderr.splitlines()[-1]:
            raise Failed(f"the start has not failed as planned: {failed}")
        self.cluster.start(host)
        self.shell(host, STEPS["after each host"])

    def restart(self, host: int, program: str, is_wiped: bool = False) -> None:
        self.stop(host, signal.SIGKILL if is_wiped else signal.SIGTERM)
        if is_wiped:
            shutil.rmtree(self.data(host))
        self.cluster.program = program
        self.cluster.start(host)
        self.settle()

    def lose_volumes_half_way(self, newer: str, older: str) -> None:
        """Two hosts are upgraded, a founder of each release loses its directory, and the two are rolled back."""
        for host in (0, 1):
            self.restart(host, newer)
        self.restart(1, newer, is_wiped=True)
        self.restart(2, older, is_wiped=True)
        for host in (0, 1):
            self.restart(host, older)

    def stop_all(self, program: str) -> None:
        for host in HOSTS:
            self.stop(host, signal.SIGTERM)
        self.cluster.program = program
        for host in HOSTS:
            self.cluster.start(host)
        self.shell(0, STEPS["after each host"])

    def await_origin(self) -> str | None:
        """A cluster of 0.6.0 gets its origin only after all hosts have reported. All may be well before that."""
        origins: set[str | None] = set()

        def agree() -> bool:
            origins.clear()
            origins.update(map(self.origin_of, HOSTS))
            return len(origins) == 1 and None not in origins
        wait_until("all hosts have stored one origin", agree, STEP_SECONDS)
        return origins.pop()


def run(cluster: Machines, older: str, is_previous: bool, seed: int) -> None:
    cluster.set_up()
    newer = cluster.program
    upgrade = Upgrade(cluster, seed)
    cluster.program = older
    *founders, newcomer = HOSTS
    for host in founders:
        cluster.start(host)
    upgrade.load.await_answers(founders)
    cluster.start(newcomer)
    upgrade.settle()

    if is_previous:
        origin = upgrade.await_origin()
        upgrade.return_after_a_failed_start(2, newer)
        upgrade.lose_volumes_half_way(newer, older)
        for how in (signal.SIGTERM, signal.SIGKILL):
            upgrade.roll(newer, how)
            upgrade.roll(older, how)
        upgrade.roll(newer, signal.SIGTERM)
    else:
        upgrade.stop_all(newer)
        origin = upgrade.await_origin()

    cluster.kill(1)
    shutil.rmtree(upgrade.data(1))
    cluster.start(1)
    upgrade.settle()
    upgrade.load.stop()
    placed_faults.check_end(cluster, upgrade.load)
    if (last := upgrade.await_origin()) != origin:
        raise Failed(f"the origin has changed from {origin} to {last}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--older", default=PREVIOUS_RELEASE, help="the commit of the older sharded-word-count")
    options, flags = host_faults.parse_flags(parser)
    older = released_program(options.older, "sharded-word-count")
    cluster = Machines(options.program, options.directory.resolve(), [*placed_faults.FLAGS, *flags])
    return host_faults.judge(cluster, lambda: run(cluster, older, options.older == PREVIOUS_RELEASE, options.seed))


if __name__ == "__main__":
    sys.exit(main())

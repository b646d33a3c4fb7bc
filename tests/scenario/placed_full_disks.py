#!/usr/bin/env python3
"""Fills the disk of each host of a placed cluster on RocksDB during a flush, a compaction, a snapshot's installation, a backup and a start.

The callers of placed_faults.py keep calling on all hosts, also on the full one, and must get answers. When the disk has room again, the
cluster must become whole without a command. At the end all disks are full at once: the hosts must serve reads, and a new host must join.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices.
"""
import argparse
import json
import os
import pathlib
import subprocess
import sys

import placed_faults
from harness import host_faults
from harness.cases import Failed
from harness.host_machines import FOUNDERS, HOSTS, NEWCOMER, STEP_SECONDS, Machines
from harness.members import wait_until


class Trial:
    def __init__(self, cluster: Machines, seed: int) -> None:
        self.cluster = cluster
        self.load = placed_faults.Load(cluster, seed)

    def disk(self, host: int) -> pathlib.Path:
        return self.cluster.directory / f"host{host}"

    def ctl(self, host: int, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs in the network namespace of the host, because the control socket has an abstract name."""
        return subprocess.run(["nsenter", f"--net=/run/netns/host{host}", pathlib.Path(self.cluster.program).with_name("raftkit-ctl"),
                               f"--data-dir={self.disk(host)}/data", *arguments],
                              capture_output=True, text=True, check=False, timeout=STEP_SECONDS)

    def must(self, host: int, *arguments: str) -> None:
        if (done := self.ctl(host, *arguments)).returncode != 0:
            raise Failed(f"raftkit-ctl {' '.join(arguments)}: {done.stdout}{done.stderr}")

    def fill(self, host: int) -> None:
        """Also takes the blocks that the file system keeps for root."""
        ballast, step = os.open(self.disk(host) / "ballast", os.O_WRONLY | os.O_CREAT), 1 << 30
        while step >= 512:
            try:
                os.posix_fallocate(ballast, os.fstat(ballast).st_size, step)
            except OSError:
                step //= 2
        os.close(ballast)

    def fill_at(self, host: int, moment: str, cause=lambda: None) -> None:
        trap = self.disk(host).with_suffix(f".{moment}")
        trap.touch()
        cause()
        wait_until(f"host {host} fills its disk at a {moment}", lambda: not trap.exists(), STEP_SECONDS)

    def make_room(self, hosts: list[int]) -> None:
        for host in hosts:
            (self.disk(host) / "ballast").unlink()
        wait_until("all is well", self.is_well, STEP_SECONDS)

    def is_well(self) -> bool:
        """The test kills each founder three times, which rightly leaves a warning."""
        self.cluster.check_processes()
        status = json.loads(self.ctl(0, "status", "--json").stdout or "{}")
        return (len(status.get("hosts", [])) == len(self.cluster.processes)
                and all(problem["code"] == "unclean_starts" for problem in status["details"]))

    def during_flush(self, host: int) -> None:
        self.fill_at(host, "flush")

    def during_compaction(self, host: int) -> None:
        self.fill_at(host, "compaction")

    def during_installation(self, host: int) -> None:
        self.cluster.kill(host)
        for _ in range(15):  # The others compact their logs meanwhile.
            self.load.await_answers([other for other in FOUNDERS if other != host])
        self.fill_at(host, "installation", lambda: self.cluster.start(host))

    def during_backup(self, host: int) -> None:
        """Only leaders capture their states, and a host that has just restarted may lead no group."""
        self.must(host, "move-leader", f"host{host}", "--group=0")
        self.fill_at(host, "capture", lambda: self.must(host, "backup", f"{self.cluster.directory}/backup{host}"))

    def before_start(self, host: int) -> None:
        self.cluster.kill(host)
        self.fill(host)
        self.cluster.start(host)

    def everywhere(self) -> None:
        self.load.stop()
        for host in FOUNDERS:
            self.cluster.kill(host)
            self.fill(host)
        for host in FOUNDERS:
            self.cluster.start(host)
        self.read_all(FOUNDERS)
        self.must(0, "pause")
        self.cluster.start(NEWCOMER)
        self.read_all([NEWCOMER])
        self.must(NEWCOMER, "resume")

    def read_all(self, hosts: list[int]) -> None:
        for host in hosts:
            for word in placed_faults.WORDS:
                if self.load.call(host, word, False) is None:
                    raise Failed(f"host {host} cannot read {word}: {dict(self.load.errors)}")


def run(cluster: Machines, seed: int) -> None:
    cluster.set_up()
    trial = Trial(cluster, seed)
    for host in FOUNDERS:
        cluster.start(host)
    trial.load.await_answers(FOUNDERS)
    for host in FOUNDERS:
        for fault in trial.during_flush, trial.during_compaction, trial.during_installation, trial.during_backup, trial.before_start:
            print(f"host {host} is full {fault.__name__.replace('_', ' ')}, after {trial.load.answered.total()} answers", flush=True)
            fault(host)
            for _ in range(5):
                trial.load.await_answers(FOUNDERS)
            trial.make_room([host])
    if trial.load.errors:
        raise Failed(f"one full disk has made calls fail: {dict(trial.load.errors)}")
    trial.everywhere()
    trial.make_room(FOUNDERS)
    trial.read_all(list(HOSTS))
    placed_faults.check_history(trial.load)


def main() -> int:
    options, flags = host_faults.parse_flags(argparse.ArgumentParser(description=__doc__.splitlines()[0]))
    cluster = Machines(options.program, options.directory.resolve(), [*placed_faults.FLAGS, *flags])
    return host_faults.judge(cluster, lambda: run(cluster, options.seed))


if __name__ == "__main__":
    sys.exit(main())

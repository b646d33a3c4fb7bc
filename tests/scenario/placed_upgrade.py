#!/usr/bin/env python3
"""Upgrades a placed cluster from an older release, rolls it back and upgrades it again, one host at a time.

The callers of placed_faults.py keep calling, and their history is checked. All hosts must get one origin and keep it, although the older
release drops it from the list of hosts. At the end a founder loses its directory, and must get its share again.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices, or if this clone lacks the commit.
"""
import argparse
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import placed_faults
import shards_faults
from harness.members import wait_until
from harness.releases import released_program
from harness.shards_machines import HOSTS, demo


class Upgrade:
    def __init__(self, cluster: placed_faults.WordMachines, seed: int) -> None:
        self.cluster = cluster
        self.tools = pathlib.Path(cluster.program).parent
        self.load = placed_faults.Load(cluster, seed)

    def data(self, host: int) -> str:
        return f"{self.cluster.directory}/host{host}/data"

    def tool(self, host: int, name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs in the network namespace of the host, because the control socket has an abstract name."""
        return subprocess.run(["nsenter", f"--net=/run/netns/host{host}", self.tools / name, *arguments],
                              capture_output=True, text=True, check=False)

    def origin_in(self, host: int, directory: str) -> str | None:
        """raftkit-inspect reads only a directory that is not in use."""
        found = re.search(r"origin of the cluster: (\w+)", self.tool(host, "raftkit-inspect", directory).stdout)
        return found and found.group(1)

    def kill_for_origin(self, host: int) -> str | None:
        self.cluster.kill(host)
        return self.origin_in(host, self.data(host))

    def await_origins(self) -> None:
        """The cluster gets its origin only after all hosts have reported with the new release. All may be well before that."""
        def has_origin(host: int) -> bool:
            with tempfile.TemporaryDirectory() as copy:
                subprocess.run(["cp", "-rT", self.data(host), copy], capture_output=True, check=False)  # Files may vanish meanwhile.
                return self.origin_in(host, copy) is not None
        wait_until("all hosts have stored an origin", lambda: all(map(has_origin, HOSTS)), demo.STEP_SECONDS)

    def settle(self) -> None:
        self.load.await_answers(list(HOSTS))
        wait_until("all is well",
                   lambda: self.tool(0, "raftkit-ctl", f"--data-dir={self.data(0)}", "status").stdout.startswith("All is well with 4 hosts"),
                   demo.STEP_SECONDS)

    def roll(self, program: str, is_rollback: bool = False) -> set[str | None]:
        """Returns the origins that the hosts had stored before."""
        print(f"restarting the hosts as {program}, after {self.load.answered.total()} answers", flush=True)
        self.cluster.program = program
        origins = set()
        for host in HOSTS:
            if is_rollback:  # The older release refuses a state on RocksDB that a kill has left.
                self.cluster.processes[host].terminate()
                self.cluster.processes[host].wait(demo.STEP_SECONDS)
            origins.add(self.kill_for_origin(host))
            self.load.await_answers([other for other in HOSTS if other != host])
            self.cluster.start(host)
            self.settle()
        return origins

    def drop_origin_from_list(self) -> None:
        """A snapshot has only the fields that the running release knows."""
        done = [self.tool(host, "raftkit-ctl", f"--data-dir={self.data(host)}", "snapshot", "--group=hosts").returncode for host in HOSTS]
        if done.count(0) < 3:
            raise demo.Failed(f"the snapshots of the list have ended with {done}")


def run(cluster: placed_faults.WordMachines, older: str, seed: int) -> None:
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

    upgrade.roll(newer)
    upgrade.await_origins()
    origins = upgrade.roll(older, is_rollback=True)
    if len(origins) != 1 or None in origins:
        raise demo.Failed(f"the upgrade has given the hosts the origins {origins}")
    upgrade.drop_origin_from_list()
    upgrade.roll(newer)

    cluster.kill(1)
    shutil.rmtree(upgrade.data(1))
    cluster.start(1)
    upgrade.settle()
    upgrade.load.stop()
    placed_faults.check_end(cluster, upgrade.load)
    if (last := {upgrade.kill_for_origin(host) for host in HOSTS}) != origins:
        raise demo.Failed(f"the origins have changed from {origins} to {last}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--older", required=True, help="the older sharded-word-count: the program, or the commit to build it from")
    options, flags = shards_faults.parse_flags(parser)
    older = released_program(options.older, "sharded-word-count")
    cluster = placed_faults.WordMachines(options.program, options.directory.resolve(), 7100, [*placed_faults.FLAGS, *flags])
    return shards_faults.judge(cluster, lambda: run(cluster, older, options.seed))


if __name__ == "__main__":
    sys.exit(main())

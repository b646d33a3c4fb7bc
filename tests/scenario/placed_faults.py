#!/usr/bin/env python3
"""Runs the sharded word count, a placed cluster of Services on RocksDB, under kills, freezes, partitions and power cuts.

A caller on each host keeps counting and reading words, and a fourth host joins during the first faults. While one host is away, the
callers of the others must get answers. Each word's history must be linearizable, and no call may count twice. At the end the replicas must
be spread evenly, and every host must return the same counts. Two faults may overlap, and one host loses its directory. Now and then a caller
takes a backup, and a cluster that is restored from the last one must have every count that was known before it.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices.
"""
import argparse
import bisect
import collections
import itertools
import math
import random
import shutil
import sys
import threading
import time
from typing import NamedTuple

from harness import host_faults
from harness.cases import Failed
from harness.host_machines import FOUNDERS, HOSTS, NEWCOMER, STEP_SECONDS, Machines
from harness.members import wait_until

WORDS = [f"word{number}" for number in range(64)]
REPLICAS = 16 * 3
# The logs are short, so that the hosts take and send snapshots, and free the shared log.
FLAGS = ["--snapshot-count=40", "--snapshot-catchup-entries=5", "--heartbeat-interval=50", "--election-timeout=500"]


class Call(NamedTuple):
    is_count: bool
    called: float
    returned: float
    value: int | None  # None: the outcome is unknown


class Load:
    """One caller for each host."""

    def __init__(self, cluster: Machines, seed: int, takes_backups: bool = False) -> None:
        self.cluster = cluster
        self.backups: list[tuple[float, float, str]] = []  # when each began and ended, and its directory
        self._backup_share = 0.001 if takes_backups else 0
        self.history: dict[str, list[Call]] = {word: [] for word in WORDS}
        self.answered: collections.Counter[int] = collections.Counter()
        self.errors: collections.Counter[str] = collections.Counter()
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._repeat, args=(host, random.Random(f"{seed}/{host}")), daemon=True)
                         for host in HOSTS]
        for thread in self._threads:
            thread.start()

    def call(self, host: int, word: str, is_count: bool) -> int | None:
        called = time.monotonic()
        answer = self.cluster.ask(host, word if is_count else f"?{word}")
        if answer is None:
            return None
        value = int(answer) if answer.isdigit() else None
        self.history[word].append(Call(is_count, called, time.monotonic(), value))
        self.answered[host] += value is not None
        self.errors.update([answer] if answer.startswith("error") else [])
        return value

    def _repeat(self, host: int, chance: random.Random) -> None:
        while not self._stop.wait(0.002):
            self.call(host, chance.choice(WORDS), chance.random() < 0.6)
            if chance.random() < self._backup_share:
                self.back_up(host)

    def back_up(self, host: int) -> None:
        began = time.monotonic()
        directory = f"{self.cluster.directory}/backup-{began}"
        if self.cluster.ask(host, f"/backup {directory}") == "done":
            self.backups.append((began, time.monotonic(), directory))

    def await_answers(self, hosts: list[int]) -> None:
        """So many calls reach nearly every group."""
        goals = {host: self.answered[host] + 60 for host in hosts}
        wait_until(f"the callers on the hosts {hosts} get answers",
                   lambda: self.cluster.check_processes() or all(self.answered[host] >= goal for host, goal in goals.items()),
                   STEP_SECONDS)

    def stop(self) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()


def find_violation(calls: list[Call]) -> str | None:
    """Checks the calls of one word. A count with an unknown outcome may take effect at any later time."""
    begun = sorted(each.called for each in calls if each.is_count)
    answered = sorted((each for each in calls if each.value is not None), key=lambda each: each.returned)
    returns = [each.returned for each in answered]
    highest = [0, *itertools.accumulate((each.value for each in answered), max)]
    if twice := [value for value, times in collections.Counter(each.value for each in answered if each.is_count).items() if times > 1]:
        return f"two calls have counted {twice[0]}"
    for each in answered:
        if each.value < (known := highest[bisect.bisect_left(returns, each.called)]) + each.is_count:
            return f"{each} was called after {known} had been returned"
        if each.value > bisect.bisect_right(begun, each.returned):
            return f"{each} has more than was counted by then"
    return None


def check_history(load: Load) -> None:
    for word, calls in load.history.items():
        if violation := find_violation(calls):
            raise Failed(f"{word}: {violation}")
    calls = max(load.history.values(), key=len)
    for planted in (calls[-1].value - 1, len(calls) + 1):
        if not find_violation([*calls, Call(False, math.inf, math.inf, planted)]):
            raise Failed(f"the checker does not notice a planted read of {planted}")
    print(f"{len(WORDS)} histories are linearizable: {load.answered.total()} answers, and these errors: {dict(load.errors)}")


def is_even(status: str) -> bool:
    if not status.endswith("moving=0"):
        return False
    shares = [int(word.partition("=")[2]) for word in status.split()[:-1]]
    return shares == [REPLICAS // len(HOSTS)] * len(HOSTS)


def check_end(cluster: Machines, load: Load) -> None:
    wait_until("the replicas are spread evenly", lambda: is_even(cluster.ask(0, "/status") or ""), STEP_SECONDS)
    for word, host in itertools.product(WORDS, HOSTS):
        if load.call(host, word, False) is None:
            raise Failed(f"host {host} cannot read {word}: {dict(load.errors)}")
    check_history(load)


def check_backup(cluster: Machines, load: Load) -> None:
    if not load.backups:
        raise Failed("no backup has succeeded")
    began, ended, directory = load.backups[-1]
    cluster.close()
    url = "http://127.0.0.1:7103"
    cluster.start(0, [*cluster.command(0)[:3], f"--data-dir={cluster.directory}/restored", f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}",
                      f"--initial-cluster=default={url}", f"--initial-backup={directory}"])
    for word, calls in load.history.items():
        answer = cluster.ask(0, f"?{word}") or ""
        if violation := find_violation([*calls, Call(False, began, ended, int(answer))]) if answer.isdigit() else answer or "no answer":
            raise Failed(f"the restored count of {word}: {violation}")
    print(f"the last of {len(load.backups)} backups is a state from the time of its call")


def strike(cluster: Machines, load: Load, fault, chance: random.Random) -> None:
    host, other = chance.sample(HOSTS, 2)
    overlaps = fault is not host_faults.cut_all_power and chance.random() < 0.3
    print(f"{fault.__name__} at host {host}{' with a second fault' * overlaps}, after {load.answered.total()} answers", flush=True)
    for has_quorum in fault(cluster, host):
        time.sleep(chance.uniform(0.2, 2))
        for _ in chance.choice([host_faults.kill, host_faults.freeze])(cluster, other) if overlaps else []:
            time.sleep(chance.uniform(0.2, 2))
        load.await_answers([each for each in HOSTS if each != host and has_quorum])
    load.await_answers(list(HOSTS))


def wipe(cluster: Machines, host: int):
    """The new host takes the name of the old one."""
    cluster.kill(host)
    shutil.rmtree(cluster.directory / f"host{host}/data")
    yield True
    cluster.start(host)


def run(cluster: Machines, options: argparse.Namespace) -> None:
    cluster.set_up()
    load = Load(cluster, options.seed, takes_backups=True)
    for host in FOUNDERS:
        cluster.start(host)
    load.await_answers(FOUNDERS)
    cluster.start(NEWCOMER)
    load.await_answers(list(HOSTS))
    chance = random.Random(options.seed)
    for fault in [*(each for _ in range(options.rounds) for each in chance.sample(host_faults.FAULTS, len(host_faults.FAULTS))), wipe]:
        strike(cluster, load, fault, chance)
    load.stop()
    check_end(cluster, load)
    check_backup(cluster, load)


def main() -> int:
    options, flags = host_faults.parse_flags(argparse.ArgumentParser(description=__doc__.splitlines()[0]))
    cluster = Machines(options.program, options.directory.resolve(), [*FLAGS, *flags])
    return host_faults.judge(cluster, lambda: run(cluster, options))


if __name__ == "__main__":
    sys.exit(main())

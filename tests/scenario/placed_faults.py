#!/usr/bin/env python3
"""Runs the sharded word count, a placed cluster of Services on RocksDB, under kills, freezes, partitions and power cuts.

A caller on each host keeps counting and reading words, and a fourth host joins during the first faults. While one host is away, the
callers of the others must get answers. Each word's history must be linearizable, and no call may count twice. At the end the replicas must
be spread evenly, and every host must return the same counts.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices.
"""
import argparse
import bisect
import collections
import itertools
import math
import random
import subprocess
import sys
import threading
import time
from typing import NamedTuple

import shards_faults
from harness.members import wait_until
from harness.shards_machines import HOSTS, Machines, demo

WORDS = [f"word{number}" for number in range(64)]
REPLICAS = 16 * 3
FLAGS = [*shards_faults.FLAGS, "--election-timeout=500"]
# The example has no handler for SIGTERM.
FAULTS = [fault for fault in shards_faults.FAULTS if fault is not shards_faults.terminate]


class Call(NamedTuple):
    is_count: bool
    called: float
    returned: float
    value: int | None  # None: the outcome is unknown


class WordMachines(Machines):
    """Each host takes one line at a time on its standard input."""

    def start(self, host: int) -> None:
        command = [word for word in self.command(host) if not word.startswith("--listen-client-urls")]
        with open(self.directory / f"host{host}.log", "ab") as log:
            self.processes[host] = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)

    def ask(self, host: int, line: str) -> str | None:
        """Returns None if the line was not sent."""
        try:
            process = self.processes[host]
            process.stdin.write(f"{line}\n".encode())
        except (KeyError, OSError):
            return None
        answer = process.stdout.readline().decode()
        return answer.strip() if answer.endswith("\n") else ""


class Load:
    """One caller for each host."""

    def __init__(self, cluster: WordMachines, seed: int) -> None:
        self.cluster = cluster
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

    def await_answers(self, hosts: list[int]) -> None:
        """So many calls reach nearly every group."""
        goals = {host: self.answered[host] + 60 for host in hosts}
        wait_until(f"the callers on the hosts {hosts} get answers",
                   lambda: self.cluster.check_processes() or all(self.answered[host] >= goal for host, goal in goals.items()),
                   demo.STEP_SECONDS)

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
            raise demo.Failed(f"{word}: {violation}")
    calls = max(load.history.values(), key=len)
    for planted in (calls[-1].value - 1, len(calls) + 1):
        if not find_violation([*calls, Call(False, math.inf, math.inf, planted)]):
            raise demo.Failed(f"the checker does not notice a planted read of {planted}")
    print(f"{len(WORDS)} histories are linearizable: {load.answered.total()} answers, and these errors: {dict(load.errors)}")


def is_even(status: str) -> bool:
    if not status.endswith("moving=0"):
        return False
    shares = [int(word.partition("=")[2]) for word in status.split()[:-1]]
    return shares == [REPLICAS // len(HOSTS)] * len(HOSTS)


def check_end(cluster: WordMachines, load: Load) -> None:
    wait_until("the replicas are spread evenly", lambda: is_even(cluster.ask(0, "/status") or ""), demo.STEP_SECONDS)
    for word, host in itertools.product(WORDS, HOSTS):
        if load.call(host, word, False) is None:
            raise demo.Failed(f"host {host} cannot read {word}: {dict(load.errors)}")
    check_history(load)


def run(cluster: WordMachines, options: argparse.Namespace) -> None:
    cluster.set_up()
    *founders, newcomer = HOSTS
    load = Load(cluster, options.seed)
    for host in founders:
        cluster.start(host)
    load.await_answers(founders)
    cluster.start(newcomer)
    load.await_answers(list(HOSTS))
    chance = random.Random(options.seed)
    for fault in [each for _ in range(options.rounds) for each in chance.sample(FAULTS, len(FAULTS))]:
        host = chance.choice(HOSTS)
        print(f"{fault.__name__} at host {host}, after {load.answered.total()} answers", flush=True)
        for has_quorum in fault(cluster, host):
            time.sleep(chance.uniform(0.2, 2))
            load.await_answers([other for other in HOSTS if other != host and has_quorum])
        load.await_answers(list(HOSTS))
    load.stop()
    check_end(cluster, load)


def main() -> int:
    options, flags = shards_faults.parse_flags(argparse.ArgumentParser(description=__doc__.splitlines()[0]))
    cluster = WordMachines(options.program, options.directory.resolve(), 7100, [*FLAGS, *flags])
    return shards_faults.judge(cluster, lambda: run(cluster, options))


if __name__ == "__main__":
    sys.exit(main())

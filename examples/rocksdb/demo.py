#!/usr/bin/env python3
"""Runs the sharded word count on three hosts under load, grows it to five, kills one for good, and restores a backup.

Further options go to the hosts. Exit status: 0 if each word was counted exactly once, 1 otherwise.
"""
import argparse
import collections
import pathlib
import random
import subprocess
import sys
import tempfile
import time

REPLICAS = 16 * 3
STEP_SECONDS = 180


class Cluster:
    """The processes of the hosts, and the counts that they must have."""

    def __init__(self, command: list[str], port: int, home: pathlib.Path) -> None:
        self.command, self.port, self.home = command, port, home
        self.hosts: dict[int, subprocess.Popen[str]] = {}
        self.counts: collections.Counter[str] = collections.Counter()

    def url(self, number: int) -> str:
        return f"http://127.0.0.1:{self.port + number}"

    def start(self, number: int, *options: str) -> None:
        with open(self.home / f"h{number}.log", "a") as log:
            self.hosts[number] = subprocess.Popen(
                [*self.command, f"--name=h{number}", f"--data-dir={self.home}/h{number}", f"--listen-peer-urls={self.url(number)}",
                 f"--initial-advertise-peer-urls={self.url(number)}", *options],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def kill(self, *numbers: int) -> None:
        for host in [self.hosts.pop(number) for number in numbers]:
            host.kill()
            host.communicate()

    def ask(self, number: int, line: str) -> str:
        print(line, file=self.hosts[number].stdin, flush=True)
        return self.hosts[number].stdout.readline().strip()

    def expect(self, line: str, wanted: object) -> None:
        number = random.choice(list(self.hosts))
        if (answer := self.ask(number, line)) != str(wanted):
            log = (self.home / f"h{number}.log").read_text()[-4000:]
            sys.exit(f"{log}\nh{number} answers '{line}' with '{answer}' instead of '{wanted}'")

    def is_even(self, status: str) -> bool:
        """Returns whether the running hosts have all replicas in equal shares, and the cluster has nothing left to do."""
        if not status.endswith("moving=0"):
            return False
        listed = dict(word.split("=") for word in status.split())
        shares = [int(listed.get(f"h{number}", 0)) for number in self.hosts]
        return sum(shares) == REPLICAS and max(shares) <= min(shares) + 1

    def work_until_even(self) -> None:
        """Counts and reads words through any host meanwhile."""
        deadline, status = time.monotonic() + STEP_SECONDS, ""
        while not self.is_even(status):
            for word in [f"word{random.randrange(200)}" for _ in range(20)]:
                self.counts[word] += 1
                self.expect(word, self.counts[word])
                self.expect(f"?{word}", self.counts[word])
            before, status = status, self.ask(min(self.hosts), "/status")
            if status.split(";")[0] != before.split(";")[0]:
                print("   ", status.split(";")[0], flush=True)
            if time.monotonic() > deadline:
                sys.exit(f"the replicas are not spread evenly after {STEP_SECONDS} seconds: {status}")


def run(cluster: Cluster) -> None:
    print("Three hosts found the cluster.")
    for number in 1, 2, 3:
        cluster.start(number, "--initial-cluster=" + ",".join(f"h{each}={cluster.url(each)}" for each in (1, 2, 3)))
    cluster.work_until_even()
    print("Two more hosts start.")
    for number in 4, 5:
        cluster.start(number, f"--initial-join={cluster.url(1)}")
    cluster.work_until_even()
    print("h1 is killed for good.")
    cluster.kill(1)
    cluster.work_until_even()
    print("A new cluster of one host starts from a backup.")
    cluster.expect(f"/backup {cluster.home}/backup", "done")
    cluster.kill(*cluster.hosts)
    cluster.start(6, f"--initial-cluster=h6={cluster.url(6)}", f"--initial-backup={cluster.home}/backup")
    for word, count in cluster.counts.items():
        cluster.expect(f"?{word}", count)
    print(f"Each of {cluster.counts.total()} words was counted exactly once.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of sharded-word-count")
    parser.add_argument("--port", type=int, default=23800, help="the hosts use the six ports after this one")
    given, options = parser.parse_known_args()
    with tempfile.TemporaryDirectory() as home:
        cluster = Cluster([given.program, "--replace-after=5s", *options], given.port, pathlib.Path(home))
        try:
            run(cluster)
        finally:
            cluster.kill(*cluster.hosts)


if __name__ == "__main__":
    main()

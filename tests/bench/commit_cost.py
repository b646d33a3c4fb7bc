#!/usr/bin/env python3
"""Counts the instructions and allocations that a commit costs three members, with Callgrind.

It counts one caller's commit on Node, and a commit among those of many callers on a placed Service with RocksDB. The counts leave out the kernel. The
programs mark the beginning and the end of the measured commits, so they leave out the start too. The clock of node-bench runs slowly, so timers
expire as often for each commit as they do without Callgrind.
Exit status: 0 all are within the budget, 1 not. A change that is worth its cost raises the budget and says why.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

from bench_cluster import BIN
from groups_cluster import Cluster

BUDGETS = {  # for the release preset on Debian 12, x86-64
    "Node": {"instructions": 114_500, "allocations": 70},
    "Service": {"instructions": 115_000, "allocations": 45},
}
PATTERNS = {"instructions": r"^totals: (\d+)", "allocations": r"^cfn=(?:malloc|calloc|aligned_alloc)\ncalls=(\d+)"}


def commit_on_node(callgrind: list[str], directory: str) -> int:
    commits = 1000
    subprocess.run([*callgrind, BIN / "node-bench", "--commits", str(commits), "--directory", directory], check=True)
    return commits


def commit_on_service(callgrind: list[str], directory: str) -> int:
    callers, calls = 100, 10_000  # of each host
    with Cluster([*callgrind, BIN / "groups-service", "rocksdb"], 1, directory) as cluster:
        for count in (callers, calls):  # The first calls open the sessions.
            cluster.ask_all("load", callers, 0, count)
            cluster.ask_all("finish", 0)
            cluster.ask_all("mark")
    return 3 * calls


def costs_of(commit) -> dict[str, float]:
    with tempfile.TemporaryDirectory(prefix="commit-cost.", dir=".") as directory:
        commits = commit(["valgrind", "--quiet", "--tool=callgrind", "--compress-strings=no", f"--callgrind-out-file={directory}/%p.profile",
                          "--dump-before=getpgrp"], directory)
        profiles = "".join(path.read_text() for path in pathlib.Path(directory).glob("*.profile.2"))
    return {name: sum(map(int, re.findall(pattern, profiles, re.MULTILINE))) / commits for name, pattern in PATTERNS.items()}


def main() -> int:
    holds = True
    for path, commit in (("Node", commit_on_node), ("Service", commit_on_service)):
        for name, cost in costs_of(commit).items():
            print(f"{path}: {cost:.0f} {name} per commit; the budget is {BUDGETS[path][name]}", flush=True)
            holds = holds and 0 < cost <= BUDGETS[path][name]
    return 0 if holds else 1


if __name__ == "__main__":
    sys.exit(main())

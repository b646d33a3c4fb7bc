#!/usr/bin/env python3
"""Counts the instructions and allocations that one caller's commit costs three members, with Callgrind.

The counts leave out the kernel. The program marks the beginning and the end of the measured commits, so they leave out the start too.
Its clock runs slowly, so timers expire as often for each commit as they do without Callgrind.
Exit status: 0 both are within the budget, 1 not. A change that is worth its cost raises the budget and says why.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

from bench_cluster import BIN

BUDGET = {"instructions": 114_500, "allocations": 70}  # for the release preset on Debian 12, x86-64
COMMITS = 1000
PATTERNS = {"instructions": r"^totals: (\d+)", "allocations": r"^cfn=(?:malloc|calloc|aligned_alloc)\ncalls=(\d+)"}


def counts_of(commits: int) -> dict[str, int]:
    with tempfile.TemporaryDirectory(prefix="commit-cost.", dir=".") as directory:
        subprocess.run(["valgrind", "--quiet", "--tool=callgrind", "--compress-strings=no", f"--callgrind-out-file={directory}/%p.profile",
                        "--dump-before=getpgrp", BIN / "node-bench", "--commits", str(commits), "--directory", directory], check=True)
        profiles = "".join(path.read_text() for path in pathlib.Path(directory).glob("*.profile.2"))
    return {name: sum(map(int, re.findall(pattern, profiles, re.MULTILINE))) for name, pattern in PATTERNS.items()}


def main() -> int:
    costs = {name: count / COMMITS for name, count in counts_of(COMMITS).items()}
    for name, cost in costs.items():
        print(f"{cost:.0f} {name} per commit; the budget is {BUDGET[name]}")
    return 0 if all(0 < cost <= BUDGET[name] for name, cost in costs.items()) else 1


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Counts the instructions and allocations that one caller's commit costs three members, with Callgrind.

The counts leave out the kernel. They are the difference between a long and a short run, so they leave out the start too.
Timers add up to a third on a slow machine, which the budget allows for. To see a smaller change, run this before and after it.
Exit status: 0 both are within the budget, 1 not. A change that is worth its cost raises the budget and says why.
"""
import pathlib
import re
import subprocess
import sys
import tempfile

from bench_cluster import BIN

BUDGET = {"instructions": 255_000, "allocations": 207}  # for the release preset on Debian 12, x86-64
SHORT_RUN, LONG_RUN = 500, 2500
PATTERNS = {"instructions": r"^totals: (\d+)", "allocations": r"^cfn=(?:malloc|calloc|aligned_alloc)\ncalls=(\d+)"}


def counts_of(commits: int) -> dict[str, int]:
    with tempfile.TemporaryDirectory(prefix="commit-cost.", dir=".") as directory:
        subprocess.run(["valgrind", "--quiet", "--tool=callgrind", "--compress-strings=no", f"--callgrind-out-file={directory}/%p.profile",
                        BIN / "node-bench", "--commits", str(commits), "--directory", directory], check=True)
        profiles = "".join(path.read_text() for path in pathlib.Path(directory).glob("*.profile"))
    return {name: sum(map(int, re.findall(pattern, profiles, re.MULTILINE))) for name, pattern in PATTERNS.items()}


def main() -> int:
    short, long = counts_of(SHORT_RUN), counts_of(LONG_RUN)
    costs = {name: (long[name] - short[name]) / (LONG_RUN - SHORT_RUN) for name in BUDGET}
    for name, cost in costs.items():
        print(f"{cost:.0f} {name} per commit; the budget is {BUDGET[name]}")
    return 0 if all(0 < cost <= BUDGET[name] for name, cost in costs.items()) else 1


if __name__ == "__main__":
    sys.exit(main())

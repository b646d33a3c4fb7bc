#!/usr/bin/env python3
"""The set-ups that a cluster of a test can have, and their combinations. As a program, it runs jepsen-lite with them."""
import argparse
import itertools
import random
import subprocess
import sys

from harness.releases import released_program

SETUPS = ("auth", "tls", "witness", "restored", "upgraded", "small-disk", "compaction", "backups")


def combinations(seed: int, has_older: bool) -> list[tuple[str, ...]]:
    """Returns six combinations of four set-ups, which together have every pair, and then the one that has all. Without an older
    program, they lack the set-up `upgraded`."""
    order = random.Random(seed).sample(SETUPS, len(SETUPS))
    couples = list(zip(order[::2], order[1::2]))
    complete = [one + other for one, other in itertools.combinations(couples, 2)] + [SETUPS]
    return [tuple(setup for setup in combination if has_older or setup != "upgraded") for combination in complete]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--older", help="the last release, as a program or a commit, for the set-up `upgraded`")
    parser.add_argument("--combinations", type=int, default=1, help="how many of the seven to run (default: 1)")
    parser.add_argument("command", nargs="+", help="jepsen-lite with its other options, after --")
    options = parser.parse_args()
    command = [*options.command, "--seed", str(options.seed)] + (["--older", released_program(options.older)] if options.older else [])
    for combination in combinations(options.seed, bool(options.older))[:options.combinations]:
        print("set-ups:", *combination, flush=True)
        if status := subprocess.run([*command, "--setups", ",".join(combination)], check=False).returncode:
            return status
    return 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Builds the simulator with one mutant at a time, and prints the first failure that it reports.

usage: tests/mutants/run.sh [--seeds N] [M02 ...]

The sources are copied to build/mutants. The seeds that fail with a mutant must pass without it.

Exit status: 0 the simulator detects each mutant, 1 one survives, 2 no exam took place.
"""
import argparse
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys

from running import ROOT, NoExam, Run, sources

WORK = ROOT / "build/mutants"
TREE = WORK / "tree"
SIMULATOR = TREE / "build/release/bin/raftkit-sim"
SEEDS_AT_ONCE = 24
LIMIT = (600, 1200)  # CPU seconds, and seconds by the clock


def header(patch: pathlib.Path) -> dict[str, str]:
    return dict(re.findall(r"^(\w+): (.*)", patch.read_text().partition("\n\n")[0], re.MULTILINE))


def copy_sources() -> None:
    """Makes the copy equal to the sources, which also removes the previous mutant."""
    wanted = sources()
    for name in wanted:
        copy = TREE / name
        if not copy.is_file() or copy.read_bytes() != (ROOT / name).read_bytes():
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, copy)
    for copy in TREE.rglob("*"):
        name = str(copy.relative_to(TREE))
        if not name.startswith("build/") and copy.is_file() and name not in wanted:
            copy.unlink()


def step(*command) -> None:
    # The copy lies in a clone; git shall take it for a folder like any other.
    done = subprocess.run(command, cwd=TREE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, "GIT_CEILING_DIRECTORIES": str(WORK)})
    if done.returncode != 0:
        raise NoExam(f"{' '.join(map(str, command))} fails:\n{done.stdout[-4000:]}")


def build() -> None:
    step("cmake", "--build", "--preset", "release", "-j", str(os.cpu_count()), "--target", "raftkit-sim")


def first_failure(flags: list[str], seeds: int, unchanged: str) -> str | None:
    for first in range(1, seeds + 1, SEEDS_AT_ONCE):
        arguments = [*flags, "--first", str(first), "--seeds", str(min(SEEDS_AT_ONCE, seeds + 1 - first))]
        run = Run([SIMULATOR, *arguments], LIMIT)
        if run.status == 0:
            continue
        if Run([unchanged, *arguments], LIMIT).status != 0:
            raise NoExam(f"raftkit-sim {' '.join(arguments)} fails without a mutant, too")
        found = re.search(r"FAILED: (.*?)\n  raftkit-sim --seed (\d+)", run.output, re.DOTALL)
        return f"seed {found[2]}: {' '.join(found[1].split())[:200]}" if found else run.ending()
    return None


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter, usage=argparse.SUPPRESS)
    patches = {patch.name.split("-")[0]: patch for patch in sorted(ROOT.glob("tests/mutants/*.patch")) if "Check" in header(patch)}
    parser.add_argument("--seeds", type=int, default=600, help="default: 600")
    parser.add_argument("mutants", nargs="*", help="default: all")
    options = parser.parse_args()
    if unknown := set(options.mutants) - set(patches):
        raise NoExam(f"{min(unknown)} is none of {', '.join(patches)}")
    TREE.mkdir(parents=True, exist_ok=True)
    with (WORK / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        copy_sources()
        step("cmake", "--preset", "release")
        build()
        unchanged = shutil.copy(SIMULATOR, WORK)
        survivors = 0
        for patch in map(patches.get, options.mutants or patches):
            copy_sources()
            step("git", "apply", patch)
            build()
            failure = first_failure(header(patch).get("Flags", "").split(), options.seeds, unchanged)
            print(f"{patch.stem} ({header(patch)['Check']}): {failure or 'SURVIVES'}", flush=True)
            survivors += failure is None
    return 1 if survivors else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except NoExam as why:
        print(f"no exam: {why}", file=sys.stderr)
        sys.exit(2)

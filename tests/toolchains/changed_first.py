#!/usr/bin/env python3
"""Builds a preset in which each file is compiled alone. It starts with the files that a change can have broken.

usage: changed_first.py ROOT PRESET MINUTES

A source is always compiled if tests/tidy/changes.py counts it as changed. So is one source for each such
header. The other sources are compiled until MINUTES have passed. The programs are linked once no source is left. With
a short history, every source counts as changed.

Exit status: 0 everything is built, 1 the build failed, 3 nothing failed but some sources wait for the next run.
"""
import json
import os
import pathlib
import shlex
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tidy"))
from changes import changed_files, with_includes  # noqa: E402

SOME_WAIT = 3
JOBS = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))
# The clock is read between steps. A compiler that was interrupted could not say whether its file is wrong.
OBJECTS_PER_STEP = 6 * JOBS


def split_objects(root: pathlib.Path, preset: str) -> tuple[list[str], list[str]]:
    """The object files of the preset's targets, as Ninja names them: those that a change affects, and the others."""
    directory = root / "build" / preset
    inputs = set(subprocess.run(["cmake", "--build", "--preset", preset, "--", "-t", "inputs"], cwd=root,
                                stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines())
    changed = changed_files(root)
    affected, others, covered = [], [], set()
    for entry in json.loads((directory / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        name = words[words.index("-o") + 1]
        if name not in inputs:
            continue
        source = pathlib.Path(entry["file"]).resolve()  # a generated one may not exist yet
        paths = [word for word in words if word.startswith("-I")]
        reached = changed.intersection(with_includes(source, paths)) if changed and source.exists() else set()
        is_affected = changed is None or not reached <= covered
        covered |= reached
        (affected if is_affected else others).append(name)
    return affected, others


def main() -> int:
    root, preset, minutes = pathlib.Path(sys.argv[1]).resolve(), sys.argv[2], float(sys.argv[3])
    end = time.monotonic() + 60 * minutes

    def build(objects: list[str]) -> None:
        """An empty list stands for the preset's own targets."""
        targets = ["--target", *objects] if objects else []
        command = ["cmake", "--build", "--preset", preset, "--parallel", str(JOBS), *targets, "--", "-k", "0"]
        if subprocess.run(command, cwd=root, check=False).returncode != 0:
            sys.exit(1)

    affected, others = split_objects(root, preset)
    total = len(affected) + len(others)
    print(f"changes affect {len(affected)} of {total} sources", flush=True)
    if affected:
        build(affected)
    while others and time.monotonic() < end:
        build(others[:OBJECTS_PER_STEP])
        del others[:OBJECTS_PER_STEP]
    if others:
        print(f"{total - len(others)} of {total} sources compile; {len(others)} unchanged ones wait for the next run")
        return SOME_WAIT
    build([])
    print(f"all {total} sources compile")
    return 0


if __name__ == "__main__":
    sys.exit(main())

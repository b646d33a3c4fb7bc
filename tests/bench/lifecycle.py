#!/usr/bin/env python3
"""Compares two builds of the examples: the time to the first answer and to stop, and the memory, threads and descriptors of a member.

It starts each example on empty directories, sends it some commands, lets it rest, stops it with SIGTERM, and then starts it again.
The builds take turns. Each figure is the median of the rounds, and that of the member with the highest value.
"""
import argparse
import contextlib
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

PORT = 24400
COMMANDS = 200
REST_SECONDS = 2  # A member restarts sooner if it has run only for a moment, which would favor the build that answers first.
CLUSTERS = (("counter", 1), ("counter", 3), ("sharded-word-count", 3))
Figures = dict[str, float]


def start(program: pathlib.Path, number: int, size: int, directory: str) -> subprocess.Popen:
    urls = [f"http://127.0.0.1:{PORT + each}" for each in range(size)]
    flags = [f"--name=m{number}", f"--listen-peer-urls={urls[number]}", f"--initial-advertise-peer-urls={urls[number]}"]
    if size > 1:
        flags.append("--initial-cluster=" + ",".join(f"m{each}={url}" for each, url in enumerate(urls)))
    return subprocess.Popen([program, *flags], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                            text=True, bufsize=1)


def ask(member: subprocess.Popen, number: int) -> None:
    """The counter adds the number, and the word count takes it as a word."""
    print(number, file=member.stdin)
    if not (answer := member.stdout.readline().strip()).isdigit():
        sys.exit(f"{member.args[0]} answers '{answer}' instead of a number")


def resources(member: subprocess.Popen) -> Figures:
    status = dict(re.findall(r"^(VmHWM|Threads):\s*(\d+)", pathlib.Path(f"/proc/{member.pid}/status").read_text(), re.MULTILINE))
    return {"peak memory (MiB)": int(status["VmHWM"]) / 1024, "threads": int(status["Threads"]),
            "descriptors": len(os.listdir(f"/proc/{member.pid}/fd"))}


def run_once(program: pathlib.Path, size: int, directory: str) -> Figures:
    with contextlib.ExitStack() as stack:
        begin = time.monotonic()
        members = [stack.enter_context(start(program, number, size, directory)) for number in range(size)]
        for member in members:
            stack.callback(member.kill)
        ask(members[0], 0)
        figures = {"first answer (ms)": 1000 * (time.monotonic() - begin)}
        for number in range(COMMANDS):
            ask(members[number % size], number)
        time.sleep(REST_SECONDS)
        used = [resources(member) for member in members]
        begin = time.monotonic()
        for member in members:
            member.terminate()
        for member in members:
            member.wait()
        figures["stop (ms)"] = 1000 * (time.monotonic() - begin)
        return figures | {name: max(each[name] for each in used) for name in used[0]}


def measure(program: pathlib.Path, size: int) -> Figures:
    with tempfile.TemporaryDirectory(dir=".") as directory:
        figures = run_once(program, size, directory)
        return figures | {"first answer after a restart (ms)": run_once(program, size, directory)["first answer (ms)"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("before", type=pathlib.Path, help="the directory with counter and sharded-word-count of the older build")
    parser.add_argument("after", type=pathlib.Path, help="the same for the newer build")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    for name, size in CLUSTERS:
        rounds = [[measure(build.resolve() / name, size) for build in (options.before, options.after)] for _ in range(options.rounds)]
        print(f"{name} on {size}".ljust(36), "  before    after  ratio")
        for figure in rounds[0][0]:
            before, after = (statistics.median(each[figure] for each in build) for build in zip(*rounds))
            print(f"  {figure:34} {before:8.1f} {after:8.1f} {after / before:6.2f}", flush=True)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Measures what a call costs on three placed hosts with RocksDB, with callers on all of them.

The interface is bytes, typed, or client. With the last, the callers are in three further processes, whose CPU time counts too.
Each variant has a cluster, and the clusters take turns. In each round, the others get as many calls as the first has answered, so that
their data are equally large. The table covers all rounds but one that warms up, because a flush takes longer than a round. It divides each
variant's CPU time by that of the first, and has the least and the greatest such ratio of one round.

example: placed_costs.py --cells 48:put:1024:256 1:get:64:256 -- older/placed-host:bytes build/release/bin/placed-host:typed
"""
import argparse
import contextlib
import itertools
import os
import pathlib
import re
import resource
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

HOSTS = 3


class Cell(NamedTuple):
    groups: int
    kind: str
    callers: int
    size: int


class Turn(NamedTuple):
    cpu_seconds: float
    seconds: float
    answered: int
    errors: int
    latencies: list[int]


Processes = list["subprocess.Popen[str]"]


def cell_of(text: str) -> Cell:
    groups, kind, callers, size = text.split(":")
    return Cell(int(groups), kind, int(callers), int(size))


def ask(processes: Processes, lines: list[str]) -> list[list[int]]:
    answers = []
    for process, line in zip(processes, itertools.cycle(lines)):
        print(line, file=process.stdin, flush=True)
    for process in processes:
        assert process.stdout is not None
        answers.append([int(word) for word in process.stdout.readline().split()])
    return answers


def cpu_seconds(processes: Processes) -> float:
    ticks = (pathlib.Path(f"/proc/{each.pid}/stat").read_text().rsplit(")")[1].split()[11:13] for each in processes)
    return sum(int(user) + int(system) for user, system in ticks) / os.sysconf("SC_CLK_TCK")


def peak_mib(processes: Processes) -> float:
    return max(int(re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{each.pid}/status").read_text())[0]) for each in processes) / 1024


@contextlib.contextmanager
def cluster(variant: str, groups: int, port: int) -> Iterator[tuple[Processes, Processes]]:
    """Gives all processes, and those that have the callers."""
    program, interface = variant.rsplit(":", 1)
    urls = [f"http://127.0.0.1:{port + number}" for number in range(HOSTS)]
    is_outside = interface == "client"
    ports = [[f"--client-urls=http://127.0.0.1:{port + HOSTS + number}"] * is_outside for number in range(HOSTS)]
    with contextlib.ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory())

        def start(*flags: str) -> "subprocess.Popen[str]":
            command = [os.path.abspath(program), f"--groups={groups}", "--log-level=error", *flags]
            process = stack.enter_context(subprocess.Popen(command, cwd=home, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            stack.callback(process.kill)
            return process

        founders = "--initial-cluster=" + ",".join(f"h{number}={url}" for number, url in enumerate(urls))
        hosts = [start(f"--interface={'typed' if is_outside else interface}", *ports[number], f"--name=h{number}", founders,
                       f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}") for number, url in enumerate(urls)]
        while sum(led := [answer[2] for answer in ask(hosts, ["look"])]) != groups or max(led) - min(led) > 1:
            time.sleep(0.1)
        clients = [start("--interface=client", *flags) for flags in ports if is_outside]
        yield hosts + clients, clients or hosts


def measure(everyone: Processes, callers: Processes, cell: Cell, seconds: float, calls: int | None) -> Turn:
    """Goes on for so many seconds, or until so many calls have ended."""
    before, cpu, began = ask(callers, ["look"]), cpu_seconds(everyone), time.monotonic()
    shares = [(cell.callers + number) // len(callers) for number in range(len(callers))]
    ask(callers, [f"{cell.kind} {share} {cell.size} {10**9 if calls is None else calls * share // cell.callers}" for share in shares])
    time.sleep(seconds if calls is None else 0)
    after = ask(callers, ["halt" if calls is None else "wait"])
    answered, errors, _, *latencies = (sum(late) - sum(early) for early, late in zip(zip(*before), zip(*after)))
    return Turn(cpu_seconds(everyone) - cpu, time.monotonic() - began, answered, errors, latencies)


def cpu_us(turns: list[Turn]) -> float:
    return 1e6 * sum(turn.cpu_seconds for turn in turns) / max(sum(turn.answered for turn in turns), 1)


def row_of(turns: list[Turn], first: list[Turn], peak: float) -> dict[str, float]:
    latencies = [sum(counts) for counts in zip(*(turn.latencies for turn in turns))]
    p99 = next(at for at, rank in enumerate(itertools.accumulate(latencies)) if rank >= 0.99 * sum(latencies))
    ratios = [cpu_us([own]) / cpu_us([other]) for own, other in zip(turns, first)]
    return {"cpu_us": cpu_us(turns), "per_second": sum(turn.answered for turn in turns) / sum(turn.seconds for turn in turns),
            "p99_ms": 2 ** ((p99 + 0.5) / 16) / 1000, "peak_mib": peak, "errors": sum(turn.errors for turn in turns),
            "ratio": cpu_us(turns) / cpu_us(first), "least": min(ratios), "greatest": max(ratios)}


def compare(clusters: list[tuple[Processes, Processes]], cell: Cell, rounds: int, seconds: float) -> list[dict[str, float]]:
    turns: list[list[Turn]] = [[] for _ in clusters]
    for _ in range(1 + rounds):
        for own, (everyone, callers) in zip(turns, clusters):
            own.append(measure(everyone, callers, cell, seconds, None if own is turns[0] else turns[0][-1].answered))
    return [row_of(own[1:], turns[0][1:], peak_mib(everyone)) for own, (everyone, _) in zip(turns, clusters)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("variants", nargs="+", metavar="PROGRAM:INTERFACE")
    parser.add_argument("--cells", nargs="+", type=cell_of, required=True, metavar="GROUPS:KIND:CALLERS:BYTES",
                        help="consecutive cells with equal groups share their clusters, so put a `put` before a `get`")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--port", type=int, default=26700)
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    headings = True
    for groups, cells in itertools.groupby(options.cells, lambda cell: cell.groups):
        with contextlib.ExitStack() as stack:
            clusters = [stack.enter_context(cluster(variant, groups, options.port + 2 * HOSTS * number))
                        for number, variant in enumerate(options.variants)]
            for cell in cells:
                for variant, row in zip(options.variants, compare(clusters, cell, options.rounds, options.seconds)):
                    if headings:
                        print(f"{'cell':22}", *(f"{name:>10}" for name in row), " variant")
                        headings = False
                    print(f"{':'.join(map(str, cell)):22}", *(f"{value:10.2f}" for value in row.values()), "", variant, flush=True)


if __name__ == "__main__":
    main()

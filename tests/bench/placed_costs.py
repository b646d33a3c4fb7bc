#!/usr/bin/env python3
"""Measures what a call costs on three placed hosts with RocksDB, with callers on all of them.

The interface is bytes, typed, or client. With the last, the callers are in three further processes, whose CPU time counts too.
Each round starts a new cluster for each variant. The table has the medians, and each variant's CPU time divided by that of the first.

example: placed_costs.py --cells 48:put:1024:256 1:get:64:256 -- older/placed-host:bytes build/release/bin/placed-host:typed
"""
import argparse
import collections
import contextlib
import itertools
import os
import pathlib
import re
import resource
import statistics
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


class Cost(NamedTuple):
    cpu_us: float
    per_second: float
    p99_ms: float
    peak_mib: float
    errors: float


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


def measure(everyone: Processes, callers: Processes, cell: Cell, seconds: float) -> Cost:
    ask(callers, [f"{cell.kind} {(cell.callers + number) // len(callers)} {cell.size}" for number in range(len(callers))])
    time.sleep(0.5)
    before, cpu, began = ask(callers, ["look"]), cpu_seconds(everyone), time.monotonic()
    time.sleep(seconds)
    after, cpu, took = ask(callers, ["look"]), cpu_seconds(everyone) - cpu, time.monotonic() - began
    ask(callers, ["halt"])
    answered, errors, _, *latencies = (sum(late) - sum(early) for early, late in zip(zip(*before), zip(*after)))
    p99 = next(at for at, rank in enumerate(itertools.accumulate(latencies)) if rank >= 0.99 * sum(latencies))
    return Cost(1e6 * cpu / max(answered, 1), answered / took, 2 ** ((p99 + 0.5) / 16) / 1000, peak_mib(everyone), errors)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("variants", nargs="+", metavar="PROGRAM:INTERFACE")
    parser.add_argument("--cells", nargs="+", type=cell_of, required=True, metavar="GROUPS:KIND:CALLERS:BYTES",
                        help="cells with equal groups run one after the other on one cluster, so put a `put` before a `get`")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--port", type=int, default=26700)
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    costs: dict[tuple[Cell, str], list[Cost]] = collections.defaultdict(list)
    for _ in range(options.rounds):
        for groups, variant in itertools.product(dict.fromkeys(cell.groups for cell in options.cells), options.variants):
            with cluster(variant, groups, options.port) as (everyone, callers):
                for cell in (each for each in options.cells if each.groups == groups):
                    costs[cell, variant].append(measure(everyone, callers, cell, options.seconds))
    print(f"{'cell':22}", *(f"{name:>10}" for name in (*Cost._fields, "ratio")), " variant")
    for cell, variant in itertools.product(options.cells, options.variants):
        ratios = [own.cpu_us / first.cpu_us for own, first in zip(costs[cell, variant], costs[cell, options.variants[0]])]
        medians = (statistics.median(column) for column in (*zip(*costs[cell, variant]), ratios))
        print(f"{':'.join(map(str, cell)):22}", *(f"{value:10.2f}" for value in medians), "", variant)


if __name__ == "__main__":
    main()

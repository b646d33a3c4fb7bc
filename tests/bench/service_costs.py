#!/usr/bin/env python3
"""Measures what a call costs on a placed Service, beside the bare Host and the bare RocksDB.

Three processes hold one replica of each group. They talk over TCP on loopback and sync every write. Each of them calls random groups, so two
calls in three begin on a follower. The CPU time is that of all three. docs/reference/performance.md explains the figures.
"""
import argparse
import itertools
import pathlib
import resource
import signal
import statistics
import sys
import time
import typing

from groups_cluster import COMMAND_BYTES, MIB, Cluster, Failure, wait_until

BIN = pathlib.Path(__file__).resolve().parents[2] / "build/release/bin"
UNTIL_HALTED = 1 << 60


class Load(typing.NamedTuple):
    """What the callers do. groups/stores.hpp explains the words of `machine`."""

    machine: str = "rocksdb"
    value_bytes: int = COMMAND_BYTES
    keys: int = 100_000
    most_callers: int = 1 << 20
    are_queries: bool = False
    watches: int = 0
    first_commands: int = 0  # that fill the database


class Cost(typing.NamedTuple):
    cpu_us: float
    per_second: float
    p50_ms: float = 0
    p99_ms: float = 0
    peak_mib: float = 0


LOADS = {
    "write": Load(),
    "query": Load(are_queries=True, first_commands=100_000),
    "idle": Load("idle"),
    "versions": Load("rocksdb+versions"),
    "read-write": Load("rocksdb+reads"),
    "16B": Load(value_bytes=16),
    "1MiB": Load(value_bytes=MIB, keys=500, most_callers=12),
    "uncached": Load("rocksdb+reads+small-pool", value_bytes=4096, keys=80_000, first_commands=120_000),
    "timers": Load("rocksdb+timers"),
    "watches": Load(watches=1000),
}


def use_of(cluster: Cluster, seconds: float) -> Cost:
    use = cluster.use_during(lambda: time.sleep(seconds))
    if use["failures"] or not use["commits"]:
        raise Failure(f"{use['failures']} calls have failed, and {use['commits']} have not")
    return Cost(use["cpu_us"] / use["commits"], use["commits"] / use["seconds"])


def measure_service(options: argparse.Namespace, groups: int, callers: int, load: Load) -> tuple[Cost, float]:
    """Returns the cost of a call, and the CPU time of its reads and writes on three databases without raftkit."""
    with Cluster([options.bin / "groups-service", load.machine], groups, options.directory) as cluster:
        cluster.ask_all("values", load.value_bytes, load.keys)
        cluster.ask_all("probe")  # The groups wake, and the sessions are opened.
        cluster.ask_all("load", callers // 3, 0, load.first_commands // 3)
        cluster.ask_all("finish", 0)
        cluster.ask_all("watch", load.watches // 3)
        cluster.ask_all("load", callers // 3, int(load.are_queries), UNTIL_HALTED)
        time.sleep(options.seconds / 3)
        cluster.ask_all("latencies")
        cost = use_of(cluster, options.seconds)
        latencies = cluster.total("latencies")
        cluster.ask_all("finish", 1)
        cost = cost._replace(p50_ms=latencies["p50_us"] / 3000, p99_ms=latencies["p99_us"] / 3000,
                             peak_mib=cluster.most(lambda member: member.proc_number("status", "VmHWM")) / 1024)
        if load.machine == "idle" or load.are_queries:
            return cost, 0
        commands = max(load.first_commands, int(cost.per_second * options.seconds))
        return cost, 3 * cluster.members[0].ask("bare", commands)["cpu_us"] / commands


def measure_host(options: argparse.Namespace, groups: int, callers: int, load: Load) -> Cost:
    with Cluster(options.bin / "groups-host", groups, options.directory) as cluster:
        cluster.ask_all("load", callers // 3, load.value_bytes, 0, *cluster.groups)
        time.sleep(options.seconds / 3)
        return use_of(cluster, options.seconds)


def compare(options: argparse.Namespace, groups: int) -> None:
    for name, most_callers in itertools.product(options.loads, options.callers):
        load = LOADS[name]
        callers = min(most_callers, load.most_callers)
        rounds = []
        for _ in range(options.rounds):
            cost, database_us = measure_service(options, groups, callers, load)
            rounds.append((*cost, 0 if load.are_queries else measure_host(options, groups, callers, load).cpu_us, database_us))
        cpu_us, per_second, p50_ms, p99_ms, peak_mib, host_us, database_us = map(statistics.median, zip(*rounds))
        parts = f"{host_us:9.1f}{database_us:9.1f}{cpu_us / (host_us + database_us):9.2f}" if host_us else ""
        print(f"{groups:6}{callers:8}  {name:11}{per_second:11,.0f}{p50_ms:8.1f}{p99_ms:8.1f}{peak_mib:6.0f}{cpu_us:9.1f}{parts}", flush=True)


def failover(options: argparse.Namespace, groups: int) -> None:
    for name, number in (("a kill", signal.SIGKILL), ("a freeze", signal.SIGSTOP)):
        seconds = []
        for _ in range(options.rounds):
            with Cluster([options.bin / "groups-service", "rocksdb"], groups, options.directory) as cluster:
                cluster.ask_all("probe")
                victim = cluster.busiest()
                cluster.members[victim].signal(number)
                time.sleep(0.005)  # The signal takes effect.
                seconds.append(0.005 + cluster.members[(victim + 1) % 3].ask("probe")["took_us"] / 1e6)
        print(f"{groups} groups have applied a new command {statistics.median(seconds):.2f} s after {name} of a host", flush=True)


def restart(options: argparse.Namespace, groups: int) -> None:
    with Cluster([options.bin / "groups-service", "rocksdb"], groups, options.directory) as cluster:
        cluster.ask_all("load", 100, 0, 10 * groups)
        cluster.ask_all("finish", 0)
        for _ in range(options.rounds):
            for number in range(3):
                cluster.members.pop(number).kill()
            seconds = cluster.start(range(3))
            wait_until(cluster.is_led, lambda: "leaders")
            cpu_ms = cluster.total("counters")["cpu_us"] / 1000 / (3 * groups)
            print(f"{groups} groups have leaders {seconds:.1f} s after a kill of all hosts, for {cpu_ms:.1f} ms of CPU time per replica", flush=True)


def main() -> int:
    def numbers(text: str) -> list[int]:
        return [int(word) for word in text.split(",")]

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--groups", type=numbers, default=[1, 48])
    parser.add_argument("--callers", type=numbers, default=[63, 1023])
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=["write", "query"])
    parser.add_argument("--seconds", type=float, default=2, help="of each load")
    parser.add_argument("--rounds", type=int, default=3, help="whose median is shown")
    parser.add_argument("--restart", dest="measure", action="store_const", const=restart, default=compare,
                        help="measure the start after a kill of all hosts instead")
    parser.add_argument("--failover", dest="measure", action="store_const", const=failover,
                        help="measure the pause after a kill and a freeze of one host instead")
    parser.add_argument("--bin", type=pathlib.Path, default=BIN, help="the directory of groups-host and groups-service")
    parser.add_argument("--directory", default=".", help="for the data")
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    if options.measure is compare:
        print("groups callers  load        per second  p50 ms  p99 ms   MiB   CPU µs  Host µs RocksDB µs × parts")
    try:
        for groups in options.groups:
            options.measure(options, groups)
    except Failure as failure:
        print(f"service_costs.py: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

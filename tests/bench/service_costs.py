#!/usr/bin/env python3
"""Measures what a call costs on a placed Service, beside the bare Host and the bare RocksDB.

Three processes hold one replica of each group. They talk over TCP on loopback and sync every write. Each of them calls random groups, so two
calls in three begin on a follower. The CPU time is that of all three. docs/performance.md explains the figures.
"""
import argparse
import collections
import pathlib
import resource
import statistics
import sys
import time

from groups_cluster import COMMAND_BYTES, Cluster, Failure, wait_until

BIN = pathlib.Path(__file__).resolve().parents[2] / "build/release/bin"
MACHINES = ("idle", "idle+versions", "rocksdb", "rocksdb+versions")
BARE_COMMANDS = 100_000
UNTIL_HALTED = 1 << 60

Cost = collections.namedtuple("Cost", "cpu_us per_second")


def measure(cluster: Cluster, load: tuple, seconds: float) -> Cost:
    cluster.ask_all("load", *load)
    time.sleep(seconds / 3)  # The groups wake, and the sessions are opened.
    use = cluster.use_during(lambda: time.sleep(seconds))
    cluster.ask_all("finish", 1)
    if use["failures"] or not use["commits"]:
        raise Failure(f"{use['failures']} calls have failed, and {use['commits']} have not")
    return Cost(use["cpu_us"] / use["commits"], use["commits"] / use["seconds"])


def run_round(options: argparse.Namespace, groups: int, costs: dict) -> None:
    with Cluster(options.bin / "groups-host", groups, options.directory) as cluster:
        for callers in options.callers:
            costs[callers, "bare Host"].append(measure(cluster, (callers // 3, COMMAND_BYTES, 0, *cluster.groups), options.seconds))
    for machine in options.machines:
        with Cluster([options.bin / "groups-service", machine], groups, options.directory) as cluster:
            for callers in options.callers:
                costs[callers, machine].append(measure(cluster, (callers // 3, 0, UNTIL_HALTED), options.seconds))
                if machine == "rocksdb":
                    costs[callers, "rocksdb, query"].append(measure(cluster, (callers // 3, 1, UNTIL_HALTED), options.seconds))
            if machine == options.machines[-1]:
                costs[0, "three bare writes"].append(Cost(3 * cluster.members[0].ask("bare", BARE_COMMANDS)["cpu_us"] / BARE_COMMANDS, 0))


def compare(options: argparse.Namespace, groups: int) -> None:
    costs = collections.defaultdict(list)
    for _ in range(options.rounds):
        run_round(options, groups, costs)
    medians = {key: Cost(*map(statistics.median, zip(*rounds))) for key, rounds in costs.items()}
    for (callers, name), cost in sorted(medians.items()):
        line = f"{groups:6}{callers or '':>8}  {name:18}{cost.cpu_us:8.1f}" + (f"{cost.per_second:12,.0f}" if callers else "")
        if name in MACHINES:
            writes = medians[0, "three bare writes"].cpu_us if name.startswith("rocksdb") else 0
            line += f"{cost.cpu_us / (medians[callers, 'bare Host'].cpu_us + writes):9.2f}"
        print(line, flush=True)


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
    parser.add_argument("--machines", type=lambda text: text.split(","), default=MACHINES, help=f"some of {','.join(MACHINES)}")
    parser.add_argument("--seconds", type=float, default=2, help="of each load")
    parser.add_argument("--rounds", type=int, default=3, help="whose median is shown")
    parser.add_argument("--restart", action="store_true", help="measure the start after a kill of all hosts instead")
    parser.add_argument("--bin", type=pathlib.Path, default=BIN, help="the directory of groups-host and groups-service")
    parser.add_argument("--directory", default=".", help="for the data")
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    if not options.restart:
        print(f"groups callers  {'':18}  CPU µs  per second  × parts")
    try:
        for groups in options.groups:
            (restart if options.restart else compare)(options, groups)
    except Failure as failure:
        print(f"service_costs.py: {failure}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""Measures clusters of kvstore and of etcd with the same flags and the same load.

Each round has new clusters, which take each load in turn; from round to round their order is reversed. Prints the totals of all
turns, and the ratio of each system to the last. A median would hide the turns in which LevelDB merges its tables. The quartiles are
those of the ratios of neighbouring turns. "us cpu" is the CPU time of all members per operation, "us machine" is that of the whole
machine without the clients, and "B written" is what one member writes to disk per operation. All three include the background work
that follows the load. "switches" and "packets" are those of the whole machine during the load, and "us thread" is the CPU time of the
busiest server thread. Latencies are the medians of the turns."""
import argparse
import collections
import contextlib
import itertools
import os
import re
import resource
import statistics
import sys

import storm
import value_loads
from bench_auth import TOKEN_KINDS
from bench_cluster import BIN, fresh_cluster, parse_system
from steady_state import report_soak, report_steady_state

FIRST_PORT = 24379
EXAMPLES = """examples:
  --loads 256B,4KiB,64KiB
      puts, overwrites, lists and watches of kvstore and etcd
  --loads 4KiB --only overwrite --rounds 1
      one of these loads
  --loads basic,256B --large 0 --systems kvstore,/path/to/older/kvstore
      every load with small values, compared with another version
  --systems kvstore+simple,kvstore+jwt,kvstore --only '100 clients'
      puts and gets with auth on, compared with auth off
  --loads registry,small-registry --systems kvstore+tls+simple,etcd+tls+simple
      leases, watchers and instances that come and go; kv_registry.hpp describes the load
  --loads go
      puts and gets through etcd's own Go client
  --loads history
      overwrites with compaction, reads of old revisions, and watchers that catch up
  --loads storm --seconds 20 --rounds 1
      a service registry while 40 clients keep listing
  --memory 256 --systems kvstore
      the peak memory of members with that limit and a store of 1 GiB
  --steady-state 400,4096 --systems kvstore --members 1
      disk space, CPU time and memory under overwrites of 400 MiB and of 4 GiB

KVSTORE_BIN names the directory of kvstore and kv-bench. As root, BENCH_SYSCALLS=1 counts the servers' system calls and
calls of malloc, which etcd does not use."""

# Arguments of kv-bench. Values have 256 bytes; 100 clients and 10,000 keys unless they say otherwise.
LOADS = {
    "put, 1 client": "--op put --clients 1",
    "put, 100 clients": "--op put",
    "put, 1000 clients": "--op put --clients 1000",
    "linearizable get, 1 client": "--op get --clients 1",
    "linearizable get, 100 clients": "--op get",
    "serializable get": "--op get --serializable 1",
    "range of 100 keys": "--op range",
    "transaction": "--op txn",
    "event for one of 100 watchers": "--op watch --clients 10",
    "lease grant": "--op lease-grant",
    "lease keep-alive": "--op keep-alive",
}
# Arguments of go-bench, after 100,000 overwrites of 10,000 keys.
HISTORY_LOADS = {
    "get": "--op get",
    "get, 90,000 revisions back": "--op get --behind 90000",
    "list of 500": "--op list --clients 4 --listed 500",
    "list of 500, 5,000 revisions back": "--op list --clients 4 --listed 500 --behind 5000",
    "list of 500, ten versions back": "--op list --clients 4 --listed 500 --behind 100000",
    "list of 10,000, ten versions back": "--op list --clients 4 --behind 100000",
    "count of 10,000, ten versions back": "--op list --count --clients 4 --behind 100000",
    "page of 500, 100 revisions back": "--op list --clients 4 --limit 500 --behind 100",
    "replayed event": "--op replay --clients 1 --behind 90000",
}
REGISTRIES = {"registry": 10_000, "small-registry": 1000}
LARGE_LOADS = {"large: linearizable get": "--op get", "large: range of 100 keys": "--op range", "large: put": "--op put"}


def registry_measurements(cluster, group, options):
    figures = cluster.send(f"--op registry --watchers {REGISTRIES[group]} --seconds {options.seconds}")
    figures["MiB"] = cluster.memory_mib("VmRSS")
    cluster.kill_all()  # Its leases would expire during the next system's turn.
    yield f"event in a registry of {REGISTRIES[group]} instances", figures


def go_measurements(cluster, _group, options):
    cluster.send_with_go("--op fill")
    cluster.come_to_rest()
    for name in filter(re.compile(options.only).search, (name for name in LOADS if name.startswith(("put", "linearizable")))):
        for _ in range(options.turns):
            yield f"Go client: {name}", cluster.load(f"{LOADS[name]} --seconds {options.seconds}", cluster.send_with_go)


def history_measurements(cluster, _group, options):
    is_wanted = re.compile(options.only).search
    if is_wanted("overwrite"):
        cluster.send("--op put --fill 10000")
        cluster.come_to_rest()
        yield "history: overwrite, 1000 clients", cluster.load("--op put --clients 1000 --requests 200000 --compact-every 100000 --seconds 600")
    if not any(map(is_wanted, HISTORY_LOADS)):
        return
    cluster.send_with_go("--op fill")
    cluster.send_with_go("--op overwrite --behind 100000")
    cluster.come_to_rest()
    for name in filter(is_wanted, HISTORY_LOADS):
        for _ in range(options.turns):
            yield f"history: {name}", cluster.load(f"{HISTORY_LOADS[name]} --seconds {options.seconds}", cluster.send_with_go)


def basic_measurements(cluster, _group, options):
    """Yields (name, figures by unit)."""
    is_wanted = re.compile(options.only).search
    if is_wanted("idle"):
        yield "idle", cluster.idle(options.seconds)
    cluster.send("--op put --fill 10000")
    cluster.come_to_rest()
    for name in filter(is_wanted, LOADS):
        for _ in range(options.turns):
            yield name, cluster.load(f"{LOADS[name]} --seconds {options.seconds}")
    if options.large and any(map(is_wanted, LARGE_LOADS)):
        yield "large: fill", cluster.load(f"--op put --fill {options.large} --clients 1000 --seconds 36000")
        for name in filter(is_wanted, LARGE_LOADS):
            yield name, cluster.load(f"{LARGE_LOADS[name]} --keys {options.large} --seconds {options.seconds}")
        cluster.kill_all()
        seconds = cluster.start_timed(cluster.members)
        cluster.wait_until_quiet()
        yield "large: all start after kill -9", {"ms": 1000 * seconds}


GROUPS = {"basic": basic_measurements, "go": go_measurements, "history": history_measurements, "storm": storm.measurements,
          **dict.fromkeys(REGISTRIES, registry_measurements), **dict.fromkeys(value_loads.SIZES, value_loads.measurements)}


def run_round(systems, group, options, table):
    """Runs one group of loads on new clusters."""
    def steps(system, port):
        with fresh_cluster(system, port, options) as cluster:
            for name, figures in GROUPS[group](cluster, group, options):
                table[name][system].append(figures)
                os.sync()
                yield

    with contextlib.ExitStack() as stack:
        runs = [stack.enter_context(contextlib.closing(steps(system, FIRST_PORT + 3 * options.members * number)))
                for number, system in enumerate(systems)]
        for _ in itertools.zip_longest(*runs):
            pass


def totals(turns):
    def total(unit):
        values = [each[unit] for each in turns]
        if unit in ("failed", "expired", "done"):
            return sum(values)
        if re.search("median|p99|MiB", unit):
            return statistics.median(values)
        is_per_turn = unit.endswith("/s") or unit == "syncs"
        return statistics.fmean(values, [1 if is_per_turn else each.get("done", 1) for each in turns])
    return {unit: total(unit) for unit in turns[0]}


def show_ratios(title, first, last):
    def show_row(label, pick, pairs=tuple(zip(first, last))):
        ratios = {unit: [ours[unit] / theirs[unit] for ours, theirs in pairs if theirs[unit]] for unit in first[0]}
        cells = ((f"{pick(values):.2f}" if len(values) == len(pairs) else "", " " * len(unit)) for unit, values in ratios.items())
        print(f"  {label:14}", " ".join(f"{ratio:>7} {gap}" for ratio, gap in cells).rstrip())

    show_row(title, sum, [(totals(first), totals(last))])
    if len(first) >= 4:
        show_row("1st quartile", lambda values: statistics.quantiles(values)[0])
        show_row("3rd quartile", lambda values: statistics.quantiles(values)[2])


def show(name, turns_by_system):
    print(name)
    for system, turns in turns_by_system.items():
        figures = totals(turns)
        print(f"  {system[-14:]:14}", *(f"{value:7.{2 if 0 < value < 10 else 0}f} {unit}" for unit, value in figures.items()))
    *others, last = turns_by_system.values()
    for number, turns in enumerate(others, 1):
        show_ratios("ratio" if len(others) == 1 else f"ratio of #{number}", turns, last)


def parse():
    parser = argparse.ArgumentParser(prog="compare_etcd.sh", description=__doc__, epilog=EXAMPLES,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, default, text in [("seconds", 4, "for each figure"), ("rounds", 3, "how often"),
                                ("turns", 1, "of each system at each load in a round; many short ones even out a noisy machine"),
                                ("large", 200_000, "keys of the large store; 0: none"),
                                ("dir", ".", "where the data lie for a while, on a real disk")]:
        variable = "BENCH_" + name.upper()
        parser.add_argument("--" + name, type=type(default), default=os.environ.get(variable, default),
                            help=f"{text} ({variable}, default {default})")
    parser.add_argument("--systems", default="kvstore,etcd",
                        help="names or paths of programs; NAME+tls encrypts all connections; NAME+simple and NAME+jwt enable "
                             "auth with that kind of token, and the clients log in as a user who may use one prefix")
    parser.add_argument("--only", default="", help="a regular expression for the names of figures")
    parser.add_argument("--quick", action="store_true", help="one short round")
    groups = list(GROUPS)
    parser.add_argument("--loads", default="basic", type=lambda text: text.split(","),
                        help=f"groups of loads, each on new clusters: {','.join(groups)} (default basic)")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the puts that --loads SIZE and --steady-state measure")
    parser.add_argument("--members", type=int, default=3, choices=[1, 3, 5], help="of each cluster (default 3)")
    parser.add_argument("--steady-state", metavar="MIB,...", type=lambda text: [int(mib) for mib in text.split(",")],
                        help="instead of --loads: stores this many MiB of 4 KiB values and overwrites them with compaction")
    parser.add_argument("--soak", metavar="MINUTES", type=int, help="instead of --loads: overwrites small values, and reports each minute")
    parser.add_argument("--memory", metavar="MIB", type=int, help="instead of --loads: the peak memory of members with this limit")
    options = parser.parse_args()
    if "+" in options.systems and (options.memory or {"go", "history", "storm"} & set(options.loads)):
        parser.error("the loads of the Go client have neither TLS nor auth")
    if not set(options.loads) <= set(groups):
        parser.error(f"--loads {','.join(options.loads)}: choose among {','.join(groups)}")
    if options.scale <= 0 or min(options.steady_state or [1]) <= 0:
        parser.error("--scale and --steady-state need positive numbers")
    has_auth = any(parse_system(system)[1] & set(TOKEN_KINDS) for system in options.systems.split(","))
    if has_auth and (options.steady_state or options.soak or value_loads.SIZES.keys() & options.loads):
        parser.error("+simple and +jwt need --loads basic or a registry: the other loads compact, which only root may do")
    if options.quick:
        options.seconds, options.rounds, options.large = 2, 1, 20_000
    return options


def main():
    options = parse()
    if not (BIN / "kv-bench").exists():
        sys.exit(f"no {BIN}/kv-bench: cmake --build --preset release --target benchmarks")
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    os.makedirs(options.dir, exist_ok=True)
    systems = options.systems.split(",")
    if options.memory:
        return storm.report_memory(systems[0], FIRST_PORT, options)
    if options.steady_state or options.soak:
        for system in systems:
            (report_soak if options.soak else report_steady_state)(system, FIRST_PORT, options)
        return
    groups = [group for group in options.loads if group not in value_loads.SIZES or value_loads.wanted(group, options)]
    if not groups:
        sys.exit(f"--only {options.only} matches no load of --loads {','.join(options.loads)}")
    table = collections.defaultdict(lambda: collections.defaultdict(list))
    for number in range(1, options.rounds + 1):
        print(f"round {number} of {options.rounds}", file=sys.stderr)
        for group in groups:
            run_round(systems if number % 2 else systems[::-1], group, options, table)
    for name, turns_by_system in table.items():
        show(name, turns_by_system)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Measures what many groups on a Host cost, and compares each figure with its target.

Three processes hold one replica of each group. They talk over TCP on loopback and sync every write.
docs/reference/performance.md explains the figures.

Exit status: 0 all targets hold, 1 a target is missed or a measurement has failed.
"""
import argparse
import collections
import contextlib
import functools
import math
import operator
import os
import pathlib
import signal
import statistics
import sys
import time

from groups_cluster import MIB, Cluster, Failure, wait_until

BIN = pathlib.Path(__file__).resolve().parents[2] / "build/release/bin"
SIZES = (1, 100, 1000, 10_000)
# Two rates count as the same if the new one is at most this many times the old one.
SAME = 1.1
# WalLogOptions::max_spare_segments, and the segment that is prepared next.
SPARE_SEGMENTS = 4 + 1
PROBES = 9
TURN_SECONDS = 0.1
TICK_SECONDS = 0.1
RELATIONS = {"<=": operator.le, ">=": operator.ge, "==": operator.eq}


class Table:
    """Prints each figure as soon as it is known."""

    def __init__(self):
        self.misses = 0
        print(f"{'':74}{'figure':>10}  target")

    def show(self, name, figure, relation=None, bound=None):
        verdict = ""
        if relation:
            holds = RELATIONS[relation](figure, bound)
            self.misses += not holds
            verdict = f"{relation} {bound:<7g} {'holds' if holds else 'MISSED'}"
        digits = 0 if isinstance(figure, int) or figure >= 100 else 1 if figure >= 10 else 2 if figure >= 0.2 else 3
        print(f"  {name:72}{figure:10,.{digits}f}  {verdict}".rstrip(), flush=True)


def ratio(use, numerator, denominator):
    if use[denominator] == 0:
        raise Failure(f"there were no {denominator} in {use['seconds']:.1f} s")
    return use[numerator] / use[denominator]


def sleep(seconds):
    return lambda: time.sleep(seconds)


def spread_ticks(cluster):
    """Processes that happen to tick at the same moment share their wake-ups. After a pause, a process ticks from its end on."""
    for member in cluster.members.values():
        member.signal(signal.SIGSTOP)
    time.sleep(2.5 * TICK_SECONDS)
    for member in cluster.members.values():
        member.signal(signal.SIGCONT)
        time.sleep(TICK_SECONDS / len(cluster.members))


def total(uses):
    return sum(uses, collections.Counter())


def median_speedup(new, old, per):
    """Compares the commits per second or per CPU time, turn by turn."""
    return statistics.median(ratio(one, "commits", per) * other[per] / max(other["commits"], 1) for one, other in zip(new, old))


class Bench:
    """Each public method measures the figures of one choice of --rows."""

    def __init__(self, options, table):
        self._options = options
        self._show = table.show

    def _hosts(self, groups, **settings):
        return Cluster(self._options.bin / "groups-host", groups, self._options.directory, **settings)

    def _nodes(self, groups, program=None):
        return Cluster(program or self._options.bin / "groups-nodes", groups, self._options.directory)

    def _take_turns(self, clusters, **load):
        """Loads the clusters in short turns, so that a change of the machine's speed affects all alike."""
        uses = {cluster: [] for cluster in clusters}
        for round_number in range(math.ceil(self._options.seconds / TURN_SECONDS)):
            for cluster in clusters[::-1 if round_number % 2 else 1]:
                uses[cluster].append(cluster.use_under_load(sleep(TURN_SECONDS), **load))
        return list(uses.values())

    def _idle_uses(self, clusters):
        """Measures the clusters during the same time."""
        for cluster in clusters:
            spread_ticks(cluster)
        time.sleep(1)
        before, begin = [cluster.total("counters") for cluster in clusters], time.monotonic()
        time.sleep(5)
        uses = [cluster.total("counters") - old for cluster, old in zip(clusters, before)]
        return [use + collections.Counter(seconds=time.monotonic() - begin) for use in uses]

    def single(self):
        """A single Node, compared with the program of --before"""
        if not self._options.before:
            print("  This row is not measured without --before.")
            return
        with self._nodes(1) as new, self._nodes(1, self._options.before) as old:
            now, then = self._idle_uses([new, old])
            for name, measure in (("threads", threads_of), ("descriptors", lambda member: member.descriptors())):
                self._show(name, new.most(measure), "==", old.most(measure))
            different = new.members[0].files().items() ^ old.members[0].files().items()
            self._show("files that differ in name or size", len(different), "==", 0)
            self._show("idle: packets, now / before", now["packets"] / then["packets"], "<=", SAME)
            for callers in (1, 64):
                now, then = self._take_turns([new, old], callers=callers)
                for name in ("packets", "syncs"):
                    figure = ratio(total(now), name, "commits") / ratio(total(then), name, "commits")
                    self._show(f"{callers} calling: {name} per commit, now / before", figure, "<=", SAME)
                self._show_speedup(f"{callers} calling", "now / before", (now, then), 0.95)

    def _show_speedup(self, prefix, suffix, uses, bound):
        self._show(f"{prefix}: commits per second, {suffix}", median_speedup(*uses, "seconds"), ">=", bound)
        self._show(f"{prefix}: commits per CPU time, {suffix}", median_speedup(*uses, "cpu_us"))

    def sizes(self):
        """Threads, descriptors, memory and founding, for one host"""
        one_group_kib = {}
        for groups in SIZES:
            with self._hosts(groups) as cluster:
                show = functools.partial(self._show_for, groups)
                show("founding, seconds", cluster.founding_seconds)
                show("founding, syncs", cluster.most(lambda member: member.ask("counters")["syncs"]), "<=", 300)
                for state in ("new", "used"):
                    if state == "used":
                        cluster.fill(cluster.groups, 256, 3)
                        cluster.settle()
                    kib = cluster.most(lambda member: member.proc_number("status", "RssAnon"))
                    show(f"private memory with {state} groups, MiB", kib / 1024)
                    live_kib = cluster.most(lambda member: member.ask("heap")["live_bytes"]) / 1024
                    one, live_one = one_group_kib.setdefault(state, (kib, live_kib))
                    if groups > 1:
                        # With few groups, the figures are mostly the growth of buffers that all groups share. Private
                        # memory also includes the freed heap of the 512 groups that were awake together.
                        target = ("<=", 10) if groups >= 1000 else ()
                        show(f"live heap of a {state} idle group, KiB", (live_kib - live_one) / (groups - 1))
                        show(f"private memory of a {state} idle group, KiB", (kib - one) / (groups - 1), *target)
                show("threads of raftkit", cluster.most(threads_of), "<=", 6)
                show("descriptors beside segments", cluster.most(lambda member: member.descriptors()), "<=", 20)

    def _show_for(self, groups, name, *figure):
        self._show(f"{groups:,} group{'s' * (groups > 1)}: {name}", *figure)

    def idle(self):
        """Idle groups, for all three processes"""
        with self._hosts(10_000) as large, self._hosts(10) as small, self._nodes(1) as single:
            many, few, node = self._idle_uses([large, small, single])
        for name, title in (("packets", "packets"), ("wakeups", "wake-ups")):
            self._show(f"10,000 groups: {title} per second", ratio(many, name, "seconds"))
            self._show(f"{title}, 10,000 groups / 10 groups", many[name] / few[name], "<=", SAME)
        self._show("10,000 groups: CPU time, ms per second", ratio(many, "cpu_us", "seconds") / 1000)
        self._show("CPU time, 10,000 groups / a single Node", many["cpu_us"] / node["cpu_us"], "<=", 2)

    def load(self):
        """64 callers, per commit and for all three processes"""
        with self._hosts(1) as one, self._hosts(100) as hundred:
            turns = self._take_turns([hundred, one])
            # Short turns include the waking of the groups, so the counts come from a steady load.
            uses = {len(cluster.groups): cluster.use_under_load(sleep(self._options.seconds)) for cluster in (one, hundred)}
        # These clusters use CPU time after a load, so they run alone.
        with self._nodes(100) as cluster:
            separate = cluster.use_under_load(sleep(self._options.seconds))
        for groups in SIZES[2:]:
            with self._hosts(groups) as cluster:
                uses[groups] = cluster.use_under_load(sleep(self._options.seconds))
        for groups, use in uses.items():
            for name, title, bound in (("syncs", "syncs", 0.15), ("packets", "packets", 0.7), ("wakeups", "wake-ups", 0.7)):
                self._show_for(groups, title, ratio(use, name, "commits"), *(("<=", bound) if groups == 100 else ()))
            self._show_for(groups, "CPU time, us", ratio(use, "cpu_us", "commits"))
            self._show_for(groups, "commits per second", ratio(use, "commits", "seconds"))
            self._show_for(groups, "failed proposals", use["failures"])
        for name, title in (("syncs", "syncs"), ("packets", "packets"), ("wakeups", "wake-ups"), ("cpu_us", "CPU time, us")):
            self._show(f"100 single Nodes: {title}", ratio(separate, name, "commits"))
        self._show_speedup("100 groups", "hosts / single Nodes", ([uses[100]], [separate]), 10)
        self._show_speedup("100 groups", "compared with 1 group", turns, 0.33)

    def versions(self):
        """Hosts with 64 callers, compared with the program of --older"""
        if not self._options.older:
            print("  This row is not measured without --older.")
            return
        for groups in SIZES:
            with self._hosts(groups) as new, Cluster(self._options.older, groups, self._options.directory) as old:
                uses = {new: collections.Counter(), old: collections.Counter()}
                for cluster in (new, old, old, new):
                    uses[cluster] += cluster.use_under_load(sleep(self._options.seconds / 2))
                    cluster.settle()
                now, then = (ratio(use, "cpu_us", "commits") for use in uses.values())
                self._show_for(groups, "CPU time per commit, us", now)
                self._show_for(groups, "CPU time per commit, now / older", now / then)
                now, then = (ratio(use, "commits", "seconds") for use in uses.values())
                self._show_for(groups, "commits per second, now / older", now / then)
                now, then = (cluster.most(lambda member: member.ask("heap")["live_bytes"]) for cluster in uses)
                self._show_for(groups, "live heap when idle, now / older", now / then)

    def loss(self):
        """The loss and the restart of a host with 10,000 groups"""
        gaps = collections.defaultdict(list)
        with self._nodes(1) as cluster:
            for how in ("killed", "frozen") * 3:
                lost = lose_member(cluster, how)
                gaps[how].append(lost.gap_ms)
                cluster.start([lost.number])
        # Balancing would add elections that the loss has not caused.
        with self._hosts(10_000, balance_leaders=False) as cluster:
            cluster.fill(cluster.groups, 4096, 3, callers=256)
            cluster.settle()
            self._restart(cluster, self._lose(cluster, "killed", gaps))
            self._lose(cluster, "frozen", gaps)
            for number in list(cluster.members):
                cluster.members.pop(number).kill()
            self._show("restart of all hosts: seconds until all groups sleep", cluster.start(range(3)))

    def _lose(self, cluster, how, gaps):
        lost = lose_member(cluster, how)
        self._show(f"{how}: seconds until all {lost.orphans:,} orphans have a leader", lost.seconds)
        self._show(f"{how}: elections per orphan", lost.orphan_elections / lost.orphans, "<=", 1.05)
        self._show(f"{how}: elections in other groups", lost.other_elections, "==", 0)
        self._show(f"{how}: a caller's gap, ms", lost.gap_ms)
        self._show(f"{how}: a caller's gap / that with a single Node", lost.gap_ms / statistics.median(gaps[how]), "<=", 3)
        return lost.number

    def _restart(self, cluster, number):
        survivor = next(iter(cluster.members.values()))
        before = survivor.statuses(cluster.groups)
        self._show("restart: seconds until all groups sleep", cluster.start([number]))
        restarted = cluster.members[number]
        log_bytes = restarted.ask("overview")["log_bytes"]
        self._show("restart: log, MiB", log_bytes / MIB)
        self._show("restart: bytes read / bytes of the log", restarted.proc_number("io", "rchar") / log_bytes, "<=", 2.5)
        after = survivor.statuses(cluster.groups)
        self._show("restart: entries appended", sum(after[group].last - before[group].last for group in after), "==", 0)

    def log(self):
        """The log of 9,900 idle groups beside 100 busy ones, with max_log_bytes = 256 MiB"""
        limit, peaks = 256 * MIB, collections.Counter()
        with self._hosts(10_000, max_log_bytes=limit) as cluster:
            cluster.fill(cluster.groups, 256, 1)

            def has_written_enough():
                nonlocal peaks
                for member in cluster.members.values():
                    files = member.files("wal").values()
                    peaks |= collections.Counter(used=member.ask("overview")["log_bytes"], files=sum(files), segment=max(files))
                return cluster.total("counters")["log_written"] >= 3 * 4 * limit

            cluster.start_load(range(100), command_bytes=16 << 10)
            wait_until(has_written_enough, lambda: f"the load to fill the log: {cluster.ask_all('counters')}")
            cluster.ask_all("finish", 1)
            moved = cluster.most(lambda member: member.ask("overview")["moved_bytes"] / member.ask("counters")["log_written"])
            failures = cluster.total("counters")["failures"]
        segment, bound = peaks["segment"] / MIB, (limit + 2 * peaks["segment"]) / MIB
        self._show("largest log, MiB", peaks["used"] / MIB, "<=", round(bound))
        self._show("largest log with spare segments, MiB", peaks["files"] / MIB, "<=", round(bound + SPARE_SEGMENTS * segment))
        self._show("moved bytes, % of the bytes written", 100 * moved, "<=", 10)
        self._show("failed proposals", failures)

    def fairness(self):
        """The commits per second of 99 groups while group 0 is in trouble, compared with before and after"""
        with self._hosts(100, balance_leaders=False) as cluster:
            for title, trouble, bound in (("its state machines hang", hang, 0.9), ("it catches up on 64 MiB", catch_up, 0.5)):
                shares = []
                for _ in range(3):
                    with trouble(cluster) as work:
                        before = cluster.use_under_load(sleep(0.5), cluster.groups[1:])
                        during = cluster.use_under_load(work, cluster.groups[1:])
                    after = cluster.use_under_load(sleep(0.5), cluster.groups[1:])
                    shares.append(median_speedup([during], [before + after], "seconds"))
                self._show(title, statistics.median(shares), ">=", bound)

    def balance(self):
        """The leaders of 1,000 groups after the restart of a host"""
        with self._hosts(1000) as cluster:
            lost = lose_member(cluster, "killed")
            begin = time.monotonic()
            cluster.start([lost.number])
            restarted = cluster.members[lost.number]
            wait_until(lambda: restarted.ask("overview")["leaders"] > 0, lambda: "the restarted host to lead a group")
            counts = []

            def is_steady():
                counts.append([overview["leaders"] for overview in cluster.ask_all("overview")])
                return counts[-3:] == counts[-1:] * 3

            wait_until(is_steady, lambda: f"the leaders to stay where they are: {counts[-1]}", seconds=1)
            self._show("seconds until the leaders stay where they are", time.monotonic() - begin - 2)
        self._show("largest deviation from an even share, %", max(abs(count * 3 - 1000) for count in counts[-1]) / 10, "<=", 15)


def threads_of(member):
    """The main thread is the application's."""
    return member.proc_number("status", "Threads") - 1


Loss = collections.namedtuple("Loss", "number orphans seconds gap_ms orphan_elections other_elections")


def lose_member(cluster, how):
    """Kills or freezes the process that leads the most groups, while callers on another process write to some of them."""
    number = cluster.busiest()
    victim = cluster.members.pop(number)
    try:
        orphans = victim.led(cluster.groups)
        survivor = next(iter(cluster.members.values()))
        before = survivor.statuses(cluster.groups)
        if how == "killed":
            victim.kill()
        else:
            victim.signal(signal.SIGSTOP)
        begin = time.monotonic()
        gaps = survivor.ask("probe", *orphans[::-(-len(orphans) // PROBES)])
        wait_until(cluster.is_led, lambda: f"new leaders: {cluster.ask_all('overview')}")
        seconds = time.monotonic() - begin
        cluster.settle()
    finally:
        victim.kill()
    elections = {group: status.term - before[group].term for group, status in survivor.statuses(cluster.groups).items()}
    of_orphans = sum(elections[group] for group in orphans)
    return Loss(number, len(orphans), seconds, statistics.median(gaps) / 1000, of_orphans, sum(elections.values()) - of_orphans)


@contextlib.contextmanager
def hang(cluster):
    """Yields a function that blocks the state machines of group 0 for longer than NodeOptions::stall_timeout."""
    def work():
        cluster.ask_all("hang", 0, 1)
        time.sleep(2.5)

    yield work
    cluster.ask_all("hang", 0, 0)


@contextlib.contextmanager
def catch_up(cluster):
    """Leaves a follower of group 0 behind. Yields a function that starts it again and returns when it has caught up."""
    group = range(1)
    cluster.settle()
    behind = next(member for member in cluster.members.values() if not member.led(group))
    behind.ask("stop", 0)
    ahead = next(member for member in cluster.members.values() if member is not behind)
    ahead.ask("load", 16, 64 << 10, 1024, 0)
    ahead.ask("finish", 0)
    goal = ahead.statuses(group)[0].applied

    def work():
        behind.ask("start", 0, 1)
        wait_until(lambda: behind.statuses(group)[0].applied >= goal, lambda: "group 0 to catch up", seconds=0.02)

    yield work


def main():
    rows = [name for name in vars(Bench) if not name.startswith("_")]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", nargs="+", choices=rows, default=rows, metavar="ROW",
                        help=f"any of {', '.join(rows)} (default: all)")
    parser.add_argument("--before", type=pathlib.Path, help="groups-nodes, built with a raftkit that has no Host")
    parser.add_argument("--older", type=pathlib.Path, help="groups-host of another version")
    parser.add_argument("--bin", type=pathlib.Path, default=BIN, help="the directory of groups-host and groups-nodes")
    parser.add_argument("--directory", default=os.curdir, help="for up to 3 GiB of temporary data, on a real disk (default: .)")
    parser.add_argument("--seconds", type=float, default=3, help="of each load in the rows single, load and versions (default: 3)")
    options = parser.parse_args()
    if options.seconds <= 0:
        parser.error(f"--seconds is {options.seconds}, but must be greater than 0")
    for program in filter(None, (options.bin / "groups-host", options.bin / "groups-nodes", options.before, options.older)):
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is not a program; build the target `benchmarks`")

    table = Table()
    bench = Bench(options, table)
    for row in options.rows:
        measure = getattr(bench, row)
        print(f"{row}: {measure.__doc__}", flush=True)
        try:
            measure()
        except Failure as failure:
            table.misses += 1
            print(f"  FAILED: {failure}", flush=True)
    print(f"{table.misses} missed or failed" if table.misses else "All measured targets hold.")
    return 1 if table.misses else 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Runs examples/shards on four hosts under kills, freezes, partitions and power cuts, while replicas move.

Clients read, write and compare-and-set one key in each group. The history of every group must be linearizable. While one host
is away, the others must lead all groups. Then a host dies for good, and is replaced under further faults. At the end all moves
must finish, all groups must sleep under exactly one leader, and a host that is removed must be left empty.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices.
"""
import argparse
import itertools
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import threading
import time

from harness.cases import NOT_INSTALLED
from harness.containers import NAMESPACES
from harness.registers import Operation, find_violation
from harness.seeds import SEED
from harness.shards_machines import HOSTS, Machines, Unavailable, demo

CLIENTS = 24  # Most of them wait for a timeout during a fault.
HOT_GROUPS = 4  # They get a quarter of the requests, so that requests overlap.
# The logs are short, so that the hosts take and send snapshots, and free the shared log.
FLAGS = ["--snapshot-count=40", "--snapshot-catchup-entries=5", "--heartbeat-interval=50"]


class Load:
    """Clients that record their operations, and an operator who moves random replicas."""

    def __init__(self, cluster, groups, seed):
        self.cluster = cluster
        self.keys = {}
        for number in itertools.count():
            self.keys.setdefault(int(cluster.operator.insist(cluster.urls, f"where key{number}")[1]), f"key{number}")
            if len(self.keys) == groups:
                break
        self.history = []
        self.problems = []
        self.moves = 0
        self.is_paused = False
        self._seen = {}
        self._values = itertools.count(1)
        self._stop = threading.Event()
        tasks = [self._access] * CLIENTS + [self._move]
        self._threads = [threading.Thread(target=self._repeat, args=(task, random.Random(f"{seed}/{number}")), daemon=True)
                         for number, task in enumerate(tasks)]
        for thread in self._threads:
            thread.start()

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join()
        if self.problems:
            raise demo.Failed(self.problems[0])

    def _repeat(self, task, chance):
        client = demo.Client(timeout=1)
        try:
            while not self._stop.wait(0.01):
                if not self.is_paused:
                    task(client, chance)
        except Exception as error:  # A thread that died unnoticed would weaken the test.
            self.problems.append(repr(error))

    def _access(self, client, chance):
        group = chance.randint(1, HOT_GROUPS if chance.random() < 0.25 else len(self.keys))
        verb = chance.choices(["get", "put", "cas"], [4, 1, 5])[0]
        old, new = self._seen.get(group, "-") if verb == "cas" else "*", str(next(self._values))
        arguments = {"get": "", "put": new, "cas": f"{old} {new}"}[verb]
        call = time.monotonic_ns()
        reply = client.ask(chance.choice(self.cluster.urls), f"{verb} {self.keys[group]} {arguments}")
        returned = time.monotonic_ns()
        if reply[0] == "error":
            raise demo.Failed(" ".join(reply))
        if reply[0] in ("ok", "differs"):
            if len(reply) > 1:
                old = new = reply[1]
            self._seen[group] = new
            self.history.append(Operation(group, call, returned, old, new))
        elif reply[0] == "unknown" and verb != "get":
            self.history.append(Operation(group, call, None, old, new))

    def _move(self, client, chance):
        """The balancer answers each move with another one. Hot groups move away from a host and back."""
        self._stop.wait(0.1)
        url = chance.choice(self.cluster.urls)
        status = client.ask(url, "status")
        group = chance.randint(1, HOT_GROUPS if chance.random() < 0.5 else len(self.keys))
        where = client.ask(url, f"where {self.keys[group]}")
        if status[0] == where[0] == "ok":
            request = f"move {group} {chance.choice(where[2:])} {status[1].removeprefix('host=')}"
            self.moves += client.ask(url, request) == ["ok"]

    def read_all(self):
        for group, key in self.keys.items():
            for url in self.cluster.urls:
                call = time.monotonic_ns()
                value = self.cluster.operator.insist([url], f"get {key}")[1]
                self.history.append(Operation(group, call, time.monotonic_ns(), value, value))


# Each fault is a generator. It yields whether the other hosts have a quorum in every group, and then ends the fault.

def kill(cluster, host):
    cluster.kill(host)
    yield True
    cluster.start(host)


def terminate(cluster, host):
    process = cluster.processes[host]
    process.terminate()
    if process.wait(demo.STEP_SECONDS) != 0:
        raise demo.Failed(f"host {host} has ended with status {process.returncode} after SIGTERM")
    del cluster.processes[host]
    yield True
    cluster.start(host)


def freeze(cluster, host):
    cluster.processes[host].send_signal(signal.SIGSTOP)
    yield True
    cluster.processes[host].send_signal(signal.SIGCONT)


def partition(cluster, side, has_quorum):
    for host in HOSTS:
        cluster.drop_packets(host, [other for other in HOSTS if (other in side) != (host in side)])
    yield has_quorum
    for host in HOSTS:
        cluster.drop_packets(host, [])


def isolate(cluster, host):
    yield from partition(cluster, {host}, True)


def split_in_halves(cluster, host):
    yield from partition(cluster, {host, (host + 1) % len(HOSTS)}, False)


def cut_one_link(cluster, host):
    cluster.drop_packets(host, [(host + 1) % len(HOSTS)])
    yield False
    cluster.drop_packets(host, [])


def cut_power(cluster, host):
    cluster.cut_power([host])
    yield True
    cluster.start(host)


def cut_all_power(cluster, _host):
    cluster.cut_power(HOSTS)
    for host in HOSTS:
        cluster.start(host)
    yield False


FAULTS = [kill, terminate, freeze, isolate, split_in_halves, cut_one_link, cut_power, cut_all_power]


def have_one_leader_each(cluster, hosts, without=None):
    """Returns whether the hosts other than `without` lead every group exactly once."""
    if not demo.lead_all_groups(hosts):
        return False
    replies = [cluster.operator.insist([cluster.url(host)], "leaders") for host in HOSTS if host != without]
    return sorted(int(group) for reply in replies for group in reply[1:]) == list(range(hosts[0]["groups"] + 1))


def inject(cluster, load, options):
    chance = random.Random(options.seed)
    for number in range(options.rounds):
        for fault, host in zip(chance.sample(FAULTS, len(FAULTS)), itertools.cycle(chance.sample(HOSTS, len(HOSTS)))):
            time.sleep(options.pause * chance.uniform(0.5, 1.5))
            cluster.check_processes()
            print(f"round {number + 1}: {fault.__name__} at host {host}, after {len(load.history)} operations", flush=True)
            for has_quorum in fault(cluster, host):
                # Without requests, only the hosts themselves can wake the groups that have lost their leader.
                load.is_paused = has_quorum and chance.random() < 0.4
                time.sleep(options.pause * chance.uniform(0.5, 1.5))
                if has_quorum:
                    cluster.wait_until("the other hosts lead all groups",
                                       lambda hosts: have_one_leader_each(cluster, hosts, host), without=host)
                load.is_paused = False
            cluster.wait_until("all hosts answer", lambda hosts: True)


def await_removal(cluster, host_id):
    cluster.wait_until("the host is removed",
                       lambda _: cluster.operator.insist(cluster.urls, f"remove {host_id}") == ["ok", "removed"])


def replace_dead_host(cluster, options):
    *others, dead = HOSTS
    host_id = cluster.id_of(dead)
    cluster.kill(dead)
    shutil.rmtree(cluster.directory / f"host{dead}/data")
    cluster.operator.insist(cluster.urls, f"remove {host_id}")
    chance = random.Random(options.seed)
    faults = [fault for fault in FAULTS if fault is not cut_all_power]
    for fault in chance.sample(faults, len(faults)):
        time.sleep(options.pause * chance.uniform(0.2, 1))
        print(f"replacing host {dead}: {fault.__name__}", flush=True)
        for _ in fault(cluster, chance.choice(others)):
            time.sleep(options.pause * chance.uniform(0.2, 1))
        cluster.wait_until("the other hosts answer", lambda hosts: True)
    await_removal(cluster, host_id)
    cluster.start(dead)
    cluster.admit(dead)


def remove_host_during_move(cluster, keys):
    """Host 0 leaves while a replica moves from host 1 to host 3. Host 1 must then keep its replica, and host 3 gets that of host 0."""
    leaving, source, _, target = (cluster.id_of(host) for host in HOSTS)

    def hosts_of(group):
        return cluster.operator.insist(cluster.urls, f"where {keys[group]}")[2:]

    group = next(group for group in keys if target not in hosts_of(group))
    cluster.kill(3)

    def is_ordered(_):
        cluster.operator.ask(cluster.url(1), f"move {group} {source} {target}")
        return target in hosts_of(group)

    cluster.wait_until("the placement has the move", is_ordered)
    time.sleep(1)  # The group's leader adds the learner, which no request shows.
    cluster.operator.insist(cluster.urls, f"remove {leaving}")
    cluster.wait_until("the balancer moves the replicas of the leaving host", lambda hosts: all(each["moves"] > 1 for each in hosts))
    # The restart ends the call that has begun the move.
    cluster.cut_power(HOSTS[:3])
    for host in HOSTS:
        cluster.start(host)
    await_removal(cluster, leaving)


def check_rest(cluster):
    def has_settled(hosts):
        return (demo.is_balanced(hosts) and demo.is_at_rest(hosts) and all(each["running"] == each["stored"] for each in hosts)
                and have_one_leader_each(cluster, hosts))

    print("waiting until the moves are over and all groups sleep", flush=True)
    cluster.wait_until("all groups sleep under exactly one leader", has_settled)


def with_stale_read(history):
    """Returns the history of one group, in which the last read returns a value that was overwritten before."""
    swaps = [each for each in history if each.returned and each.old not in ("*", each.new)]
    if not swaps:
        raise demo.Failed("no compare-and-set has succeeded")
    *earlier, last = [each for each in history if each.group == swaps[-1].group]
    return [*earlier, last._replace(old=swaps[-1].old, new=swaps[-1].old)]


def check_history(options, load):
    if violation := find_violation(load.history):
        (options.directory / "history.txt").write_text("".join(f"{each}\n" for each in load.history))
        raise demo.Failed(f"{violation}; see {options.directory}/history.txt")
    if not find_violation(with_stale_read(load.history)):
        raise demo.Failed("the checker does not notice a planted stale read")
    writes = sum(each.old != each.new for each in load.history if each.returned)
    unknown = sum(not each.returned for each in load.history)
    if writes < options.groups or load.moves == 0:
        raise demo.Failed(f"{writes} writes and {load.moves} moves are too few to show anything")
    print(f"{options.groups} histories are linearizable: {len(load.history)} operations with {writes} acknowledged and {unknown} unknown writes, "
          f"{options.rounds * len(FAULTS)} faults, {load.moves} requested moves beside the balancer's")


def run(cluster, options):
    cluster.set_up()
    cluster.found()
    load = Load(cluster, options.groups, options.seed)
    cluster.add_host()
    cluster.wait_until("the new host gets replicas", lambda hosts: hosts[-1]["running"] > 1)
    inject(cluster, load, options)
    replace_dead_host(cluster, options)
    load.stop()
    check_rest(cluster)
    load.read_all()
    check_history(options, load)
    remove_host_during_move(cluster, load.keys)
    cluster.wait_until("the removed host is empty", lambda hosts: hosts[0]["stored"] == 0 and demo.is_balanced(hosts[1:]))


def run_in_namespaces(directory):
    """Runs this program again with --inside. All mounts, devices and processes end with the namespaces."""
    if subprocess.run([*NAMESPACES, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("SKIPPED: the test cannot create namespaces; run it as root")
        return NOT_INSTALLED
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    status = subprocess.run(["setpriv", "--pdeathsig=KILL", *NAMESPACES, sys.executable, *sys.argv, "--inside"],
                            check=False).returncode
    if status in (0, NOT_INSTALLED):
        shutil.rmtree(directory)
    return status


def judge(cluster, scenario):
    """Returns the exit status."""
    try:
        scenario()
    except Unavailable as reason:
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED
    except (demo.Failed, RuntimeError, subprocess.SubprocessError) as reason:
        print(f"FAILED: {reason}")
        cluster.show_logs()
        return 1
    finally:
        cluster.close()
    return 0


def parse_flags(parser):
    """Adds the flags of all such scenarios. Outside the namespaces, it runs the script again inside them, and exits."""
    parser.epilog, parser.allow_abbrev = "Other flags are passed to the hosts.", False
    parser.add_argument("--program", required=True, help="of the hosts")
    parser.add_argument("--directory", type=pathlib.Path, default=f"{pathlib.Path(sys.argv[0]).stem}.data",
                        help="for disks, logs and the history; removed first, and after success")
    parser.add_argument("--rounds", type=int, default=3, help="each has every fault once (default: 3)")
    parser.add_argument("--seed", type=int, default=SEED, help="of the faults and the requests")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options, flags = parser.parse_known_args()
    if not options.inside:
        sys.exit(run_in_namespaces(options.directory))
    print(f"seed {options.seed}", flush=True)
    return options, flags


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--groups", type=int, default=1000)
    parser.add_argument("--pause", type=float, default=2, help="mean seconds of a fault, and between two faults (default: 2)")
    options, flags = parse_flags(parser)
    cluster = Machines(options.program, options.directory.resolve(), 7100,
                       [f"--groups={options.groups}", f"--max-log-mib={1 + options.groups // 500}", *FLAGS, *flags])
    return judge(cluster, lambda: run(cluster, options))


if __name__ == "__main__":
    sys.exit(main())

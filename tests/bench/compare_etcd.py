"""Measures three kvstore processes and three of etcd with the same flags and the same load. Each round has new clusters, which
take each load in turn; from round to round their order is reversed. Prints the medians of the turns, and the ratio of the first
system to the last: the median of the ratios of neighbouring turns, which the machine's changing speed moves least."""
import argparse
import collections
import contextlib
import itertools
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("KVSTORE_BIN", ROOT / "build/release/bin"))
MEMBERS = range(3)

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
LARGE_LOADS = {"large: linearizable get": "--op get", "large: range of 100 keys": "--op range", "large: put": "--op put"}


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


class Cluster:
    def __init__(self, system, directory, port):
        self._clients, self._peers, self._pages = ([f"127.0.0.1:{port + 3 * kind + member}" for member in MEMBERS]
                                                   for kind in range(3))
        name, tls, _ = system.partition("+tls")
        self._program = BIN / name if name == "kvstore" else shutil.which(name)
        if not self._program:
            sys.exit(f"there is no program {name} to compare with")
        self._scheme = "https://" if tls else "http://"
        self._directory = pathlib.Path(directory)
        self._processes = {}
        self.is_encrypted = bool(tls)

    def _page(self, member, path):
        try:
            with urllib.request.urlopen(f"http://{self._pages[member]}{path}", timeout=10) as answer:
                return answer.read().decode()
        except OSError:
            return ""

    def start(self, members):
        """Returns the seconds until they are healthy."""
        begin = time.monotonic()
        for member in members:
            peer, client = self._scheme + self._peers[member], self._scheme + self._clients[member]
            with open(self._directory / f"m{member}.log", "a") as log:
                self._processes[member] = subprocess.Popen([
                    self._program, f"--name=m{member}", f"--data-dir={self._directory}/m{member}",
                    f"--initial-advertise-peer-urls={peer}", f"--listen-peer-urls={peer}",
                    f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                    f"--listen-metrics-urls=http://{self._pages[member]}", f"--quota-backend-bytes={8 << 30}",
                    "--initial-cluster=" + ",".join(f"m{each}={self._scheme}{self._peers[each]}" for each in MEMBERS),
                    *(["--auto-tls", "--peer-auto-tls"] if self.is_encrypted else [])], stdout=log, stderr=log)
        for member in members:
            while "true" not in self._page(member, "/health"):
                if self._processes[member].poll() is not None or time.monotonic() > begin + 300:
                    sys.exit(f"member {member} does not get ready:\n" + (self._directory / f"m{member}.log").read_text()[-2000:])
                time.sleep(0.01)
        return time.monotonic() - begin

    def kill(self):
        for process in self._processes.values():
            process.kill()
            process.wait()

    def leader(self):
        return next(member for member in MEMBERS if "\netcd_server_is_leader 1" in self._page(member, "/metrics"))

    def syncs(self):
        return float(re.search(r"^etcd_disk_wal_fsync_duration_seconds_count (\S+)", self._page(0, "/metrics"), re.MULTILINE)[1])

    def load(self, arguments):
        leader, syncs = self.leader(), self.syncs()
        # A single client takes the first: the leader, for both systems.
        endpoints = [("https://" if self.is_encrypted else "") + client for client in self._clients[leader:] + self._clients[:leader]]
        line = output_of(BIN / "kv-bench", "--endpoints", ",".join(endpoints), "--clients", "100", "--pids",
                         ",".join(str(process.pid) for process in self._processes.values()), *arguments.split())
        figures = [float(number) for number in re.findall(r"(?<!\S)[\d.]+(?= )", line)[:6]]
        return dict(zip(["/s", "us median", "us p99", "us cpu", "MiB", "failed", "syncs"], [*figures, self.syncs() - syncs]))

    def idle(self, seconds):
        def nanoseconds():
            return sum(int(path.read_text().split()[0]) for process in self._processes.values()
                       for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/schedstat"))
        before = nanoseconds()
        time.sleep(seconds)
        resident = re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{self._processes[0].pid}/status").read_text())
        return {"us cpu/s": (nanoseconds() - before) / 1000 / seconds, "MiB": int(resident[1]) / 1024}

    def come_to_rest(self):
        """The next system shall not pay for what this one does in the background."""
        while self.idle(0.2)["us cpu/s"] > 200_000:
            pass
        os.sync()

    def pause(self, signal):
        leader = self.leader()
        time_without_writes = output_of(BIN / "kv-pause", *(f"{self._clients[member]}={process.pid}"
                                                            for member, process in self._processes.items()), signal)
        self._processes[leader].wait(60)
        self.start([leader])
        return {"ms": float(time_without_writes)}


def measurements(cluster, options):
    """Yields (name, figures by unit)."""
    is_wanted = re.compile(options.only).search
    cluster.start(MEMBERS)
    cluster.come_to_rest()
    if is_wanted("idle"):
        yield "idle", cluster.idle(options.seconds)
    cluster.load("--op put --fill 10000")
    cluster.come_to_rest()
    for name in filter(is_wanted, LOADS):
        for _ in range(options.turns):
            yield name, cluster.load(f"{LOADS[name]} --seconds {options.seconds}")
    if options.large and any(map(is_wanted, LARGE_LOADS)):
        yield "large: fill", cluster.load(f"--op put --fill {options.large} --clients 1000 --seconds 36000")
        for name in filter(is_wanted, LARGE_LOADS):
            yield name, cluster.load(f"{LARGE_LOADS[name]} --keys {options.large} --seconds {options.seconds}")
        cluster.kill()
        yield "large: all start after kill -9", {"ms": 1000 * cluster.start(MEMBERS)}
    for signal in ["kill", "term"] * options.pauses:
        name = f"no writes after SIG{signal.upper()} of the leader"
        if is_wanted(name) and not cluster.is_encrypted:
            yield name, cluster.pause(signal)


def run_round(systems, options, table):
    def steps(system, port):
        with tempfile.TemporaryDirectory(prefix="compare-etcd.", dir=options.dir) as directory:
            cluster = Cluster(system, directory, port)
            try:
                for name, figures in measurements(cluster, options):
                    table[name][system].append(figures)
                    cluster.come_to_rest()
                    yield
            finally:
                cluster.kill()

    with contextlib.ExitStack() as stack:
        runs = [stack.enter_context(contextlib.closing(steps(system, 24379 + 10 * number)))
                for number, system in enumerate(systems)]
        for _ in itertools.zip_longest(*runs):
            pass


def show(name, turns_by_system):
    print(name)
    for system, turns in turns_by_system.items():
        figures = {unit: (max if unit == "failed" else statistics.median)(each[unit] for each in turns) for unit in turns[0]}
        print(f"  {system[-12:]:12}", *(f"{value:7.0f} {unit}" for unit, value in figures.items()))
    if len(turns_by_system) < 2:
        return
    first, *_, last = turns_by_system.values()
    ratios = {unit: [ours[unit] / theirs[unit] for ours, theirs in zip(first, last) if theirs[unit]] for unit in first[0]}

    def show_ratios(title, pick):
        cells = ((f"{pick(values):.2f}" if len(values) == len(first) else "", " " * len(unit)) for unit, values in ratios.items())
        print(f"  {title:12}", " ".join(f"{ratio:>7} {gap}" for ratio, gap in cells).rstrip())

    show_ratios("ratio", statistics.median)
    if len(first) >= 4:
        show_ratios("1st quartile", lambda values: statistics.quantiles(values)[0])
        show_ratios("3rd quartile", lambda values: statistics.quantiles(values)[2])


def parse():
    parser = argparse.ArgumentParser(prog="compare_etcd.sh", description=__doc__,
                                     epilog="KVSTORE_BIN: where kvstore, kv-bench and kv-pause are")
    for name, default, text in [("seconds", 4, "for each figure"), ("rounds", 3, "how often"),
                                ("turns", 1, "of each system at each load in a round; many short ones even out a noisy machine"),
                                ("large", 200_000, "keys of the large store; 0: none"),
                                ("pauses", 2, "leaders that each signal ends in a round"),
                                ("dir", ".", "where the data lie for a while, on a real disk")]:
        variable = "BENCH_" + name.upper()
        parser.add_argument("--" + name, type=type(default), default=os.environ.get(variable, default),
                            help=f"{text} ({variable}, default {default})")
    parser.add_argument("--systems", default="kvstore,etcd", help="names or paths of programs; NAME+tls encrypts all connections")
    parser.add_argument("--only", default="", help="a regular expression for the names of figures")
    parser.add_argument("--quick", action="store_true", help="one short round")
    options = parser.parse_args()
    if options.quick:
        options.seconds, options.rounds, options.large = 2, 1, 20_000
    return options


def main():
    options = parse()
    if not (BIN / "kv-bench").exists():
        sys.exit(f"no {BIN}/kv-bench: cmake --build --preset release --target benchmarks")
    os.makedirs(options.dir, exist_ok=True)
    systems = options.systems.split(",")
    table = collections.defaultdict(lambda: collections.defaultdict(list))
    for number in range(1, options.rounds + 1):
        print(f"round {number} of {options.rounds}", file=sys.stderr)
        run_round(systems if number % 2 else systems[::-1], options, table)
    for name, turns_by_system in table.items():
        show(name, turns_by_system)


if __name__ == "__main__":
    main()

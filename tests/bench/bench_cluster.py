"""A cluster of kvstore or etcd on loopback, and the measurement of what a load costs its members."""
import collections
import contextlib
import json
import os
import pathlib
import re
import select
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

import bench_auth

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "scenario"))
from harness.certificates import jwt_flag  # noqa: E402
from harness.members import Cluster  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("KVSTORE_BIN", ROOT / "build/release/bin"))
MIB = 1 << 20
# A run stops when less disk space than this is left.
RESERVE_BYTES = 2 << 30
# The servers are quiet if together they stay below both limits for QUIET_SECONDS.
QUIET_SECONDS = 0.4
QUIET_CPU_US_PER_SECOND = 60_000
QUIET_WRITTEN_BYTES = 64 << 10
LONGEST_WAIT_FOR_QUIET_SECONDS = 300


def bytes_below(directory):
    """Returns the disk space of the files. A file with several hard links counts once."""
    blocks = {}
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # the server has just removed it
                status = os.stat(os.path.join(folder, name))
                blocks[status.st_ino] = status.st_blocks
    return 512 * sum(blocks.values())


def parse_system(system):
    """Splits PROGRAM+FEATURE+... into the program and the set of features."""
    name, features = re.fullmatch(rf"(.*?)((?:\+(?:{'|'.join(['tls', *bench_auth.TOKEN_KINDS])}))*)", system).groups()
    return name, set(features.split("+")[1:])


def machine_us() -> float:
    """Returns the CPU time of the whole machine so far, without this program's clients that have ended."""
    user, nice, system, _, _, interrupts, soft = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    own = os.times()
    return 1e6 * ((user + nice + system + interrupts + soft) / os.sysconf("SC_CLK_TCK") - sum(own[:4]))


class MeasuredCluster(Cluster):
    def __init__(self, system, directory, port, size, quota):
        name, features = parse_system(system)
        program = BIN / name if name == "kvstore" else shutil.which(name)
        if not program:
            sys.exit(f"there is no program {name} to compare with")
        super().__init__(program, directory, port, [f"--quota-backend-bytes={quota}"])
        self.members = range(size)
        self.names = [f"m{member}" for member in self.members]
        self.processes = [None] * size
        self.has_auth = not features.isdisjoint(bench_auth.TOKEN_KINDS)
        if "jwt" in features:
            self.flags.append(jwt_flag(directory, "24h"))
        if "tls" in features:
            self.scheme = "https"
            self.flags += ["--auto-tls", "--peer-auto-tls"]

    def options(self, member):
        return {**super().options(member), "listen-metrics-urls": f"http://{self.host}:{self.port + 2 * len(self.members) + member}"}

    def _page(self, member, path):
        try:
            with urllib.request.urlopen(self.options(member)["listen-metrics-urls"] + path, timeout=10) as answer:
                return answer.read().decode()
        except OSError:
            return ""

    def start_timed(self, members):
        """Returns the seconds until they are healthy."""
        begin = time.monotonic()
        for member in members:
            self.start_member(member)
        for member in members:
            while "true" not in self._page(member, "/health"):
                if self.processes[member].poll() is not None or time.monotonic() > begin + 300:
                    sys.exit(f"member {member} does not get ready:\n{self.log(member)[-2000:]}")
                time.sleep(0.01)
        return time.monotonic() - begin

    def pids(self):
        """Returns the process IDs of the members that run."""
        return [process.pid for process in list(self.processes) if process is not None]

    def identity_flags(self, member):
        """Returns the flags that a member's start and the restore of its data directory have in common."""
        options = self.options(member)
        return [f"--{name}={options[name]}"
                for name in ("name", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token")]

    def wipe(self):
        """Kills the members and removes their data."""
        self.kill_all()
        for member in self.members:
            shutil.rmtree(self.data(member))

    def leader(self):
        return next(member for member in self.members if "\netcd_server_is_leader 1" in self._page(member, "/metrics"))

    def endpoints(self):
        """Returns the client endpoints in kv-bench's notation. The leader is the first, which a single client uses."""
        leader = self.leader()
        return [self.client((leader + step) % len(self.members)) for step in self.members]

    def gateway(self, member):
        return bench_auth.Gateway(self.client_url(member))

    def syncs(self):
        return float(re.search(r"^etcd_disk_wal_fsync_duration_seconds_count (\S+)", self._page(0, "/metrics"), re.MULTILINE)[1])

    def _proc_field(self, file, field):
        """Returns the number that /proc/PID/FILE has for each member."""
        return [int(re.search(rf"^{field}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)[1])
                for pid in self.pids()]

    def memory_mib(self, field):
        """Returns the largest value that a member has for this field of /proc/PID/status."""
        return max(self._proc_field("status", field)) / 1024

    def use(self):
        """Returns the microseconds of CPU time and the bytes written to disk so far, each as a sum over the members."""
        # This is the clock that clock_getcpuclockid(3) returns. It includes threads that have ended.
        nanoseconds = sum(time.clock_gettime_ns(~pid << 3 | 2) for pid in self.pids())
        return nanoseconds / 1000, sum(self._proc_field("io", "write_bytes")) - sum(self._proc_field("io", "cancelled_write_bytes"))

    def store_bytes(self):
        """Returns the disk space of the largest store, without the Raft log. etcd keeps its store in member/snap."""
        def store_of(member):
            folder = pathlib.Path(self.data(member), "member")
            return folder / "state" if (folder / "state").exists() else folder / "snap"
        return max(bytes_below(store_of(member)) for member in self.members)

    def data_bytes(self):
        """Returns the disk space of the largest data directory."""
        return max(bytes_below(self.data(member)) for member in self.members)

    def send(self, arguments, meanwhile=lambda: None):
        """Runs kv-bench and returns its figures. Calls `meanwhile` four times a second."""
        user = ["--user", f"{bench_auth.USER}:{bench_auth.PASSWORD}"] if self.has_auth else []
        with subprocess.Popen([BIN / "kv-bench", "--endpoints", ",".join(self.endpoints()), "--clients", "100", *user,
                               "--pids", ",".join(map(str, self.pids())), "--syscalls", os.environ.get("BENCH_SYSCALLS", "0"),
                               *arguments.split()], stdout=subprocess.PIPE, text=True) as bench:
            while not select.select([bench.stdout], [], [], 0.25)[0]:
                if shutil.disk_usage(self.directory).free < RESERVE_BYTES:
                    bench.kill()
                    sys.exit(f"less than {RESERVE_BYTES // MIB} MiB are free in {os.path.dirname(self.directory)}; choose another --dir")
                meanwhile()
            line = bench.stdout.read()
        if bench.returncode != 0:
            sys.exit(f"kv-bench {arguments} failed against {self.program}")
        rate, median, p99, cpu, _, done, failed = map(float, re.findall(r"(?<!\S)[\d.]+(?= )", line)[:7])
        if failed:
            print(f"{self.program}, {arguments}: {line}", end="", file=sys.stderr)
        costs = {unit: float(value) for value, unit in re.findall(r"([\d.]+) ([^,\n]+)", line.partition("\n")[2])}
        return {"/s": rate, "us median": median, "us p99": p99, **costs, "us cpu": cpu, "failed": failed, "done": done}

    def send_with_go(self, arguments: str, endpoints: list[str] | None = None) -> dict[str, float]:
        """Runs go-bench and returns its figures."""
        if not (BIN / "go-bench").exists():
            sys.exit(f"no {BIN}/go-bench: cmake --build --preset release --target go-bench")
        endpoints = endpoints or self.endpoints()
        return json.loads(subprocess.check_output([BIN / "go-bench", "--endpoints", ",".join(endpoints), *arguments.split()]))

    def cost_since(self, before, operations):
        """Waits for the background work. Returns the CPU time of all members and the bytes of one member, per operation."""
        cpu, written = self.wait_until_quiet()
        return {"us cpu": (cpu - before[0]) / operations, "B written": (written - before[1]) / operations / len(self.members)}

    def load(self, arguments, send=None):
        """Runs kv-bench, or `send`. Returns its figures and what an operation costs the members."""
        syncs, before, machine = self.syncs(), self.use(), machine_us()
        figures = (send or self.send)(arguments)
        done, failed = figures.pop("done"), figures.pop("failed")
        return {**figures, **self.cost_since(before, done), "us machine": (machine_us() - machine) / done,
                "MiB": self.memory_mib("VmRSS"), "failed": failed, "syncs": self.syncs() - syncs, "done": done}

    def idle(self, seconds):
        before, _ = self.use()
        time.sleep(seconds)
        return {"us cpu/s": (self.use()[0] - before) / seconds, "MiB": self.memory_mib("VmRSS")}

    def wait_until_quiet(self):
        """Returns use() as it was when the members became quiet."""
        deadline = time.monotonic() + LONGEST_WAIT_FOR_QUIET_SECONDS
        parts = 4
        samples = collections.deque([self.use()], maxlen=parts + 1)
        while time.monotonic() < deadline:
            time.sleep(QUIET_SECONDS / parts)
            samples.append(self.use())
            cpu, written = (new - old for old, new in zip(samples[0], samples[-1]))
            if len(samples) > parts and cpu < QUIET_CPU_US_PER_SECOND * QUIET_SECONDS and abs(written) < QUIET_WRITTEN_BYTES:
                return samples[0]
        sys.exit(f"{self.program} is still busy {LONGEST_WAIT_FOR_QUIET_SECONDS} seconds after the load")

    def come_to_rest(self):
        """The next system shall not pay for what this one does in the background."""
        self.wait_until_quiet()
        os.sync()


@contextlib.contextmanager
def fresh_cluster(system, port, options, quota=8 << 30, flags=()):
    """Yields a cluster that runs and is quiet. Afterwards it kills the members and removes their data."""
    with tempfile.TemporaryDirectory(prefix="compare-etcd.", dir=options.dir) as directory:
        cluster = MeasuredCluster(system, directory, port, options.members, quota)
        cluster.flags += flags
        try:
            cluster.start_timed(cluster.members)
            if cluster.has_auth:
                cluster.gateway(cluster.leader()).enable_auth()
            cluster.come_to_rest()
            yield cluster
        finally:
            cluster.kill_all()

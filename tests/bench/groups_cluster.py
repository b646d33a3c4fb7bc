"""Three processes of groups-host, groups-nodes or groups-service on loopback, and the measurement of what they use."""
import collections
import contextlib
import itertools
import json
import os
import pathlib
import re
import select
import shutil
import subprocess
import tempfile
import time

MIB = 1 << 20
COMMAND_BYTES = 256
CALLERS = 64
PATIENCE_SECONDS = 120
POLL_SECONDS = 0.1
# Single nodes need three ports for each group. Up to four clusters run at a time.
FIRST_PORTS = itertools.cycle(range(25000, 26600, 400))

Status = collections.namedtuple("Status", "leads term last applied")


class Failure(Exception):
    """A process has ended, or the cluster has not reached a state in time."""


def wait_until(is_reached, what, seconds=POLL_SECONDS):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not is_reached():
        if time.monotonic() > deadline:
            raise Failure(f"after {PATIENCE_SECONDS} s, the benchmark still waits for {what()}")
        time.sleep(seconds)


class Member:
    """One process. groups/member.cpp describes the commands."""

    def __init__(self, command, directory):
        self._directory = directory
        self._process = subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._proc = pathlib.Path(f"/proc/{self._process.pid}")

    def send(self, *words):
        with contextlib.suppress(BrokenPipeError):  # receive() reports it
            print(*words, file=self._process.stdin, flush=True)

    def receive(self):
        if not select.select([self._process.stdout], [], [], PATIENCE_SECONDS)[0]:
            raise Failure(f"process {self._process.pid} has not answered for {PATIENCE_SECONDS} s")
        line = self._process.stdout.readline()
        if not line:
            raise Failure(f"process {self._process.pid} has ended with status {self._process.wait()}")
        return json.loads(line)

    def ask(self, *words):
        self.send(*words)
        return self.receive()

    def statuses(self, groups):
        numbers = self.ask("statuses", groups.start, groups.stop)
        return {group: Status(*numbers[4 * at:4 * at + 4]) for at, group in enumerate(groups)}

    def led(self, groups):
        return [group for group, status in self.statuses(groups).items() if status.leads]

    def proc_number(self, file, name):
        return int(re.search(rf"^{name}:\s*(\d+)", (self._proc / file).read_text(), re.MULTILINE)[1])

    def descriptors(self):
        """Counts the descriptors other than stdin, stdout, stderr and the log's segments."""
        count = 0
        for link in (self._proc / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                count += int(link.name) > 2 and ".wal" not in os.readlink(link)
        return count

    def files(self, below=""):
        """Returns the size of each file by its relative path."""
        sizes = {}
        for path in (self._directory / below).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                if path.is_file():
                    sizes[str(path.relative_to(self._directory))] = path.stat().st_size
        return sizes

    def signal(self, number):
        self._process.send_signal(number)

    def kill(self):
        self._process.kill()
        self._process.wait()


class Cluster(contextlib.AbstractContextManager):
    """Founds `groups` groups when it is entered, and removes their data on exit. `program` is a path, or a list with further words."""

    def __init__(self, program, groups, parent, max_log_bytes=1024 * MIB, balance_leaders=True):
        self.groups = range(groups)
        self.members = {}
        self.founding_seconds = None
        self._program = program if isinstance(program, list) else [program]
        self._directory = pathlib.Path(tempfile.mkdtemp(prefix="groups-bench.", dir=parent))
        self._settings = (next(FIRST_PORTS), max_log_bytes, int(balance_leaders))

    def __enter__(self):
        try:
            self.founding_seconds = self.start(range(3))
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for number in list(self.members):
            self.members.pop(number).kill()
        shutil.rmtree(self._directory)

    def start(self, numbers):
        """Starts these processes with all groups. Returns the seconds until the cluster has settled."""
        begin = time.monotonic()
        for number in numbers:
            directory = self._directory / str(number)
            self.members[number] = Member([*self._program, number, len(self.groups), directory, *self._settings], directory)
            self.members[number].send("start", 0, len(self.groups))
        for number in numbers:
            self.members[number].receive()
        return self.settle() - begin

    def ask_all(self, *words):
        for member in self.members.values():
            member.send(*words)
        return [member.receive() for member in self.members.values()]

    def total(self, command):
        sums = collections.Counter()
        for answer in self.ask_all(command):
            sums.update(answer)
        return sums

    def is_led(self):
        now = self.total("overview")
        return now["leaders"] == len(self.groups) and now["leaderless"] == 0

    def settle(self):
        """Waits until every group has a leader and, on a host, sleeps. Returns the time at which that was first seen."""
        settled = {"groups": len(self.groups) * len(self.members), "leaders": len(self.groups), "leaderless": 0, "unsettled": 0}
        seen = []

        def stays_settled():
            now = self.total("overview")
            seen[:] = seen + [time.monotonic()] if all(now[name] == value for name, value in settled.items()) else []
            # A host's status can be one heartbeat interval old.
            return len(seen) == 3

        wait_until(stays_settled, lambda: f"the groups to settle: {self.ask_all('overview')}")
        return seen[0]

    def busiest(self):
        """Returns the number of the process that leads the most groups."""
        return max(self.members, key=lambda number: self.members[number].ask("overview")["leaders"])

    def start_load(self, groups, callers=CALLERS, command_bytes=COMMAND_BYTES, commands_per_group=0):
        """Divides the callers among the processes in proportion to the groups that they lead."""
        led = [member.led(groups) for member in self.members.values()]
        total = sum(map(len, led))
        if total == 0:
            raise Failure("no group has a leader")
        bounds = [0] + [-(-callers * count // total) for count in itertools.accumulate(map(len, led))]
        for at, member in enumerate(self.members.values()):
            member.ask("load", bounds[at + 1] - bounds[at], command_bytes, commands_per_group, *led[at])

    def fill(self, groups, command_bytes, commands_per_group, callers=CALLERS):
        self.start_load(groups, callers, command_bytes, commands_per_group)
        self.ask_all("finish", 0)

    def use_during(self, work):
        """Calls `work`, and returns by how much the counters of all processes have grown, and the seconds."""
        use, begin = self.total("counters"), time.monotonic()
        work()
        after = self.total("counters")
        return collections.Counter({name: after[name] - use[name] for name in after}, seconds=time.monotonic() - begin)

    def use_under_load(self, work, groups=None, callers=CALLERS):
        self.start_load(groups or self.groups, callers)
        use = self.use_during(work)
        self.ask_all("finish", 1)
        return use

    def most(self, measure):
        return max(map(measure, self.members.values()))

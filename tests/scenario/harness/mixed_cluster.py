"""A cluster whose members run different programs, and the checks that they hold the same data."""
import contextlib
import http.client
import json
import signal
import time

from harness.cases import Failed
from harness.large_values import LargeValues
from harness.members import NAMES, SLOWDOWN, START_SECONDS, STOP_SECONDS, etcdctl, wait_until
from harness.steps import hashes, member_status
from harness.traffic import encoded

KEYS = 3000  # of each prefix
PUTS_PER_WRITE = 120
SMALL_LOG = ["--snapshot-count=100", "--snapshot-catchup-entries=10"]
COMPARISONS = ["--experimental-initial-corrupt-check", f"--experimental-corrupt-check-time={2 * SLOWDOWN}s"]
# Well beyond what the log keeps with these flags.
ENTRIES_AWAY = 300
TRIES = 20


class MixedCluster:
    """`programs` has the program of each member."""

    def __init__(self, cluster, programs):
        self.cluster = cluster
        self.programs = programs
        self.fills = 0
        self.large = LargeValues(self.ask)

    def flags(self, _member):
        return SMALL_LOG + COMPARISONS

    def start(self, member):
        self.cluster.program = self.programs[member]
        self.cluster.flags = self.flags(member)
        self.cluster.start_member(member)

    def stop(self, member):
        process = self.cluster.processes[member]
        process.send_signal(signal.SIGTERM)
        if process.wait(STOP_SECONDS) not in (0, -signal.SIGTERM):
            raise Failed(f"{NAMES[member]} stops with {process.returncode}")

    def ask(self, member, *arguments, stdin=""):
        """Again while it is refused, as clients do while leaders change."""
        deadline = time.monotonic() + START_SECONDS
        words = [f"--command-timeout={5 * SLOWDOWN}s", *arguments]
        while (result := etcdctl(words, self.cluster.client(member), stdin.encode())).returncode != 0:
            if time.monotonic() > deadline:
                raise Failed(f"{NAMES[member]} refuses {arguments}: {result.stderr.decode()}")
            time.sleep(0.1)
        return result.stdout.decode()

    def fill(self, prefix):
        """Each member takes a third of the writes."""
        for first in range(0, KEYS, PUTS_PER_WRITE):
            self.fills += 1
            puts = "".join(f"put {prefix}{key:05} {self.fills}\n" for key in range(first, first + PUTS_PER_WRITE))
            self.ask(self.fills % len(NAMES), "txn", stdin=f"\n{puts}\n\n")

    def delete(self, member, prefix, expected, *flags):
        # After a timeout, ask() would repeat a deletion that may have taken effect, and the count would be 0.
        answer = self.ask(member, "del", prefix, "--prefix", f"--command-timeout={20 * SLOWDOWN}s", *flags).split("\n")[0]
        if answer != str(expected):
            raise Failed(f"{NAMES[member]} deleted {answer} keys of {prefix}, and not {expected}")

    def revision(self, member):
        return json.loads(self.ask(member, "get", "none", "--consistency=s", "-w", "json"))["header"]["revision"]

    def contents(self, member, revision):
        answer = self.ask(member, "get", "", "--prefix", "--consistency=s", f"--rev={revision}", "-w", "json")
        return json.loads(answer).get("kvs", [])

    def compare(self, what, *older):
        """At the newest revision, and at `older` ones that are there still. Returns the newest one."""
        for member, process in enumerate(self.cluster.processes):
            if process.poll() is not None:
                raise Failed(f"{what}: {NAMES[member]} ended with {process.returncode}")
        newest = max(self.revision(member) for member in range(len(NAMES)))
        for member in range(len(NAMES)):
            wait_until(f"{NAMES[member]} is at revision {newest}", lambda m=member: self.revision(m) >= newest)
        for revision in (*older, newest):
            first, *others = (self.contents(member, revision) for member in range(len(NAMES)))
            if any(other != first for other in others):
                raise Failed(f"{what}: members differ at revision {revision}")
        for member in range(len(NAMES)):
            self.large.verify(what, member)
        self.compare_hashes(what, newest)
        print(f"{what}: {len(first)} keys at revision {newest}, the same at all members", flush=True)
        return newest

    def compare_hashes(self, what, revision):
        """All members have applied `revision`, and no compaction is under way."""
        answers = [json.loads(self.ask(member, "endpoint", "hashkv", f"--rev={revision}", "-w", "json"))[0]["HashKV"]
                   for member in range(len(NAMES))]
        found = [(answer["compact_revision"], answer.get("hash", 0)) for answer in answers]  # JSON omits the 0 of an empty store.
        if len(set(found)) != 1:
            raise Failed(f"{what}: the members' compacted revisions and hashes at revision {revision} differ: {found}")

    def leader(self):
        seen = [member_status(self.cluster, member) for member in range(len(NAMES))]
        return next((member for member, of in enumerate(seen) if of and of["header"]["member_id"] == of["leader"]), None)

    def lead(self, member):
        """Another one that leads is killed and started again, until it is this one."""
        for _ in range(TRIES):
            wait_until("a member leads", lambda: self.leader() is not None)
            if (leader := self.leader()) == member:
                return
            if leader is not None:
                self.cluster.kill(leader)
                self.ask(member, "put", "last", "another leads")
                self.start(leader)
                self.cluster.wait_until_healthy(leader)
        raise Failed(f"{NAMES[member]} does not come to lead")

    def lengthen_log(self, member):
        """Puts through the JSON gateway, which is far faster than etcdctl. If that fails, the other clients do the writing."""
        request = json.dumps({"key": encoded("filler"), "value": encoded("1")})
        with contextlib.closing(http.client.HTTPConnection(self.cluster.client(member), timeout=START_SECONDS)) as connection:
            with contextlib.suppress(OSError, http.client.HTTPException):
                for _ in range(ENTRIES_AWAY):
                    connection.request("POST", "/v3/kv/put", request)
                    connection.getresponse().read()

    def send_snapshot(self, leader, away):
        self.lead(leader)
        self.cluster.kill(away)
        before = self.cluster.log(away).count("snapshot_restore")
        self.large.change(leader)
        enough = self.revision(leader) + ENTRIES_AWAY
        self.lengthen_log(leader)
        wait_until("clients write", lambda: self.revision(leader) >= enough)
        if self.leader() != leader:
            raise Failed(f"{NAMES[leader]} does not lead any more: nothing was shown")
        self.start(away)
        wait_until(f"{NAMES[away]} restores a snapshot", lambda: self.cluster.log(away).count("snapshot_restore") > before)
        self.compare(f"snapshot from {NAMES[leader]} to {NAMES[away]}")


def check_hashes(cluster):
    wait_until(f"all members have one hash: {hashes(cluster)}", lambda: len(set(hashes(cluster))) == 1)
    for member, name in enumerate(NAMES):
        if "members_differ" in cluster.log(member):
            raise Failed(f"{name} says that members differ")


def check_writes(mixed, writers):
    """Returns all keys with their values, encoded."""
    held = {entry["key"]: entry.get("value", "") for entry in mixed.contents(0, mixed.compare("in the end"))}
    missing = [key for key, value in writers.acknowledged.items() if held.get(encoded(key)) != encoded(value)]
    print(f"{len(writers.acknowledged)} writes acknowledged, {writers.refused} tries not, {len(missing)} lost; "
          f"{writers.transactions} transactions")
    if missing or not writers.acknowledged or not writers.transactions:
        raise Failed(f"lost: {missing[:5]}")
    return held

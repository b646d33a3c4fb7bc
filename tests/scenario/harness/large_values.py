"""Keys whose values have up to 20 KiB, and a model of their history with which each member is compared."""
import base64
import json
import random

from harness.cases import Failed
from harness.members import NAMES
from harness.traffic import Watcher, encoded

PREFIX = "large/"
ALL_KEYS = [f"{PREFIX}{number:02}" for number in range(40)]
# kvstore keeps values of 1 KiB and more in value files.
SIZES = [10, 1023, 1024, 1025, 4096, 10_000, 20 << 10]
# This is more than one value file holds.
CHURN_BYTES = 18 << 20


class LargeValues:
    """`ask` is MixedCluster.ask. It repeats refused requests, so each transaction here may be applied twice."""

    def __init__(self, ask):
        self._ask = ask
        self._random = random.Random(1)
        self._current = {}
        self._states = {}  # by revision, since the last compaction
        self.puts = {}  # the encoded value, by encoded key and revision

    def _write(self, member, sizes, others=()):
        """Puts new values of these sizes, by key, in one transaction with the `others` operations. Returns its revision."""
        values = {key: base64.b64encode(self._random.randbytes(size)).decode()[:size] for key, size in sizes.items()}
        lines = "".join(f"{line}\n" for line in (*(f"put {key} {value}" for key, value in values.items()), *others))
        answer = self._ask(member, "txn", "-w", "json", stdin=f"\n{lines}\n\n")
        revision = json.loads(answer)["header"]["revision"]
        for key, value in values.items():
            self._current[key] = self.puts[encoded(key), revision] = encoded(value)
        self._states[revision] = dict(self._current)
        return revision

    def change(self, member):
        """Overwrites half of the keys, deletes two, and gives one a new revision with the same value. Returns the revision."""
        deleted, also_deleted, kept, *written = self._random.sample(ALL_KEYS, len(ALL_KEYS) // 2 + 3)
        others = [f"del {deleted}", f"del {also_deleted}", *([f"put --ignore-value {kept}"] if kept in self._current else [])]
        for key in (deleted, also_deleted):
            self._current.pop(key, None)
        return self._write(member, {key: self._random.choice(SIZES) for key in written}, others)

    def churn(self):
        """Fills a value file with values that a compaction frees, beside a few that it keeps. Returns the last revision."""
        sizes = dict.fromkeys(ALL_KEYS[10:], max(SIZES))
        return max(self._write(turn % len(NAMES), sizes) for turn in range(CHURN_BYTES // sum(sizes.values())))

    def compacted(self, revision):
        """The state at `revision` becomes the oldest one that members must have."""
        oldest = self._states[max(each for each in self._states if each <= revision)]
        self._states = {revision: oldest, **{each: state for each, state in self._states.items() if each > revision}}

    def verify(self, what, member):
        """Reads the oldest state, one in the middle and the newest, which the member must have applied."""
        revisions = sorted(self._states)
        for revision in {*revisions[:1], *revisions[len(revisions) // 2:][:1], *revisions[-1:]}:
            answer = self._ask(member, "get", PREFIX, "--prefix", "--consistency=s", f"--rev={revision}", "-w", "json")
            found = {base64.b64decode(kv["key"]).decode(): kv.get("value") for kv in json.loads(answer).get("kvs", [])}
            if wrong := [key for key in ALL_KEYS if found.get(key) != self._states[revision].get(key)]:
                raise Failed(f"{what}: at revision {revision}, {NAMES[member]} has wrong values for {wrong}")


class ValueWatcher(Watcher):
    """A watcher that also remembers the value of each event."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self._values = {}

    def _take(self, response):
        for event in response.get("events", []):
            self._values[event["kv"]["key"], int(event["kv"]["mod_revision"])] = event["kv"].get("value")
        super()._take(response)

    def verify(self, large):
        """The watcher must have received each value that `large` has put."""
        if wrong := [revision for (key, revision), value in large.puts.items() if self._values.get((key, revision)) != value]:
            raise Failed(f"the watcher received wrong large values, or none, at revisions {wrong[:5]}")

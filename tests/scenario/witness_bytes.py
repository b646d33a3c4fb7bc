#!/usr/bin/env python3
"""A witness takes at most 3 % of a follower's bytes on the wire and on disk, and never sees a key or a value.

Clients put random values of 4 KiB at the leader. A witness costs a fixed number of bytes per heartbeat interval and very few
per write, so the bound holds only from a certain write rate on. If the test misses the bound with fewer writes than
LEAST_WRITES_PER_HEARTBEAT, it repeats the measurement with a longer heartbeat interval.

Exit status: 0 all holds, 1 not, 77 the test cannot run here (it needs root, iproute2 and etcdctl).
"""
import argparse
import base64
import concurrent.futures
import http.client
import json
import os
import shutil
import subprocess
import sys
import time

from harness.cases import NOT_INSTALLED, Failed
from harness.containers import NAMESPACES
from harness.members import NAMES, START_SECONDS, etcdctl, wait_until
from harness.seeds import RANDOM
from harness.steps import member_status
from harness.witness_meters import DATA_MEMBERS, WITNESS, MeteredCluster, Usage

BOUND = 0.03
# With a margin for what a new witness writes only once.
LEAST_WRITES_PER_HEARTBEAT = 60
LONGEST_HEARTBEAT_MS = 2700
VALUE_BYTES = 4096
MANY_CLIENTS = 16
RATE_SECONDS = 8
KEY_MARKER, VALUE_MARKER = b"confidential-key/", b"confidential-value"
# The logs are short, so that a witness that was down needs a snapshot.
FLAGS = ["--snapshot-count=500", "--snapshot-catchup-entries=10"]


def put_values(endpoint: str, count: int, pause: float) -> None:
    """One client, which starts a put at most every `pause` seconds. It repeats refused puts, because a busy machine can cause
    an election."""
    connection = http.client.HTTPConnection(endpoint, timeout=START_SECONDS)

    def is_put(body: str) -> bool:
        connection.request("POST", "/v3/kv/put", body.encode())
        answer = connection.getresponse()
        answer.read()
        return answer.status == 200

    begin = time.monotonic()
    for number in range(count):
        time.sleep(max(0.0, begin + number * pause - time.monotonic()))
        key = KEY_MARKER + RANDOM.randbytes(8).hex().encode()
        value = VALUE_MARKER + RANDOM.randbytes(VALUE_BYTES - 2 * len(VALUE_MARKER)) + VALUE_MARKER
        body = json.dumps({"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()})
        wait_until(f"{endpoint} accepts a put", lambda: is_put(body))
    connection.close()


class Period:
    """Compares what the witness and a follower use from now until end(). Clients talk only to the leader, so the follower's
    traffic is replication."""

    def __init__(self, cluster: MeteredCluster, title: str) -> None:
        self.cluster = cluster
        self.title = title
        wait_until("the data members are in step", self._is_in_step)
        self.follower = 1 - self.leader
        self.compared = self.follower
        self.rate = 0.0
        self._reliances = self._count_reliances()
        for member in range(len(NAMES)):
            cluster.drop_page_cache(member)
        self._before = [cluster.usage(member) for member in range(len(NAMES))]

    def _is_in_step(self) -> bool:
        statuses = [member_status(self.cluster, member) for member in DATA_MEMBERS]
        if None in statuses or statuses[0]["raftIndex"] != statuses[1]["raftIndex"]:
            return False
        leaders = [member for member, each in enumerate(statuses) if each.get("leader") == each["header"]["member_id"]]
        if not leaders:
            return False
        self.leader, self._term = leaders[0], statuses[leaders[0]]["raftTerm"]
        return self.cluster.metric(self.leader, "kvstore_relies_on_witness") == 0

    def _count_reliances(self) -> int:
        return self.cluster.log(self.leader).count("relies_on_witness")

    def has_stayed_in_step(self) -> bool:
        """A member that stalls on a busy machine causes an election, or makes the leader rely on the witness."""
        term = (member_status(self.cluster, self.leader) or {}).get("raftTerm")
        return term == self._term and self._count_reliances() == self._reliances

    def write(self, count: int, clients: int, pause: float = 0.0) -> None:
        begin = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(clients) as pool:
            list(pool.map(lambda _: put_values(self.cluster.client(self.leader), count // clients, pause), range(clients)))
        self.rate = count // clients * clients / (time.monotonic() - begin)

    def _used(self, member: int) -> Usage:
        now, before = self.cluster.usage(member), self._before[member]
        return Usage(now.wire - before.wire, now.written - before.written, now.stored)

    def end(self) -> dict[str, float]:
        """Prints and returns the witness's shares, by the fields of Usage, and searches for the markers."""
        time.sleep(self.cluster.heartbeat_ms / 1000)  # The witness gets the last entries with the next heartbeat.
        witness, data = self._used(WITNESS), self._used(self.compared)
        if data.written == 0:
            raise Failed(f"the kernel counts no writes to {self.cluster.directory}; name a directory on a disk")
        print(f"{self.title} ({self.rate:.0f} writes/s, a heartbeat every {self.cluster.heartbeat_ms} ms):")
        for name, own, other in zip(Usage._fields, witness, data):
            print(f"  {name:8}{own >> 10:7} KiB of {other >> 10:7} KiB, {100 * own / other:5.2f} %", flush=True)
        require_no_markers(self.cluster)
        return {name: own / other for name, own, other in zip(Usage._fields, witness, data)}

    def require(self, shares: dict[str, float], *names: str) -> None:
        for name in names:
            if shares[name] > BOUND:
                raise Failed(f"{self.title}: the witness's share of '{name}' is {100 * shares[name]:.2f} %, "
                             f"above {100 * BOUND:.0f} %")


def require_no_markers(cluster: MeteredCluster) -> None:
    for marker in (KEY_MARKER, VALUE_MARKER):
        for place, count in (("files", cluster.count_in_files), ("traffic", cluster.count_on_wire)):
            if found := count(WITNESS, marker):
                raise Failed(f"{marker.decode()} occurs {found} times in the witness's {place}")


def the_search_finds_markers_at_a_follower(cluster: MeteredCluster, follower: int, count: int) -> None:
    for marker in (KEY_MARKER, VALUE_MARKER):
        in_files, on_wire = cluster.count_in_files(follower, marker), cluster.count_on_wire(follower, marker)
        print(f"{marker.decode()} occurs {in_files} times in a follower's files, and {on_wire} times in its traffic")
        if min(in_files, on_wire) < count // 2:
            raise Failed(f"the search misses most of the {count} markers that a data member must have")


def await_witness(cluster: MeteredCluster) -> None:
    """Waits until the witness has applied all that is committed."""
    goal = max(cluster.metric(member, "etcd_server_proposals_committed_total") or 0 for member in DATA_MEMBERS)
    wait_until(f"the witness applies entry {goal:.0f}",
               lambda: (cluster.metric(WITNESS, "etcd_server_proposals_applied_total") or 0) >= max(goal, 1))


def normal_operation(cluster: MeteredCluster, title: str, count: int, clients: int) -> Period:
    while True:
        await_witness(cluster)
        period = Period(cluster, title)
        period.write(count, clients)
        shares = period.end()
        await_witness(cluster)  # A witness that gets nothing would be cheap too.
        is_fast = period.rate * cluster.heartbeat_ms / 1000 >= LEAST_WRITES_PER_HEARTBEAT
        if period.has_stayed_in_step() and (is_fast or max(shares.values()) <= BOUND):
            period.require(shares, *Usage._fields)
            return period
        if cluster.heartbeat_ms >= LONGEST_HEARTBEAT_MS:
            raise Failed(f"{title}: the writes are too slow, or a member stalls, even with the longest heartbeat interval")
        print("The writes were too slow, or a member stalled. The members restart with a longer heartbeat interval.")
        for member in range(len(NAMES)):
            cluster.kill(member)
        cluster.heartbeat_ms *= 3
        cluster.start()


def the_other_site_is_down(cluster: MeteredCluster, count: int) -> None:
    """The witness then acknowledges each write, so the bound does not apply."""
    for clients, title in ((1, "one client"), (MANY_CLIENTS, f"{MANY_CLIENTS} clients")):
        period = Period(cluster, f"the other site is down, {title}, compared with the leader")
        period.compared = period.leader
        cluster.kill(period.follower)
        period.write(count, clients)
        period.end()
        cluster.start_member(period.follower)


def the_witness_catches_up_by_snapshot(cluster: MeteredCluster, count: int) -> None:
    """The leader compacts its log in the background. If its disk is slow, that takes more writes."""
    for writes in (count, 2 * count, 4 * count):
        period = Period(cluster, "the witness is down, and catches up by snapshot")
        cluster.kill(WITNESS)
        snapshots = cluster.log(WITNESS).count("snapshot_accepted")
        period.write(writes, MANY_CLIENTS)
        cluster.start_member(WITNESS)
        await_witness(cluster)
        if cluster.log(WITNESS).count("snapshot_accepted") > snapshots:
            period.require(period.end(), "stored")
            return
    raise Failed("the witness caught up without a snapshot, so nothing was shown")


def a_witness_is_added_later(cluster: MeteredCluster) -> None:
    def members() -> list[dict]:
        listed = etcdctl(["member", "list", "-w", "json"], cluster.all_clients())
        if listed.returncode != 0:
            raise Failed(f"cannot list the members: {listed.stderr.decode()}")
        return [each for each in json.loads(listed.stdout)["members"] if each["peerURLs"] == [cluster.peer(WITNESS)]]

    def change(arguments: list[str], wanted: int) -> None:
        """kvstore refuses changes for a moment after a member has connected."""
        def is_done() -> bool:
            etcdctl(["member", *arguments], cluster.all_clients())
            return len(members()) == wanted
        wait_until(f"member {arguments[0]} succeeds", is_done)

    change(["remove", f"{members()[0]['ID']:x}"], 0)
    cluster.kill(WITNESS)
    shutil.rmtree(cluster.data(WITNESS))
    change(["add", NAMES[WITNESS], "--learner", f"--peer-urls={cluster.peer(WITNESS)}"], 1)
    cluster.has_new_witness = True
    cluster.start_member(WITNESS)
    wait_until("the learner becomes a witness", lambda: not any(each.get("isLearner") for each in members()))
    await_witness(cluster)
    require_no_markers(cluster)


def check(cluster: MeteredCluster, values: int) -> None:
    period = normal_operation(cluster, "one client", values, 1)
    the_search_finds_markers_at_a_follower(cluster, period.follower, values)
    normal_operation(cluster, f"{MANY_CLIENTS} clients", values, MANY_CLIENTS)
    the_other_site_is_down(cluster, values // 8)
    the_witness_catches_up_by_snapshot(cluster, max(values // 2, 1000))
    a_witness_is_added_later(cluster)
    normal_operation(cluster, f"a witness that was added later, {MANY_CLIENTS} clients", values, MANY_CLIENTS)


def measure_rates(cluster: MeteredCluster, rates: list[int]) -> None:
    """Many clients are the worst case, because the follower then writes the fewest bytes per put."""
    Period(cluster, "warm-up").write(30, 1, 0.1)  # A new witness fills the start of its log with zeros once.
    for rate in rates:
        period = Period(cluster, f"{MANY_CLIENTS} clients that aim at {rate} writes/s")
        period.write(RATE_SECONDS * rate, MANY_CLIENTS, MANY_CLIENTS / rate)
        period.end()


def run_inside(options: argparse.Namespace) -> int:
    cluster = MeteredCluster(os.path.abspath(options.kvstore), os.path.abspath(options.directory), FLAGS)
    try:
        cluster.start()
        if options.rates:
            measure_rates(cluster, options.rates)
        else:
            check(cluster, options.values)
    except (Failed, RuntimeError, OSError) as reason:
        print(f"FAILED: {reason}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kvstore", required=True, help="the program")
    parser.add_argument("--directory", default="witness_bytes.data", help="for data and logs; removed first, and after success")
    parser.add_argument("--values", type=int, default=2000, help="puts in each period of normal operation (default: 2000)")
    parser.add_argument("--rates", type=int, nargs="+", help="only print the shares at these numbers of writes per second")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        return run_inside(options)
    if not (shutil.which("etcdctl") and shutil.which("ip")):
        print("SKIPPED: etcdctl or ip is not installed (Debian packages etcd-client and iproute2)")
        return NOT_INSTALLED
    if subprocess.run([*NAMESPACES, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("SKIPPED: the test cannot create namespaces; run it as root")
        return NOT_INSTALLED
    return subprocess.run(["setpriv", "--pdeathsig=KILL", *NAMESPACES, sys.executable, *sys.argv, "--inside"],
                          check=False).returncode


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Gives kvstore what it must refuse: wrong flags, wrong places, lost and damaged data, a full disk.

Each case checks the exit status, that the message names the value and what to do, and, where a cluster
runs, that the others go on and the member comes back once the cause is gone.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed. As root the cases that need a file
system of their own run, too; otherwise they are skipped and said to be.
"""
import glob
import hashlib
import json
import os
import shutil
import socket
import subprocess
import sys
import time

from harness.api_client import expect_equal
from harness.bad_days import Member, add_again, flip_bit, start
from harness.cases import Failed, Skipped, expect, run
from harness.members import Cluster, etcdctl, wait_until
from harness.seeds import RANDOM
from harness.steps import END_SECONDS, accused, await_verdict, ended, http_status, must, refused
from options import give_gamma_another_store

LEVELDB = ["--log-storage=leveldb"]
NOT_LOCAL = "http://203.0.113.7:2379"  # an address of the documentation's net: nobody has it


def unknown_flag(cluster):
    refused(cluster, 0, 2, "flag provided but not defined: -eletion-timeout", "did you mean --election-timeout?",
            eletion_timeout=1000)


def value_that_cannot_be_read(cluster):
    refused(cluster, 0, 2, 'invalid value "abc" for flag -election-timeout', "ms", election_timeout="abc")
    refused(cluster, 0, 2, 'invalid value "100us" for flag -heartbeat-interval', heartbeat_interval="100us")


def value_out_of_bounds(cluster):
    refused(cluster, 0, 1, "--election-timeout=100", "--heartbeat-interval=100", election_timeout=100)


def url_that_is_none(cluster):
    refused(cluster, 0, 2, "127.0.0.1:2379", "listen-client-urls", listen_client_urls="127.0.0.1:2379")
    refused(cluster, 0, 1, "https://127.0.0.1:2379", "http", listen_client_urls="https://127.0.0.1:2379")


def name_that_is_not_a_member(cluster):
    refused(cluster, 0, 1, '"delta"', "--initial-cluster", '"alpha", "beta", "gamma"', name="delta")


def address_of_another_host(cluster):
    refused(cluster, 0, 1, "--listen-client-urls", NOT_LOCAL, "this host does not have that address",
            listen_client_urls=NOT_LOCAL)


def port_in_use(cluster):
    with socket.create_server(("127.0.0.1", cluster.port + 1)):
        refused(cluster, 0, 1, cluster.peer(0), "another process listens there")
    with socket.create_server(("127.0.0.1", cluster.port)):
        refused(cluster, 0, 1, cluster.client(0), "another process listens there")


def directory_that_cannot_be_made(cluster):
    blocked = f"{cluster.directory}/a-file"
    with open(blocked, "wb"):
        refused(cluster, 0, 1, f"{blocked}/data", "--data-dir", data_dir=f"{blocked}/data")


def directory_that_cannot_be_written(cluster):
    with FileSystem(cluster.directory + "/read-only", "ro") as place:
        refused(cluster, 0, 1, place.path, "--data-dir", data_dir=f"{place.path}/data")


def second_process_on_one_directory(cluster):
    cluster.start()
    other = {"listen_peer_urls": cluster.peer(0).replace(str(cluster.port + 1), str(cluster.port + 6)),
             "listen_client_urls": f"http://127.0.0.1:{cluster.port + 7}"}
    first = cluster.processes[0]
    try:
        refused(cluster, 0, 1, cluster.data(0), "in use by another process", **other)
    finally:
        cluster.processes[0] = first
    cluster.wait_until_healthy(0)


def another_token_than_the_others(cluster):
    """It never becomes ready, both sides say why, and the others do not need it."""
    for member, token in enumerate(("one", "one", "two")):
        cluster.start_member(member, initial_cluster_token=token)
    wait_until("the two that agree serve", lambda: cluster.is_healthy(cluster.client(0)))
    for member in (0, 2):
        wait_until("the reason is logged", lambda member=member: "cluster ID mismatch" in cluster.log(member))
        expect(cluster.log(member), "compare --initial-cluster and --initial-cluster-token of both")
    if cluster.is_healthy(cluster.client(2)):
        raise Failed("a member of another cluster serves")
    cluster.terminate(2)
    shutil.rmtree(cluster.data(2))
    cluster.start_member(2, initial_cluster_token="one")
    cluster.wait_until_healthy()


def directory_of_another_cluster(cluster):
    """The data directory decides; the flags that say otherwise are named."""
    cluster.start()
    cluster.stop()
    for member in range(3):
        cluster.start_member(member, initial_cluster_token="other")
    cluster.wait_until_healthy()
    expect(cluster.log(0), "other_cluster", "--initial-cluster-token", "ignored")


WRITES = 8


def written(cluster):
    """A cluster that serves and holds something; returns what was put, in WRITES entries of the log."""
    cluster.start()
    values = {f"k{i}": f"v{i}" * 50 for i in range(40)}
    puts = [f"put {key} {value}\n" for key, value in values.items()]
    for i in range(WRITES):
        transaction = "\n" + "".join(puts[i::WRITES]) + "\n\n"
        if "SUCCESS" not in etcdctl(["txn"], cluster.client(0), transaction.encode()).stdout.decode():
            raise Failed("cannot put keys")
    return values


def replace(cluster: Cluster, member: int) -> None:
    """Replaces a stopped member as runbooks.md says, and checks that it gets the keys."""
    other = Member(cluster, cluster.running()[0])
    other.soon("kv/put", key=b"meanwhile")
    listed, = (each for each in other.must("cluster/member/list")["members"] if each["peerURLs"] == [cluster.peer(member)])
    other.soon("cluster/member/remove", ID=listed["ID"])
    expect_equal("the keys of the new member", add_again(cluster, member, other).values(), other.values())


def options_that_do_not_fit_the_directory(cluster: Cluster) -> None:
    """No refusal harms the directory, so the right options start the member again."""
    values = written(cluster)
    cluster.terminate(1)
    cluster.terminate(2)
    refused(cluster, 2, 1, "belongs to member beta", data_dir=cluster.data(1))
    refused(cluster, 2, 1, "use its parent directory", data_dir=f"{cluster.data(2)}/member")
    refused(cluster, 2, 1, "start it without --wal-dir", wal_dir=f"{cluster.directory}/elsewhere")
    refused(cluster, 2, 1, "holds the log of another member", wal_dir=f"{cluster.data(1)}/member")
    refused(cluster, 2, 1, "start it without --witness", witness="true", initial_witnesses="gamma")
    for member in (1, 2):
        cluster.start_member(member)
    cluster.wait_until_healthy()
    expect_equal("the number of keys", len(Member(cluster, 2).values()), len(values))


def options_of_a_running_member(cluster: Cluster) -> None:
    """Only the directory and the URLs to listen on are the third member's own."""
    for member in (0, 1):
        cluster.start_member(member)
    for member in (0, 1):
        wait_until("alpha is listed as started", lambda member=member: '"alpha"' in Member(cluster, member).post("cluster/member/list")[1])
    refused(cluster, 2, 1, f"is already running at {cluster.peer(0)}", name="alpha", initial_advertise_peer_urls=cluster.peer(0))
    cluster.start_member(2)
    cluster.wait_until_healthy()


def interrupted_founder_that_should_join(cluster: Cluster) -> None:
    cluster.start_member(2)
    Member(cluster, 2).wait_for_log("member_bootstrap")
    cluster.kill(2)
    os.unlink(f"{cluster.data(2)}/member/identity")  # A first start writes this file last.
    for member in (0, 1):
        cluster.start_member(member)
    Member(cluster).soon("kv/put", key=b"key")
    refused(cluster, 2, 1, "was created for a new cluster", f"remove {cluster.data(2)}/member", initial_cluster_state="existing")
    shutil.rmtree(f"{cluster.data(2)}/member")
    cluster.start_member(2, initial_cluster_state="existing")
    cluster.wait_until_healthy()
    expect_equal("the keys", Member(cluster, 2).values(), {b"key": b""})


def only_the_store_is_left(cluster: Cluster) -> None:
    written(cluster)
    cluster.stop()
    os.unlink(f"{cluster.data(2)}/member/identity")
    shutil.rmtree(f"{cluster.data(2)}/member/wal")
    refused(cluster, 2, 1, "this member has no log")
    for member in (0, 1):
        cluster.start_member(member)
    replace(cluster, 2)


def lost(part, flags=()):
    """The data directory, or part of it, is gone: the member must not vote again."""

    def case(cluster):
        cluster.flags = list(flags)
        written(cluster)
        cluster.kill(2)
        path = os.path.join(cluster.data(2), part)
        shutil.rmtree(path) if os.path.isdir(path) else os.unlink(path)
        refused(cluster, 2, 1, "start_failed", cluster.data(2), "add it again")
        replace(cluster, 2)

    case.__name__ = "lost " + (part or "directory")
    return case


def lost_while_nobody_can_be_asked(cluster):
    """It starts like a new member, and the first one that comes back tells it that it is none."""
    written(cluster)
    for member in range(3):
        cluster.kill(member)
    shutil.rmtree(cluster.data(2))
    before = len(cluster.log(2))
    cluster.start_member(2)
    wait_until("it looks for the others", lambda: "role=pre_candidate" in cluster.log(2)[before:])
    for member in range(2):
        cluster.start_member(member)
    await_verdict(cluster, 2, before, "is registered with data directory ID", "add it again")
    cluster.terminate(2)
    replace(cluster, 2)


def emptied(cluster):
    written(cluster)
    cluster.kill(2)
    log = f"{cluster.data(2)}/member/wal"
    shutil.rmtree(log)
    os.mkdir(log)
    refused(cluster, 2, 1, "is empty, but", log, "was in use")
    replace(cluster, 2)


def inspected(cluster, member, *options):
    return subprocess.run([cluster.inspect, *options, cluster.data(member)], capture_output=True, text=True, check=False)


def found_by_inspection(cluster, place):
    """raftkit-inspect sees what a start sees, and leaves it as it is."""
    before = contents(cluster.data(2))
    found = inspected(cluster, 2, "--verify")
    expect(found.stdout, "DAMAGE: ", place)
    if found.returncode != 1:
        raise Failed(f"raftkit-inspect: exit status {found.returncode}, not 1:\n{found.stdout}{found.stderr}")
    if contents(cluster.data(2)) != before:
        raise Failed("raftkit-inspect has changed a file")


def contents(directory):
    files = {}
    for path in glob.glob(f"{directory}/**", recursive=True):
        if os.path.isfile(path):
            with open(path, "rb") as file:
                files[path] = hashlib.sha256(file.read()).hexdigest()
    return files


def only_stopped_members_are_inspected(cluster):
    values = written(cluster)
    running = inspected(cluster, 0)
    expect(running.stderr, cluster.data(0), "is in use by a running member")
    cluster.stop()
    stopped = inspected(cluster, 0, "--verify", "--json")
    if (running.returncode, stopped.returncode) != (2, 0):
        raise Failed(f"exit statuses {running.returncode} and {stopped.returncode}, not 2 and 0:\n{stopped.stderr}")
    log = json.loads(stopped.stdout)["log"]["groups"][0]
    if log["last"] < WRITES or log["hard_state"]["commit"] < WRITES:
        raise Failed(f"there were {WRITES} writes, and the log holds {log}")


def damaged(place, pattern, change, flags=()):
    """One file is not what was written; where it lies is named."""

    def case(cluster):
        cluster.flags = list(flags)
        written(cluster)
        cluster.processes[2].terminate()
        cluster.processes[2].wait()
        # What the last start wrote is in the newest file.
        path = max(glob.glob(f"{cluster.data(2)}/member/{place}/{pattern}"), key=os.path.getmtime)
        with open(path, "r+b") as file:
            change(file, os.path.getsize(path))
        refused(cluster, 2, 1, "start_failed", os.path.dirname(path), "add it again")
        if not place.startswith("state"):
            found_by_inspection(cluster, os.path.dirname(path))
        replace(cluster, 2)

    case.__name__ = f"{change.__name__} in {place}/{pattern}"
    return case


def unsynced_state_is_made_again(cluster):
    """What the store had not synced is applied once more from Raft's log, whatever became of it."""
    values = written(cluster)
    cluster.kill(2)
    path, = glob.glob(f"{cluster.data(2)}/member/state/db-*/*.log")
    with open(path, "r+b") as file:
        flipped_bit(file, os.path.getsize(path))
    cluster.start_member(2)
    cluster.wait_until_healthy(2)
    read = etcdctl(["get", "k", "--prefix", "-w", "json"], cluster.client(2)).stdout
    expected = etcdctl(["get", "k", "--prefix", "-w", "json"], cluster.client(0)).stdout
    found, wanted = json.loads(read)["kvs"], json.loads(expected)["kvs"]
    if found != wanted or len(found) != len(values):
        raise Failed(f"{len(values)} keys were put, {len(found)} are there, or others than elsewhere")


def other_log_than_before(cluster):
    """A member stays with the log it began with, and says so."""
    cluster.flags = LEVELDB
    values = written(cluster)
    cluster.stop()
    cluster.flags = []
    cluster.start()
    expect(cluster.log(2), "log_storage_kept", f"{cluster.data(2)}/member/log")
    key, value = next(iter(values.items()))
    if etcdctl(["get", key, "--print-value-only"], cluster.client(2)).stdout.decode().strip() != value:
        raise Failed(f"{key} is not what was put")
    cluster.kill(2)
    os.mkdir(f"{cluster.data(2)}/member/wal")
    refused(cluster, 2, 1, "member/wal", "member/log", "found two logs")
    os.rmdir(f"{cluster.data(2)}/member/wal")
    cluster.start_member(2)
    cluster.wait_until_healthy(2)


def flipped_bit(file, size):
    """Amid what was written: a file may be longer."""
    middle = len(file.read(size).rstrip(b"\0")) // 2
    file.seek(middle)
    byte = file.read(1)
    file.seek(middle)
    file.write(bytes([byte[0] ^ 4]))


def cut_to_nothing(file, _):
    file.truncate(0)


def old_copy(cluster):
    """Put back a copy from before acknowledged writes: the leader's first heartbeat tells, and the member catches up."""
    cluster.start()
    cluster.processes[2].terminate()
    cluster.processes[2].wait()
    shutil.copytree(cluster.data(2), cluster.data(2) + ".copy")
    cluster.start_member(2)
    cluster.wait_until_healthy(2)
    for i in range(20):
        etcdctl(["put", f"later{i}", "x"], cluster.client(2))
    cluster.kill(2)
    shutil.rmtree(cluster.data(2))
    os.rename(cluster.data(2) + ".copy", cluster.data(2))
    accused(cluster, 2, "acknowledged entries were lost", "its log ends at")
    cluster.wait_until_healthy(2)
    expect(must(["get", "later19", "--consistency=s"], cluster.client(2)), "later19")


def store_that_fails_the_initial_check(cluster: Cluster) -> None:
    give_gamma_another_store(cluster)
    refused(cluster, 2, 1, "this member's data may be corrupt", experimental_initial_corrupt_check="true")
    replace(cluster, 2)


def more_damage_than_may_be_repaired(cluster: Cluster) -> None:
    member = start(cluster, "--corrupt-check-time=300ms", "--max-repairs=1")
    value = RANDOM.randbytes(5000)  # large enough for a value file
    member.soon("kv/put", key=b"large", value=value)
    flip_bit(cluster, 0, "*.val", value[100:132])
    member.wait_for_log("quarantine_ended")
    flip_bit(cluster, 0, "*.val", value[100:132])
    ended(cluster, 0, cluster.processes[0], 1, 0, "Damage was found 2 times within 24 hours")
    replace(cluster, 0)


def full_disk(cluster):
    """A member without room refuses writes, and serves reads; with room again it catches up by itself."""
    # The log alone: the keys would need the room that it leaves to others, or give some back.
    with FileSystem(cluster.data(2) + "/member/wal", "size=176m") as place, Stopping(cluster):
        cluster.start()
        value = RANDOM.randbytes(512 * 1024).hex().encode()
        wait_until("the first value is stored", lambda: etcdctl(["put", "big0"], cluster.client(2), value).returncode == 0, END_SECONDS)
        acknowledged = 1
        # If the log itself filled the disk, the member would shrink it, and have room again within a second.
        with open(place.path + "/ballast", "wb") as ballast:
            while shutil.disk_usage(place.path).free > 8 << 20:
                ballast.write(value)
        while "log_full" not in cluster.log(2):
            if acknowledged > 192:
                raise Failed("192 MiB of values did not fill 176 MiB")
            if etcdctl(["put", f"big{acknowledged}"], cluster.client(acknowledged % 2), value).returncode == 0:
                acknowledged += 1
        expect(cluster.log(2), "kept in reserve", "proposals are refused until disk space is freed")
        refusal = etcdctl(["put", "small", "x"], cluster.client(2))
        expect(refusal.stderr.decode(), "no disk space for the Raft log on this member")
        expect(etcdctl(["get", "big0", "--consistency=s", "--keys-only"], cluster.client(2)).stdout.decode(),
               "big0")
        if http_status(cluster.client(2) + "/health") != 503:
            raise Failed("a member that refuses writes says that it is healthy")
        cluster.wait_until_healthy(0)
        if etcdctl(["put", "after", "x"], cluster.client(0)).returncode != 0:
            raise Failed("the others do not go on")
        process = cluster.processes[2]
        place.remount("size=600m")
        wait_until("the full member has room", lambda: "log_has_room" in cluster.log(2), END_SECONDS)
        cluster.wait_until_healthy(2)
        if process.poll() is not None:
            raise Failed("it ended instead of waiting for room")
        # It refills its reserve file first. The health check of etcdctl 3.4 does not wait for that.
        wait_until("the member that has room again is healthy", lambda: http_status(cluster.client(2) + "/health") == 200, END_SECONDS)
        count = etcdctl(["get", "big", "--prefix", "--keys-only"], cluster.client(2)).stdout.split()
        if len(count) < acknowledged:
            raise Failed(f"{acknowledged} writes were acknowledged, and {len(count)} are there")


class Stopping:
    """Stops a cluster at the end of the context, before what it stands on is taken away."""

    def __init__(self, cluster):
        self.cluster = cluster

    def __enter__(self):
        return self.cluster

    def __exit__(self, *_):
        self.cluster.stop()


class FileSystem:
    """One in memory, mounted while the context lasts."""

    def __init__(self, path, options):
        self.path = path
        self.options = options

    def __enter__(self):
        os.makedirs(self.path, exist_ok=True)
        if os.geteuid() != 0 or not self._mount("-t", "tmpfs", "-o", self.options, "tmpfs", self.path):
            raise Skipped("cannot mount a file system")
        return self

    def remount(self, options):
        if not self._mount("-o", "remount," + options, self.path):
            raise Failed(f"cannot remount {self.path} with {options}")

    def __exit__(self, *_):
        deadline = time.monotonic() + END_SECONDS
        while subprocess.run(["umount", self.path], capture_output=True, check=False).returncode != 0:
            if time.monotonic() > deadline:
                raise RuntimeError(f"cannot unmount {self.path}")
            time.sleep(0.2)

    @staticmethod
    def _mount(*arguments):
        return subprocess.run(["mount", *arguments], capture_output=True, check=False).returncode == 0


CASES = [
    unknown_flag, value_that_cannot_be_read, value_out_of_bounds, url_that_is_none,
    name_that_is_not_a_member, address_of_another_host, port_in_use, directory_that_cannot_be_made,
    directory_that_cannot_be_written, second_process_on_one_directory, another_token_than_the_others,
    directory_of_another_cluster, lost("member"), lost("member/identity"), lost("member/wal"),
    lost("member/state", ["--max-repairs=0"]), lost_while_nobody_can_be_asked, emptied,
    damaged("wal", "*.wal", flipped_bit, ["--max-repairs=0"]), damaged("wal", "*.wal", cut_to_nothing),
    damaged("log", "*.log", flipped_bit, LEVELDB),
    *(damaged(place, pattern, change, flags) for place, flags in (("log", LEVELDB), ("state/db-*", ["--max-repairs=0"]))
      for pattern, change in (("MANIFEST-*", flipped_bit), ("CURRENT", cut_to_nothing))),
    other_log_than_before, only_stopped_members_are_inspected, options_that_do_not_fit_the_directory, only_the_store_is_left,
    unsynced_state_is_made_again, old_copy, store_that_fails_the_initial_check, full_disk,
    options_of_a_running_member, interrupted_founder_that_should_join, more_damage_than_may_be_repaired,
]


if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "refusals.data", "inspect"))

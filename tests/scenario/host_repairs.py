#!/usr/bin/env python3
"""Damages a file of one host of examples/shards, which must heal or name the way out, and never give a wrong answer.

Each trial is one cell of the table in docs/reference/damage.md. The program is the one beside --kvstore.
"""
import pathlib
import random
import sys

from harness.api_client import expect_equal
from harness.bad_days import exit_status, members_of
from harness.cases import expect
from harness.damage import FAST_ELECTIONS, Cell, damage, put_back, run_table, shuffled_cells, used_part
from harness.members import Cluster, wait_until

# A segment has 128 KiB, and each round of writes fills an eighth of it. The first replica begins segment 2.
FLAGS = ["--groups=4", "--max-log-mib=1", "--snapshot-count=30", "--check-interval=200ms", *FAST_ELECTIONS]
KEYS = 20
FILES = {"full segment": "wal/*02.wal", "current segment": "wal/*03.wal", "next segment": "wal/*04.wal", "snapshot": "groups/*/snapshots/*.snap",
         "identity": "identity", "advertised": "advertised"}
DIRECTORIES = {"log directory": "wal", "groups directory": "groups", "group's directory": "groups/*"}
MAY_BE_REFUSED = ["current segment", "identity", "log directory"]


class Hosts:
    """Three hosts, of which host 0 gets the damage."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.round = cluster, 0
        usual = cluster.options
        cluster.options = lambda number: {name: value for name, value in usual(number).items() if name != "advertise-client-urls"}
        cluster.program = str(pathlib.Path(cluster.program).with_name("shards"))
        cluster.flags += FLAGS
        for number in members_of(cluster):
            cluster.start_member(number)

    def value(self, key: int) -> str:
        return f"{key}/{self.round}/".ljust(700, "v")

    def write(self, host: int = 0) -> None:
        self.round += 1
        for key in range(KEYS):
            self.cluster.ask_line(host, f"put key{key} {self.value(key)}", ("ok",))

    def serves(self, host: int) -> bool:
        answers = [self.cluster.ask_line(host, f"get key{key}", ("",), seconds=2) for key in range(KEYS)]
        for key, answer in enumerate(answers):
            if answer.startswith("ok"):
                expect_equal(f"key{key} at host {host}", answer, f"ok {self.value(key)}")
        return all(answer.startswith("ok") for answer in answers)

    def heals(self) -> bool:
        def has_failed() -> bool:
            return self.cluster.processes[0].poll() is not None or "node_failed" in self.cluster.log(0)
        self.write(1)
        wait_until("the host heals or fails", lambda: has_failed() or self.serves(0))
        return not has_failed()

    def find(self, place: str) -> list[pathlib.Path]:
        return sorted(pathlib.Path(self.cluster.data(0), "member").glob((FILES | DIRECTORIES)[place]))

    def write_until(self, place: str) -> None:
        wait_until(f"the host has a {place}", lambda: self.write() or self.find(place))


def trial(cluster: Cluster, cell: Cell, seed: int) -> str:
    place, kind, state = cell
    draw, hosts = random.Random(seed), Hosts(cluster)
    hosts.write_until("next segment" if place == "current segment" else place)
    path = draw.choice(hosts.find(place))
    older = (used_part(path), path.stat().st_size) if kind == "older" else None
    hosts.write_until("next segment")
    if older and place == "snapshot":
        wait_until("the snapshot is replaced", lambda: hosts.write() or not path.exists())
    wait_until("all groups sleep", lambda: " awake=0 " in cluster.ask_line(0, "status", ("ok",)))
    if state == "stopped":
        cluster.terminate(0)
    path = path if path.exists() else max(path.parent.glob("*.snap"))
    is_salvageable = put_back(path, *older) if older else damage(cluster, 0, path, kind, draw)

    if state == "running":
        is_in_unused_header = kind == "flipped" and any(used_part(path)[48:512])
        if place in ("full segment", "current segment") and not is_in_unused_header:
            wait_until("the log is repaired", lambda: "log_repaired:" in cluster.log(0))
        elif place in ("snapshot", "groups directory", "group's directory"):
            wait_until("a new snapshot is saved", lambda: "snapshot_damaged" in cluster.log(0) and (place == "snapshot" or path.exists()))
        if not hosts.heals():
            # A check that misses the current segment needs a new one at once.
            expect_equal("the damage that has stopped the running host", place, "log directory")
            expect(cluster.log(0), "host_failed", "member/wal")
        cluster.kill(0)
    process = cluster.start_member(0)
    wait_until("the host starts or exits", lambda: process.poll() is not None or cluster.log(0).count("listening_for_peers") == 2)

    if hosts.heals():
        cluster.terminate(2)  # Each group now needs host 0.
        hosts.write()
        return "repaired" if any(event in cluster.log(0) for event in ("repair_started", "log_repaired", "log_salvaged", "snapshot_damaged")) else "no repair needed"
    expect_equal("the host may refuse this damage", place in MAY_BE_REFUSED and not is_salvageable, True)
    wait_until("the other hosts serve", lambda: hosts.serves(1))
    if "start_failed" not in cluster.log(0):
        expect(cluster.log(0), "replace this replica with `raftkit-ctl remove`")
        return "replicas refused"
    expect_equal("the exit status", exit_status(cluster, 0), 1)
    expect(cluster.log(0), "start it as a new host")
    return "refused"


if __name__ == "__main__":
    sys.exit(run_table(shuffled_cells(FILES, DIRECTORIES), trial, [], __doc__, "host_repairs.data"))

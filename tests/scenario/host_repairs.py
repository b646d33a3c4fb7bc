#!/usr/bin/env python3
"""Damages a file of one host of the sharded word count, which must heal or name the way out, and never give a wrong answer.

Each trial is one cell of the table in docs/reference/damage.md. The programs are those beside --kvstore.
"""
import pathlib
import random
import shutil
import subprocess
import sys

from harness.api_client import expect_equal
from harness.bad_days import exit_status, members_of
from harness.cases import expect
from harness.damage import FAST_ELECTIONS, Cell, damage, put_back, run_table, shuffled_cells, used_part
from harness.members import SLOWDOWN, Cluster, wait_until

FLAGS = ["--snapshot-count=8", "--replace-after=8s", *FAST_ELECTIONS]
WORDS = [f"word{number}" for number in range(48)]
LIST_OF_HOSTS = f"groups/{0xfe68_6f73_7473_9d41}"
FILES = {"log": "wal/*.wal", "table": "groups/*/state/**/*.sst", "manifest": "groups/*/state/**/MANIFEST-*", "list of hosts": f"{LIST_OF_HOSTS}/snapshots/*.snap",
         "identity": "identity", "advertised": "advertised", "addresses": "addresses", "range": "group-range", "program": "program"}
DIRECTORIES = {"log directory": "wal", "groups directory": "groups", "group's directory": "groups/?", "list's directory": LIST_OF_HOSTS}
MAY_BE_REFUSED = ["log", "identity", "log directory", "program"]


class Hosts:
    """Three hosts, of which host 0 gets the damage."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.round = cluster, 0
        usual = cluster.options
        cluster.options = lambda number: {name: value for name, value in usual(number).items() if "client" not in name}
        cluster.streams = lambda _log: {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
        cluster.program = str(pathlib.Path(cluster.program).with_name("sharded-word-count"))
        cluster.flags += FLAGS
        for number in members_of(cluster):
            cluster.start_member(number)

    def ask(self, host: int, line: str) -> str:
        """Returns an empty answer if the host has ended."""
        process = self.cluster.processes[host]
        try:
            process.stdin.write(f"{line}\n".encode())
        except BrokenPipeError:
            return ""
        return process.stdout.readline().decode().strip()

    def write(self, host: int = 1) -> None:
        self.round += 1
        for word in WORDS:
            expect_equal(f"the new count of {word}", self.ask(host, word), str(self.round))

    def is_well(self) -> bool:
        tool = pathlib.Path(self.cluster.program).with_name("raftkit-ctl")
        status = subprocess.run([tool, "status", f"--data-dir={self.cluster.data(1)}"], capture_output=True, text=True, check=False)
        return status.stdout.startswith("All is well with 3 hosts")

    def heals(self) -> bool:
        """Host 0 must give no wrong answer meanwhile."""
        def has_refused() -> bool:
            return self.cluster.processes[0].poll() is not None or "replica_not_started" in self.cluster.log(0).rpartition("listening_for_peers")[2]

        def is_decided() -> bool:
            answers = [self.ask(0, f"?{word}") for word in WORDS]
            expect_equal("the wrong counts", {each for each in answers if each.isdigit()} - {str(self.round)}, set())
            return has_refused() or (all(map(str.isdigit, answers)) and self.is_well())

        self.write()
        wait_until("the host heals or refuses", is_decided, 90 * SLOWDOWN)
        return not has_refused()

    def find(self, place: str) -> list[pathlib.Path]:
        found = sorted(pathlib.Path(self.cluster.data(0), "member").glob((FILES | DIRECTORIES)[place]))
        return found[:1] if place == "log" else found  # The second segment is only preallocated.


def trial(cluster: Cluster, cell: Cell, seed: int) -> str:
    place, kind, state = cell
    draw, hosts = random.Random(seed), Hosts(cluster)
    wait_until(f"the host has a {place}", lambda: hosts.write() or (hosts.round > 3 and hosts.find(place) and hosts.is_well()), 60 * SLOWDOWN)
    older = {path: (used_part(path), path.stat().st_size) for path in hosts.find(place)} if kind == "older" and place != "table" else {}
    hosts.write()
    if state == "stopped":
        cluster.terminate(0)
    path = draw.choice(hosts.find(place))
    put_back(path, *older[path]) if path in older else damage(cluster, 0, path, "flipped" if kind == "older" else kind, draw)

    if state == "running":
        if not hosts.heals():
            expect_equal("the damage that has stopped the running host", place, "log directory")
        cluster.kill(0)
    cluster.start_member(0)
    outcome = "healed" if hosts.heals() else "refused"
    if outcome == "refused":
        expect_equal("the host may refuse this damage", place in MAY_BE_REFUSED, True)
        if "replica_not_started" in cluster.log(0):  # No fourth host could take those replicas.
            cluster.terminate(0)
        else:
            expect_equal("the exit status", exit_status(cluster, 0), 1)
            expect(cluster.log(0), f"or remove {path}" if place == "program" else "start it as a new host")
        path.unlink() if place == "program" else shutil.rmtree(cluster.data(0))
        starts = cluster.log(0).count("listening_for_peers")
        cluster.start_member(0)
        wait_until("the host starts", lambda: cluster.log(0).count("listening_for_peers") > starts)
        expect_equal("the way out has worked", hosts.heals(), True)
    cluster.terminate(2)  # Each group now needs host 0.
    hosts.write(0)
    return outcome


if __name__ == "__main__":
    sys.exit(run_table(shuffled_cells(FILES, DIRECTORIES), trial, [], __doc__, "host_repairs.data"))

#!/usr/bin/env python3
"""Upgrades a cluster of examples/counter to hosts, one member at a time and under load.

Each host adopts its member's directory as group 0. In each mixed cluster every member is killed once, and misses so many
entries that it needs a snapshot. When all members are hosts, they found further groups.

Exit status: 0 if all checks hold, 1 if not, 77 if this clone lacks the older commit.
"""
import argparse
import bisect
import itertools
import os
import shutil
import subprocess
import sys
import threading
import time

from harness import members
from harness.cases import Failed
from harness.releases import released_program

FLAGS = ["--heartbeat-interval=20", "--election-timeout=200", "--snapshot-count=10", "--snapshot-catchup-entries=2"]
MISSED_WRITES = 100  # A log of small entries keeps 20 times --snapshot-catchup-entries.
GROUPS = range(1, 9)
MEMBERS = range(3)


class Counters(members.Cluster):
    """The members read requests from standard input. A client for each member adds 1 to group 0 again and again."""

    def __init__(self, program, directory, port):
        super().__init__(program, directory, port, FLAGS)
        self.programs = [program for _ in MEMBERS]
        self.clients = {}
        self.acknowledged = []  # (call, return, sum, member)
        self.unknown = []  # members

    def command(self, member):
        return [self.programs[member]]

    def options(self, member):
        return {name: value for name, value in super().options(member).items() if "client" not in name}

    def streams(self, _log):
        return {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}

    def ask(self, member, line):
        """Returns the reply, which is empty if the process has ended."""
        try:
            self.processes[member].stdin.write(line.encode() + b"\n")
        except BrokenPipeError:
            return ""
        return self.processes[member].stdout.readline().decode().strip()

    def add(self, member, stop):
        while not stop.wait(0.002):
            call = time.monotonic()
            reply = self.ask(member, "1")
            if reply.isdigit():
                self.acknowledged.append((call, time.monotonic(), int(reply), member))
            else:
                self.unknown.append(member)
            if not reply:
                return

    def start_under_load(self, member):
        self.start_member(member)
        stop = threading.Event()
        self.clients[member] = stop, threading.Thread(target=self.add, args=(member, stop), daemon=True)
        self.clients[member][1].start()

    def stop_client(self, member):
        stop, thread = self.clients.pop(member)
        stop.set()
        thread.join()

    def shut_down(self, member):
        self.stop_client(member)
        self.processes[member].stdin.close()
        if self.processes[member].wait(members.STOP_SECONDS) != 0:
            raise Failed(f"{self.names[member]} has stopped with status {self.processes[member].returncode}")

    def crash(self, member):
        self.processes[member].kill()
        self.processes[member].wait()
        self.stop_client(member)

    def wait_for_writes(self, through, count):
        before = len(self.acknowledged)
        members.wait_until(f"the members {list(through)} acknowledge {count} writes",
                           lambda: sum(each[3] in through for each in self.acknowledged[before:]) >= count)

    def bring_back(self, member):
        self.wait_for_writes(set(MEMBERS) - {member}, MISSED_WRITES)
        self.start_under_load(member)
        self.wait_for_writes({member}, 1)

    def sum_of(self, member, group):
        replies = []
        members.wait_until(f"{self.names[member]} serves group {group}",
                           lambda: replies.append(self.ask(member, f"0 {group}")) or replies[-1].isdigit())
        return int(replies[-1])


def check_history(acknowledged, unknown, final):
    """Checks that the increments are linearizable, and that the final sum includes each of them once."""
    if len({each[2] for each in acknowledged}) < len(acknowledged):
        raise Failed("two increments have returned the same sum")
    by_return = sorted(acknowledged, key=lambda each: each[1])
    returns = [each[1] for each in by_return]
    highest = [0, *itertools.accumulate((each[2] for each in by_return), max)]
    for call, _, total, _ in acknowledged:
        if total <= (known := highest[bisect.bisect_left(returns, call)]):
            raise Failed(f"an increment has returned {total} after another one had returned {known}")
    if not highest[-1] <= final <= len(acknowledged) + unknown:
        raise Failed(f"the sum is {final} after {len(acknowledged)} acknowledged and {unknown} unknown increments")


def upgrade(cluster, member, host_program):
    cluster.shut_down(member)
    older = cluster.programs[member]
    cluster.programs[member] = host_program
    cluster.bring_back(member)
    for each in MEMBERS if member != MEMBERS[-1] else []:
        cluster.crash(each)
        snapshots = cluster.log(each).count("snapshot_receive")
        cluster.bring_back(each)
        # A host does not log the snapshots of its groups at this level.
        if cluster.programs[each] == older and cluster.log(each).count("snapshot_receive") == snapshots:
            raise Failed(f"{cluster.names[each]} has caught up without a snapshot, so no transfer was tested")
    cluster.shut_down(member)
    refused = subprocess.run([older, *cluster.arguments(member)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                             timeout=members.STEP_SECONDS, env=members.environment(), check=False)
    if refused.returncode != 1 or cluster.data(member) not in refused.stderr.splitlines()[-1]:
        raise Failed(f"the older program does not refuse a host's directory: {refused}")
    cluster.bring_back(member)
    print(f"{cluster.names[member]} is a host after {len(cluster.acknowledged)} writes", flush=True)


def run(cluster, host_program):
    for member in MEMBERS:
        cluster.start_under_load(member)
    cluster.wait_for_writes(MEMBERS, MISSED_WRITES)
    for member in MEMBERS:
        upgrade(cluster, member, host_program)
    for member in MEMBERS:
        cluster.stop_client(member)
    for group, member in itertools.product(GROUPS, MEMBERS):
        if (reply := cluster.ask(member, f"found {group}")) != "ok":
            raise Failed(f"{cluster.names[member]} cannot found group {group}: {reply}")
    sums = {0: cluster.sum_of(0, 0)}
    check_history(cluster.acknowledged, len(cluster.unknown), sums[0])
    for group in GROUPS:
        members.wait_until(f"group {group} takes a write", lambda: cluster.ask(group % 3, f"{group} {group}").isdigit())
        sums[group] = cluster.sum_of(0, group)
        if sums[group] == 0 or sums[group] % group != 0:
            raise Failed(f"group {group} has the sum {sums[group]}")
    for member in MEMBERS:
        cluster.kill(member)
    for member in MEMBERS:
        cluster.start_member(member)
    for member in MEMBERS:
        if (found := {group: cluster.sum_of(member, group) for group in sums}) != sums:
            raise Failed(f"after a restart {cluster.names[member]} has the sums {found} instead of {sums}")
    print(f"{len(cluster.acknowledged)} writes to group 0 are linearizable, and {len(GROUPS)} new groups survive a restart")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--older", required=True, help="examples/counter, or a commit to build it from")
    parser.add_argument("--host", required=True, help="the program counter_host")
    parser.add_argument("--directory", default="upgrade_to_hosts.data", help="for data and logs; removed first, and after success")
    parser.add_argument("--port", type=int, default=24300, help="the first of six on 127.0.0.1")
    options = parser.parse_args()
    older = released_program(options.older, "counter")
    cluster = Counters(older, os.path.abspath(options.directory), options.port)
    try:
        run(cluster, os.path.abspath(options.host))
    except (Failed, RuntimeError, subprocess.SubprocessError) as reason:
        print(f"FAILED: {reason}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

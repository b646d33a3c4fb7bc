#!/usr/bin/env python3
"""Compares what etcd's Go client sees through ten repairs and through ten kills. go-clients is the one beside --kvstore."""
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable

from harness.bad_days import MIB, Member, flip_bit, start
from harness.cases import Failed, Skipped, run
from harness.members import STEP_SECONDS, Cluster, environment, wait_until

FAULTS = 10


def kill(member: Member, _value: bytes) -> None:
    member.cluster.kill(member.number)
    Member(member.cluster, (member.number + 1) % 3).soon("kv/put", key=b"without it")
    member.cluster.start_member(member.number)


def repair(member: Member, value: bytes) -> None:
    before = member.cluster.log(member.number).count("quarantine_ended")
    flip_bit(member.cluster, member.number, "*.val", value[100:132])
    wait_until("the member is repaired", lambda: member.cluster.log(member.number).count("quarantine_ended") > before)


def errors_through(cluster: Cluster, program: pathlib.Path, fault: Callable[[Member, bytes], None]) -> int:
    """Every other fault strikes the leader."""
    with subprocess.Popen([program, "--endpoints", cluster.all_clients(), "endurance"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True, env=environment()) as clients:
        try:
            output = clients.stdout.readline()
            for number in range(FAULTS):
                wait_until("a member leads", lambda: cluster.leader() is not None)
                victim, value = Member(cluster, ((cluster.leader() or 0) + number % 2) % 3), os.urandom(5000)
                victim.soon("kv/put", key=b"large", value=value)
                fault(victim, value)
                victim.wait_for_page("/readyz", 200)
                served = victim.metric("etcd_(?:debugging_)?mvcc_range_total")
                wait_until("the clients are back", lambda: victim.metric("etcd_(?:debugging_)?mvcc_range_total") > served + 100)
            output += clients.communicate("done\n", STEP_SECONDS)[0]
        finally:
            clients.kill()
    print(f"{FAULTS} {fault.__name__}s:", output.removeprefix("ask: faults"), end="")
    if clients.returncode != 0:
        raise Failed("the clients have lost a watcher, a lock or a lease")
    return int(output.splitlines()[-1].split()[0])


def repairs_are_no_worse_than_kills(cluster: Cluster) -> None:
    program = pathlib.Path(cluster.program).with_name("go-clients")
    if not program.exists():
        raise Skipped("needs the Debian packages golang-go and golang-etcd-server-dev")
    member = start(cluster, "--corrupt-check-time=500ms", f"--max-repairs={FAULTS}", f"--snapshot-bytes-per-second={MIB}")
    member.soon("kv/put", key=b"ballast", value=os.urandom(MIB))  # It makes a repair last.
    if errors_through(cluster, program, repair) > errors_through(cluster, program, kill):
        raise Failed("the repairs have caused more errors than the kills")


if __name__ == "__main__":
    sys.exit(run([repairs_are_no_worse_than_kills], __doc__, "repair_clients.data"))

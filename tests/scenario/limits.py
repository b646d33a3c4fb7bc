#!/usr/bin/env python3
"""What an operator limits: transactions, requests, history and the size of the store; and who leads.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed.
"""
import sys

from harness.cases import Failed, expect, run
from harness.members import NAMES, etcdctl, wait_until
from harness.seeds import RANDOM
from harness.steps import http_status, must, refusal, start_alone, status

MIB = 1 << 20
EXCEEDED = "etcdserver: mvcc: database space exceeded"


def operations_of_a_transaction(cluster):
    start_alone(cluster, max_txn_ops=1)
    must(["txn"], cluster.client(0), b"\nput a 1\n\n\n")
    expect(refusal(["txn"], cluster.client(0), b"\nput a 1\nput b 1\n\n\n"),
           "etcdserver: too many operations in txn request")


def bytes_of_a_request(cluster):
    """What is a little too large is refused by the server, what is much too large by gRPC."""
    start_alone(cluster, max_request_bytes=1000)
    must(["put", "k"], cluster.client(0), b"x" * 900)
    expect(refusal(["put", "k"], cluster.client(0), b"x" * 1000), "etcdserver: request is too large")
    expect(refusal(["put", "k"], cluster.client(0), b"x" * MIB), "received message larger than max")


def history_by_time(cluster):
    start_alone(cluster, auto_compaction_retention="1s")
    must(["put", "k", "1"], cluster.client(0))
    must(["put", "k", "2"], cluster.client(0))
    wait_until("revision 2 is compacted",
               lambda: b"has been compacted" in etcdctl(["get", "k", "--rev=2"], cluster.client(0)).stderr)
    expect(must(["get", "k"], cluster.client(0)), "2")


def fill(cluster):
    for i in range(200):
        done = etcdctl(["put", f"k{i}"], cluster.client(i % 3), RANDOM.randbytes(MIB // 2).hex().encode())
        if done.returncode != 0:
            return done.stderr.decode()
    raise Failed("200 MiB have found room")


def size_of_the_store(cluster):
    """A full member stops all from growing until there is room and the alarm is disarmed."""
    cluster.flags = [f"--quota-backend-bytes={32 * MIB}"]
    cluster.start()
    expect(fill(cluster), EXCEEDED)
    for member in range(len(NAMES)):
        expect(refusal(["put", "small", "1"], cluster.client(member)), EXCEEDED)
        if http_status(f"{cluster.client(member)}/health") != 503:
            raise Failed("it is healthy")
    expect(must(["alarm", "list"], cluster.client(0)), "alarm:NOSPACE")

    must(["del", "k", "--prefix"], cluster.client(0))
    must(["compaction", str(status(cluster.client(0))["header"]["revision"])], cluster.client(1))
    must(["defrag", "--cluster", "--command-timeout=30s"], cluster.client(2))
    expect(refusal(["put", "small", "1"], cluster.client(0)), EXCEEDED)
    must(["alarm", "disarm"], cluster.client(1))
    for member in range(len(NAMES)):
        must(["put", "small", "1"], cluster.client(member))
        if (size := status(cluster.client(member))["dbSize"]) > 16 * MIB:
            raise Failed(f"{size} bytes are left")


def member_that_leads(cluster):
    cluster.start()
    known = {status(cluster.client(member))["header"]["member_id"]: cluster.client(member) for member in range(3)}
    leader = status(cluster.client(0))["leader"]
    heir = next(member for member in known if member != leader)
    expect(must(["move-leader", f"{heir:x}"], cluster.all_clients()), "Leadership transferred")
    if status(known[leader])["leader"] != heir:
        raise Failed("another one leads")


CASES = [operations_of_a_transaction, bytes_of_a_request, history_by_time, size_of_the_store, member_that_leads]


if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "limits.data"))

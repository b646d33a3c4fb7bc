"""Steps that several scenarios share: start a member, query it, and check how it exits."""
import json
import os
import subprocess

from harness.cases import Failed, expect
from harness.http_calls import fetch
from harness.members import NAMES, SLOWDOWN, etcdctl, wait_until

END_SECONDS = 30 * SLOWDOWN
REMOVED = 3  # the exit status of a member that was removed from its cluster


def start_alone(cluster, **changed):
    process = cluster.start_member(0, initial_cluster=f"alpha={cluster.peer(0)}", **changed)
    cluster.wait_until_healthy(0)
    return process


def refused(cluster, member, status, *wanted, **changed):
    """Starts the member with the changed options; it must end with `status` and say `wanted`."""
    before = len(cluster.log(member)) if os.path.exists(f"{cluster.data(member)}.log") else 0
    process = cluster.start_member(member, **changed)
    ended(cluster, member, process, status, before, *wanted)


def accused(cluster, member, *wanted, **changed):
    """Starts the member with the changed options; it must say `wanted` with a verdict. It then keeps running."""
    before = len(cluster.log(member)) if os.path.exists(f"{cluster.data(member)}.log") else 0
    cluster.start_member(member, **changed)
    await_verdict(cluster, member, before, *wanted)


def await_verdict(cluster, member, before, *wanted):
    wait_until(f"member {member} has a verdict", lambda: "verdict_stored" in cluster.log(member)[before:])
    expect(cluster.log(member)[before:], *wanted)


def ended(cluster, member, process, status, before, *wanted):
    try:
        found = process.wait(END_SECONDS)
    except subprocess.TimeoutExpired:
        raise Failed(f"it runs on; it should have said {wanted}") from None
    cluster.processes[member] = None
    said = cluster.log(member)[before:]
    expect(said, *wanted)
    if found != status:
        raise Failed(f"exit status {found}, not {status}:\n{said}")


def must(arguments, endpoints, stdin=b""):
    done = etcdctl(arguments, endpoints, stdin)
    if done.returncode != 0:
        raise Failed(f"{arguments}: {done.stderr.decode()}")
    return done.stdout.decode()


def refusal(arguments, endpoints, stdin=b""):
    done = etcdctl(arguments, endpoints, stdin)
    if done.returncode == 0:
        raise Failed(f"{arguments} was not refused")
    return done.stderr.decode()


def status(endpoints):
    return json.loads(must(["endpoint", "status", "-w", "json"], endpoints))[0]["Status"]


def member_status(cluster, member):
    """The answer to `etcdctl endpoint status`, or None if the member does not answer."""
    result = etcdctl(["endpoint", "status", "-w", "json"], cluster.client(member))
    return json.loads(result.stdout)[0]["Status"] if result.returncode == 0 else None


def hashes(cluster):
    """What each member says of its newest revision."""
    answers = [json.loads(etcdctl(["endpoint", "hashkv", "-w", "json"], cluster.client(member)).stdout)[0]["HashKV"]
               for member in range(len(NAMES))]
    return [(answer["header"]["revision"], answer["compact_revision"], answer["hash"]) for answer in answers]


def http_status(place):
    """Of GET http://PLACE."""
    return fetch(f"http://{place}")[0]

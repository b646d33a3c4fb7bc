#!/usr/bin/env python3
"""Runs etcdctl and etcd's Go client as a user, with simple tokens, JWTs and client certificates.

The tokens expire within seconds, and the members are killed and restarted meanwhile.
Exit status: 0 all hold, 1 not, 77 the Go program was not built, or etcdctl or openssl is not installed.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import time

from harness.cases import Failed, expect
from harness.identities import USER, add_identity_option, judge_with_auth
from harness.judges import NOT_INSTALLED, arguments, carry_out
from harness.members import environment, etcdctl, wait_until
from harness.steps import refusal

TOGETHER = ["session", "mutex", "election", "stm", "leases", "auth-rights", "auth-expiry"]
ALONE = ["auth-failover"]
PREFIXES = [f"{name}/" for name in (*TOGETHER, *ALONE, "counter-of-mutex", "etcdctl")]
DENIED = "etcdserver: permission denied"
LEASE_SECONDS = 12  # outlasts a restart of all members on a busy machine


def refusal_of(cluster, user, *command):
    return refusal([*cluster.acting_as(user), *command], cluster.all_clients())


@contextlib.contextmanager
def in_background(cluster, *command):
    """Runs etcdctl as the user. Yields a function that returns the output so far, and that fails if etcdctl has ended."""
    path = pathlib.Path(cluster.directory, f"etcdctl-{command[0]}.out")
    with path.open("wb") as file:
        process = subprocess.Popen(["etcdctl", f"--endpoints={cluster.all_clients()}", *cluster.acting_as(USER), *command],
                                   stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=environment())

    def output():
        if process.poll() is not None:
            raise Failed(f"etcdctl {' '.join(command)} has ended:\n{path.read_text()}")
        return path.read_text()

    try:
        yield output
    finally:
        process.kill()
        process.wait()


def etcdctl_commands(cluster):
    """A user works within its prefix, and only root administers the cluster."""
    cluster.run_as(USER, "put", "etcdctl/key", "first")
    expect(cluster.run_as(USER, "txn", stdin=b'value("etcdctl/key") = "first"\n\nput etcdctl/key second\n\n\n'), "SUCCESS")
    expect(cluster.run_as(USER, "get", "--prefix", "etcdctl/"), "second")
    expect(cluster.run_as(USER, "lock", "etcdctl/lock", "echo", "locked"), "locked")
    expect(cluster.run_as(USER, "role", "get", USER), "etcdctl/")
    expect(cluster.run_as(USER, "member", "list"), *cluster.names)
    expect(cluster.run_as(USER, "endpoint", "status", "--cluster"), *map(cluster.client_url, range(len(cluster.names))))
    for command in (["put", "foreign", "1"], ["del", "--prefix", ""], ["user", "list"], ["auth", "disable"], ["compact", "1"]):
        expect(refusal_of(cluster, USER, *command), DENIED)
    expect(refusal_of(cluster, "stranger", "get", "etcdctl/key"), DENIED if cluster.ca else "authentication failed")
    expect(refusal_of(cluster, USER, "defrag"), DENIED)
    expect(cluster.run_as("root", "defrag"), "Finished defragmenting")


def etcdctl_failover(cluster):
    """A running watch and a running keep-alive outlast their tokens, a leader kill and a restart of all members."""
    lease = cluster.run_as(USER, "lease", "grant", str(LEASE_SECONDS)).split()[1]
    cluster.run_as(USER, "put", f"--lease={lease}", "etcdctl/watched/leased", "before the faults")
    with in_background(cluster, "watch", "--prefix", "--rev=1", "etcdctl/watched/") as events, \
            in_background(cluster, "lease", "keep-alive", lease) as renewals:
        def expect_progress(when):
            before = renewals().count("keepalived")
            put = [*cluster.acting_as(USER), "put", "etcdctl/watched/key", when]
            wait_until(f"a put succeeds {when}", lambda: etcdctl(put, cluster.all_clients()).returncode == 0)
            wait_until(f"the watch shows the put {when}", lambda: when in events())
            wait_until(f"the lease is renewed {when}", lambda: renewals().count("keepalived") > before)

        wait_until("the watch and the keep-alive run", lambda: "before the faults" in events() and "keepalived" in renewals())
        time.sleep(cluster.token_seconds + 1)
        carry_out(cluster, "kill leader")
        expect_progress("after the leader kill")
        for request in ("start", "kill all", "start"):
            carry_out(cluster, request)
        expect_progress("after the restart")
    expect(cluster.run_as(USER, "get", "etcdctl/watched/leased"), "before the faults")
    expect(refusal_of(cluster, USER, "get", "foreign"), DENIED)


def etcdctl_disable(cluster):
    """A client that is configured with credentials goes on working after root has disabled auth."""
    cluster.run_as("root", "auth", "disable")
    cluster.run_as(USER, "put", "foreign", "1")


def passes(cluster, name, step):
    """Runs one of the etcdctl functions, and prints its result."""
    started = time.monotonic()
    try:
        step(cluster)
        verdict = "ok"
    except (Failed, RuntimeError) as reason:
        verdict = f"FAILED: {reason}"
    print(f"{cluster.identity}: {name}: {verdict} ({time.monotonic() - started:.1f} s)", flush=True)
    carry_out(cluster, "start")
    return verdict == "ok"


def main():
    parser = arguments(__doc__.splitlines()[0], "auth_clients.data")
    parser.add_argument("--program", required=True, help="go-clients")
    add_identity_option(parser)
    options = parser.parse_args()
    if not os.path.exists(options.program) or not all(map(shutil.which, ("etcdctl", "openssl"))):
        print("SKIPPED: needs the Debian packages etcd-client and openssl, and golang-go and golang-etcd-server-dev at build time")
        return NOT_INSTALLED
    steps = {"etcdctl-commands": etcdctl_commands, "etcdctl-failover": etcdctl_failover, "etcdctl-disable": etcdctl_disable}

    def run(cluster):
        verdicts = cluster.run_judges(lambda name, flags: [options.program, "--endpoints", cluster.all_clients(), *flags, name],
                                      TOGETHER, ALONE, options.judge)
        return verdicts + [passes(cluster, name, step) for name, step in steps.items() if name in (options.judge or steps)]

    return judge_with_auth(options, PREFIXES, run)


if __name__ == "__main__":
    sys.exit(main())

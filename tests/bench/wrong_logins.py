#!/usr/bin/env python3
"""Measures how wrong logins affect a cluster and its other clients.

The script starts three members on loopback with auth enabled and the default bcrypt cost. One address sends wrong logins at a fixed
rate. Meanwhile, two clients at another address log in at the leader and put a key after each login. The regular client is the user
whose password is being guessed. The other client is a new user each time, so each of its logins needs bcrypt.

Exit status: 0 if the term did not change and all calls of the two clients succeeded, otherwise 1."""
import argparse
import contextlib
import subprocess
import sys
import time
import urllib.parse

from bench_auth import PASSWORD, USER
from bench_cluster import BIN, fresh_cluster

FIRST_PORT = 24379
GUESSING_ADDRESS = "127.0.0.2"
CLIENT_ADDRESS = "127.0.0.3"
GUESSING_CONNECTIONS = 6
REGULAR_RATE = 10
NEW_USER_RATE = 2
# Each phase has a title, the user names of the wrong logins, and the number of members that receive them, starting at the leader.
PHASES = [("no wrong logins", None, 0), ("one user name, at the leader", "same", 1),
          ("random user names, at the leader", "random", 1), ("random user names, at all members", "random", 3)]


def terms(cluster):
    return [int(cluster.gateway(member).log_in_as_root().call("maintenance/status")["raftTerm"]) for member in cluster.members]


def logins_command(endpoints, **options):
    return [BIN / "kv-logins", *(word for endpoint in endpoints for word in ("--endpoint", endpoint)),
            *(word for name, value in options.items() for word in (f"--{name}", str(value)))]


def show(client, output, seconds):
    """Prints the output of kv-logins, and returns whether every call succeeded."""
    rows = [line.split("\t") for line in output.splitlines()]
    for outcome, count, median_us, largest_us in rows:
        print(f"  {client:9} {count:>6} calls {int(count) / seconds:7.1f} /s   median {int(median_us) / 1000:7.1f} ms   "
              f"largest {int(largest_us) / 1000:7.1f} ms   {urllib.parse.unquote(outcome)}")
    return {row[0] for row in rows} == {"login: ok", "put: ok"}


def run_phase(cluster, number, options):
    """Prints the figures of one phase, and returns whether the cluster and the two clients were undisturbed."""
    title, names, targets = PHASES[number]
    new_user = f"new-{number}-"
    root = cluster.gateway(cluster.leader()).log_in_as_root()
    for suffix in range(NEW_USER_RATE * options.seconds):
        root.add_user(f"{new_user}{suffix}")
    endpoints = cluster.endpoints()
    client = {"endpoints": endpoints[:1], "source": CLIENT_ADDRESS, "seconds": options.seconds}
    commands = {"regular": logins_command(**client, user=f"{USER}:{PASSWORD}", rate=REGULAR_RATE),
                "new users": logins_command(**client, user=f"{new_user}:{PASSWORD}", names="numbered", rate=NEW_USER_RATE)}
    if names:
        commands["guessing"] = logins_command(endpoints[:targets] * (GUESSING_CONNECTIONS // targets), source=GUESSING_ADDRESS,
                                              seconds=options.seconds, user=f"{USER}:wrong", names=names, rate=options.rate)

    terms_before, cpu_before, begin = terms(cluster), cluster.use()[0], time.monotonic()
    with contextlib.ExitStack() as stack:
        running = {name: stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
                   for name, command in commands.items()}
        outputs = {name: process.communicate()[0] for name, process in running.items()}
    if any(process.returncode != 0 for process in running.values()):
        sys.exit(f"kv-logins failed in the phase '{title}'")
    cores = (cluster.use()[0] - cpu_before) / 1e6 / (time.monotonic() - begin)
    terms_after = terms(cluster)

    print(f"{title}\n  terms before {terms_before}, after {terms_after}; the members used {cores:.2f} CPU cores and up to "
          f"{cluster.memory_mib('VmHWM'):.0f} MiB each")
    succeeded = {name: show(name, output, options.seconds) for name, output in outputs.items()}
    return terms_before == terms_after and succeeded["regular"] and succeeded["new users"]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--system", default="kvstore+simple", help="PROGRAM+simple or PROGRAM+jwt (default %(default)s)")
    parser.add_argument("--rate", type=int, default=1000, help="wrong logins per second (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=15, help=f"of each of the {len(PHASES)} phases (default %(default)s)")
    parser.add_argument("--dir", default=".", help="for the members' temporary data (default: the current directory)")
    parser.set_defaults(members=3)
    options = parser.parse_args()
    if min(options.rate, options.seconds) <= 0:
        parser.error("--rate and --seconds need positive numbers")
    if not (BIN / "kv-logins").exists():
        sys.exit(f"no {BIN}/kv-logins: cmake --build --preset release --target benchmarks")
    with fresh_cluster(options.system, FIRST_PORT, options) as cluster:
        if not cluster.has_auth:
            parser.error(f"--system {options.system} has no auth: add +simple or +jwt")
        undisturbed = [run_phase(cluster, number, options) for number in range(len(PHASES))]
    return 0 if all(undisturbed) else 1


if __name__ == "__main__":
    sys.exit(main())

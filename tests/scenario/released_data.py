#!/usr/bin/env python3
"""Upgrades what a release has written: witnesses, users, hosts and backups. older_data.py covers plain kvstore members.

Only the previous release runs beside the newer programs. For an earlier one, all members stop.
The programs shards and replicated_sql must be in kvstore's directory.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl is not installed, or this clone lacks the commit.
"""
import argparse
import itertools
import os
import shutil
import signal
import sys
from collections.abc import Callable

from harness.api_client import expect_equal
from harness.backups import restore_member
from harness.cases import run
from harness.members import Cluster, etcdctl, wait_until
from harness.releases import PREVIOUS_RELEASE, released_program
from harness.traffic import Traffic

MEMBERS = range(3)
WITNESS = 2
OLDER: dict[str, str] = {}  # the paths of the release's programs
IS_PREVIOUS = True


def ask_kvstore(cluster: Cluster, member: int, words: str) -> str:
    answers = []
    wait_until(f"member {member} answers {words[:60]}",
               lambda: answers.append(etcdctl(words.split(), cluster.client(member))) or answers[-1].returncode == 0)
    return answers[-1].stdout.decode().strip()


def ask_example(cluster: Cluster, member: int, line: str) -> str:
    return cluster.ask_line(member, line, ("ok",), 10).strip()[3:]


def use_example(cluster: Cluster, name: str) -> str:
    """Makes the cluster run the release's example, and returns today's."""
    newer = os.path.join(os.path.dirname(cluster.program), name)
    options = cluster.options
    cluster.options = lambda member: {flag: value for flag, value in options(member).items() if flag != "advertise-client-urls"}
    cluster.program = OLDER[name]
    return newer


def turns(cluster: Cluster, newer: str, start_one: Callable[[int], None]) -> list[str]:
    """Returns the programs with which a case restarts its members one by one. An earlier release is upgraded here."""
    if IS_PREVIOUS:
        return [newer, cluster.program, newer]
    cluster.kill_all()
    cluster.program = newer
    for member in MEMBERS:
        start_one(member)
    return [newer]


def wipe(cluster: Cluster) -> None:
    cluster.stop()
    for member in MEMBERS:
        shutil.rmtree(cluster.data(member))


class Puts(Traffic):
    """Two clients of the user root, one in each site, which write a new key each time."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, [lambda: self._put(0), lambda: self._put(1)])
        self.numbers = itertools.count()
        self.acknowledged: list[str] = []

    def _put(self, member: int) -> None:
        while not self.is_over.is_set():
            key = f"key{next(self.numbers)}"
            if self.ask(member, ["--user=root:r", "--dial-timeout=1s", "put", key, "x" * 2000]) is not None:
                self.acknowledged.append(key)

    def await_more(self) -> None:
        goal = len(self.acknowledged) + 25
        wait_until("the clients make progress", lambda: len(self.acknowledged) >= goal)


def two_sites_with_users_are_upgraded_rolled_back_and_restored(cluster: Cluster) -> None:
    def start_site(member: int) -> None:
        cluster.start_member(member, initial_witnesses=cluster.names[WITNESS], witness=str(member == WITNESS).lower())

    newer, cluster.program = cluster.program, OLDER["kvstore"]
    cluster.flags = ["--bcrypt-cost=4", "--snapshot-count=20", "--snapshot-catchup-entries=2"]
    for member in MEMBERS:
        start_site(member)
    large, backup = "x" * 5000, f"{cluster.directory}/backup.db"
    for words in ("user add root:r", f"put large {large}", "auth enable", f"--user=root:r snapshot save {backup}"):
        ask_kvstore(cluster, 0, words)
    with Puts(cluster) as puts:
        puts.await_more()
        programs = turns(cluster, newer, start_site)
        for cluster.program, (member, survivor) in itertools.product(programs, ((0, 1), (WITNESS, 0), (1, 0))):
            wait_until("the sites are in step", lambda s=survivor: b"relies" not in etcdctl(
                ["--user=root:r", "endpoint", "status", "--cluster"], cluster.client(s)).stdout)
            cluster.kill(member)
            ask_kvstore(cluster, survivor, f"--user=root:r put without {member}")
            puts.await_more()
            start_site(member)
            for reader in (0, 1):
                found = ask_kvstore(cluster, reader, "--user=root:r get large z --print-value-only")
                expect_equal("the values", found.split(), [large, str(member)])
    for reader in (0, 1):
        keys = ask_kvstore(cluster, reader, "--user=root:r get key --prefix --keys-only").split()
        expect_equal("the lost keys", set(puts.acknowledged) - set(keys), set())
        expect_equal("the exit status without a login", etcdctl(["get", "large"], cluster.client(reader)).returncode, 1)

    wipe(cluster)
    for member in MEMBERS:
        expect_equal("the exit status of the restore", restore_member(cluster, member, newer, backup).returncode, 0)
        cluster.start_member(member)
    expect_equal("the restored value", ask_kvstore(cluster, 0, "--user=root:r get large z --print-value-only"), large)


def hosts_are_upgraded_and_rolled_back(cluster: Cluster) -> None:
    newer = use_example(cluster, "shards")
    cluster.flags = ["--groups=4", "--snapshot-count=10", "--snapshot-catchup-entries=2"]
    for member in MEMBERS:
        cluster.start_member(member)
    keys: list[str] = []

    def write(through: int) -> None:
        for _ in range(80):
            keys.append(f"key{len(keys)}")
            ask_example(cluster, through, f"put {keys[-1]} {keys[-1]}")

    write(0)
    for cluster.program in turns(cluster, newer, cluster.start_member):
        for member in MEMBERS:
            cluster.kill(member)
            write((member + 1) % 3)
            cluster.start_member(member)
            expect_equal("the values", [ask_example(cluster, member, f"get {key}") for key in keys], keys)


def sessions_and_a_backup_of_the_library_are_read(cluster: Cluster) -> None:
    newer, backup = use_example(cluster, "replicated_sql"), f"{cluster.directory}/backup"
    for member in MEMBERS:
        cluster.start_member(member, backup_file=backup)
    creation = f"write {ask_example(cluster, 0, 'session')} 1 CREATE TABLE t AS SELECT 42"
    ask_example(cluster, 0, creation)
    cluster.processes[0].send_signal(signal.SIGUSR1)
    wait_until("the backup is written", lambda: os.path.exists(backup))
    cluster.stop()
    cluster.program = newer
    for options in ({}, {"initial_backup": backup}):
        for member in MEMBERS:
            cluster.start_member(member, **options)
        ask_example(cluster, 1, creation)  # It would fail if it ran again.
        expect_equal("the row", ask_example(cluster, 2, "read SELECT * FROM t"), "42")
        wipe(cluster)


def main() -> int:
    global IS_PREVIOUS
    own = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    own.add_argument("--older", default=PREVIOUS_RELEASE, help="the commit of 0.3.0 or a later release")
    commit = own.parse_known_args()[0].older
    IS_PREVIOUS = commit == PREVIOUS_RELEASE
    OLDER.update((name, released_program(commit, name)) for name in ("kvstore", "shards", "replicated_sql"))
    return run([two_sites_with_users_are_upgraded_rolled_back_and_restored, hosts_are_upgraded_and_rolled_back,
                sessions_and_a_backup_of_the_library_are_read],
               __doc__, "released_data.data", parents=[own])


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Tests examples/sqlite: a cluster starts from an existing database, is backed up, loses all of its data, is restored on
three members, and is joined by a fourth one.

Exit status: 0 if every check passes, 1 if one fails.
"""
import argparse
import contextlib
import os
import pathlib
import re
import shutil
import signal
import sqlite3
import sys

from harness import members
from harness.seeds import RANDOM

ROWS = 400
ROW_BYTES = 50_000
FOUNDERS = range(3)
SUMMARY = "read SELECT count(*), sum(length(data)), (SELECT value FROM counter) FROM blobs"


def expect(what, found, expected):
    if found != expected:
        raise RuntimeError(f"{what}: expected {expected!r}, found {found!r}")


class Service(members.Cluster):
    """Members of the SQLite service."""

    def options(self, member):
        options = super().options(member)
        del options["advertise-client-urls"]
        if member not in FOUNDERS:
            return {name: value for name, value in options.items() if not name.startswith("initial-cluster")}
        return options

    def ask(self, member, line):
        """Sends the line until the member gives a final answer, and returns that answer."""
        return self.ask_line(member, line, ("ok", "error"))

    def expect_counter(self, value):
        """Checks the data of every running member."""
        for member, process in enumerate(self.processes):
            if process is not None:
                expect(self.names[member], self.ask(member, SUMMARY), f"ok {ROWS}|{ROWS * ROW_BYTES}|{value}")


def increment(service, member, session, sequence):
    return service.ask(member, f"write {session} {sequence} UPDATE counter SET value = value + 1 RETURNING value")


def start_from_existing_database(service):
    path = f"{service.directory}/existing.db"
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as database:
        database.executescript("PRAGMA journal_mode = WAL; CREATE TABLE blobs (data); CREATE TABLE counter AS SELECT 0 AS value")
        database.executemany("INSERT INTO blobs VALUES (?)", ((RANDOM.randbytes(ROW_BYTES),) for _ in range(ROWS)))
        refused = service.start_member(0, initial_database=path)
        expect("the exit status with a database that is in use", refused.wait(members.START_SECONDS), 1)
        expect("the error names the remedy", "VACUUM INTO" in service.log(0), True)
    original = pathlib.Path(path).read_bytes()
    for member in FOUNDERS:
        service.start_member(member, initial_database=path)
    service.expect_counter(0)
    expect("the existing database is unchanged", pathlib.Path(path).read_bytes() == original, True)


def write_and_crash(service):
    """Returns a session that has made two increments."""
    session = service.ask(0, "session").removeprefix("ok ")
    expect("a write", increment(service, 0, session, 1), "ok 1")
    expect("a write that is repeated on another member", increment(service, 1, session, 1), "ok 1")
    for member in FOUNDERS:
        service.kill(member)
    for member in FOUNDERS:
        service.start_member(member, backup_file=f"{service.directory}/backup")
    expect("a write that is repeated after a crash", increment(service, 2, session, 1), "ok 1")
    expect("the next write", increment(service, 2, session, 2), "ok 2")
    return session


def check_refused_sql(service):
    session = service.ask(0, "session").removeprefix("ok ")
    refused = ("COMMIT", "DELETE FROM raftkit_state", "PRAGMA user_version = 1", "SELECT random()", "SELECT date('now')",
               "CREATE TABLE t (a, b DEFAULT CURRENT_TIMESTAMP); INSERT INTO t (a) VALUES (1)", "no SQL")
    for sequence, sql in enumerate(refused, 1):
        expect(sql, service.ask(0, f"write {session} {sequence} UPDATE counter SET value = 99; {sql}")[:5], "error")
    expect("a read that writes", service.ask(0, "read UPDATE counter SET value = 99")[:5], "error")
    service.expect_counter(2)


def back_up_and_restore(service, session):
    backup = f"{service.directory}/backup"
    service.processes[1].send_signal(signal.SIGUSR1)
    members.wait_until("the backup is written", lambda: os.path.exists(backup))
    lost = service.ask(0, "session").removeprefix("ok ")
    expect("a write after the backup", increment(service, 0, lost, 1), "ok 3")
    for member in FOUNDERS:
        service.kill(member)
        shutil.rmtree(service.data(member))

    for member in FOUNDERS:
        service.start_member(member, initial_backup=backup)
    service.expect_counter(2)
    expect("a write that is repeated after the restore", increment(service, 0, session, 2), "ok 2")
    expect("a write after the restore", increment(service, 1, session, 3), "ok 3")


def join(service, session):
    service.names.append("fourth")
    service.processes.append(None)
    learner = service.ask(0, f"add {service.peer(3)}").removeprefix("ok ")
    process = service.start_member(3, initial_join=service.peer(0))
    expect("the promotion", service.ask(0, f"promote {learner}"), "ok")
    service.expect_counter(3)

    counters = pathlib.Path(f"/proc/{process.pid}/io")
    if counters.exists():
        copies = int(re.search(r"wchar: (\d+)", counters.read_text())[1]) / (ROWS * ROW_BYTES)
        print(f"the new member has written {copies:.2f} times the size of the data")
        expect("the new member writes the database once", copies < 1.5, True)
    members.wait_until("the received snapshot is removed", lambda: not os.listdir(f"{service.data(3)}/member/snapshots"))

    # With one founder gone, the quorum needs the new member.
    service.kill(0)
    service.kill(3)
    service.start_member(3)
    expect("a write through the new member", increment(service, 3, session, 4), "ok 4")
    service.expect_counter(4)


def damage_and_repair(service):
    """A database that SQLite rejects is replaced by that of another member."""
    service.kill(1)
    for path in pathlib.Path(service.data(1), "member/state").glob("*.db*"):
        os.truncate(path, 100)
    service.start_member(1)
    service.expect_counter(4)
    expect("the log shows the repair", "repaired" in service.log(1), True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", required=True)
    parser.add_argument("--port", type=int, required=True, help="the first of 8 ports")
    parser.add_argument("--directory", required=True, help="for data and logs; it is removed first")
    parser.add_argument("--repairs", action="store_true", help="the program repairs damage, which that of 0.3.0 does not")
    arguments = parser.parse_args()
    service = Service(arguments.program, arguments.directory, arguments.port)
    try:
        start_from_existing_database(service)
        session = write_and_crash(service)
        check_refused_sql(service)
        back_up_and_restore(service, session)
        join(service, session)
        if arguments.repairs:
            damage_and_repair(service)
    except RuntimeError as failure:
        service.show_logs()
        print(f"FAILED: {failure}")
        return 1
    finally:
        service.stop()
    shutil.rmtree(arguments.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

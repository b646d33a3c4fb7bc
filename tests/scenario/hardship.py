#!/usr/bin/env python3
"""Everything at once, and at the end all members hold the same.

Clients write, delete ranges and compact, while others hold idle connections or do not read their
answers; leaders are killed; reads of the store fail now and then; members have 256 file descriptors.
One that ends by itself must have said why, and is started again. Then their hashes are compared.

Exit status: 0 all holds, 1 not, 77 etcdctl is not installed.
"""
import argparse
import collections
import json
import os
import random
import shutil
import socket
import subprocess
import sys
import threading

from harness.cases import NOT_INSTALLED, Failed
from harness.http2_frames import GREETING, request_everything
from harness.members import NAMES, Cluster, etcdctl, wait_until
from harness.seeds import SEED
from harness.steps import hashes

KEYS = 2000
VALUE_BYTES = 4000
PUTS_PER_WRITE = 40
DELETED_KEYS = 150
IDLE_CONNECTIONS = 200
FLAGS = ["--snapshot-count=500", "--snapshot-catchup-entries=50"]
START = """#!/bin/sh
ulimit -n 256
FAILING_READS={flag} LD_PRELOAD={library} exec {program} "$@"
"""


def key(number):
    return f"k{number:05d}"


class Hardship:
    """A cluster, and threads that make its life hard until the context ends."""

    def __init__(self, cluster, library, seed):
        self.cluster = cluster
        self.random = random.Random(seed)
        self.happened = collections.Counter()
        self.failures = []
        self.is_over = threading.Event()
        self.members = threading.Lock()  # held by the one who ends or starts some
        self.programs = [self._program(member, library) for member in range(len(NAMES))]
        self.threads = [threading.Thread(target=self._repeat, args=work) for work in (
            (self.write, 0), (self.write, 0), (self.delete, 0.3), (self.compact, 2), (self.hold_connections, 5),
            (self.read_nothing, 3), (self.fail_reads, 4), (self.kill_leader, 7), (self.start_ended, 0.5))]

    def _program(self, member, library):
        path = f"{self.cluster.directory}/start-{NAMES[member]}"
        with open(path, "w", encoding="utf-8") as script:
            script.write(START.format(flag=self.flag(member), library=library, program=self.cluster.program))
        os.chmod(path, 0o700)
        return path

    def flag(self, member):
        return f"{self.cluster.directory}/{NAMES[member]}.reads-fail"

    def __enter__(self):
        for member in range(len(NAMES)):
            self.start(member)
        self.cluster.wait_until_healthy()
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        self.start_ended()

    def _repeat(self, work, pause):
        while not self.is_over.wait(pause * self.random.uniform(0.5, 1.5)):
            try:
                work()
            except (OSError, ValueError, LookupError, subprocess.TimeoutExpired):  # of a member that is not there
                self.happened["requests without an answer"] += 1
            except Exception as failure:  # pylint: disable=broad-except # whatever ends a thread fails the run
                self.failures.append(f"{work.__name__}: {failure}")
                self.is_over.set()

    def start(self, member):
        self.cluster.program = self.programs[member]
        self.cluster.start_member(member)

    def anyone(self):
        return self.cluster.client(self.random.randrange(len(NAMES)))

    def count(self, what, result):
        self.happened[what if result.returncode == 0 else what + " refused"] += 1

    def write(self):
        value = self.random.randbytes(VALUE_BYTES // 2).hex()
        keys = self.random.sample(range(KEYS), PUTS_PER_WRITE)
        puts = "".join(f"put {key(number)} {value}\n" for number in keys)
        self.count("writes", etcdctl(["txn"], self.anyone(), f"\n{puts}\n\n".encode()))

    def delete(self):
        first = self.random.randrange(KEYS)
        self.count("range deletions", etcdctl(["del", key(first), key(first + DELETED_KEYS)], self.anyone()))

    def compact(self):
        place = self.anyone()
        status = json.loads(etcdctl(["endpoint", "status", "-w", "json"], place).stdout)
        revision = status[0]["Status"]["header"]["revision"]
        self.count("compactions", etcdctl(["compaction", str(revision - self.random.randrange(100))], place))

    def hold_connections(self):
        connections = []
        place = self.anyone().split(":")
        for _ in range(IDLE_CONNECTIONS):
            connections.append(socket.create_connection(place, 1))
            connections[-1].send(GREETING)
        self.happened["idle connections"] += len(connections)
        self.is_over.wait(2)
        for connection in connections:
            connection.close()

    def read_nothing(self):
        with request_everything(self.anyone()):
            self.happened["clients that do not read"] += 1
            self.is_over.wait(2)

    def fail_reads(self):
        flag = self.flag(self.random.randrange(len(NAMES)))
        with open(flag, "w", encoding="ascii"):
            self.is_over.wait(1)
        os.unlink(flag)
        self.happened["seconds of failing reads"] += 1

    def kill_leader(self):
        status = json.loads(etcdctl(["endpoint", "status", "-w", "json"], self.anyone()).stdout)[0]["Status"]
        with self.members:
            for member, process in enumerate(self.cluster.processes):
                own = json.loads(etcdctl(["endpoint", "status", "-w", "json"], self.cluster.client(member)).stdout)
                if process.poll() is None and own[0]["Status"]["header"]["member_id"] == status["leader"]:
                    self.cluster.kill(member)
                    self.start(member)
                    self.happened["leaders killed"] += 1
                    return

    def start_ended(self):
        """As systemd would."""
        with self.members:
            for member, process in enumerate(self.cluster.processes):
                if process is None or process.poll() is None:
                    continue
                last = [line for line in self.cluster.log(member).splitlines() if " E | " in line][-1:]
                if process.returncode != 1 or not last:
                    raise Failed(f"{NAMES[member]} ended with {process.returncode} and said {last}")
                print(f"{NAMES[member]} ended: {last[0]}", flush=True)
                self.happened["members that stopped"] += 1
                self.start(member)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kvstore", required=True, help="the program")
    parser.add_argument("--library", required=True, help="libfailing_reads.so")
    parser.add_argument("--directory", default="hardship.data", help="for data and logs; removed first, and after success")
    parser.add_argument("--port", type=int, default=24300, help="the first of six on 127.0.0.1")
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--seed", type=int, default=SEED)
    options = parser.parse_args()
    if shutil.which("etcdctl") is None:
        print("SKIPPED: etcdctl is not installed (Debian package etcd-client)")
        return NOT_INSTALLED

    print(f"seed {options.seed}", flush=True)
    directory = os.path.abspath(options.directory)
    cluster = Cluster(os.path.abspath(options.kvstore), directory, options.port, FLAGS)
    try:
        with Hardship(cluster, os.path.abspath(options.library), options.seed) as hardship:
            hardship.is_over.wait(options.seconds)
        print(", ".join(f"{count} {what}" for what, count in sorted(hardship.happened.items())))
        if hardship.failures:
            raise Failed("; ".join(hardship.failures))
        wait_until("all members serve", lambda: all(cluster.is_healthy(cluster.client(i)) for i in range(len(NAMES))))
        wait_until(f"all members hold the same: {hashes(cluster)}", lambda: len(set(hashes(cluster))) == 1, 20)
        if min(hardship.happened[what] for what in ("writes", "range deletions", "compactions", "leaders killed")) == 0:
            raise Failed("the run proves too little")
    except (Failed, RuntimeError) as failure:
        print(f"FAILED: {failure}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Three members of a job queue, as an embedder of raftkit writes one, whose leader is killed under load.

Each client opens a session, enqueues its jobs in it, and sends one again under the same number until a member answers.
Workers take jobs and finish them. At the end each job was finished once, and none is left.

PROGRAM is examples/jobs, or one with its requests and options. Exit status: 0 all holds, 1 not.
"""
import argparse
import collections
import http.client
import os
import re
import shutil
import sys
import threading
import time

from harness import members
from harness.seeds import RANDOM

CLIENTS = 4
WORKERS = 2
VISIBLE_MILLISECONDS = 3000
REQUEST_SECONDS = 8


class Failed(Exception):
    """Something does not hold."""


class Jobs(members.Cluster):
    """Its clients speak HTTP."""

    def options(self, member):
        options = super().options(member)
        del options["advertise-client-urls"]
        return options

    def ask(self, member, method, path, body=None, headers=None):
        """(status, headers, body), or None without an answer."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port + 2 * member, timeout=REQUEST_SECONDS)
        try:
            connection.request(method, path, body, headers or {})
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read().decode()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def is_healthy(self, _endpoints):
        return all(self._answers_reads(member) for member in range(len(self.names)))

    def _answers_reads(self, member):
        answer = self.ask(member, "GET", "/counts")
        return answer is not None and answer[0] == 200

    def leader(self):
        for member in range(len(self.names)):
            answer = self.ask(member, "GET", "/metrics")
            if answer is not None and re.search(r"(?m)^\w+_raft_is_leader 1", answer[2]):
                return member
        return None


class Load:
    """What the clients and the workers have seen."""

    def __init__(self, cluster, seconds):
        self.cluster = cluster
        self.end = time.monotonic() + seconds
        self.lock = threading.Lock()
        self.enqueued = {}  # payload: job
        self.finished = collections.Counter()  # payloads
        self.problems = []

    def until_answered(self, method, path, body=None, headers=None):
        """Asks members by chance until one answers anything but 503."""
        deadline = self.end + members.START_SECONDS
        while time.monotonic() < deadline:
            answer = self.cluster.ask(RANDOM.randrange(len(self.cluster.names)), method, path, body, headers)
            if answer is not None and answer[0] != 503:
                return answer
            time.sleep(0.02)
        raise Failed(f"no member answers {method} {path}")

    def enqueue(self, client):
        session = self.until_answered("POST", "/sessions")[2].strip()
        number = 0
        while time.monotonic() < self.end:
            number += 1
            payload = f"job {number} of client {client}"
            status, headers, text = self.until_answered(
                "POST", "/jobs", payload, {"Session": session, "Sequence": str(number)})
            if status != 200:
                raise Failed(f"{payload} is answered {status} {text}")
            with self.lock:
                self.enqueued[payload] = headers["Job"]

    def work(self, _worker):
        while True:
            status, headers, payload = self.until_answered("POST", f"/take?visibility_ms={VISIBLE_MILLISECONDS}")
            if status == 204:  # another worker may be about to lose one
                if time.monotonic() > self.end + 1.5 * VISIBLE_MILLISECONDS / 1000:
                    return
                time.sleep(0.05)
                continue
            done = self.until_answered("POST", f"/acknowledge?job={headers['Job']}&receipt={headers['Receipt']}")
            # 410 after a request that was sent again: the first one may have finished it.
            with self.lock:
                self.finished[payload] += 1 if done[0] == 200 else 0

    def carry_out(self, task, number):
        try:
            task(number)
        except Failed as reason:
            self.problems.append(reason)


def run(cluster, seconds):
    cluster.start()
    load = Load(cluster, seconds)
    threads = [threading.Thread(target=load.carry_out, args=(load.enqueue, client)) for client in range(CLIENTS)]
    threads += [threading.Thread(target=load.carry_out, args=(load.work, worker)) for worker in range(WORKERS)]
    for thread in threads:
        thread.start()
    time.sleep(seconds / 2)
    leader = cluster.leader()
    if leader is None:
        raise Failed("no member says that it leads")
    cluster.kill(leader)
    time.sleep(seconds / 4)
    cluster.start_member(leader)
    for thread in threads:
        thread.join()
    if load.problems:
        raise load.problems[0]
    members.wait_until("all members serve again", lambda: cluster.is_healthy(None))
    check(load)


def check(load):
    print(f"{len(load.enqueued)} jobs were enqueued, and {sum(load.finished.values())} finished")
    if len(load.enqueued) < 50:
        raise Failed("too few to show anything")
    if len(set(load.enqueued.values())) < len(load.enqueued):
        raise Failed("two jobs have one number")
    twice = [payload for payload, times in load.finished.items() if times > 1]
    strangers = set(load.finished) - set(load.enqueued)
    if twice or strangers:
        raise Failed(f"finished twice: {twice[:5]}; never answered: {list(strangers)[:5]}")
    lost = set(load.enqueued) - set(load.finished)
    if lost:
        raise Failed(f"{len(lost)} jobs were enqueued and never handed out: {sorted(lost)[:5]}")
    left = load.until_answered("POST", "/take?visibility_ms=1")
    if left[0] != 204:
        raise Failed(f"a job is left: {left[2]}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--program", required=True)
    parser.add_argument("--directory", default="jobs.data", help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24400, help="the first of six on 127.0.0.1")
    parser.add_argument("--seconds", type=float, default=6, help="of load (default: 6)")
    options = parser.parse_args()
    cluster = Jobs(os.path.abspath(options.program), os.path.abspath(options.directory), options.port)
    try:
        run(cluster, options.seconds)
    except (Failed, RuntimeError) as reason:
        print(f"FAILED: {reason}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""A cluster of examples/jobs, and its clients and workers."""
import collections
import http.client
import re
import threading
import time

from harness import members
from harness.cases import Failed
from harness.seeds import RANDOM

VISIBLE_MILLISECONDS = 3000
REQUEST_SECONDS = 8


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

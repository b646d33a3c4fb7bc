"""Clients that use a cluster in the background, and remember what they were told: writes, leases and a watch."""
import base64
import http.client
import json
import random
import subprocess
import threading
from typing import Callable

from harness.members import NAMES, Cluster, environment, etcdctl

WRITERS = 3
WRITTEN = "written/"
PAUSE_SECONDS = 0.02
SHARED_KEYS = 20
HELD_TTL = 20
ABANDONED_TTL = 3
ABANDONED = "abandoned/"


def encoded(text: str) -> str:
    """As JSON answers have it."""
    return base64.b64encode(text.encode()).decode()


def random_transaction(choose: random.Random) -> str:
    """What each version must do alike, and refuse alike: some of these put a key twice, or one that is not there."""
    def key() -> str:
        return f"shared/{choose.randrange(SHARED_KEYS):02}"

    def condition() -> str:
        return choose.choice([f'version("{key()}") > "{choose.randrange(4)}"', f'create("{key()}") = "0"',
                              f'value("{key()}") < "{choose.randrange(10)}"', f'mod("{key()}") > "{choose.randrange(2000)}"'])

    def operation() -> str:
        return choose.choice([f"put {key()} {choose.randrange(10)}", f"put --ignore-lease {key()} {choose.randrange(10)}",
                              f"put --ignore-value {key()}", f"del {key()}", f"del {key()} {key()}", f"get {key()} {key()}"])

    parts = [[make() for _ in range(choose.randrange(4))] for make in (condition, operation, operation)]
    return "\n\n".join("\n".join(part) for part in parts) + "\n\n"


class Traffic:
    """Threads that run until the context ends."""

    def __init__(self, cluster: Cluster, jobs: list[Callable[[], None]]) -> None:
        self.cluster = cluster
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=job) for job in jobs]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def ask(self, member: int, arguments: list[str], stdin: str = "") -> str | None:
        """What etcdctl prints; None if it fails."""
        try:
            result = etcdctl(arguments, self.cluster.client(member % len(NAMES)), stdin.encode())
        except subprocess.TimeoutExpired:
            return None
        return result.stdout.decode() if result.returncode == 0 else None


class Writers(Traffic):
    """Some put one key after another, each again until that is acknowledged; one sends random transactions."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, [*(lambda writer=writer: self._write(writer) for writer in range(WRITERS)), self._transact])
        self.acknowledged: dict[str, str] = {}
        self.refused = 0
        self.transactions = 0

    def _write(self, writer: int) -> None:
        member = writer
        number = 0
        while not self.is_over.wait(PAUSE_SECONDS):
            key, value = f"{WRITTEN}{writer}/{number:06}", f"{writer}.{number}"
            if self.ask(member, ["put", key, value]) is not None:
                self.acknowledged[key] = value
                number += 1
            else:
                self.refused += 1
                member += 1

    def _transact(self) -> None:
        choose = random.Random(1)
        while not self.is_over.wait(PAUSE_SECONDS):
            self.transactions += self.ask(choose.randrange(len(NAMES)), ["txn"], random_transaction(choose)) is not None


class Services(Traffic):
    """One service keeps its key `held` by renewing a lease with etcd's client. Others register below ABANDONED and die."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, [self._hold, self._abandon])
        self.is_holding = threading.Event()
        self.has_lost_its_lease = False
        self.abandoned = 0

    def _register(self, member: int, key: str, ttl: int) -> str | None:
        granted = self.ask(member, ["lease", "grant", str(ttl)])
        lease = granted and granted.split()[1]
        return lease if lease and self.ask(member + 1, ["put", key, "up", f"--lease={lease}"]) else None

    def _hold(self) -> None:
        while not (lease := self._register(0, "held", HELD_TTL)):
            if self.is_over.wait(PAUSE_SECONDS):
                return
        with subprocess.Popen(["etcdctl", f"--endpoints={self.cluster.all_clients()}", "lease", "keep-alive", lease],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=environment()) as keeper:
            self.is_holding.set()
            self.is_over.wait()
            self.has_lost_its_lease = keeper.poll() is not None
            keeper.kill()

    def _abandon(self) -> None:
        member = 0
        while not self.is_over.wait(10 * PAUSE_SECONDS):
            member += 1
            self.abandoned += self._register(member, f"{ABANDONED}{member}", ABANDONED_TTL) is not None


class Watcher(Traffic):
    """Watches all keys, and goes on at the next member when its stream ends."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, [self._watch])
        self.revision = 1  # it has seen all up to this one
        self.keys: dict[str, str] = {}  # what the events add up to, encoded
        self.faults: list[str] = []

    def _watch(self) -> None:
        member = 0
        while not self.faults and not self.is_over.wait(PAUSE_SECONDS):
            member += 1
            connection = http.client.HTTPConnection(self.cluster.client(member % len(NAMES)), timeout=2)
            request = {"key": encoded("\0"), "range_end": encoded("\0"), "start_revision": self.revision + 1}
            try:
                connection.request("POST", "/v3/watch", json.dumps({"create_request": request}))
                for line in connection.getresponse():
                    self._take(json.loads(line).get("result", {}))
                    if self.is_over.is_set():
                        break
            except (OSError, ValueError, http.client.HTTPException):
                pass  # its member has stopped, perhaps within a line
            finally:
                connection.close()

    def _take(self, response: dict) -> None:
        if response.get("canceled"):
            self.faults.append(f"the watch was cancelled after revision {self.revision}: {response}")
        newest = self.revision
        for event in response.get("events", []):
            revision = int(event["kv"]["mod_revision"])
            if revision <= self.revision or revision not in (newest, newest + 1):
                self.faults.append(f"revision {revision} came after {newest}")
            newest = revision
            if event.get("type") == "DELETE":
                self.keys.pop(event["kv"]["key"], None)
            else:
                self.keys[event["kv"]["key"]] = event["kv"].get("value", "")
        self.revision = newest

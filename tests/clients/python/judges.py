"""Uses a member through etcd3gw, which takes each HTTP chunk of a watch for one message. Usage: judges.py PORT JUDGE"""
import base64
import json
import queue
import sys

from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

SECONDS = 30
WATCHERS: list[Watcher] = []  # Their threads would keep the process alive.


def watch(client: Etcd3Client, prefix: str, **options: object) -> queue.SimpleQueue:
    """Returns the events below `prefix` from now on."""
    events: queue.SimpleQueue = queue.SimpleQueue()
    first = int(client.status()["header"]["revision"]) + 1
    WATCHERS.append(Watcher(client, f"{prefix}/", events.put, range_end=f"{prefix}0", start_revision=first, **options))
    return events


def values(client: Etcd3Client) -> None:
    assert client.create("values/a", "1") and not client.create("values/a", "2")
    assert client.replace("values/a", "1", "3") and client.get("values/a") == [b"3"]
    for number in range(20):
        client.put(f"values/large{number}", "v" * 300_000)
    assert [len(value) for value, _ in client.get_prefix("values/", sort_order="descend")] == [300_000] * 20 + [1]
    assert client.delete_prefix("values/") and not client.get("values/a")


def lease(client: Etcd3Client) -> None:
    granted = client.lease(60)
    client.put("lease/a", "1", lease=granted)
    assert granted.refresh() == 60 and granted.keys() == [b"lease/a"]
    assert granted.revoke() and not client.get("lease/a")


def lock(client: Etcd3Client) -> None:
    first, second = client.lock("one"), client.lock("one")
    assert first.acquire() and not second.acquire()
    assert first.release() and second.acquire()


def large_events(client: Etcd3Client) -> None:
    events = watch(client, "events")
    for size in (1_000, 40_000, 1_000_000, 1):
        client.put("events/a", "v" * size)
        assert events.get(timeout=SECONDS)["kv"]["value"] == b"v" * size, size


def watchers_of_one_stream(client: Etcd3Client) -> None:
    """etcd3gw has one watcher on each stream, so this reads the chunks of two as it would."""
    create = json.dumps({"create_request": {"key": base64.b64encode(b"shared").decode()}})
    with client.session.post(client.get_url("/watch"), data=create * 2, stream=True, timeout=SECONDS) as response:
        messages = (json.loads(chunk)["result"] for chunk in response.iter_content(chunk_size=None))
        assert next(messages)["created"] and next(messages)["created"]
        for size in (1_000, 5_000, 100_000):
            client.put("shared", "v" * size)
            assert {next(messages).get("watch_id") for _ in range(2)} == {None, "1"}


def large_revision(client: Etcd3Client) -> None:
    keys = 30
    for number in range(keys):
        client.put(f"revision/{number}", "v" * 1_000_000)
    events = watch(client, "revision", prev_kv=True)
    client.delete_prefix("revision/")
    client.put("revision/last", "v")
    assert all(len(events.get(timeout=SECONDS)["prev_kv"]["value"]) > 1_000_000 for _ in range(keys))
    assert events.get(timeout=SECONDS)["kv"]["key"] == b"revision/last"


if __name__ == "__main__":
    try:
        globals()[sys.argv[2]](Etcd3Client("127.0.0.1", int(sys.argv[1]), api_path="/v3/", timeout=SECONDS))
    finally:
        for watcher in WATCHERS:
            watcher.stop()

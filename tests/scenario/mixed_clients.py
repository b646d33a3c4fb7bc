#!/usr/bin/env python3
"""Generated clients of all kinds and speeds get the same answers from a member with a memory limit as from one without."""
import argparse
import base64
import contextlib
import dataclasses
import hashlib
import pathlib
import random
import shutil
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from harness.api_client import expect_equal, prefix
from harness.bad_days import MIB, Member, start, with_members
from harness.calls import Message
from harness.cases import Failed, run
from harness.members import Cluster
from harness.paced_clients import Link, over_grpc, over_json, over_websocket
from harness.seeds import SEED

LIMIT_MIB = 128
CLIENTS = 120
LAST_KEY = b"/hot/~"  # Its event ends each watch.
PARSER = argparse.ArgumentParser(add_help=False)
PARSER.add_argument("--stall-seconds", type=float, default=0,
                    help="the stalled clients wait this much longer; above 30, the member replaces the views of their responses")
STALL_SECONDS = PARSER.parse_known_args()[0].stall_seconds


@dataclasses.dataclass(frozen=True)
class Client:
    path: str
    request: Message = dataclasses.field(repr=False)
    transport: Callable[[Link, str, Message], Iterator[Message]]
    pace: str


def put_all(member: Member, name: bytes, count: int, size: int) -> None:
    generator = random.Random(name)
    step = max(1, min(100, MIB // size))
    for first in range(0, count, step):
        member.must("kv/txn", success=[{"request_put": {"key": name + b"%06d" % number, "value": generator.randbytes(size)}}
                                       for number in range(first, min(count, first + step))])


def prepare_client(member: Member, generator: random.Random, number: int) -> Client:
    """Stores the keys that only this client changes."""
    own = b"/own/%d/" % number
    keys = prefix(generator.choice([b"/small/", b"/large/", b"/medium/", b"/small/0000"]))
    path, request = generator.choice([
        ("kv/range", keys),
        ("kv/range", {**keys, "sort_order": 2, "limit": generator.choice([0, 10, 9000])}),
        ("kv/range", {"key": b"/large/000001"}),
        ("kv/rangestream", keys),
        ("kv/txn", {"success": [{"request_range": keys}, {"request_range": prefix(b"/medium/")}]}),
        ("kv/put", {"key": own + b"000000", "value": generator.randbytes(MIB), "prev_kv": True}),
        ("kv/deleterange", {**prefix(own), "prev_kv": True}),
        *2 * [("watch", {"create_request": {**prefix(b"/hot/"), "start_revision": 1, "prev_kv": generator.random() < 0.5,
                                            "fragment": generator.random() < 0.5}})],
    ])
    if path in ("kv/put", "kv/deleterange"):
        put_all(member, own, 1 if path == "kv/put" else 8, 600_000)
    transport = over_grpc if path == "kv/rangestream" else generator.choice([over_grpc, over_grpc, over_json, over_websocket])
    return Client(path, request, transport, generator.choice(["fast", "slow", "stalled"]))


def versions_in(value: object) -> Iterator[Message]:
    if isinstance(value, dict) and "key" in value:
        yield value
    elif isinstance(value, (dict, list)):
        for each in value.values() if isinstance(value, dict) else value:
            yield from versions_in(each)


def digest_of_answers(client: Client, link: Link) -> tuple[int, str]:
    """The digest leaves out revisions and the borders between messages, which depend on the timing."""
    digest, count = hashlib.sha256(), 0
    with contextlib.closing(link):
        for message in client.transport(link, client.path, client.request):
            for version in versions_in(message):
                digest.update(f"{version['key']}={version.get('value', '')};".encode())
                count += 1
                if base64.b64decode(version["key"]) == LAST_KEY:
                    return count, digest.hexdigest()
    return count, digest.hexdigest()


def write_events(member: Member) -> None:
    put_all(member, b"/hot/large/", 6, 700_000)
    put_all(member, b"/hot/small/", 3000, 100)
    put_all(member, b"/hot/large/", 3, MIB)
    member.must("kv/deleterange", **prefix(b"/hot/"))
    member.must("kv/put", key=LAST_KEY)


def serve_clients(cluster: Cluster, limit_bytes: int) -> tuple[list[Client], list[tuple[int, str]], int]:
    """Returns the clients, their digests, and the member's peak in MiB. Only under a limit do the clients keep their pace."""
    member = start(cluster, f"--memory-limit-bytes={limit_bytes}", "--grpc-keepalive-interval=0")
    for name, count, size in (b"/small/", 15_000, 300), (b"/medium/", 300, 10_000), (b"/large/", 12, MIB):
        put_all(member, name, count, size)
    generator = random.Random(SEED)
    clients = [prepare_client(member, generator, number) for number in range(CLIENTS)]
    at_once, others_are_done = threading.Event(), threading.Event()
    at_once.set()

    def serve(client: Client) -> tuple[int, str]:
        pace = client.pace if limit_bytes > 0 else "fast"
        link = Link(cluster.client(0), 4 * MIB if pace == "slow" else 0, others_are_done if pace == "stalled" else at_once)
        return digest_of_answers(client, link)

    with ThreadPoolExecutor(CLIENTS) as pool:
        try:
            # The stalled clients come first, and take all the memory that they can get.
            answers = {number: pool.submit(serve, client) for number, client in enumerate(clients) if client.pace == "stalled"}
            time.sleep(0.5)
            reading = {number: pool.submit(serve, client) for number, client in enumerate(clients) if client.pace != "stalled"}
            write_events(member)
            for answer in reading.values():
                answer.result()
            time.sleep(STALL_SECONDS if limit_bytes > 0 else 0)
        finally:
            others_are_done.set()
        digests = [(answers | reading)[number].result() for number in range(CLIENTS)]
    expect_equal("the refusals", member.metric("kvstore_memory_refusals_total"), 0)
    status = pathlib.Path(f"/proc/{cluster.processes[0].pid}/status").read_text(encoding="ascii")
    cluster.stop()
    shutil.rmtree(cluster.data(0))
    cluster.flags.clear()
    return clients, digests, int(status.split("VmHWM:")[1].split()[0]) >> 10


def clients_of_all_kinds_and_speeds(cluster: Cluster) -> None:
    clients, expected, _ = serve_clients(cluster, -1)
    _, digests, peak_mib = serve_clients(cluster, LIMIT_MIB * MIB)
    print(f"seed {SEED}: {sum(count for count, _ in digests)} keys, and a peak of {peak_mib} MiB")
    for client, found, wanted in zip(clients, digests, expected):
        expect_equal(client, found, wanted)
        if found[0] == 0:
            raise Failed(f"{client} has got no key")
    if peak_mib >= LIMIT_MIB:
        raise Failed(f"the member has taken {peak_mib} MiB")


if __name__ == "__main__":
    sys.exit(run(with_members(1)(clients_of_all_kinds_and_speeds), __doc__, "mixed_clients.data", parents=[PARSER]))

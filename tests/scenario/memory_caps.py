#!/usr/bin/env python3
"""Sends a member far more than its container can hold, in each way that it takes requests. It needs root and cgroups v1."""
import contextlib
import functools
import gzip
import os
import pathlib
import re
import resource
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from harness.api_client import expect_equal
from harness.bad_days import MIB, Member, exit_status, start, with_members
from harness.cases import Skipped, expect, run
from harness.http2_frames import END_HEADERS, GREETING, HEADERS, RST_STREAM, frame, grpc_headers
from harness.http_calls import fetch
from harness.members import Cluster, wait_until

CAP_MIB = 128  # that of the witness's unit
DATA, END_STREAM = 0, 1
UPGRADE = b"Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"


@contextlib.contextmanager
def container(cluster: Cluster, controller: str, file: str, limit: int) -> Iterator[pathlib.Path]:
    """Member 0 starts in a cgroup below that of this process. Yields the file of the limit."""
    own = re.search(rf"^\d+:{controller}:(.*)$", pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8"), re.MULTILINE)
    if not own:
        raise Skipped(f"there is no cgroup v1 for {controller}")
    group = pathlib.Path(f"/sys/fs/cgroup/{controller}{own[1]}", f"kvstore-{os.getpid()}-{cluster.port}")
    try:
        group.mkdir()
    except OSError as error:
        raise Skipped(f"cannot make a cgroup: {error}") from error
    try:
        (group / file).write_text(str(limit))
        enter = ["sh", "-c", f'echo $$ >{group}/cgroup.procs && exec "$@"', "sh"]
        cluster.command = lambda member: [*(enter if member == 0 else []), cluster.program]
        yield group / file
    finally:
        cluster.stop()
        group.rmdir()


@functools.cache
def calls(path: bytes, *, is_cancelled: bool = False) -> bytes:
    """30 calls, each with a field of 1 MiB that gzip makes tiny."""
    message = gzip.compress(b"\x0a\x80\x80\x40" + b"k" * MIB)
    head = grpc_headers(path) + b"\x00\x0dgrpc-encoding\x04gzip"
    return GREETING + b"".join(frame(HEADERS, END_HEADERS, stream, head)
                               + frame(DATA, END_STREAM, stream, b"\1" + len(message).to_bytes(4, "big") + message)
                               + (frame(RST_STREAM, 0, stream, bytes([0, 0, 0, 8])) if is_cancelled else b"")
                               for stream in range(1, 61, 2))


def unfinished(head: bytes) -> bytes:
    return GREETING + b"".join(frame(HEADERS, END_HEADERS, stream, head) + frame(DATA, 0, stream, b"\0\0\1\0\0" + bytes(16000)) * 4
                               for stream in range(1, 401, 2))


# By name: the number of connections, and the pieces that each of them sends. Each load would hold more than the cap.
LOADS = {
    "compressed puts": (8, [calls(b"/etcdserverpb.KV/Put")]),
    "cancelled reads": (200, [calls(b"/etcdserverpb.KV/Range", is_cancelled=True)]),
    "streamed reads": (8, [calls(b"/etcdserverpb.KV/RangeStream")]),
    "messages of streams": (8, [calls(b"/etcdserverpb.Watch/Watch")]),
    "unfinished calls": (15, [unfinished(grpc_headers(b"/etcdserverpb.KV/Put"))]),
    "unfinished JSON over HTTP/2": (15, [unfinished(b"\x83\x86\x04\x0a/v3/kv/put\x01\x01a")]),
    "header fields in pieces": (10, [b"GET /version HTTP/1.1\r\nHost: x\r\na", *[b":\r\na" * 500] * 500]),
    "unfinished HTTP/2 headers": (700, [GREETING + frame(HEADERS, 0, 1, grpc_headers(b"/") + b"\x00\x01a\x00" * 1900)]),
    "unfinished bodies": (100, [b"POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 2000001\r\n\r\n", bytes(2000000)]),
    "waiting bodies": (150, [b'POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 1600010\r\n\r\n{"key":"', b"a" * 1600000, b'"}']),
    "unfinished WebSocket messages": (100, [b"GET /v3/watch HTTP/1.1\r\nHost: x\r\n" + UPGRADE + b"\r\n",
                                            b"\x82\xff" + (2000001).to_bytes(8, "big") + bytes(2000004)]),
}


def unread_bytes(port: int) -> int:
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()]
    return sum(int(row[4].split(":")[1], 16) for row in rows if row[1].endswith(f":{port:04X}") and row[3] == "01")


def send_what_fits(client: socket.socket, piece: bytes) -> None:
    """A member stops reading a request that waits for memory."""
    client.settimeout(0.05)
    with contextlib.suppress(TimeoutError):
        client.sendall(piece)
        if UPGRADE in piece:
            client.settimeout(30)
            client.recv(1024)


def has_stopped_reading(port: int) -> bool:
    before = unread_bytes(port)
    time.sleep(0.2)
    return unread_bytes(port) == before


def survives(cluster: Cluster, port: int, check=lambda: None) -> None:
    for name, (count, pieces) in LOADS.items():
        with contextlib.ExitStack() as connections:
            for _ in range(count):
                with contextlib.suppress(ConnectionError):
                    client = connections.enter_context(socket.create_connection((cluster.host, port), 30))
                    for piece in pieces:
                        send_what_fits(client, piece)
            wait_until(f"the member has read the {name}", lambda: has_stopped_reading(port), 120)
            # On a busy machine, the requests that the member has read may take longer than one probe waits.
            wait_until(f"/livez answers beside {name}", lambda: Member(cluster).page("/livez")[0] == 200, 120)
            check()


def capped(cluster: Cluster):
    return container(cluster, "memory", "memory.limit_in_bytes", CAP_MIB * MIB)


def strangers_without_a_quorum(cluster: Cluster) -> None:
    with capped(cluster):
        start(cluster).enable_auth()
        cluster.kill(1)
        survives(cluster, cluster.port)


def clients_without_a_quorum(cluster: Cluster) -> None:
    with capped(cluster):
        start(cluster)
        cluster.kill(1)
        survives(cluster, cluster.port)


def users_are_served_beside_strangers_on_every_port(cluster: Cluster) -> None:
    with capped(cluster):
        member = start(cluster, f"--listen-metrics-urls=http://{cluster.host}:{cluster.port + 2}")
        member.enable_auth()
        for port in range(cluster.port, cluster.port + 3):
            survives(cluster, port, lambda: member.login().must("kv/range", key=bytes(MIB)))


def witness(cluster: Cluster) -> None:
    with capped(cluster):
        cluster.flags.append(f"--initial-witnesses={cluster.names[0]}")
        for member in range(3):
            cluster.start_member(member, witness=str(member == 0).lower())
        Member(cluster).wait_for_page("/readyz", 200)
        survives(cluster, cluster.port)


def range_stream_of_more_than_the_memory(cluster: Cluster) -> None:
    with capped(cluster):
        member = start(cluster)
        for number in range(CAP_MIB + 30):
            member.must("kv/put", key=b"%d" % number, value=bytes(MIB))
        done = subprocess.run(["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", "-H", "content-type: application/grpc", "-D", "-",
                               "--data-binary", "@-", "-o", os.devnull, "-w", "%{size_download}", "--limit-rate", "80M",
                               f"{cluster.client_url(0)}/etcdserverpb.KV/RangeStream"],
                              input=b"\0\0\0\0\6\x0a\1\0\x12\1\0", capture_output=True, check=False)
        expect(done.stdout.decode(), "grpc-status: 0")
        expect_equal("the MiB that arrived", int(done.stdout.split()[-1]) // MIB, CAP_MIB + 30)


def lists_and_deletions_of_more_than_the_memory(cluster: Cluster) -> None:
    def ask(*words: str) -> str:
        return subprocess.run(["etcdctl", f"--endpoints={cluster.client(0)}", "--command-timeout=120s", *words, "--prefix"],
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False).stderr

    with capped(cluster), ThreadPoolExecutor(10) as pool:
        member = start(cluster)
        for number in range(120):
            member.must("kv/put", key=b"/%d/%d/%d" % (number % 4, number % 16, number), value=bytes(MIB))
        expect_equal("the errors of ten lists of 30 MiB", set(pool.map(lambda part: ask("get", f"/{part % 4}/"), range(10))), {""})
        expect_equal("the errors of a list of all", ask("get", "/") + ask("get", "--order=DESCEND", "/"), "")
        expect_equal("the keys of a list in JSON", len(member.values()), 120)
        with member.watch(key=b"/", range_end=b"0", prev_kv=True) as lines:
            expect_equal("the error of a deletion of all", ask("del", "--prev-kv", "/"), "")
            expect_equal("the previous values in its events", next(lines).count(b"prev_kv"), 120)


def clients_beyond_the_limit_wait(cluster: Cluster) -> None:
    with capped(cluster), contextlib.ExitStack() as connections:
        member = start(cluster, f"--listen-metrics-urls=http://{cluster.host}:{cluster.port + 2}")
        clients = [connections.enter_context(socket.create_connection((cluster.host, cluster.port), 30)) for _ in range(800)]
        clients[-1].sendall(b"GET /version HTTP/1.1\r\nHost: x\r\n\r\n")
        member.wait_for_log("the memory for connections is used up")
        expect_equal("a probe meanwhile", fetch(f"http://{cluster.host}:{cluster.port + 2}/livez")[0], 200)
        for client in clients[:100]:
            client.close()
        expect(clients[-1].recv(1024).decode(), "200 OK")


def too_few_tasks(cluster: Cluster) -> None:
    """Each thread in turn is the one that cannot start."""
    with container(cluster, "pids", "pids.max", 1) as limit:
        for tasks in range(1, 101):
            limit.write_text(str(tasks))
            pathlib.Path(f"{cluster.data(0)}.log").unlink(missing_ok=True)
            process = cluster.start_member(0)
            wait_until("the member serves or exits", lambda: process.poll() is not None or Member(cluster).post("kv/put", key=b"a")[0] == 200)
            if process.poll() is None:
                break
            expect_equal(f"the exit status with {tasks} tasks", exit_status(cluster, 0), 1)
            expect(cluster.log(0), "thread")
        Member(cluster).must("kv/range", key=b"a")


CASES = [
    *with_members(2)(strangers_without_a_quorum, clients_without_a_quorum),
    *with_members(1)(users_are_served_beside_strangers_on_every_port, range_stream_of_more_than_the_memory,
                     lists_and_deletions_of_more_than_the_memory, clients_beyond_the_limit_wait, too_few_tasks),
    witness,
]

if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    sys.exit(run(CASES, __doc__, "memory_caps.data"))

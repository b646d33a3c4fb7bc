#!/usr/bin/env python3
"""Checks that a member closes connections whose requests never finish. It waits for the default timeouts of a minute.

Exit status: 0 the case passes, 1 it fails, 77 etcdctl or go-calls is missing.
"""
import contextlib
import socket
import sys
import time

from harness.api_client import expect_equal
from harness.auth_cluster import run_with_auth
from harness.http2_frames import GREETING, HEADERS, frame, grpc_headers, is_closed_within

LIMIT_SECONDS = 100
LOGIN = b"POST /v3/auth/authenticate HTTP/1.1\r\nHost: 127.0.0.1\r\n"
BEGINNINGS = {
    "nothing": b"",
    "half an HTTP/1.1 header": LOGIN,
    "half an HTTP/1.1 body": LOGIN + b"Content-Length: 100\r\n\r\n{",
    "half the HTTP/2 preface": GREETING[:10],
    "half an HTTP/2 header block": GREETING + frame(HEADERS, 0, 1, grpc_headers(b"/etcdserverpb.Auth/Authenticate"))}


def unfinished_headers_time_out_on_every_listener(auth):
    # GHSA-6vch-q96h-7gc3, CVE-2023-45288
    port = auth.cluster.port
    auth.start_alone(f"--listen-metrics-urls=http://127.0.0.1:{port + 2}")
    with contextlib.ExitStack() as stack:
        connections = {(listener, name): stack.enter_context(socket.create_connection(("127.0.0.1", port + offset)))
                       for offset, listener in enumerate(("client", "peer", "metrics")) for name in BEGINNINGS}
        for (_, name), connection in connections.items():
            connection.sendall(BEGINNINGS[name])
        auth.login("root")
        deadline = time.monotonic() + LIMIT_SECONDS
        expect_equal("the connections that are still open",
                     [name for name, connection in connections.items() if not is_closed_within(connection, deadline)], [])


if __name__ == "__main__":
    sys.exit(run_with_auth([unfinished_headers_time_out_on_every_listener], __doc__, "auth_guards_stalls.data"))

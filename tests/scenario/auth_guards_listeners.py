#!/usr/bin/env python3
"""Checks what stands before authentication: TLS on every listener, the rules for browsers, the limits on unfinished
requests, and the modes of the data directories.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl or go-calls is missing.
"""
import contextlib
import json
import os
import pathlib
import socket
import ssl
import stat
import subprocess
import sys
import tempfile
import time

from harness.api_client import NO_IDENTITY, OK, PATHS, PATIENCE_SECONDS, UNAVAILABLE, expect_equal
from harness.auth_cluster import password_of, run_with_auth
from harness.cases import Failed, expect
from harness.http2_frames import CONTINUATION, END_HEADERS, GREETING, HEADERS, RST_STREAM, frame, grpc_headers, is_closed_within
from harness.members import environment
from harness.traffic import encoded

MIB = 1 << 20
RESETS_AT_ONCE, RESETS_PER_SECOND = 100_000, 10_000  # what a member allows on one connection


def curl(url, *options):
    """Returns the HTTP status, the HTTP version, and what curl says about a failure."""
    done = subprocess.run(["curl", "--silent", "--show-error", "--noproxy", "*", "--max-time", str(PATIENCE_SECONDS), "--output",
                           os.devnull, "--write-out", "%{http_code} %{http_version}", *options, url],
                          capture_output=True, text=True, env=environment(), check=False)
    return *done.stdout.split(), done.stderr


def revoked_certificate_and_weak_cipher_are_refused_on_every_listener(auth):
    # GHSA-3wh4-j44w-pg92, GHSA-5x4g-q5rc-36jp
    auth.use_tls("revoked")
    crl = auth.authority.revoke("revoked")
    cluster = auth.cluster
    valid, revoked = auth.authority.path("root"), auth.authority.path("revoked")
    with tempfile.TemporaryDirectory() as sockets:  # The path of a socket must be short.
        metrics, http_only = (f"https://127.0.0.1:{cluster.port + offset}" for offset in (2, 3))
        cluster.flags += [f"--client-crl-file={crl}", f"--peer-crl-file={crl}", "--client-cert-auth", "--peer-client-cert-auth",
                          f"--listen-client-urls={cluster.client_url(0)},unixs://{sockets}/client",
                          f"--listen-metrics-urls={metrics},unixs://{sockets}/metrics"]
        auth.start_alone()
        check_grpc(auth, f"{sockets}/client", valid, revoked)
        check_http(auth, valid, revoked, f"{cluster.peer(0)}/members", f"{cluster.client_url(0)}/version", f"{metrics}/metrics",
                   f"{sockets}/client", f"{sockets}/metrics")

        cluster.terminate(0)  # With this option, gRPC and HTTP have separate listeners.
        cluster.start_member(0, listen_client_http_urls=f"{http_only},unixs://{sockets}/http")
        auth.wait_until_serving(0)
        check_grpc(auth, f"{sockets}/client", valid, revoked)
        check_http(auth, valid, revoked, f"{http_only}/version", f"{sockets}/http")
        cluster.stop()


def check_grpc(auth, socket_path, valid, revoked):
    for client in (auth.client(0), auth.client(0).but(endpoint=socket_path)):
        client.but(certificate=valid).must("UserList")
        for method in ("AuthStatus", "HealthCheck"):
            expect_equal(f"{method} at {client.endpoint} with a revoked certificate",
                         client.but(certificate=revoked).verdict(method).code, UNAVAILABLE)


def check_http(auth, valid, revoked, *places):
    """Each place is a URL or the path of a Unix domain socket."""
    for place in places:
        target = ("https://127.0.0.1/livez", "--unix-socket", place) if place.startswith("/") else (place,)

        def ask(certificate, *options):
            return curl(*target, "--cacert", auth.authority.path("ca.pem"), "--cert", f"{certificate}.pem",
                        "--key", f"{certificate}.key", *options)

        for protocol in ("--http1.1", "--http2"):
            for version in (("--tlsv1.3",), ("--tls-max", "1.2")):
                expect_equal(f"{place} with {protocol} {version}", ask(valid, protocol, *version)[0], "200")
                expect_equal(f"{place} with {protocol} {version} and a revoked certificate", ask(revoked, protocol, *version)[0], "000")
        expect(ask(revoked, "--tls-max", "1.2")[2], "revoked")
        expect(ask(valid, "--tls-max", "1.2", "--ciphers", "ALL:!AESGCM:!CHACHA20:@SECLEVEL=0")[2], "handshake failure")


def range_by_websocket(client, *fields):
    """Returns the response of a Range call on a WebSocket whose upgrade request has the header `fields`."""
    head = ["GET /v3/kv/range HTTP/1.1", f"Host: {client.endpoint}", "Connection: Upgrade", "Upgrade: websocket",
            "Sec-WebSocket-Version: 13", f"Sec-WebSocket-Key: {encoded('sixteen bytes...')}", *fields]
    request = json.dumps({"key": encoded("key")}).encode()
    with socket.create_connection(client.endpoint.split(":"), PATIENCE_SECONDS) as connection, connection.makefile("rb") as reply:
        connection.sendall("\r\n".join([*head, "", ""]).encode())
        expect(reply.readline().decode(), " 101 ")
        while reply.readline().strip():
            pass
        connection.sendall(bytes([0x81, 0x80 | len(request), 0, 0, 0, 0]) + request)  # a text frame with a mask of zeros
        length = reply.read(2)[1]
        return json.loads(reply.read(length if length < 126 else int.from_bytes(reply.read(2), "big")))


def nothing_that_a_browser_adds_by_itself_is_an_identity(auth):
    # CVE-2018-1098. auth_guards.py has the case for certificates.
    auth.start()
    token = auth.root_token
    cookie = f"token={token}; authorization={token}"
    for client in auth.clients():
        client.but(headers=(("cookie", cookie),)).expect(NO_IDENTITY, "UserAdd", name="new", password="word")
        basic = client.but(headers=(("authorization", f"Basic {encoded('root:' + password_of('root'))}"),))
        expect_equal(f"HTTP basic authentication succeeds {client}", basic.verdict("UserList") == OK, False)
        if client.protocol == "JSON":
            for version in ("--http1.1", "--http2-prior-knowledge"):
                url = f"http://{client.endpoint}/v3/auth/user/list"
                expect_equal(f"a cookie with {version}", curl(url, version, "--data", "{}", "--cookie", cookie)[0], "400")
                expect_equal(f"a token with {version}", curl(url, version, "--data", "{}", "-H", f"Authorization: {token}")[0], "200")
            expect_equal("a cookie on a WebSocket", range_by_websocket(client, f"Cookie: {cookie}").get("message"), NO_IDENTITY.text)
            for field in (f"Authorization: {token}", f"Sec-WebSocket-Protocol: Bearer, {token}"):
                expect_equal(f"the response to {field.partition(':')[0]}", list(range_by_websocket(client, field)), ["header"])


def host_whitelist_covers_every_path_of_the_gateway(auth):
    # CVE-2018-1099
    auth.start_alone("--host-whitelist=127.0.0.1")
    client = auth.root.but(protocol="JSON", headers=(("Host", "rebound.example"),))
    for method in PATHS:
        ending = client.call(method).ending
        expect_equal(f"the HTTP status of {method} for another host", ending and ending.http, 421)
    login = json.dumps({"name": "root", "password": password_of("root")})
    for path in ("/v3/auth/authenticate", "/v3beta/auth/authenticate"):
        for version in ("--http1.1", "--http2-prior-knowledge"):
            for host, wanted in (("127.0.0.1", "200"), ("rebound.example", "421")):
                found = curl(auth.cluster.client_url(0) + path, version, "--data", login, "-H", f"Host: {host}")[0]
                expect_equal(f"{path} with {version} for {host}", found, wanted)


def client_hello():
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), output, server_hostname="127.0.0.1").do_handshake()
    return output.read()


def unfinished_tls_handshakes_time_out_on_every_listener(auth):
    # GHSA-6vch-q96h-7gc3. auth_guards_stalls.py has the unfinished headers, which get a minute.
    auth.use_tls()
    port = auth.cluster.port
    auth.cluster.flags += [f"--listen-metrics-urls=https://127.0.0.1:{port + 2}",
                           f"--listen-client-http-urls=https://127.0.0.1:{port + 3}"]
    auth.cluster.start_member(0, initial_cluster=f"alpha={auth.cluster.peer(0)}")
    auth.wait_until_serving(0)
    hello = client_hello()
    with contextlib.ExitStack() as stack:
        connections = {(offset, length): stack.enter_context(socket.create_connection(("127.0.0.1", port + offset)))
                       for offset in range(4) for length in (0, 1, len(hello) // 2, len(hello))}
        for (_, length), connection in connections.items():
            connection.sendall(hello[:length])
        auth.client(0).must("Put", key=b"key")
        deadline = time.monotonic() + PATIENCE_SECONDS
        expect_equal("the listeners and lengths of the handshakes that are still open",
                     [name for name, connection in connections.items() if not is_closed_within(connection, deadline)], [])


def send_until_closed(auth, pieces):
    """Sends HTTP/2 frames without reading. Returns whether the member closed the connection before the last piece."""
    with socket.create_connection(auth.root.endpoint.split(":"), PATIENCE_SECONDS) as connection:
        try:
            connection.sendall(GREETING)
            for piece in pieces:
                connection.sendall(piece)
        except ConnectionError:
            return True
        except TimeoutError:
            raise Failed("the member neither reads from the connection nor closes it") from None
    return False


def endless_headers_and_reset_streams_are_bounded(auth):
    # CVE-2023-45288, CVE-2023-44487
    auth.start_alone()
    login = grpc_headers(b"/etcdserverpb.Auth/Authenticate")
    filler = frame(CONTINUATION, 0, 1, (b"\x00\x01x\x7c" + b"y" * 124) * 128)
    if not send_until_closed(auth, [frame(HEADERS, 0, 1, login), *[filler] * (64 * MIB // len(filler))]):
        raise Failed("the member has read 64 MiB of header fields for one request")

    def resets(first):
        return b"".join(frame(HEADERS, END_HEADERS, stream, login) + frame(RST_STREAM, 0, stream, (8).to_bytes(4, "big"))
                        for stream in range(first, first + 2000, 2))

    began = time.monotonic()
    send_until_closed(auth, map(resets, range(1, 2 * 4 * RESETS_AT_ONCE, 2000)))
    auth.login("root")
    started = auth.root.metric('grpc_server_started_total{grpc_method="Authenticate",grpc_service="etcdserverpb.Auth",grpc_type="unary"}')
    if not 1000 < started <= RESETS_AT_ONCE + RESETS_PER_SECOND * (time.monotonic() - began + 2):
        raise Failed(f"the member has started {started:.0f} calls that one connection reset within {time.monotonic() - began:.0f} s")


def data_directories_are_private_and_a_wider_one_is_warned_of(auth):
    # CVE-2020-15113
    directories = [pathlib.Path(auth.cluster.data(0)), pathlib.Path(auth.cluster.directory, "wal")]
    auth.start_alone(f"--wal-dir={directories[1]}")
    for directory in directories:
        expect_equal(f"the mode of {directory}", oct(stat.S_IMODE(directory.stat().st_mode)), "0o700")
    expect_equal("the warnings", auth.log_lines(0, "0700"), [])
    for directory in directories:
        directory.chmod(0o755)
    auth.restart_all()
    for directory in directories:
        if not any(str(directory) in line for line in auth.log_lines(0, "0755")):
            raise Failed(f"the member does not warn that {directory} has the mode 0755")


CASES = [unfinished_tls_handshakes_time_out_on_every_listener, revoked_certificate_and_weak_cipher_are_refused_on_every_listener,
         nothing_that_a_browser_adds_by_itself_is_an_identity, host_whitelist_covers_every_path_of_the_gateway,
         endless_headers_and_reset_streams_are_bounded, data_directories_are_private_and_a_wider_one_is_warned_of]

if __name__ == "__main__":
    sys.exit(run_with_auth(CASES, __doc__, "auth_guards_listeners.data"))

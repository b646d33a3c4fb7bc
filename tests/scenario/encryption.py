#!/usr/bin/env python3
"""Encrypted connections: who gets in and who does not, and certificates that change while all runs.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed.
"""
import contextlib
import json
import os
import shutil
import socket
import ssl
import struct
import sys
import tempfile
import threading
import time
import urllib.error
import warnings

from harness import certificates
from harness import members
from harness.cases import Failed, expect, run
from harness.http_calls import text_of
from harness.members import SLOWDOWN, wait_until
from harness.steps import must, refused, start_alone, status

TIMEOUT = 20 * SLOWDOWN
SILENT = 300
NOTICED_SECONDS = 1.5  # when a new certificate counts
AUTHORITY = None  # made by main(), and another one that the members do not know
STRANGERS = None


def encrypt(cluster, name="member"):
    """Both ports of all members, with one certificate; each side must have one."""
    cluster.scheme = "https"
    for prefix in ("", "peer-"):
        cluster.flags += [f"--{prefix}cert-file={AUTHORITY.path(name)}.pem", f"--{prefix}key-file={AUTHORITY.path(name)}.key",
                          f"--{prefix}trusted-ca-file={AUTHORITY.path('ca.pem')}"]


def context(name=None, trusted="ca.pem"):
    """What a client shows and takes."""
    made = ssl.create_default_context(cafile=AUTHORITY.path(trusted))
    if name is not None:
        made.load_cert_chain(f"{AUTHORITY.path(name)}.pem", f"{AUTHORITY.path(name)}.key")
    return made


def get(url, own=None):
    return text_of(url, tls=own or context("client"))


def place_of(url):
    host, port = url.split("//")[1].split(":")
    return host, int(port)


def refusal(url, own):
    """What a client is told that does not get in."""
    try:
        get(url, own)
    except (urllib.error.URLError, ssl.SSLError, ConnectionError) as error:
        return str(error).lower()
    raise Failed(f"{url} let this client in")


def serial(url):
    """Of the certificate that is shown there."""
    with socket.create_connection(place_of(url), TIMEOUT) as plain:
        with context("client").wrap_socket(plain, server_hostname="127.0.0.1") as connection:
            return connection.getpeercert()["serialNumber"]


def members_and_clients(cluster):
    """All that works without encryption, a snapshot for a member that was away among it."""
    encrypt(cluster)
    cluster.flags += ["--snapshot-count=5", "--snapshot-catchup-entries=1"]
    cluster.start()
    cluster.kill(2)
    puts = "".join(f"put key{i} {'x' * 20000}\n" for i in range(60)).encode()
    for _ in range(8):
        must(["txn"], cluster.client(0), b"\n" + puts + b"\n\n")
    # The leader keeps 64 MiB of its log in any case, so only a member that has lost its store needs a snapshot.
    os.unlink(f"{cluster.data(2)}/member/state/current")
    before = len(cluster.log(2))
    cluster.start_member(2, experimental_initial_corrupt_check="true")
    cluster.wait_until_healthy(2)
    said = cluster.log(2)[before:]
    expect(said, "snapshot_receive", "repaired", "initial_check")
    if "member_not_compared" in said:
        raise Failed(f"a member could not compare what it holds with the others:\n{said}")
    if len(must(["get", "key", "--prefix", "--keys-only"], cluster.client(2)).split()) != 60:
        raise Failed("the member that was away does not hold all keys")
    expect(get(f"{cluster.client_url(0)}/version"), "etcdserver")
    expect(get(f"{cluster.peer(0)}/members"), "alpha", "gamma")
    health = json.loads(get(f"{cluster.client_url(1)}/health"))
    if health["health"] != "true":
        raise Failed(f"/health says {health}")
    plain = cluster.client_url(0).replace("https", "http")
    try:
        get(f"{plain}/version")
        raise Failed("an encrypted port answers without encryption")
    except urllib.error.HTTPError as error:
        expect(error.read().decode(), "use https, not http")


def all_members_change_to_https_at_once(cluster):
    """They cannot reach each other to record the new URLs. The log says so, and its remedy works."""
    def run_until_logged(text):
        before = [len(cluster.log(member)) if os.path.exists(cluster.data(member)) else 0 for member in range(3)]
        for member in range(3):
            cluster.start_member(member)
        wait_until(f"all log '{text}'", lambda: all(text in cluster.log(member)[before[member]:] for member in range(3)))
        cluster.stop()

    run_until_logged("ready to serve")
    encrypt(cluster)
    run_until_logged("the member list has an http URL")
    cluster.scheme = "http"
    cluster.flags = [flag for flag in cluster.flags if flag.startswith("--peer-")]
    run_until_logged("ready to serve")


def certificates_that_are_refused(cluster):
    """On both ports, by both sides, with the reason."""
    encrypt(cluster)
    revoked = AUTHORITY.path("crl.pem")
    start_alone(cluster, client_crl_file=revoked, peer_crl_file=revoked)
    stranger = context(trusted="ca.pem")
    stranger.load_cert_chain(STRANGERS.path("client.pem"), STRANGERS.path("client.key"))
    for url in (f"{cluster.client_url(0)}/version", f"{cluster.peer(0)}/members"):
        expect(get(url), "")
        for own, reason in ((context(), "certificate required"), (stranger, "unknown ca"),
                            (context("expired"), "expired"), (context("early"), "bad certificate"),
                            (context("revoked"), "revoked")):
            expect(refusal(url, own), reason)
    expect(cluster.log(0), "client_refused", "bad_peer_request", "peer did not return a certificate")


def client_that_resets_its_handshake_is_named(cluster: members.Cluster) -> None:
    encrypt(cluster)
    start_alone(cluster)
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname="127.0.0.1").do_handshake()
    first_message = hello.read()

    def is_named() -> bool:
        """The member limits the rate of these lines, so one attempt may not be enough."""
        with socket.create_connection(place_of(cluster.client_url(0)), TIMEOUT, source_address=("127.0.0.7", 0)) as plain:
            plain.sendall(first_message)
            plain.recv(1)
            plain.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        return "client=127.0.0.7:" in cluster.log(0)
    wait_until("the log has the client's address", is_named, TIMEOUT)


def outdated_encryption(cluster):
    encrypt(cluster)
    start_alone(cluster)
    for url in (cluster.client_url(0), cluster.peer(0)):
        old = context("client")
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # Python's, that these versions are outdated
            old.minimum_version = ssl.TLSVersion.TLSv1
            old.maximum_version = ssl.TLSVersion.TLSv1_1
        old.set_ciphers("ALL:@SECLEVEL=0")
        expect(refusal(url, old), "version")
        weak = context("client")
        weak.maximum_version = ssl.TLSVersion.TLSv1_2
        weak.set_ciphers("ECDHE-ECDSA-AES128-SHA")
        expect(refusal(url, weak), "handshake failure")


def certificate_that_changes(cluster):
    """Without a restart; what cannot be used leaves everything as it was."""
    for end in ("pem", "key"):
        shutil.copy(AUTHORITY.path(f"member.{end}"), AUTHORITY.path(f"changing.{end}"))
    encrypt(cluster, "changing")
    cluster.start()
    ports = [port(member) for port in (cluster.client_url, cluster.peer) for member in range(3)]
    before = serial(ports[0])
    for end in ("pem", "key"):
        shutil.copy(AUTHORITY.path(f"client.{end}"), AUTHORITY.path(f"changing.{end}"))
    time.sleep(NOTICED_SECONDS)
    after = {serial(port) for port in ports}
    if len(after) != 1 or before in after:
        raise Failed(f"certificate {before} has become {after}")
    with open(AUTHORITY.path("changing.pem"), "w", encoding="utf-8") as file:
        file.write("-----BEGIN CERT")
    time.sleep(NOTICED_SECONDS)
    if {serial(port) for port in ports} != after:
        raise Failed("a certificate that cannot be read has changed something")
    expect(cluster.log(0), "certificates_kept", "changing.pem")
    shutil.copy(AUTHORITY.path("client.pem"), AUTHORITY.path("changing.pem"))
    cluster.kill(1)
    cluster.start_member(1)
    cluster.wait_until_healthy()


def expiry_and_both_schemes(cluster):
    """http and https share a port, and /metrics has the dates of the certificates of both ports, which both look at
    their files also while no connection is made."""
    for end in ("pem", "key"):
        shutil.copy(AUTHORITY.path(f"member.{end}"), AUTHORITY.path(f"ending.{end}"))
    encrypt(cluster, "ending")
    encrypted = cluster.client_url(0)
    plain = encrypted.replace("https", "http")
    cluster.start_member(0, listen_client_urls=f"{plain},{encrypted}")
    cluster.start_member(1)
    cluster.start_member(2)
    cluster.wait_until_healthy()
    with socket.create_connection(place_of(encrypted), TIMEOUT) as connection:
        with context("client").wrap_socket(connection, server_hostname=place_of(encrypted)[0]) as secured:
            until = ssl.cert_time_to_seconds(secured.getpeercert()["notAfter"])
    shown = dict(line.rsplit(" ", 1) for line in get(f"{plain}/metrics").splitlines() if line.startswith("kvstore_cert"))
    for port in ("client", "peer"):
        if float(shown.get(f'kvstore_certificate_expiry_timestamp_seconds{{port="{port}",role="server"}}', 0)) != until:
            raise Failed(f"the certificate expires at {until}, and /metrics shows {shown}")
    os.remove(AUTHORITY.path("ending.key"))
    wait_until("both ports miss the key", lambda: cluster.log(0).count("certificates_kept") == 2, TIMEOUT)


def silent_connections(cluster):
    """They are closed, and neither clients nor the leader notice them."""
    encrypt(cluster)
    cluster.start()
    term = status(cluster.client(0))["raftTerm"]
    places = [place_of(url) for url in (cluster.client_url(0), cluster.peer(0))]
    silent = [socket.create_connection(place, TIMEOUT) for _ in range(SILENT) for place in places]
    for number in range(20):
        must(["put", "k", str(number)], cluster.client(number % 3))
    for connection in silent:
        if connection.recv(1) != b"":
            raise Failed("a client that says nothing gets an answer")
        connection.close()
    if status(cluster.client(0))["raftTerm"] != term:
        raise Failed("there was an election")


class Recorder:
    """Passes one connection on to a place, and keeps what the client says."""

    def __init__(self, place):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.place = place
        self.said = []
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        client, _ = self.listener.accept()
        server = socket.create_connection(self.place)
        threading.Thread(target=self._copy, args=(server, client, []), daemon=True).start()
        self._copy(client, server, self.said)

    @staticmethod
    def _copy(source, target, kept):
        try:
            while received := source.recv(1 << 16):
                kept.append(received)
                target.sendall(received)
            target.shutdown(socket.SHUT_WR)
        except OSError:
            pass


def recorded_connection(cluster):
    """Sent once more, it changes nothing."""
    encrypt(cluster)
    start_alone(cluster)
    recorder = Recorder(place_of(cluster.client_url(0)))
    must(["put", "k", "x"], f"https://127.0.0.1:{recorder.port}")
    revision = status(cluster.client(0))["header"]["revision"]
    # The member may reset the connection at any step.
    with socket.create_connection(place_of(cluster.client_url(0)), TIMEOUT) as again, contextlib.suppress(OSError):
        for piece in recorder.said:
            again.sendall(piece)
        again.shutdown(socket.SHUT_WR)
        while again.recv(1 << 16):
            pass
    if status(cluster.client(0))["header"]["revision"] != revision or len(b"".join(recorder.said)) < 500:
        raise Failed("a recorded connection was taken for a new one")


def member_with_the_certificate_of_another(cluster):
    """One that was stolen from beta does not make its owner gamma."""
    encrypt(cluster)
    cluster.peer = lambda member: f"https://127.0.0.{member + 1}:{cluster.port + 2 * member + 1}"

    def start(member, certificate):
        cluster.start_member(member, peer_cert_file=AUTHORITY.path(f"host{certificate}.pem"),
                             peer_key_file=AUTHORITY.path(f"host{certificate}.key"))

    cluster.flags = [flag for flag in cluster.flags if not flag.startswith(("--peer-cert", "--peer-key"))]
    start(0, 0)
    start(1, 1)
    cluster.wait_until_healthy(0)
    start(2, 1)
    wait_until("a member says why it refuses", lambda: "matches none of the peer URLs" in cluster.log(0))
    if "in the membership first: etcdctl member update " not in cluster.log(0):
        raise Failed("the refusal does not show the command that records a new address")
    if cluster.is_healthy(cluster.client(2)):
        raise Failed("a member with another one's certificate serves")
    cluster.kill(2)
    start(2, 2)
    cluster.wait_until_healthy()


def certificates_of_their_own(cluster):
    """--auto-tls: made at the first start, and kept."""
    cluster.scheme = "https"
    cluster.flags += ["--auto-tls", "--peer-auto-tls"]
    for member in range(3):
        cluster.start_member(member)
    trusting = ["--insecure-skip-tls-verify", "--insecure-transport=false"]

    def is_serving():
        return members.etcdctl(["put", "k", "x", *trusting], cluster.client(0)).returncode == 0

    wait_until("the cluster serves", is_serving)
    made = {}
    for port in ("client", "peer"):
        path = f"{cluster.data(0)}/fixtures/{port}/key.pem"
        if os.stat(path).st_mode & 0o077:
            raise Failed(f"others may read {path}")
        with open(path, "rb") as file:
            made[path] = file.read()
    cluster.kill(0)
    cluster.start_member(0)
    wait_until("the member serves again", is_serving)
    for path, key in made.items():
        with open(path, "rb") as file:
            if file.read() != key:
                raise Failed(f"{path} was made again")


def certificates_that_cannot_be_used(cluster):
    """Refused before anything is written."""
    refused(cluster, 0, 1, "https needs --cert-file and --key-file", listen_client_urls="https://127.0.0.1:2379",
            advertise_client_urls="https://127.0.0.1:2379")
    encrypt(cluster)
    for changed, wanted in (({"cert_file": "/none.pem"}, "/none.pem cannot be used: No such file"),
                            ({"key_file": AUTHORITY.path("client.key")}, "client.key is not the key of"),
                            ({"trusted_ca_file": AUTHORITY.path("ca.key")}, "ca.key cannot be used"),
                            ({"peer_cert_file": AUTHORITY.path("client.key")}, "client.key cannot be used"),
                            ({"cipher_suites": "TLS_NONE"}, "TLS_NONE")):
        names = tuple(f"--{name.replace('_', '-')}=" for name in changed)
        kept = cluster.flags
        cluster.flags = [flag for flag in kept if not flag.startswith(names)]
        refused(cluster, 0, 1, wanted, **changed)
        cluster.flags = kept
    if os.path.exists(cluster.data(0)):
        raise Failed("a start that was refused has made a data directory")


CASES = [silent_connections, members_and_clients, certificate_that_changes, certificates_that_are_refused,
         outdated_encryption, recorded_connection, member_with_the_certificate_of_another, certificates_of_their_own,
         certificates_that_cannot_be_used, expiry_and_both_schemes, client_that_resets_its_handshake_is_named,
         all_members_change_to_https_at_once]


def main():
    global AUTHORITY, STRANGERS
    with tempfile.TemporaryDirectory() as place:
        AUTHORITY = certificates.CertificateAuthority(f"{place}/authority")
        STRANGERS = certificates.CertificateAuthority(f"{place}/strangers")
        STRANGERS.issue("client")
        for name in ("member", "client", "revoked"):
            AUTHORITY.issue(name)
        for host in range(3):
            AUTHORITY.issue(f"host{host}", f"IP:127.0.0.{host + 1}")
        AUTHORITY.issue("expired", period=certificates.PAST)
        AUTHORITY.issue("early", period=certificates.FUTURE)
        AUTHORITY.revoke("revoked")
        members.CERTIFICATES.update(ETCDCTL_CACERT=AUTHORITY.path("ca.pem"), ETCDCTL_CERT=AUTHORITY.path("client.pem"),
                                    ETCDCTL_KEY=AUTHORITY.path("client.key"))
        return run(CASES, __doc__, "encryption.data")


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Checks with real handshakes who gets into a port, for each scheme, certificate, CA file and source of the options.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed.
"""
import contextlib
import http.client
import itertools
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
from collections.abc import Iterator

from harness import pages
from harness.api_client import expect_equal
from harness.cases import expect, run
from harness.certificates import CertificateAuthority
from harness.members import STEP_SECONDS, Cluster, environment, wait_until
from harness.steps import must, refused

REFUSED, ANYBODY, CERTIFIED = "the start is refused", "anybody", "holders of a certificate"
HTTP, HTTPS, LOCAL, PUBLIC = "http://127.0.0.1:{0}", "https://127.0.0.1:{0}", "http://127.0.0.1:{1}", "http://0.0.0.0:{1}"
# The listen URLs, the certificate and the CA file decide who gets in at each URL: of the client port, and of a new member's peer port.
TABLE = [
    ([HTTP], False, False, [ANYBODY], [ANYBODY]),
    ([HTTP], True, False, [ANYBODY], [ANYBODY]),
    ([HTTP], False, True, REFUSED, REFUSED),
    ([HTTP], True, True, REFUSED, REFUSED),
    ([HTTPS], False, False, REFUSED, REFUSED),
    ([HTTPS], False, True, REFUSED, REFUSED),
    ([HTTPS], True, False, [ANYBODY], REFUSED),
    ([HTTPS], True, True, [CERTIFIED], [CERTIFIED]),
    ([HTTPS, LOCAL], True, False, [ANYBODY, ANYBODY], REFUSED),
    ([HTTPS, LOCAL], True, True, [CERTIFIED, ANYBODY], [CERTIFIED, ANYBODY]),
    ([HTTPS, PUBLIC], True, True, REFUSED, REFUSED),
]
SOURCES = ("flags", "variables", "the file")
IGNORED_SOURCES = ("flags beside the file", "variables beside the file", "keys without indentation", "a misspelled section")


def authority_of(cluster: Cluster) -> CertificateAuthority:
    authority = CertificateAuthority(f"{cluster.directory}/authority")
    for name in "member", "caller", "kept":
        authority.issue(name)
    return authority


def connect(url: str, authority: CertificateAuthority, holder: str | None) -> http.client.HTTPConnection:
    scheme, place = url.split("://")
    if scheme == "http":
        return http.client.HTTPConnection(place, timeout=STEP_SECONDS)
    context = ssl.create_default_context(cafile=authority.path("ca.pem"))
    if holder:
        context.load_cert_chain(authority.path(f"{holder}.pem"), authority.path(f"{holder}.key"))
    return http.client.HTTPSConnection(place, timeout=STEP_SECONDS, context=context)


def gets_in(connection: http.client.HTTPConnection) -> bool:
    try:
        connection.request("GET", "/version")
        return re.search(rb"etcd|client\.proto", connection.getresponse().read()) is not None
    except (OSError, http.client.HTTPException):
        return False


@contextlib.contextmanager
def started(cluster: Cluster, port: str, urls: list[str], settings: dict[str, str], source: str) -> Iterator[subprocess.Popen]:
    """Starts a new member. `settings` have the names that they have in a section of the file."""
    shutil.rmtree(cluster.data(0), ignore_errors=True)
    options = cluster.options(0) | {f"listen-{port}-urls": ",".join(urls)}
    options["initial-advertise-peer-urls" if port == "peer" else "advertise-client-urls"] = urls[0]
    options["initial-cluster"] = f"alpha={options['initial-advertise-peer-urls']}"
    named = {"peer-" * (port == "peer") + name: value for name, value in settings.items()}
    text = "".join(f"{name}: {value}\n" for name, value in options.items())
    if not source.endswith("beside the file"):
        text += f"{port}-transport-{'securty' if 'misspelled' in source else 'security'}:\n"
        text += "".join(f"{'  ' * ('indentation' not in source)}{name}: {value}\n" for name, value in settings.items())
    file = pathlib.Path(cluster.directory, "member.yaml")
    file.write_text(text, encoding="utf-8")
    flags = (options if source in ("flags", "variables") else {"config-file": file}) | (named if source.startswith("flags") else {})
    variables = {f"ETCD_{name.upper().replace('-', '_')}": value for name, value in named.items() if source.startswith("variables")}
    with open(f"{cluster.data(0)}.log", "wb") as log, subprocess.Popen(
            [cluster.program, *(f"--{name}={value}" for name, value in flags.items())], env=environment() | variables, stdout=log,
            stderr=log) as process:
        try:
            yield process
        finally:
            process.kill()


def who_gets_in(process: subprocess.Popen, urls: list[str], authority: CertificateAuthority) -> str | list[str]:
    wait_until("the member serves or exits",
               lambda: process.poll() is not None or all(gets_in(connect(url, authority, "caller")) for url in urls))
    if process.poll() is not None:
        expect_equal("the exit status", process.returncode, 1)
        return REFUSED
    return [ANYBODY if gets_in(connect(url, authority, None)) else CERTIFIED for url in urls]


def check_table(cluster: Cluster, port: str) -> None:
    authority = authority_of(cluster)
    for (forms, has_certificate, has_ca, *verdicts), source in itertools.product(TABLE, SOURCES + IGNORED_SOURCES):
        urls = [form.format(cluster.port + 2, cluster.port + 3) for form in forms]
        settings = {"cert-file": authority.path("member.pem"), "key-file": authority.path("member.key")} if has_certificate else {}
        settings |= {"trusted-ca-file": authority.path("ca.pem")} if has_ca else {}
        wanted = verdicts[port == "peer"]
        if source in IGNORED_SOURCES and (has_ca or HTTPS in forms):
            wanted = REFUSED
        with started(cluster, port, urls, settings, source) as process:
            seen = who_gets_in(process, [url.replace("0.0.0.0", "127.0.0.1") for url in urls], authority)
        expect_equal(f"who gets in at {urls} with {list(settings)} from {source}", seen, wanted)


def client_port_follows_the_table(cluster: Cluster) -> None:
    check_table(cluster, "client")


def client_port_of_a_typed_machine_follows_the_table(cluster: Cluster) -> None:
    cluster.program = str(pathlib.Path(cluster.program).with_name("booking"))
    check_table(cluster, "client")


def peer_port_follows_the_table(cluster: Cluster) -> None:
    check_table(cluster, "peer")


def member_with_data_keeps_http_peer_urls(cluster: Cluster) -> None:
    authority = authority_of(cluster)
    cluster.start()
    cluster.kill_all()
    cluster.flags += [f"--peer-cert-file={authority.path('member.pem')}", f"--peer-key-file={authority.path('member.key')}",
                      f"--peer-trusted-ca-file={authority.path('ca.pem')}"]
    cluster.start()
    expect(cluster.log(0), "tls_ignored", "lets in any caller")


def status_port_has_no_open_url_beside_its_check(cluster: Cluster) -> None:
    authority = authority_of(cluster)
    urls = ",".join(form.format(cluster.port + 2, cluster.port + 3) for form in (HTTPS, PUBLIC))
    refused(cluster, 0, 1, "--status-trusted-ca-file asks", listen_status_urls=urls, status_cert_file=authority.path("member.pem"),
            status_key_file=authority.path("member.key"), status_trusted_ca_file=authority.path("ca.pem"))


def new_crl_closes_only_the_connections_that_it_revokes(cluster: Cluster) -> None:
    authority = authority_of(cluster)
    authority.issue("peer")
    cluster.scheme = "https"
    crl = authority.revoke()
    for prefix in "", "peer-":
        cluster.flags += [f"--{prefix}cert-file={authority.path('member.pem')}", f"--{prefix}key-file={authority.path('member.key')}",
                          f"--{prefix}trusted-ca-file={authority.path('ca.pem')}", f"--{prefix or 'client-'}crl-file={crl}"]
    cluster.login = [f"--cacert={authority.path('ca.pem')}", f"--cert={authority.path('kept.pem')}", f"--key={authority.path('kept.key')}"]
    cluster.start_member(0)
    cluster.start_member(1)
    cluster.start_member(2, peer_client_cert_file=authority.path("peer.pem"), peer_client_key_file=authority.path("peer.key"))
    cluster.wait_until_healthy()
    revoked, kept = (connect(cluster.client_url(0), authority, holder) for holder in ("caller", "kept"))
    expect_equal("who gets in at first", (gets_in(revoked), gets_in(kept)), (True, True))

    authority.revoke("caller", "peer")

    with contextlib.suppress(ssl.SSLError, ConnectionError):
        expect_equal("what the idle connection gets", revoked.sock.recv(1), b"")
    expect_equal("whether the other connection still works", gets_in(kept), True)
    wait_until("the revoked member is cut off", lambda: not cluster.is_healthy(cluster.client(2)))
    cluster.wait_until_healthy(0)


def shared_certificate_of_the_samples_can_get_more_names(cluster: Cluster) -> None:
    """The first member has the first certificate, and the second has one that was issued again for its name."""
    create = pages.blocks("docs/operating/tls.md")["create the certificate"]
    again = "openssl req -x509 -key peer.key" + create[create.index(" \\\n"):]
    subprocess.run(["bash", "-ec", f"names=IP:127.0.0.1\n{create}\ncp peer.pem first.pem\nnames=$names,DNS:localhost\n{again}"],
                   cwd=cluster.directory, check=True, capture_output=True)
    urls = [f"https://{host}:{cluster.port + 2 * member + 1}" for member, host in enumerate(("127.0.0.1", "localhost"))]
    for member, name in enumerate(("first", "peer")):
        certificate = f"{cluster.directory}/{name}.pem"
        cluster.start_member(member, listen_peer_urls=urls[member], initial_advertise_peer_urls=urls[member],
                             initial_cluster=f"alpha={urls[0]},beta={urls[1]}", peer_cert_file=certificate,
                             peer_key_file=f"{cluster.directory}/peer.key", peer_trusted_ca_file=certificate)
    cluster.wait_until_healthy(1)
    expect(must(["put", "key", "value"], cluster.client(0)), "OK")


CASES = [client_port_follows_the_table, client_port_of_a_typed_machine_follows_the_table, peer_port_follows_the_table,
         member_with_data_keeps_http_peer_urls, status_port_has_no_open_url_beside_its_check,
         new_crl_closes_only_the_connections_that_it_revokes, shared_certificate_of_the_samples_can_get_more_names]

if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "port_guards.data"))

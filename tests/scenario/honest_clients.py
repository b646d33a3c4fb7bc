#!/usr/bin/env python3
"""Checks that the guards of authentication let honest clients in, and warn their operator."""
import base64
import concurrent.futures
import http.client
import json
import os
import pathlib
import sys

from harness.api_client import expect_equal
from harness.bad_days import ctl, start, with_members
from harness.cases import expect, run
from harness.certificates import CertificateAuthority
from harness.members import START_SECONDS, Cluster


def stale_password_beside_the_right_one(cluster: Cluster) -> None:
    member = start(cluster)
    member.enable_auth()
    for guess in "abcd":  # From now on the address is slowed down.
        member.post("auth/authenticate", name="root", password=guess)
    with concurrent.futures.ThreadPoolExecutor(60) as pool:
        statuses = pool.map(lambda password: member.post("auth/authenticate", name="root", password=password)[0], ["old", "secret"] * 30)
    expect_equal("the statuses", list(statuses), [400, 200] * 30)


def token_follows_its_scheme_in_any_case(cluster: Cluster) -> None:
    root = start(cluster).enable_auth()
    token = root.token
    for scheme in ("Bearer", "bearer", "BEARER"):
        root.token = f"{scheme} {token}"
        root.must("kv/put", key=b"key")


def passwords_in_every_form(cluster: Cluster) -> None:
    root = start(cluster).enable_auth()
    ctl(cluster, 0, "--user=root:secret", "snapshot", "save", f"{cluster.directory}/backup.db")
    stored = pathlib.Path(cluster.directory, "backup.db").read_bytes()
    hashed = stored[stored.index(b"$04$") - 3:][:60]
    root.must("auth/user/add", name="copy", hashedPassword=base64.b64encode(hashed).decode())
    root.login("copy")
    expect_equal("a login without a password", root.post("auth/authenticate", name="copy")[0], 400)
    expect(root.post("auth/user/add", name="other", hashedPassword="text")[1], "must be a bcrypt hash")
    latin = os.fsdecode(b"latin:p\xe4ssword")
    ctl(cluster, 0, "--user=root:secret", "user", "add", latin)
    ctl(cluster, 0, f"--user={latin}", "user", "get", "latin")
    root.post("auth/authenticate", name="\u540d" * 60)
    root.wait_for_log("\u540d")
    pathlib.Path(f"{cluster.data(0)}.log").read_text(encoding="utf-8")  # It raises an error for a broken character.


def weak_key_and_shared_ca_get_a_warning(cluster: Cluster) -> None:
    first, second = (CertificateAuthority(f"{cluster.directory}/{name}").path("ca.pem") for name in ("first", "second"))
    key, bundle = pathlib.Path(cluster.directory, "key"), pathlib.Path(cluster.directory, "bundle.pem")
    bundle.write_bytes(pathlib.Path(second).read_bytes() + pathlib.Path(first).read_bytes())
    certificate, private = CertificateAuthority(f"{cluster.directory}/server").issue("server")
    tls = [f"--listen-client-urls={cluster.client_url(0)},https://{cluster.client(1)}", f"--cert-file={certificate}", f"--key-file={private}"]
    start(cluster).enable_auth()
    for is_weak in (False, True):
        cluster.stop()
        pathlib.Path(f"{cluster.data(0)}.log").unlink()
        key.write_bytes(b"k" * (31 if is_weak else 32))
        start(cluster, f"--auth-token=jwt,sign-method=HS256,priv-key={key}", f"--trusted-ca-file={first}", *tls,
              f"--peer-trusted-ca-file={bundle if is_weak else second}").wait_for_log("passwords and tokens cross")
        expect_equal("the warnings", [text in cluster.log(0) for text in ("auth_weak_key", "a CA in common")], [is_weak] * 2)


def logins_from_many_addresses_share_one_hash(cluster: Cluster) -> None:
    def ticks_of_bcrypt() -> int:
        lines = (path.read_text().split() for path in pathlib.Path(f"/proc/{cluster.processes[0].pid}/task").glob("*/stat"))
        return next(int(fields[13]) for fields in lines if fields[1] == "(kvstore-bcrypt)")

    start(cluster, "--bcrypt-cost=11").enable_auth().must("auth/user/add", name="app", password="secret")
    of_three_hashes = ticks_of_bcrypt()
    clients = [http.client.HTTPConnection(cluster.client(0), None, START_SECONDS, (f"127.0.1.{number}", 0)) for number in range(1, 41)]
    for client in clients:
        client.request("POST", "/v3/auth/authenticate", json.dumps({"name": "app", "password": "secret"}))
    expect_equal("the statuses", {client.getresponse().status for client in clients}, {200})
    expect_equal("40 logins cost less than nine hashes", ticks_of_bcrypt() < 4 * of_three_hashes, True)


CASES = with_members(1)(stale_password_beside_the_right_one, logins_from_many_addresses_share_one_hash, passwords_in_every_form,
                        weak_key_and_shared_ca_get_a_warning, token_follows_its_scheme_in_any_case)

if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "honest_clients.data"))

#!/usr/bin/env python3
"""Checks where and how long a token is valid, and that a stream ends with the rights that it needs.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl or go-calls is missing.
"""
import base64
import hmac
import json
import pathlib
import shutil
import subprocess
import sys
import time

from harness.api_client import (DENIED, INVALID_TOKEN, LOGIN_FAILED, NO_IDENTITY, OK, OLD_TOKEN, UNAVAILABLE, expect_equal, prefix,
                                verdict_of)
from harness.auth_cluster import FOUNDERS, password_of, permission, run_with_auth
from harness.members import wait_until
from harness.traffic import encoded

OWN = permission("READWRITE", **prefix(b"own/"))
KEY = b"own/key"
JWT_SECRET = b"a secret that only this test uses for HS256\n"


def jwt_flag(auth):
    path = pathlib.Path(auth.cluster.directory, "jwt.key")
    path.write_bytes(JWT_SECRET)
    return f"--auth-token=jwt,sign-method=HS256,priv-key={path}"


def expect_everywhere(auth, token, wanted):
    """Uses the token for a read, a write and a watch at all members."""
    for client in auth.clients(token, auth.running()):
        client.expect(wanted, "Range", key=KEY)
        client.expect(wanted, "Put", key=KEY)
        client.expect(wanted, "Watch", create_request={"key": KEY})


def login_costs_no_log_entry_and_holds_at_every_member_and_after_a_restart(auth):
    auth.start()
    auth.create_user("app", OWN)
    index = auth.last_index()
    for issuer in auth.clients(members=FOUNDERS):
        token = issuer.must("Authenticate", name="app", password=password_of("app"))["token"]
        for client in auth.clients(token, FOUNDERS):
            client.must("Range", key=KEY, serializable=True)
    expect_equal("the Raft index after the logins", auth.last_index(), index)
    for client in auth.clients():
        for value in (token, f"Bearer {token}"):
            client.but(headers=(("authorization", value),)).must("Range", key=KEY)
    auth.restart_all()
    expect_everywhere(auth, token, OK)


def check_ends_of_tokens(auth, ended):
    """A change ends the tokens of the user whom it concerns, and those of nobody else."""
    bystander = auth.add_user("bystander", OWN)
    token = auth.add_user("app", OWN)
    auth.root.must("RoleGrantPermission", name="app", perm=permission("READ", b"more"))
    auth.root.must("UserGrantRole", user="app", role="root")
    expect_everywhere(auth, token, OK)

    auth.root.must("UserChangePassword", name="app", password=password_of("app"))  # the same one
    expect_everywhere(auth, token, ended)
    for client in auth.clients(token):
        client.expect(ended, "UserList")  # etcd takes an old JWT for root's methods

    token = auth.login("app")
    expect_everywhere(auth, token, OK)
    auth.root.must("UserDelete", name="app")
    expect_everywhere(auth, token, ended)
    auth.root.expect(LOGIN_FAILED, "Authenticate", name="app", password=password_of("app"))
    auth.create_user("app")
    auth.root.must("UserGrantRole", user="app", role="app")
    expect_everywhere(auth, token, ended)
    expect_everywhere(auth, bystander, OK)

    auth.root.must("AuthDisable")
    auth.enable_again()
    expect_everywhere(auth, bystander, ended)
    auth.restart_all()
    for each in (token, bystander):
        expect_everywhere(auth, each, ended)
    expect_everywhere(auth, auth.login("app"), OK)


def simple_token_ends_with_its_password_its_user_or_auth_and_with_nothing_else(auth):
    auth.start()
    check_ends_of_tokens(auth, INVALID_TOKEN)


def jwt_ends_with_its_password_its_user_or_auth_and_with_nothing_else(auth):
    auth.start(jwt_flag(auth))
    check_ends_of_tokens(auth, OLD_TOKEN)


def jwt(claims, alg="HS256", secret=JWT_SECRET, digest="sha256"):
    def part(raw):
        return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()

    signed = ".".join(part(json.dumps(each).encode()) for each in ({"alg": alg, "typ": "JWT"}, claims))
    return f"{signed}.{part(hmac.digest(secret, signed.encode(), digest)) if secret else ''}"


def claims_of_root(auth):
    return {"exp": int(time.time()) + 3600, "revision": int(auth.root.must("AuthStatus")["authRevision"]), "username": "root"}


def jwt_with_another_algorithm_or_bad_claims_is_invalid(auth):
    # Fixed in etcd 3.4.25 and 3.5.0.
    auth.start(jwt_flag(auth))
    claims = claims_of_root(auth)
    invalid = [jwt(claims, "none", None), jwt(claims, "none"), jwt(claims, secret=None), jwt(claims, "RS256"),
               jwt(claims, "HS384", digest="sha384"), jwt(claims, None), jwt(claims, secret=JWT_SECRET.strip()), jwt([claims])]
    invalid += [jwt({name: value for name, value in claims.items() if name != missing}) for missing in claims]
    invalid += [jwt({**claims, name: value}) for name, value in (
        ("exp", int(time.time()) - 60), ("exp", str(claims["exp"])), ("exp", None), ("revision", str(claims["revision"])),
        ("revision", -1), ("revision", None), ("username", 1), ("username", ["root"]), ("username", None))]
    for client in auth.clients():
        client.but(token=jwt(claims)).must("UserList")
        for number, token in enumerate(invalid):
            expect_equal(f"JWT {number} {client}", client.but(token=token).verdict("UserList"), INVALID_TOKEN)
        # The call must not wait for an auth revision that the cluster has not reached.
        found = client.but(token=jwt({**claims, "revision": 1 << 50})).verdict("UserList")
        expect_equal(f"a JWT from the future is judged {client} ({found})", found in (OK, INVALID_TOKEN, OLD_TOKEN), True)


def public_key_is_not_taken_for_an_hmac_secret(auth):
    private, public = (pathlib.Path(auth.cluster.directory, name) for name in ("jwt.key", "jwt.pub"))
    subprocess.run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", private], check=True)
    subprocess.run(["openssl", "pkey", "-in", private, "-pubout", "-out", public], check=True)
    auth.start_alone(f"--auth-token=jwt,sign-method=ES256,priv-key={private},pub-key={public}")
    for client in auth.clients(jwt(claims_of_root(auth), secret=public.read_bytes()), [0]):
        client.expect(INVALID_TOKEN, "UserList")


def no_token_makes_a_call_hang(auth):
    """Among them is the token of an earlier cluster with the same users, whose log was longer."""
    auth.start()
    for _ in range(50):
        auth.root.must("Put", key=KEY)
    foreign = auth.login("root")
    for member in FOUNDERS:
        auth.cluster.kill(member)
        shutil.rmtree(auth.cluster.data(member))
    auth.start()
    valid = auth.root_token
    altered = [valid[:at] + ("B" if valid[at] == "A" else "A") + valid[at + 1:] for at in range(len(valid))]
    malformed = [foreign, f"abcdefghijklmnop.{(1 << 63) - 1}", ".", "..", valid[:-1], valid + "A", valid * 2, "A" * 7000]
    clients = auth.clients()
    for token in malformed:
        for client in clients:
            client.but(token=token).expect(INVALID_TOKEN, "Range", key=KEY)
            client.but(token=token).expect(INVALID_TOKEN, "Status")
    for number, token in enumerate(altered):
        expect_equal(f"a token with character {number} altered",
                     clients[number % len(clients)].but(token=token).verdict("Range", key=KEY), INVALID_TOKEN)


def stream_outlives_the_ttl_of_its_token(auth):
    auth.start_alone()
    auth.create_user("app", OWN)
    auth.cluster.flags.append("--auth-token-ttl=1")
    auth.restart_all()
    opened = []

    def open_stream():  # On a busy machine, the token can expire before its first use.
        client = auth.client(0, token=auth.login("app"))
        opened[:] = client, client.start("Watch", create_request={"key": KEY})
        return verdict_of(client.wait(opened[1])) == OK

    wait_until("a watch is created", open_stream)
    client, stream = opened
    time.sleep(3)  # Polling would renew the token.
    client.expect(INVALID_TOKEN, "Range", key=KEY)
    auth.caller.send_more(stream, {"create_request": {"key": b"own/other"}})
    expect_equal("a second watcher", verdict_of(client.wait(stream, 2)), OK)
    wait_until("a put succeeds", lambda: client.but(token=auth.login("app")).verdict("Put", key=KEY) == OK)
    expect_equal("the events", [len(each.get("events", [])) for each in client.wait(stream, 3).messages], [0, 0, 1])


class Audience:
    """A Watch and an Observe stream by each protocol at the leader and at a follower. All follow one election."""

    def __init__(self, auth, token):
        auth.settle()  # A follower that lags would report earlier writes as events.
        requests = (("Watch", {"create_request": prefix(b"own/election/")}), ("Observe", {"name": b"own/election"}))
        self.streams = [(client, method, client.open(method, **request))
                        for client in auth.clients(token) for method, request in requests]
        self.messages = 1

    def expect_value(self, value):
        self.messages += 1
        for client, method, call in self.streams:
            outcome = client.wait(call, self.messages)
            expect_equal(f"{method} {client} delivers '{value}' ({outcome})", encoded(value) in str(outcome.messages[-1]), True)

    def expect_end(self, cause):
        for client, method, call in self.streams:
            outcome = client.finish(call, None)
            what = f"{method} {client} after {cause}"
            expect_equal(f"the further messages of {what}", outcome.messages[self.messages:], [])
            expect_equal(f"the end of {what} ({outcome.ending})", outcome.ending and outcome.ending.code, UNAVAILABLE)


def elect(auth):
    """Returns a function with which root proclaims a value."""
    lease = auth.root.must("LeaseGrant", TTL=3600)["ID"]
    leader = auth.root.must("Campaign", name=b"own/election", lease=lease, value=b"first")["leader"]
    return lambda value: auth.root.must("Proclaim", leader=leader, value=value.encode())


def no_event_follows_a_revocation(auth):
    auth.start()
    proclaim = elect(auth)
    bystanders = Audience(auth, auth.add_user("bystander", OWN))
    revocations = {
        "RoleRevokePermission": lambda name: {"role": name, **prefix(b"own/")},
        "RoleGrantPermission": lambda name: {"name": name, "perm": {**OWN, "permType": "WRITE"}},
        "UserRevokeRole": lambda name: {"name": name, "role": name},
        "RoleDelete": lambda name: {"role": name},
        "UserChangePassword": lambda name: {"name": name, "password": "other"},
        "UserDelete": lambda name: {"name": name}}
    for method, request in revocations.items():
        audience = Audience(auth, auth.add_user(method, OWN, permission("READ", b"unwatched")))
        auth.root.must("RoleRevokePermission", role=method, key=b"unwatched")
        proclaim(f"before {method}")
        for each in (audience, bystanders):
            each.expect_value(f"before {method}")
        auth.root.must(method, **request(method))
        proclaim(f"after {method}")
        audience.expect_end(method)
        bystanders.expect_value(f"after {method}")


def anonymous_streams_end_when_auth_is_enabled(auth):
    auth.start(enable=False)
    proclaim = elect(auth)
    audience = Audience(auth, "")
    auth.enable()
    proclaim("secret")
    audience.expect_end("AuthEnable")


def idle_streams_end_after_a_revocation(auth):
    auth.start()
    elect(auth)
    audience = Audience(auth, auth.add_user("app", OWN))
    auth.root.must("RoleDelete", role="app")
    audience.expect_end("RoleDelete")


def each_message_of_a_stream_is_judged_by_the_present_rights(auth):
    auth.start(enable=False)
    auth.root.must("LeaseGrant", ID=1, TTL=3600)
    auth.root.must("Put", key=KEY, lease=1)
    members = (auth.follower, auth.leader)

    def expect_renewals_to_end(token, change, refusal):
        streams = [auth.client(member, token=token).open("LeaseKeepAlive", ID=1) for member in members]
        change()
        for stream in streams:
            auth.caller.send_more(stream, {"ID": 1})
            outcome = auth.root.finish(stream, 2)
            expect_equal("the renewals", len(outcome.messages), 1)
            expect_equal("the end of the renewals", outcome.ending and (outcome.ending.code, outcome.ending.text), refusal)

    expect_renewals_to_end("", auth.enable, NO_IDENTITY)
    token = auth.add_user("app", OWN)
    expect_renewals_to_end(token, lambda: auth.root.must("UserRevokeRole", name="app", role="app"), DENIED)
    for member in members:  # A refused watcher leaves its stream open.
        client = auth.client(member, token=token)
        stream = client.start("Watch", create_request={"key": KEY})
        expect_equal("a watcher without the right", verdict_of(client.wait(stream)), DENIED)
        auth.root.must("UserGrantRole", user="app", role="app")
        auth.caller.send_more(stream, {"create_request": {"key": KEY}})
        expect_equal("a watcher with the right", verdict_of(client.finish(stream, 2)), OK)
        auth.root.must("UserRevokeRole", name="app", role="app")


def waiting_lock_is_not_granted_after_a_revocation(auth):
    auth.start()
    token = auth.add_user("app", OWN)
    held = auth.root.must("Lock", name=b"own/lock")["key"]
    waiting = [(client, client.start("Lock", name=b"own/lock")) for client in auth.clients(token)]
    wait_until("all clients wait", lambda: int(auth.root.must("Range", **prefix(b"own/lock/"))["count"]) == 1 + len(waiting))
    auth.root.must("RoleDelete", role="app")
    auth.root.must("Unlock", key=held)
    for client, call in waiting:
        outcome = client.finish(call)
        expect_equal(f"the lock is refused {client} ({outcome})", (outcome.messages, outcome.ending is None), ([], False))
    auth.root.must("Lock", name=b"own/lock")  # The keys of the refused clients do not block it.


CASES = [simple_token_ends_with_its_password_its_user_or_auth_and_with_nothing_else,
         jwt_ends_with_its_password_its_user_or_auth_and_with_nothing_else,
         login_costs_no_log_entry_and_holds_at_every_member_and_after_a_restart,
         jwt_with_another_algorithm_or_bad_claims_is_invalid, public_key_is_not_taken_for_an_hmac_secret,
         no_token_makes_a_call_hang, stream_outlives_the_ttl_of_its_token, no_event_follows_a_revocation,
         anonymous_streams_end_when_auth_is_enabled, idle_streams_end_after_a_revocation,
         each_message_of_a_stream_is_judged_by_the_present_rights, waiting_lock_is_not_granted_after_a_revocation]

if __name__ == "__main__":
    sys.exit(run_with_auth(CASES, __doc__, "auth_guards_tokens.data"))

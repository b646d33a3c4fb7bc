#!/usr/bin/env python3
"""Checks how members slow down password guessing, and what their logs, metrics and files reveal.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl or go-calls is missing.
"""
import pathlib
import re
import sys
import time

from harness.api_client import DENIED, INVALID_TOKEN, LOGIN_FAILED, NO_IDENTITY, OK, TOO_MANY_LOGINS, expect_equal, verdict_of
from harness.auth_cluster import password_of, run_with_auth
from harness.cases import Failed, expect
from harness.members import wait_until
from harness.traffic import encoded

OTHER_ADDRESS = "127.0.0.2"
LINES_PER_SECOND = 10
FREE_FAILURES = 3
FIRST_DELAY_SECONDS = 0.25
WAITING_GUESSES = 4  # the most that may wait for one address and user
GUESSES = 32


def refusals(client, cause):
    return client.metric(f'kvstore_auth_refusals_total{{cause="{cause}"}}')


def no_password_or_token_is_logged_answered_or_stored(auth):
    # CVE-2021-28235, GHSA-528j-9r78-wffx. With these flags, the members log every request and every entry as slow.
    auth.start("--log-level=debug", "--experimental-warning-apply-duration=1ns", "--warning-unary-request-duration=1ns")
    first, second, wrong = (password_of(name) for name in ("first", "second", "wrong"))
    secrets = [first, second, wrong, password_of("root"), auth.root_token]
    texts = {}
    for number, client in enumerate(auth.clients(auth.root_token)):
        name = f"user{number}"
        client.must("UserAdd", name=name, password=first)
        token = client.must("Authenticate", name=name, password=first)["token"]
        client.but(token=token).must("LeaseGrant", TTL=3600)
        client.must("UserChangePassword", name=name, password=second)
        client.must("Put", key=b"a-key-that-is-stored")
        secrets.append(token)
        errors = [client.call("UserAdd", name=name, password=wrong), client.call("UserAdd", password=wrong),
                  client.call("UserAdd", name="long", password=wrong * 9), client.call("UserAdd", name="nul", password=wrong + "\0"),
                  client.call("UserChangePassword", name=name, hashedPassword=wrong),
                  client.but(token="").call("UserChangePassword", name=name, password=wrong),
                  client.call("Authenticate", name=name, password=wrong), client.call("Authenticate", name="none", password=wrong),
                  client.but(token=token).call("Put", key=b"key"), client.but(token=token + "!").call("Put", key=b"key")]
        if client.protocol == "JSON":  # which can be malformed in more ways
            errors += [client.call("Authenticate", name=name, password=[wrong]), client.call("UserAdd", password=wrong, options=1)]
        expect_equal("the calls that did not fail", [outcome for outcome in errors if outcome.messages], [])
        texts[f"an error {client}"] = str([outcome.ending for outcome in errors]).encode()
    for member in auth.running():
        texts[f"/metrics of member {member}"] = auth.client(member).get("/metrics")[1].encode()
    auth.cluster.stop()
    files = {str(path): path.read_bytes() for path in pathlib.Path(auth.cluster.directory).rglob("*") if path.is_file()}
    for sign in (b"a-key-that-is-stored", b"$04$", b"auth_refused"):
        expect_equal(f"the search finds {sign}", any(sign in content for content in files.values()), True)
    # The end of a token is its signature, which must not appear without the rest either.
    needles = {form.encode() for secret in secrets for form in (secret[-16:], encoded(secret)[-20:-4])}
    for place, content in (texts | files).items():
        expect_equal(f"the secrets in {place}", [needle for needle in needles if needle in content], [])


def logged_refusal(auth, member, refuse, *wanted):
    """Calls `refuse` until the member logs a refusal with the texts `wanted`, and returns that line. The first ones can
    fall to the rate limit."""
    before = len(auth.log_lines(member, "auth_refused"))
    found = []

    def is_logged():
        refuse()
        found[:] = [line for line in auth.log_lines(member, "auth_refused")[before:] if all(each in line for each in wanted)]
        return bool(found)

    wait_until(f"member {member} logs a refusal with {wanted}", is_logged)
    return found[0]


def refused_login_is_logged_with_user_address_and_true_cause(auth):
    # GHSA-vjg6-93fv-qv64
    auth.start()
    auth.create_user("known")
    auth.root.must("UserAdd", name="certified", options={"no_password": True})
    nobody = auth.add_user("nobody")
    for member in (auth.follower, auth.leader):
        for number, client in enumerate(auth.clients(members=[member])):
            client = client.but(source=f"127.0.0.{2 + number}")
            causes = set()
            for user in ("known", "missing", "certified"):
                line = logged_refusal(auth, member, lambda: client.expect(LOGIN_FAILED, "Authenticate", name=user, password="wrong"),
                                      f"user={user}", f"address={client.source}", "Authenticate")
                causes.add(re.search(r'cause=("[^"]*"|\S+)', line)[1].replace(user, ""))
            expect_equal(f"the number of different causes among {causes}", len(causes), 3)
            logged_refusal(auth, member, lambda: client.but(token=nobody).expect(DENIED, "Put", key=b"key"),
                           "user=nobody", f"address={client.source}", "Put", "cause=")


def user_name_cannot_forge_or_flood_a_log_line(auth):
    auth.start_alone()
    name = "first\nforged line \x1b[2J" + "x" * 100_000
    line = logged_refusal(auth, 0, lambda: auth.client(0).expect(LOGIN_FAILED, "Authenticate", name=name, password="wrong"), "first")
    expect(line, "forged line")
    if "\x1b" in line or len(line) > 2000:
        raise Failed(f"the log line has a control character, or is too long with {len(line)} characters")


def refusals_are_all_counted_but_logged_at_a_bounded_rate(auth):
    # GHSA-vjg6-93fv-qv64
    auth.start_alone()
    nobody = auth.add_user("nobody")
    observer = auth.client(0)
    kinds = (("no_identity", "", NO_IDENTITY), ("invalid_token", "invalid", INVALID_TOKEN), ("permission_denied", nobody, DENIED))
    began = time.monotonic()
    for cause, token, refusal in kinds:
        before = refusals(observer, cause)
        for client in auth.clients(token, [0]) * 25:
            client.expect(refusal, "Range", key=b"key")
            client.expect(refusal, "Put", key=b"key")
        expect_equal(f"the refusals for {cause}", refusals(observer, cause) - before, 100)
    logins = observer.metric("kvstore_auth_logins_total")
    for number, client in enumerate(auth.clients(members=[0]) * 50):
        client.but(source=f"127.0.0.{2 + number}").expect(LOGIN_FAILED, "Authenticate", name="nobody", password="wrong")
    auth.login("nobody")
    expect_equal("the failed logins", refusals(observer, "login_failed"), 100)
    expect_equal("the logins", observer.metric("kvstore_auth_logins_total") - logins, 1)

    lines = len(auth.log_lines(0, "auth_refused"))
    limit = LINES_PER_SECOND * (int(time.monotonic() - began) + 2)
    if not 0 < lines <= limit:
        raise Failed(f"400 refusals made {lines} log lines, expected 1 to {limit}")
    wait_until("the log counts the other refusals", lambda: lines + sum(
        int(line.rpartition("count=")[2]) for line in auth.log_lines(0, "auth_refusals_suppressed")) == 400)


def start_guessing(client, user):
    """Uses up the failures that are not delayed, and then starts more guesses than the member lets wait."""
    for number in range(FREE_FAILURES):
        client.expect(LOGIN_FAILED, "Authenticate", name=user, password=f"wrong{number}")
    calls = [client.start("Authenticate", name=user, password=f"guess{number}") for number in range(GUESSES)]
    wait_until("a surplus guess is refused", lambda: TOO_MANY_LOGINS in verdicts_so_far(client, calls))
    return calls


def verdicts_so_far(client, calls):
    """Returns the verdicts of the calls that have ended."""
    return [verdict_of(outcome) for call in calls if (outcome := client.caller.wait(call, 0)).ending]


def cancel(client, calls):
    for call in calls:
        client.caller.finish(call, 0)


def guessing_is_slowed_for_one_address_and_user_only(auth):
    auth.start()
    auth.create_user("other")
    for number, client in enumerate(auth.clients()):
        user = f"user{number}"
        auth.create_user(user)
        began = time.monotonic()
        calls = start_guessing(client, user)
        client.but(source=OTHER_ADDRESS).must("Authenticate", name=user, password=password_of(user))
        client.must("Authenticate", name="other", password=password_of("other"))
        verdicts = verdicts_so_far(client, calls)
        expect_equal("other answers to the guesses", set(verdicts) - {LOGIN_FAILED, TOO_MANY_LOGINS}, set())
        if (checked := verdicts.count(LOGIN_FAILED)) > 1 + (seconds := time.monotonic() - began) / FIRST_DELAY_SECONDS:
            raise Failed(f"{checked} further guesses were checked within {seconds:.2f} s {client}")
        if refusals(client, "too_many_logins") < verdicts.count(TOO_MANY_LOGINS):
            raise Failed("the metric misses surplus guesses")
        cancel(client, calls)


def cancelled_login_leaves_the_queue_and_no_account_is_locked(auth):
    # CVE-2023-44487. One address and user are served in order, so guesses that stayed would fail before the login.
    auth.start_alone()
    for client in auth.clients(members=[0]):
        user = client.protocol
        auth.create_user(user)
        before = refusals(client, "login_failed")
        cancel(client, start_guessing(client, user))
        wait_until("the user logs in from the same address",
                   lambda: client.verdict("Authenticate", name=user, password=password_of(user)) == OK)
        if refusals(client, "login_failed") - before >= FREE_FAILURES + WAITING_GUESSES:
            raise Failed(f"the member has worked through all cancelled guesses {client}")


def auth_without_tls_is_warned_of(auth):
    auth.start()
    for member in auth.running():
        wait_until(f"member {member} warns", lambda: auth.log_lines(member, "auth_unprotected"))


def auth_with_mutual_tls_is_not_warned_of(auth):
    auth.use_tls()
    auth.start_alone("--client-cert-auth", "--peer-client-cert-auth", "--peer-cert-allowed-cn=root")
    auth.restart_all()
    expect_equal("the warnings", auth.log_lines(0, "auth_unprotected"), [])


CASES = [no_password_or_token_is_logged_answered_or_stored, refused_login_is_logged_with_user_address_and_true_cause,
         user_name_cannot_forge_or_flood_a_log_line, refusals_are_all_counted_but_logged_at_a_bounded_rate,
         guessing_is_slowed_for_one_address_and_user_only, cancelled_login_leaves_the_queue_and_no_account_is_locked,
         auth_without_tls_is_warned_of, auth_with_mutual_tls_is_not_warned_of]

if __name__ == "__main__":
    sys.exit(run_with_auth(CASES, __doc__, "auth_guards_logins.data"))

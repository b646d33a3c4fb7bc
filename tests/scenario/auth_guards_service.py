#!/usr/bin/env python3
"""Checks the results and errors of the Auth service's methods, the auth revision, and the rules for passwords.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl or go-calls is missing.
"""
import sys

from harness.api_client import (FAILED_PRECONDITION, INVALID_ARGUMENT, LOGIN_FAILED, NO_IDENTITY, OK, UNKNOWN, Verdict, error,
                                expect_equal)
from harness.auth_cluster import password_of, permission, run_with_auth
from harness.cases import Failed
from harness.members import wait_until
from harness.traffic import encoded

NO_USER = error(FAILED_PRECONDITION, "user name not found")
NO_ROLE = error(FAILED_PRECONDITION, "role name not found")
INVALID_MANAGEMENT = error(INVALID_ARGUMENT, "invalid auth management")
NOT_ENABLED = error(FAILED_PRECONDITION, "authentication is not enabled")
TOO_LONG = Verdict(UNKNOWN, "bcrypt: password length exceeds 72 bytes")
# Hashes of the password "hashed".
EMPTY = Verdict(INVALID_ARGUMENT, "kvstore: the password is empty; give one, or add the user with --no-password")
EMPTY_HASH = "$2b$04$NsOZsqlijDMM8iDoxtj0uOJrIyeByBEtX6YNMufwH/dUL5m1bLXFW"
BCRYPT_HASH = "$2b$04$NsOZsqlijDMM8iDoxtj0uONFdleqF3w3htLL5CkSpWC0EWhHNCmhW"
MD5_HASH = "$1$saltsalt$/akFEfPALf0TtzNsXfWEG/"
DES_HASH = "abFKYiDO7xYQI"


class Administrator:
    """Makes calls, and checks after each one how the auth revision has grown and that the store revision has not."""

    def __init__(self, client):
        self.client = client
        self.revision = int(client.must("AuthStatus")["authRevision"])

    def _check(self, method, growth):
        self.revision += growth
        status = self.client.must("AuthStatus")
        expect_equal(f"the auth revision after {method} {self.client}", int(status["authRevision"]), self.revision)
        expect_equal(f"the store revision after {method}", status["header"]["revision"], "1")

    def change(self, method, /, **request):
        expect_equal(f"the fields of {method}'s response", list(self.client.must(method, **request)), ["header"])
        self._check(method, 1)

    def no_change(self, wanted, method, /, **request):
        self.client.expect(wanted, method, **request)
        self._check(method, 0)

    def read(self, field, wanted, method, /, **request):
        expect_equal(f"{field} of {method} {self.client}", self.client.must(method, **request).get(field), wanted)
        self._check(method, 0)


def manage_users(admin, others):
    """`others` are the users that exist already."""
    admin.no_change(NO_IDENTITY, "UserAdd", password="word")
    for name in ("b", "a"):
        admin.change("UserAdd", name=name, password="word")
        admin.change("RoleAdd", name=name)
    admin.no_change(error(FAILED_PRECONDITION, "user name already exists"), "UserAdd", name="a", password="other")
    admin.read("users", ["a", "b", *others], "UserList")
    admin.change("UserChangePassword", name="a", password="other")
    for role in ("root", "b", "a"):  # The role root need not exist.
        admin.change("UserGrantRole", user="a", role=role)
    admin.no_change(OK, "UserGrantRole", user="a", role="b")
    admin.no_change(NO_ROLE, "UserGrantRole", user="a", role="missing")
    admin.read("roles", ["a", "b", "root"], "UserGet", name="a")
    admin.change("UserRevokeRole", name="a", role="root")
    admin.no_change(error(FAILED_PRECONDITION, "role is not granted to the user"), "UserRevokeRole", name="a", role="root")
    admin.change("RoleDelete", role="b")
    admin.read("roles", ["a"], "UserGet", name="a")
    for name in ("a", "b"):
        admin.change("UserDelete", name=name)
    admin.no_change(NO_USER, "UserGet", name="a")
    admin.no_change(NO_USER, "UserDelete", name="a")
    admin.no_change(NO_USER, "UserChangePassword", name="a", password="word")
    admin.no_change(NO_USER, "UserGrantRole", user="a", role="a")
    admin.no_change(NO_USER, "UserRevokeRole", name="a", role="a")
    admin.change("RoleDelete", role="a")


def manage_roles(admin):
    admin.no_change(error(INVALID_ARGUMENT, "role name is empty"), "RoleAdd")
    for name in ("b", "a"):
        admin.change("RoleAdd", name=name)
    admin.no_change(error(FAILED_PRECONDITION, "role name already exists"), "RoleAdd", name="a")
    admin.read("roles", ["a", "b"], "RoleList")
    # The last grant replaces the type of the one before it, although another range begins at the same key.
    for granted in (("WRITE", b"x", b"\0"), ("READ", b"k"), ("READ", b"k", b"m"), ("READWRITE", b"k", b"m")):
        admin.change("RoleGrantPermission", name="a", perm=permission(*granted))
    single, bounded, unbounded = ({"key": encoded("k")}, {"permType": "READWRITE", "key": encoded("k"), "range_end": encoded("m")},
                                  {"permType": "WRITE", "key": encoded("x"), "range_end": encoded("\0")})
    admin.read("perm", [single, bounded, unbounded], "RoleGet", role="a")
    admin.no_change(error(FAILED_PRECONDITION, "permission is not granted to the role"), "RoleRevokePermission",
                    role="a", key=b"k", range_end=b"l")
    admin.change("RoleRevokePermission", role="a", key=b"k", range_end=b"m")
    admin.read("perm", [single, unbounded], "RoleGet", role="a")
    for name in ("a", "b"):
        admin.change("RoleDelete", role=name)
    admin.no_change(NO_ROLE, "RoleGet", role="a")
    admin.no_change(NO_ROLE, "RoleDelete", role="a")
    admin.no_change(NO_ROLE, "RoleGrantPermission", name="a", perm=permission("READ", b"k"))
    admin.no_change(NO_ROLE, "RoleRevokePermission", role="a", key=b"k")


def users_and_roles_are_managed_alike_with_auth_off_and_on(auth):
    auth.start(enable=False)
    expect_equal("the first auth revision", auth.root.must("AuthStatus")["authRevision"], "1")
    for client in auth.clients():
        manage_users(Administrator(client), [])
        manage_roles(Administrator(client))
    auth.enable()
    for client in auth.clients(auth.root_token):
        manage_users(Administrator(client), ["root"])
        manage_roles(Administrator(client))
    revision = Administrator(auth.root).revision
    auth.settle()
    for member in auth.running():
        expect_equal("the metric of the auth revision", auth.client(member).metric("etcd_debugging_auth_revision"), revision)


def expect_logged(auth, event, times):
    for member in auth.running():
        wait_until(f"member {member} has logged {event} {times} times", lambda: len(auth.log_lines(member, event)) == times)


def auth_is_enabled_only_with_a_root_user_who_then_stays(auth):
    auth.start(enable=False)
    for turn, client in enumerate(auth.clients("ignored while auth is off"), 1):
        admin = Administrator(client)
        admin.no_change(OK, "AuthDisable")
        admin.no_change(NOT_ENABLED, "Authenticate", name="root", password=password_of("root"))
        admin.no_change(error(FAILED_PRECONDITION, "root user does not exist"), "AuthEnable")
        admin.change("UserAdd", name="root", password=password_of("root"))
        admin.no_change(error(FAILED_PRECONDITION, "root user does not have root role"), "AuthEnable")
        admin.change("RoleAdd", name="root")
        admin.change("UserGrantRole", user="root", role="root")
        admin.no_change(OK, "AuthEnable")

        admin.client = client.but(token=client.must("Authenticate", name="root", password=password_of("root"))["token"])
        admin.read("enabled", True, "AuthStatus")
        expect_equal("the metric", client.metric("kvstore_auth_enabled"), 1)
        admin.no_change(OK, "AuthEnable")
        admin.read("perm", [{"permType": "READWRITE", "range_end": encoded("\0")}], "RoleGet", role="root")
        admin.no_change(INVALID_MANAGEMENT, "UserDelete", name="root")
        admin.no_change(INVALID_MANAGEMENT, "UserRevokeRole", name="root", role="root")
        admin.no_change(INVALID_MANAGEMENT, "RoleDelete", role="root")
        expect_logged(auth, "auth_enabled", turn)
        admin.change("AuthDisable")
        expect_logged(auth, "auth_disabled", turn)

        admin.read("enabled", None, "AuthStatus")
        expect_equal("the metric", client.metric("kvstore_auth_enabled"), 0)
        admin.read("roles", ["root"], "UserGet", name="root")
        admin.change("RoleDelete", role="root")
        admin.change("UserDelete", name="root")
    for member in (auth.leader, auth.follower):
        if not any("UserDelete" in line for line in auth.log_lines(member, "auth_changed")):
            raise Failed(f"member {member} has not logged the change that it proposed")


def missing_empty_or_reversed_permission_is_refused(auth):
    # Fixed in etcd 3.4.25 and 3.5.0.
    auth.start()
    auth.root.must("RoleAdd", name="role")
    for client in auth.clients(auth.root_token):
        admin = Administrator(client)
        admin.no_change(error(INVALID_ARGUMENT, "permission not given"), "RoleGrantPermission", name="role")
        for key, range_end in ((b"", b""), (b"", b"\0"), (b"", b"z"), (b"k", b"k"), (b"k", b"a"), (b"k", b"\0\0")):
            admin.no_change(INVALID_MANAGEMENT, "RoleGrantPermission", name="role", perm=permission("READ", key, range_end))
        admin.read("perm", None, "RoleGet", role="role")


def expect_refusal(client, method, /, **request):
    if (found := client.verdict(method, **request)).code != INVALID_ARGUMENT:
        raise Failed(f"{method} {request} {client}: found {found}, expected InvalidArgument")


def only_72_bytes_of_a_password_count_and_nul_is_refused(auth):
    auth.start()
    longest = "x" * 72
    for number, client in enumerate(auth.clients(auth.root_token)):
        name = f"user{number}"
        client.expect(TOO_LONG, "UserAdd", name=name, password=longest + "x")
        expect_refusal(client, "UserAdd", name=name, password="word\0rest")
        client.must("UserAdd", name=name, password=longest)
        client.expect(TOO_LONG, "UserChangePassword", name=name, password="é" * 37)
        expect_refusal(client, "UserChangePassword", name=name, password="word\0rest")
        for password, wanted in ((longest, OK), (longest[1:], LOGIN_FAILED), (longest + "y" * 10_000, OK)):
            client.expect(wanted, "Authenticate", name=name, password=password)
        client.must("UserChangePassword", name=name, password="word")
        for password, wanted in (("word", OK), ("word\0rest", LOGIN_FAILED), (longest, LOGIN_FAILED)):
            client.expect(wanted, "Authenticate", name=name, password=password)


def empty_password_is_refused(auth):
    # CVE-2020-15115
    auth.start()
    for client in auth.clients(auth.root_token):
        for fields in {}, {"hashedPassword": encoded(EMPTY_HASH)}:
            client.expect(EMPTY, "UserAdd", name="empty", **fields)
            client.expect(EMPTY, "UserChangePassword", name="root", **fields)
    auth.root.must("UserAdd", name="empty", options={"no_password": True})
    auth.root.expect(LOGIN_FAILED, "Authenticate", name="empty")


def failed_login_does_not_tell_its_cause(auth):
    auth.start()
    for number, client in enumerate(auth.clients(auth.root_token)):
        name = f"user{number}"
        client.expect(LOGIN_FAILED, "Authenticate", name=name, password="word")
        client.expect(LOGIN_FAILED, "Authenticate", password="word")
        client.must("UserAdd", name=name, options={"no_password": True})
        client.expect(LOGIN_FAILED, "Authenticate", name=name)
        client.must("UserChangePassword", name=name, password="word")
        client.expect(LOGIN_FAILED, "Authenticate", name=name, password="word")


def hashed_password_counts_only_as_bcrypt_in_a_change_without_a_password(auth):
    auth.start()
    for number, client in enumerate(auth.clients(auth.root_token)):
        name = f"user{number}"
        client.must("UserAdd", name=name, password="first", hashedPassword=encoded(BCRYPT_HASH))
        client.must("Authenticate", name=name, password="first")
        client.must("UserChangePassword", name=name, password="second", hashedPassword=encoded(BCRYPT_HASH))
        for malformed in (*map(encoded, (MD5_HASH, DES_HASH, "*0", BCRYPT_HASH[:-1])), "not base64"):
            expect_refusal(client, "UserChangePassword", name=name, hashedPassword=malformed)
        client.expect(LOGIN_FAILED, "Authenticate", name=name, password="hashed")
        client.must("Authenticate", name=name, password="second")
        for version in ("$2a$", "$2b$"):
            client.must("UserChangePassword", name=name, hashedPassword=encoded(version + BCRYPT_HASH[4:]))
            client.must("Authenticate", name=name, password="hashed")
        client.expect(LOGIN_FAILED, "Authenticate", name=name, password=BCRYPT_HASH)


CASES = [users_and_roles_are_managed_alike_with_auth_off_and_on, auth_is_enabled_only_with_a_root_user_who_then_stays,
         missing_empty_or_reversed_permission_is_refused, only_72_bytes_of_a_password_count_and_nul_is_refused,
         empty_password_is_refused, failed_login_does_not_tell_its_cause,
         hashed_password_counts_only_as_bcrypt_in_a_change_without_a_password]

if __name__ == "__main__":
    sys.exit(run_with_auth(CASES, __doc__, "auth_guards_service.data"))

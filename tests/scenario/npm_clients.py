#!/usr/bin/env python3
"""Runs the judges of tests/clients/npm, which use the npm package etcd3, against three members.

The judges run without auth first, and then as a user on a cluster for each kind of identity in identities.py.
What package-lock.json names is installed below the directory of the test, once.
Exit status: 0 all hold, 1 not, 77 node or npm is missing, or npm cannot reach a registry.
"""
import os
import re
import shutil
import subprocess
import sys

from harness.identities import add_identity_option, judge_with_auth
from harness.judges import NOT_INSTALLED, arguments, judge

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../clients/npm")
TOGETHER = ["values", "transactions", "watcher", "lease", "lock", "election"]
# etcd3 logs in again only when a unary call is refused, so it can open no stream with an expired token.
WITHOUT_STREAMS = ["values", "transactions"]
INSTALL_SECONDS = 180
UNREACHABLE = re.compile(r"\b(ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ENETUNREACH|EHOSTUNREACH|ETIMEDOUT|"
                         r"ERR_SOCKET_TIMEOUT|ENOTCACHED)\b")


def install(directory):
    """Returns why it cannot be done, or None."""
    os.makedirs(directory, exist_ok=True)
    installed = f"{directory}/installed.json"  # the lock file that node_modules was made from
    with open(f"{SOURCES}/package-lock.json", "rb") as file:
        wanted = file.read()
    for name in ("judges.js", "auth.js"):
        shutil.copy(f"{SOURCES}/{name}", directory)
    if os.path.exists(installed):
        with open(installed, "rb") as file:
            if file.read() == wanted:
                return None
    for name in ("package.json", "package-lock.json"):
        shutil.copy(f"{SOURCES}/{name}", directory)
    cache = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "raftkit/npm")
    result = subprocess.run(["npm", "ci", "--engine-strict", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier",
                             "--fetch-retries=1", f"--cache={cache}"],
                            text=True, cwd=directory, capture_output=True, timeout=INSTALL_SECONDS, check=False)
    if result.returncode != 0:
        return result.stderr or "npm ci fails"
    shutil.copy(f"{SOURCES}/package-lock.json", installed)
    return None


def main():
    parser = arguments(__doc__.splitlines()[0], "npm_clients.data")
    add_identity_option(parser)
    parser.add_argument("--without-auth", action="store_true", help="skip the clusters with auth, which etcd does not pass")
    options = parser.parse_args()
    for program in ("node", "npm", "etcdctl", "openssl"):
        if shutil.which(program) is None:
            print(f"SKIPPED: {program} is not installed")
            return NOT_INSTALLED
    packages = os.path.abspath(options.directory) + ".packages"
    refused = install(packages)
    if refused is not None:
        unreachable = UNREACHABLE.search(refused)
        print(f"SKIPPED: npm cannot reach a registry ({unreachable[0]})" if unreachable else refused)
        return NOT_INSTALLED if unreachable else 1
    program = ["node", f"{packages}/judges.js"]

    def run_as_user(cluster):
        together = [*(WITHOUT_STREAMS if cluster.token_seconds else TOGETHER), "auth-rights", "auth-expiry"]
        return cluster.run_judges(lambda name, flags: [*program, cluster.all_clients(), name, *flags], together,
                                  ["auth-failover"], options.judge)

    if not options.identity and set(options.judge or TOGETHER) & set(TOGETHER):
        endpoints = ",".join(f"127.0.0.1:{options.port + 2 * member}" for member in range(3))
        status = judge(options, {name: [*program, endpoints, name] for name in TOGETHER}, {})
        if status != 0 or options.without_auth:
            return status
    return judge_with_auth(options, ["npm/"], run_as_user)


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Runs the judges of tests/clients/go, which use etcd's Go client, against three members.

Exit status: 0 all hold, 1 not, 77 the program with the judges was not built, or etcd is not installed.
"""
import os
import shutil
import sys

from harness.judges import NOT_INSTALLED, arguments, judge

TOGETHER = ["session", "mutex", "election", "stm", "registry", "watch-history", "watch-filters", "watch-progress",
            "watch-fragments", "watch-stream", "leases", "lease-expiry"]
# They have members killed, or take history away that others read.
ALONE = ["watch-crowd", "watch-compaction", "watch-no-leader", "registry-failover", "failover"]


def main():
    parser = arguments(__doc__.splitlines()[0], "go_clients.data")
    parser.add_argument("--program", required=True, help="go-clients")
    options = parser.parse_args()
    if not os.path.exists(options.program) or shutil.which("etcdctl") is None:
        print("SKIPPED: needs the Debian packages golang-go, golang-etcd-server-dev and etcd-client, when it is built, too")
        return NOT_INSTALLED
    endpoints = ",".join(f"127.0.0.1:{options.port + 2 * member}" for member in range(3))
    together, alone = ({name: [options.program, "--endpoints", endpoints, name] for name in names}
                       for names in (TOGETHER, ALONE))
    return judge(options, together, alone)


if __name__ == "__main__":
    sys.exit(main())

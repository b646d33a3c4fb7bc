#!/usr/bin/env python3
"""Runs the judges of tests/clients/python, which use OpenStack's client etcd3gw, against three members.

kvstore is judged again under a memory limit, with which it makes large messages in pieces.
Exit status: 0 all hold, 1 not, 77 Debian's python3-etcd3gw is not installed.
"""
import subprocess
import sys

from harness.judges import NOT_INSTALLED, arguments, judge
from harness.pages import ROOT

PYTHON = "/usr/bin/python3"  # Another Python does not see Debian's packages.
JUDGES = ["values", "lease", "lock", "large_events", "watchers_of_one_stream", "large_revision"]


def main() -> int:
    options = arguments(__doc__.splitlines()[0], "python_clients.data").parse_args()
    if subprocess.run(["env", PYTHON, "-c", "import etcd3gw"], capture_output=True, check=False).returncode != 0:
        print("SKIPPED: etcd3gw is not installed (Debian package python3-etcd3gw)")
        return NOT_INSTALLED
    programs = {name: [PYTHON, ROOT / "tests/clients/python/judges.py", str(options.port), name] for name in JUDGES}
    status = judge(options, programs, {})
    if status != 0 or options.server == "etcd":
        return status
    return judge(options, programs, {}, [f"--memory-limit-bytes={128 << 20}"])


if __name__ == "__main__":
    sys.exit(main())

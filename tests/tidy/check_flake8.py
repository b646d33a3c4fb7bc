#!/usr/bin/env python3
"""Runs flake8 on the Python files that came after release 0.7.0.

usage: check_flake8.py ROOT
"""
import pathlib
import subprocess
import sys

from changes import new_files

RELEASE = "28c61311"


def main() -> int:
    files = new_files(pathlib.Path(sys.argv[1]).resolve(), RELEASE, "*.py")
    if files is None:
        print(f"SKIPPED: there is no commit {RELEASE} here to tell new files by; git fetch --unshallow brings it")
        return 0
    status = subprocess.run(["flake8", "--max-line-length=140", *files], check=False).returncode if files else 0
    print(f"flake8 has looked at {len(files)} new files")
    return status


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Fails when the table of format versions in docs/storage-format.md names a commit that is not in the history.

usage: check_commits.py ROOT
Exit status: 0 all commits are there, 1 not, 77 the sources have no complete history.
"""
import pathlib
import re
import subprocess
import sys

FIRST_RELEASE = "249cfec"
PAGE = "docs/storage-format.md"
ROW = re.compile(r"^\| (.+) \| [\d, ]+ \| [\d.]+ \| (\w+) \|$", re.MULTILINE)


def is_in_history(root: pathlib.Path, commit: str) -> bool:
    # A commit that a rebase has replaced still exists in the clone that rebased it.
    command = ["git", "-C", root, "merge-base", "--is-ancestor", commit, "HEAD"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def main() -> int:
    root = pathlib.Path(sys.argv[1])
    if not is_in_history(root, FIRST_RELEASE):
        print(f"SKIPPED: the history here does not reach back to {FIRST_RELEASE}")
        return 77
    rows = ROW.findall((root / PAGE).read_text())
    missing = [f"{PAGE}: the commit {commit} of '{name}' is not in the history"
               for name, commit in rows if not is_in_history(root, commit)]
    print("\n".join(missing) or f"{len(rows)} format versions name their commit")
    return 1 if missing or not rows else 0


if __name__ == "__main__":
    sys.exit(main())

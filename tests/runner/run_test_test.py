#!/usr/bin/env python3
"""Tests run_test.py.

usage: run_test_test.py                      tests seeds, skips and failures
       run_test_test.py PROGRAM BUG REPORT   tests that a bug in a child process fails a test that succeeds otherwise
"""
import os
import pathlib
import subprocess
import sys
import tempfile

from run_test import HERE, SKIPPED


def expect(command: list[str], status: int, text: str, **variables: str) -> None:
    with tempfile.TemporaryDirectory() as build:
        done = subprocess.run([sys.executable, HERE / "run_test.py", f"{build}/dev", "unit/x", *command], text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={"PATH": os.environ["PATH"], **variables})
        if status == 0 and pathlib.Path(build, "dev/results/unit/x/output").read_text() != done.stdout:
            sys.exit(f"{command}: the file `output` differs from what the test printed:\n{done.stdout}")
    if done.returncode != status or text not in done.stdout:
        sys.exit(f"{command}: expected status {status} and '{text}', but got {done.returncode} and:\n{done.stdout}")


def main() -> None:
    if len(sys.argv) == 4:
        ignoring_child = ["sh", "-c", '"$0" "$1" >/dev/null 2>&1; true', sys.argv[1]]
        expect([*ignoring_child, "none"], 0, "")
        expect([*ignoring_child, sys.argv[2]], 1, sys.argv[3])
        return
    expect(["sh", "-c", "echo {seed} $RC_PARAMS"], 0, "7 seed=7 max_success=3", RAFTKIT_SEED="7", RC_PARAMS="max_success=3")
    expect(["echo", "{seed+5000}"], 0, "5007", RAFTKIT_SEED="7")
    expect(["true"], 1, "not 'abc'", RAFTKIT_SEED="abc")
    expect(["false"], 1, "RAFTKIT_SEED=7 tests/run.sh dev -C long -R '^unit/x$'", RAFTKIT_SEED="7")
    expect(["echo", "a case: SKIPPED: no root"], SKIPPED, "no root")
    expect(["sh", "-c", "echo SKIPPED; false"], 1, "exit status 1")
    expect(["ls", "{shared}/tmp"], SKIPPED, "needs tmp in RAFTKIT_SHARED_DIR")
    expect(["ls", "{shared}/tsan.supp"], 0, f"{HERE}/tsan.supp", RAFTKIT_SHARED_DIR=str(HERE))


if __name__ == "__main__":
    main()

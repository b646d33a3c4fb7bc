#!/usr/bin/env python3
"""Tests .ci/release in a small repository whose tests are stand-ins."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from run_test import HERE

ROOT = HERE.parents[1]
STAND_IN = '#!/bin/sh\necho "output of $*"\ncase "$*" in *"$FAILING"*) exit 1 ;; esac\n'
PACKAGES = ('build_packages=() kvstore_packages=() quick_test_packages=()\n'
            'ensure_packages() { :; }\nrequire_toolchain() { :; }\nfail() { echo "$1"; exit 1; }\n')
STEPS = ["default", "simulations", "asan", "tsan", "faults", "upgrade", "packages"]


class ReleaseCheck(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        files = {".gitignore": "/build/\n", "src/cmake/debian_packages.sh": PACKAGES, "tests/runner/selection.py": "print(1)",
                 **dict.fromkeys((".ci/run", "tests/run.sh", "bin/kube-apiserver", "bin/kubectl"), STAND_IN),
                 **{name: (ROOT / name).read_text() for name in (".ci/release", ".ci/common.sh")}}
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
            (self.root / name).chmod(0o755)
        for words in ("init", "add .", "-c user.name=test -c user.email=test@example.com commit --message=all"):
            self.assertEqual(self.call(f"git {words}").returncode, 0)

    def call(self, command: str, failing: str = "nothing") -> subprocess.CompletedProcess[str]:
        variables = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "HOME": str(self.root), "FAILING": failing}
        return subprocess.run(command.split(), cwd=self.root, env=variables, capture_output=True, text=True, check=False)

    def test_it_goes_on_after_a_failure_whose_output_it_shows(self) -> None:
        for failing, status in (("asan", 1), ("nothing", 0)):  # The second run remembers nothing of the first.
            done = self.call(".ci/release", failing)
            table = {words[0]: words[-1] for words in map(str.split, done.stdout.splitlines()) if words[0] in STEPS}
            self.assertEqual(table, {step: "FAILED" if step == failing else "passed" for step in STEPS})
            self.assertIn("output of asan -L asan", done.stdout)
            self.assertEqual(done.returncode, status)

    def test_it_refuses_changes_that_are_not_committed(self) -> None:
        (self.root / "new").touch()
        done = self.call(".ci/release")
        self.assertEqual(done.returncode, 1)
        self.assertNotIn("output of", done.stdout)


if __name__ == "__main__":
    unittest.main()

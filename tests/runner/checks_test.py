#!/usr/bin/env python3
"""Tests which slow tests are due, and how .ci/long resumes and records, in a small repository whose tests/run.sh is a stand-in."""
import os
import pathlib
import subprocess
import tempfile
import unittest

from selection import ROOT, Test, why_due

# It has two commands that it can resume after, and notes each that it carries out. The test chooses what the second one does.
RUN_SH = """#!/usr/bin/env bash
set -e
. tests/runner/resume.sh
first() { echo "first $RAFTKIT_SEED" >>build/ran; }
second() { echo "second $RAFTKIT_SEED" >>build/ran && eval "$SECOND"; }
once first first
once second second
"""


class Turns(unittest.TestCase):
    SLOW = Test("cluster/x", ["ci", "turn_1"], subject=[ROOT / "src/hub"])

    def test_a_slow_test_is_due_in_its_turn(self) -> None:
        self.assertEqual([bool(why_due(self.SLOW, seed, set())) for seed in range(6)], [False, True, False] * 2)

    def test_a_slow_test_is_due_if_its_subject_may_have_changed(self) -> None:
        self.assertTrue(why_due(self.SLOW, 0, {ROOT / "src/hub/hub.cpp"}))
        self.assertTrue(why_due(self.SLOW, 0, None))
        self.assertFalse(why_due(self.SLOW, 0, {ROOT / "src/hubs.cpp"}))

    def test_a_turn_that_never_comes_is_refused(self) -> None:
        self.assertRaises(SystemExit, why_due, Test("cluster/x", ["ci", "turn_3"]), 0, set())


class LongChecks(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {".gitignore": "/build/\n", ".ci/passed": "", "source": "", "tests/run.sh": RUN_SH, "tests/toolchains/run.sh": RUN_SH,
                 "src/cmake/debian_packages.sh": 'fail() { echo "$1"; exit 1; }; ensure_packages() { :; }; ensure_promtool() { :; }\n',
                 "bin/kube-apiserver": "", "tests/Releases.cmake": "",
                 **{name: (ROOT / name).read_text() for name in (".ci/long", ".ci/common.sh", "tests/runner/resume.sh")}}
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
            (self.root / name).chmod(0o755)
        self.commit()

    def commit(self) -> None:
        subprocess.run("git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm step",
                       shell=True, cwd=self.root, env={"PATH": os.environ["PATH"]}, capture_output=True, check=True)

    def long(self, arguments: str, second: str = "true", **variables: str) -> tuple[int, list[str]]:
        """Returns the exit status, and the commands that have run."""
        ran = self.root / "build/ran"
        ran.unlink(missing_ok=True)
        environment = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "HOME": str(self.root), "SECOND": second, **variables}
        done = subprocess.run([".ci/long", *arguments.split()], cwd=self.root, env=environment, capture_output=True, check=False)
        return done.returncode, ran.read_text().splitlines() if ran.exists() else []

    def record(self) -> dict[str, list[str]]:
        return {line.split()[0]: line.split()[1:] for line in (self.root / ".ci/passed").read_text().splitlines()}

    def test_a_part_resumes_with_its_seed_and_is_recorded_when_it_passes(self) -> None:
        self.assertEqual(self.long("older", "false", RAFTKIT_SEED="13"), (1, ["first 13", "second 13"]))
        self.assertEqual(self.record(), {})
        self.assertEqual(self.long("older"), (0, ["second 13"]))
        self.assertEqual(list(self.record()), ["older"])
        self.assertEqual(self.long("older"), (0, []))
        self.assertEqual(self.long("older", RAFTKIT_SEED="14"), (0, ["first 14", "second 14"]))
        self.assertEqual(len(self.long("--again older")[1]), 2)

    def test_what_passes_during_an_edit_does_not_count(self) -> None:
        self.assertEqual(self.long("older", "sleep 0.1 && echo mended >source && git checkout -q source", RAFTKIT_SEED="13")[0], 1)
        self.assertEqual(self.long("older", "false"), (1, ["first 13", "second 13"]))
        self.assertEqual(self.record(), {})

    def test_each_part_of_the_release_check_is_recorded_by_itself(self) -> None:
        self.assertEqual(self.long("release", '[[ $RAFTKIT_RESUME != */fresh ]]')[0], 1)
        self.assertEqual(list(self.record()), ["default", "upgrade", "clusters", "packages", "readme"])
        first = self.record()["default"][0]
        self.commit()
        self.assertEqual(self.long("fresh", "echo SKIPPED")[0], 0)
        self.assertEqual((self.record()["default"][0], self.record()["fresh"][2]), (first, "1"))
        self.assertNotEqual(self.record()["fresh"][0], first)
        (self.root / "source").write_text("changed")
        self.assertEqual(self.long("release"), (1, []))

    def test_a_part_is_due_until_it_has_passed_after_the_previous_release(self) -> None:
        def is_due() -> bool:
            status = subprocess.check_output([self.root / ".ci/long", "--status"], env={"PATH": os.environ["PATH"]}, text=True)
            return ["older", "due"] in (line.split()[:2] for line in status.splitlines())

        self.long("older")
        (self.root / "tests/Releases.cmake").write_text(f"raftkit_release(1.0.0 {self.record()['older'][0]} kvstore)\n")
        self.commit()
        self.assertTrue(is_due())
        self.long("older")
        self.assertFalse(is_due())

    def test_next_takes_the_part_that_has_waited_longest(self) -> None:
        parts = subprocess.run([self.root / ".ci/long", "--parts"], capture_output=True, text=True, check=True).stdout.split()
        order = ["older", "seeds", *(part for part in parts if part not in ("older", "seeds"))]
        (self.root / ".ci/passed").write_text("".join(f"{part} 0 2000-01-01\n" for part in order))
        self.assertEqual([self.long("next")[0], self.long("next")[0]], [0, 0])
        self.assertEqual(list(self.record())[-2:], ["older", "seeds"])


if __name__ == "__main__":
    unittest.main()

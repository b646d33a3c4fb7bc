#!/usr/bin/env python3
"""Answers the questions of tests/run.sh and the scripts in .ci about the tests that some arguments of ctest select.

usage: selection.py targets|skips|due|places PRESET [CTEST-ARGUMENT...]
       selection.py seed
  targets  prints the targets that the tests need
  skips    prints what the last run of each test has left out, and why
  due      prints a regular expression for the tests that need not wait for their turn, and explains it on standard error
  places   prints each test with its lane, and with its turn or its part of .ci/long
  seed     prints the seed of this run
"""
import dataclasses
import json
import pathlib
import re
import subprocess
import sys

from run_test import HERE, seed_of_run

ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "tests/tidy"))
from changes import changed_files  # noqa: E402

TURNS = 3


@dataclasses.dataclass
class Test:
    name: str
    labels: list[str]
    targets: str = ""
    subject: list[pathlib.Path] = dataclasses.field(default_factory=list)

    def label(self, prefix: str) -> str | None:
        return next((label.removeprefix(prefix) for label in self.labels if label.startswith(prefix)), None)


def parse(listed: dict) -> Test:
    properties = {each["name"]: each["value"] for each in listed["properties"]}
    variables = dict(each.split("=set:", 1) for each in properties["ENVIRONMENT_MODIFICATION"])
    subject = [ROOT / name for name in variables["RAFTKIT_SUBJECT"].split()]
    if missing := [path for path in subject if not path.exists()]:
        sys.exit(f"{missing[0]} does not exist; correct the subject of {listed['name']} in tests/Lanes.cmake")
    # The first three words are Python, run_test.py and the build directory.
    named = [pathlib.Path(word).resolve() for word in listed["command"][3:] if word.startswith("/")]
    return Test(listed["name"], properties["LABELS"], variables["RAFTKIT_TARGETS"], subject + named)


def select(preset: str, arguments: list[str]) -> list[Test]:
    listed = subprocess.run(["ctest", "--preset", preset, *arguments, "--show-only=json-v1"], stdout=subprocess.PIPE, text=True,
                            cwd=ROOT, check=False).stdout
    start = listed.find("{\n")  # --verbose prints other lines first
    tests = json.JSONDecoder().raw_decode(listed, start)[0]["tests"] if start >= 0 else []
    if not tests:
        sys.exit(f"no test matches {' '.join(arguments)}; this lists the tests: ctest --preset {preset} -C long -N")
    return [parse(test) for test in tests]


def why_due(test: Test, seed: int, changed: set[pathlib.Path] | None) -> str | None:
    """Returns None if the test can wait. `changed` is None if the Git history lacks the commit CHECKED."""
    turn = test.label("turn_")
    if turn is None:
        return "always run"
    if int(turn) not in range(TURNS):
        sys.exit(f"{test.name} has the turn {turn}, which never comes; tests/Lanes.cmake may use 0 to {TURNS - 1}")
    if int(turn) == seed % TURNS:
        return f"have turn {turn}"
    if changed is None or any(file.is_relative_to(path) for file in changed for path in test.subject):
        return "have a changed subject"
    return None


def print_due(tests: list[Test]) -> None:
    seed, changed = int(seed_of_run()), changed_files(ROOT)
    by_reason: dict[str | None, list[str]] = {}
    for test in tests:
        by_reason.setdefault(why_due(test, seed, changed), []).append(test.name)
    for reason, names in by_reason.items():
        print(f"{len(names)} tests {reason or 'wait for their turn'}:", *names, file=sys.stderr)
    print("|".join(f"^{re.escape(name)}$" for reason, names in by_reason.items() if reason for name in names))


def place(test: Test) -> str:
    if part := test.label("part_"):
        return f"long {part}"
    if turn := test.label("turn_"):
        return f"turn {turn}"
    return "quick" if "quick" in test.labels else "ci"


def main() -> None:
    if sys.argv[1:] == ["seed"]:
        print(seed_of_run())
        return
    if len(sys.argv) < 3 or sys.argv[1] not in ("targets", "skips", "due", "places"):
        sys.exit(__doc__)
    question, preset, *arguments = sys.argv[1:]
    tests = select(preset, arguments)
    if question == "due":
        print_due(tests)
        return
    for test in tests:
        if question == "targets":
            print(test.targets)
        elif question == "places":
            print(test.name, place(test))
        elif (skipped := ROOT / "build" / preset / "results" / test.name / "skipped").exists():
            for line in skipped.read_text().splitlines():
                print(f"{test.name}: {line}")


if __name__ == "__main__":
    main()

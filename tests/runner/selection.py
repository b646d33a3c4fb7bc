#!/usr/bin/env python3
"""Answers the questions of tests/run.sh about the tests that some arguments of ctest select.

usage: selection.py targets|skips|places PRESET [CTEST-ARGUMENT...]
       selection.py seed
  targets  prints the targets that the tests need
  skips    prints what the last run of each test has left out, and why
  places   prints each test with its lane, and a long one with its part
  seed     prints the seed of this run
"""
import dataclasses
import json
import subprocess
import sys

from run_test import HERE, seed_of_run

ROOT = HERE.parents[1]


@dataclasses.dataclass
class Test:
    name: str
    labels: list[str]
    targets: str = ""

    def label(self, prefix: str) -> str | None:
        return next((label.removeprefix(prefix) for label in self.labels if label.startswith(prefix)), None)


def parse(listed: dict) -> Test:
    properties = {each["name"]: each["value"] for each in listed["properties"]}
    variables = dict(each.split("=set:", 1) for each in properties["ENVIRONMENT_MODIFICATION"])
    return Test(listed["name"], properties["LABELS"], variables["RAFTKIT_TARGETS"])


def select(preset: str, arguments: list[str]) -> list[Test]:
    listed = subprocess.run(["ctest", "--preset", preset, *arguments, "--show-only=json-v1"], stdout=subprocess.PIPE, text=True,
                            cwd=ROOT, check=False).stdout
    start = listed.find("{\n")  # --verbose prints other lines first
    tests = json.JSONDecoder().raw_decode(listed, start)[0]["tests"] if start >= 0 else []
    if not tests:
        sys.exit(f"no test matches {' '.join(arguments)}; this lists the tests: ctest --preset {preset} -C long -N")
    return [parse(test) for test in tests]


def place(test: Test) -> str:
    if part := test.label("part_"):
        return f"long {part}"
    return "quick" if "quick" in test.labels else "ci"


def main() -> None:
    if sys.argv[1:] == ["seed"]:
        print(seed_of_run())
        return
    if len(sys.argv) < 3 or sys.argv[1] not in ("targets", "skips", "places"):
        sys.exit(__doc__)
    question, preset, *arguments = sys.argv[1:]
    for test in select(preset, arguments):
        if question == "targets":
            print(test.targets)
        elif question == "places":
            print(test.name, place(test))
        elif (skipped := ROOT / "build" / preset / "results" / test.name / "skipped").exists():
            for line in skipped.read_text().splitlines():
                print(f"{test.name}: {line}")


if __name__ == "__main__":
    main()

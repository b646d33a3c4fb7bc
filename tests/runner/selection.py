#!/usr/bin/env python3
"""Answers the questions of tests/run.sh about the tests that some arguments of ctest select.

usage: selection.py targets|skips PRESET [CTEST-ARGUMENT...]
       selection.py seed
  targets  prints the targets that the tests need
  skips    prints what the last run of each test has left out, and why
  seed     prints the seed of this run
"""
import json
import subprocess
import sys

from run_test import HERE, seed_of_run


def main() -> None:
    if sys.argv[1:] == ["seed"]:
        print(seed_of_run())
        return
    question, preset, *arguments = sys.argv[1:]
    build = HERE.parents[1] / "build" / preset
    listed = subprocess.run(["ctest", "--preset", preset, *arguments, "--show-only=json-v1"], stdout=subprocess.PIPE, text=True,
                            check=False).stdout
    start = listed.find("{\n")  # --verbose prints other lines first
    tests = json.JSONDecoder().raw_decode(listed, start)[0]["tests"] if start >= 0 else []
    if not tests:
        sys.exit(f"no test matches {' '.join(arguments)}; this lists the tests: ctest --preset {preset} -C long -N")
    for test in tests:
        if question == "targets":
            properties = {each["name"]: each["value"] for each in test["properties"]}
            variables = dict(each.split("=set:", 1) for each in properties["ENVIRONMENT_MODIFICATION"])
            print(variables["RAFTKIT_TARGETS"])
        elif (skipped := build / "results" / test["name"] / "skipped").exists():
            for line in skipped.read_text().splitlines():
                print(f"{test['name']}: {line}")


if __name__ == "__main__":
    main()

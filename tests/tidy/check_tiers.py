#!/usr/bin/env python3
"""Fails if a public header names no tier, if a call of the first tier has no example that compiles beside service.hpp alone, or if
StateMachineWrapper does not forward a virtual function.

usage: check_tiers.py ROOT COMPILER [FLAG...]
"""
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

FIRST_CALLS = {
    "service.hpp": ["start", "run_until_signal", "replica", "propose", "query", "watch", "read", "status", "locate",
                    "group_of", "add_groups", "remove_groups", "pause_placement", "hold_level"],
    "state_machine.hpp": ["apply", "capture", "restore", "answer_query", "next_timed_command", "command_versions"],
    "launch_options.hpp": ["start_program", "report"],
    "sessions.hpp": ["create"],
    "retry.hpp": ["may_retry"],
    "testing/simulation.hpp": ["simulate"],
}
# What the examples take for granted.
PRELUDE = """#include <iostream>
#include "raftkit/service.hpp"
using namespace raftkit;
using namespace std::chrono_literals;
struct Counter : StateMachine {
  void apply(std::span<const Command>, EntryId, std::span<Bytes>) override {}
  int sum = 0;
  std::uint64_t deadline = 0;
};
extern Service service;
extern Replica replica;
extern int argc;
extern char** argv;
"""


def examples_of(text: str, call: str) -> list[str]:
    comments = re.findall(rf"(?m)((?:^ *///.*\n)+)(?: *template .*\n)?[^/\n(]*\b{call}\(", text)
    examples = ["".join(re.findall(r"(?m)^ */// {5}(.*\n)", comment)) for comment in comments]
    return [example for example in examples if example and "add_flag" not in example]


def problems(headers: pathlib.Path, compiler: list[str]) -> Iterator[str]:
    for path in [*headers.glob("*.hpp"), *headers.glob("testing/*.hpp")]:
        if not re.match(r"(//.*\n)+// Tier: (start|extend|expert)\.\n#pragma once", path.read_text()):
            yield f'{path}: end the first comment with "// Tier: start.", "extend" or "expert"'
    source = PRELUDE
    for header, calls in FIRST_CALLS.items():
        if header.startswith("testing/"):
            source += f'#include "raftkit/{header}"\n'
        for call in calls:
            examples = examples_of((headers / header).read_text(), call)
            if not examples:
                yield f"{header}: the comment of {call}() has no example"
            for number, example in enumerate(examples):
                if "override" in example:
                    source += f"struct {call}_{number} : Counter {{\n{example}}};\n"
                else:
                    source += f"int {call}_{number}() {{\n{example}return 0;}}\n"
    command = [*compiler, "-std=c++23", "-fsyntax-only", f"-I{headers.parent}", "-xc++", "-"]
    compiled = subprocess.run(command, input=source, text=True, check=False)
    if compiled.returncode != 0:
        yield "an example does not compile"
    text = (headers / "state_machine.hpp").read_text()
    for call in re.findall(r"virtual [^(~]*?(\w+)\(", text):
        # A wrapper is itself the object that the program sees.
        if call != "present_object" and f"machine().{call}(" not in text:
            yield f"StateMachineWrapper does not forward {call}()"


def main() -> int:
    found = list(problems(pathlib.Path(sys.argv[1]) / "include/raftkit", sys.argv[2:]))
    print("\n".join(found) or "each header has a tier, and each first call an example")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())

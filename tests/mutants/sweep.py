#!/usr/bin/env python3
"""The sweep: leaves out one guard, operand or statement at a time, everywhere, and looks whether a unit test notices.

usage: tests/mutants/sweep.py [--tests PATTERN] [--only REGEX] [--seconds N] [--jobs N] PATH...

  PATH              folders and files of C++ sources, such as examples/kvstore/rpc
  --tests PATTERN   the programs that judge (default: unit_*)
  --only REGEX      only places that match, as they are printed: FILE:LINE: WHAT
  --seconds N       what the test cases may take together that judge a mistake, the quickest first (default: 3)
  --jobs N          processes at a time (default: three per processor, since many mistakes make a test wait in vain)

All mistakes are in one build, in build/sweep, and a program makes the one that the environment names. For each of them
the test cases run that reach its place. What none of them notices is printed: a missing test, or code that is not needed.
The list is for reading: some mistakes change nothing that a caller could see.

Exit status: 0 the sweep is complete, 2 it did not take place.
"""
import argparse
import collections
import concurrent.futures
import fnmatch
import itertools
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import planting
from running import ROOT, NoExam, Run, sources

HERE = pathlib.Path(__file__).resolve().parent
WORK = ROOT / "build/sweep"
TREE = WORK / "tree"
BUILD = TREE / "build"
SWITCHES = HERE / "switches"
# With fewer generated cases, and always the same ones.
ENVIRONMENT = {"RC_PARAMS": "max_success=30 seed=1"}
FIRST_CASES = 12  # most mistakes are noticed by one of the quickest
CPU_SECONDS = 60


def is_swept(name, paths):
    is_source = name.endswith((".cpp", ".hpp")) and not name.startswith("tests/")
    return is_source and any(name == path or name.startswith(path.rstrip("/") + "/") for path in paths)


def plant(paths, banned):
    """Writes the sources with their switches; returns the places as (file, line, what)."""
    found = []
    for name in sorted(sources()):
        content = (ROOT / name).read_bytes()
        if is_swept(name, paths):
            text = content.decode()
            places = [place for place in planting.places(text) if (name, place.line) not in banned]
            content = planting.planted(text, list(enumerate(places, len(found)))).encode()
            found += [(name, place.line, place.what) for place in places]
        if name == "tests/support/main.cpp":
            content = (SWITCHES / "main.cpp").read_bytes()
        copy = TREE / name
        if not copy.is_file() or copy.read_bytes() != content:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
            copy.chmod((ROOT / name).stat().st_mode)
    return found


def build(options):
    """The lines that do not compile with their switches."""
    if not (BUILD / "build.ninja").exists():
        flags = f"-O1 -w -D_GLIBCXX_ASSERTIONS -I{SWITCHES} -include mistake.hpp"
        settings = {"CMAKE_BUILD_TYPE": "None", "CMAKE_CXX_FLAGS": flags, "CMAKE_UNITY_BUILD": "ON",
                    "CMAKE_UNITY_BUILD_BATCH_SIZE": "16", "RAFTKIT_WARNINGS_AS_ERRORS": "OFF",
                    "RAFTKIT_BUILD_BENCHMARKS": "OFF", "RAFTKIT_CATCH_MAIN": "OFF"}
        subprocess.run(["cmake", "-S", TREE, "-B", BUILD, "-G", "Ninja",
                        *(f"-D{name}={value}" for name, value in settings.items())],
                       check=True, stdout=subprocess.DEVNULL)
    targets = subprocess.run(["ninja", "-C", BUILD, "-t", "targets", "all"], capture_output=True, text=True,
                             check=True).stdout
    programs = sorted(fnmatch.filter(set(re.findall(r"^(\w+): phony", targets, re.MULTILINE)), options.tests))
    made = subprocess.run(["ninja", "-C", BUILD, "-k", "0", *programs], capture_output=True, text=True,
                          check=False)
    errors = re.findall(rf"{re.escape(str(TREE))}/([^:\s]+):(\d+):\d+: error", made.stdout)
    if made.returncode != 0 and not errors:
        raise NoExam("the sources do not compile:\n" + made.stdout[-3000:])
    return programs, {(name, int(line)) for name, line in errors}


def reaching_cases(programs):
    """The test cases that reach each place: (seconds, program, name), the quickest first."""
    reaching = collections.defaultdict(list)
    for program in programs:
        with tempfile.NamedTemporaryFile("r") as notes:
            run = Run([BUILD / "bin" / program], (300, 600), {**ENVIRONMENT, "MISTAKES_REACHED": notes.name})
            if run.status != 0:
                raise NoExam(f"{program} fails without a mistake:\n{run.output[-2000:]}")
            for line in notes:
                name, seconds, numbers = line.rstrip("\n").split("\t")
                for number in numbers.split():
                    reaching[int(number)].append((float(seconds), program, name))
        print(f"{program} passes without a mistake", flush=True)
    return {number: sorted(cases) for number, cases in reaching.items()}


def affordable(cases, seconds):
    """The quickest ones that take so long together; one at least."""
    totals = itertools.accumulate(took for took, _, _ in cases)
    return cases[:max(1, sum(total <= seconds for total in totals))]


def is_noticed(number, cases):
    for chosen in cases[:FIRST_CASES], cases[FIRST_CASES:]:
        for program in dict.fromkeys(program for _, program, _ in chosen):
            mine = [(seconds, name) for seconds, owner, name in chosen if owner == program]
            with tempfile.NamedTemporaryFile("w") as names:
                names.write("".join(re.sub(r"([\\,\[])", r"\\\1", name) + "\n" for _, name in mine))
                names.flush()
                run = Run([BUILD / "bin" / program, "--abort", "--input-file", names.name],
                          (CPU_SECONDS, 5 + 5 * sum(seconds for seconds, _ in mine)),
                          {**ENVIRONMENT, "MISTAKE": str(number)})
            if run.status != 0:
                return True
            if not re.search(rf"test cases: +{len(mine)}\b|\b{len(mine)} test case", run.output):
                raise NoExam(f"{program} did not run these {len(mine)} test cases:\n{run.output[-500:]}")
    return False


def text(place):
    name, line, what = place
    return f"{name}:{line}: {what}"


def sweep(options):
    paths = [str(pathlib.Path(path).resolve().relative_to(ROOT)) for path in options.paths]
    banned = set()
    while True:
        places = plant(paths, banned)
        if not places:
            raise NoExam("there are no C++ sources in " + ", ".join(paths))
        print(f"{len(places)} places: building", flush=True)
        programs, errors = build(options)
        if not errors:
            break
        print(f"{len(errors)} lines do not compile with a switch and are left alone", flush=True)
        if errors <= banned:
            raise NoExam(f"the sources do not compile: {sorted(errors)[0]}")
        banned |= errors
    reaching = reaching_cases(programs)
    wanted = [number for number, place in enumerate(places) if re.search(options.only, text(place))]
    unreached = [number for number in wanted if number not in reaching]
    reached = [number for number in wanted if number in reaching]
    print(f"\nno test case reaches these ({len(unreached)}):", *(text(places[number]) for number in unreached), sep="\n")
    print(f"\nno test case notices these (of {len(reached)}):", flush=True)
    unnoticed = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        outcomes = pool.map(lambda number: is_noticed(number, affordable(reaching[number], options.seconds)), reached)
        for done, (number, noticed) in enumerate(zip(reached, outcomes), 1):
            if not noticed:
                unnoticed += 1
                print(text(places[number]), flush=True)
            if done % 100 == 0:
                print(f"[{done}/{len(reached)}] {unnoticed} unnoticed", file=sys.stderr, flush=True)
    print(f"{len(reached) - unnoticed} of {len(places)} were noticed")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="+", metavar="PATH")
    parser.add_argument("--tests", default="unit_*", metavar="PATTERN")
    parser.add_argument("--only", default="", metavar="REGEX")
    parser.add_argument("--seconds", type=float, default=3, metavar="N")
    parser.add_argument("--jobs", type=int, default=3 * os.cpu_count(), metavar="N")
    try:
        sweep(parser.parse_args())
    except NoExam as why:
        print(f"no sweep: {why}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Checks witnesses.pml, the model of the witness rules in docs/protocol.md, with spin.

The search of each configuration must be complete, find no error, and reach the situations that the
rules are about. The search of each planted mistake must violate the expected property.
The exit status is 77 if spin or a C compiler is missing.
"""
import argparse
import concurrent.futures
import dataclasses
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

MODEL = pathlib.Path(__file__).resolve().with_name("witnesses.pml")
MEMORY_MIB = 4096

SITUATIONS = {
    "commit_with_witness",
    "in_step_after_commit_with_witness",
    "append_after_leaning",
    "append_of_deposed_leader",
    "leader_lost_its_tail",
    "witness_ahead_of_survivors",
}
SITUATIONS_WITH_CHANGES = {"change_with_witness", "last_membership"}


@dataclasses.dataclass(frozen=True)
class Case:
    """One search.

    `memberships` lists the voters before and after each change. Capital letters are data members, small
    letters are witnesses, and a joint membership is written as outgoing/incoming.
    """

    memberships: str
    terms: int
    per_term: int
    mistake: str = ""
    violates: str = ""

    def __str__(self):
        title = f"{' -> '.join(self.memberships.split())}, terms {self.terms}, entries per term {self.per_term}"
        return f"{title}, {self.mistake}" if self.mistake else title


SHORT = [
    Case("ABw", 3, 2),
    Case("ABCDw", 3, 1),
    Case("ABw Aw ACw", 2, 2),
    Case("ABw", 2, 2, "EVERY_ID_AT_ONCE", "in_step_survives_minority"),
    Case("Aw ACw", 1, 2, "LEANS_WITHOUT_OWN_SYNC", "group_survives_restart"),
    Case("ABw Aw", 2, 2, "NO_W7", "data_voter_has_committed"),
    Case("ABw", 2, 2, "NO_W9", "in_step_survives_minority"),
]
LONG = [
    Case("ABw", 3, 3),
    Case("ABCDw", 2, 3),
    Case("ABw Aw ACw", 3, 1),
    Case("ABw Aw ACw", 2, 3),
    Case("ABw ABCw ABw", 2, 2),
    Case("ABw AB ABx", 2, 2),
    Case("ABw ABwx ABx", 2, 2),
    Case("ABw ABw/ACw ACw", 2, 2),
    Case("ABCDw ABCw", 2, 2),
    Case("ABw", 2, 2, "LEANS_WITHOUT_SYNC", "leaders_site_survives_restart"),
    Case("ABw", 2, 2, "WITNESS_CAMPAIGNS", "leader_has_committed"),
    Case("ABw", 2, 2, "LEANS_WITHOUT_OWN_SYNC", "leaders_site_survives_restart"),
    Case("ABCDw", 2, 2, "NO_W9", "in_step_survives_minority"),
]


def macros_of(case):
    """Returns the macros that the comment at the top of the model describes."""
    memberships = [text.rpartition("/")[::2] for text in case.memberships.split()]
    nodes = sorted(set(filter(str.isalpha, case.memberships)))
    roles = [[node in half for halves in memberships for half in halves] + [node.islower()] for node in nodes]

    def mask(letters):
        return sum(1 << nodes.index(letter) for letter in letters)

    macros = {
        "NODES": len(nodes),
        "WITNESSES": mask(filter(str.islower, nodes)),
        "INTERCHANGEABLE": next(count for count, role in enumerate(roles) if role != roles[0]),
        "CHANGES": len(memberships) - 1,
        "TERMS": case.terms,
        "PER_TERM": case.per_term,
    }
    for number, (outgoing, voters) in enumerate((memberships + [("", "")] * 2)[:3]):
        macros[f"VOTERS_{number}"] = mask(voters)
        macros[f"OUTGOING_{number}"] = mask(outgoing)
    if case.mistake:
        macros[f"MISTAKE_{case.mistake}"] = 1
        macros["ONLY"] = case.violates
    return macros


def search(case, compiler, directory):
    """Builds and runs spin's verifier. Returns its output, or that of the command that failed."""
    directory.mkdir(parents=True, exist_ok=True)
    shutil.copy(MODEL, directory)
    defines = [f"-D{name}={value}" for name, value in macros_of(case).items()]
    # A mistake is found in less time than the optimizer would take.
    optimization = "-O0" if case.mistake else "-O1"
    for command in (
        ["spin", f"-P{compiler} -E -x c", *defines, "-a", MODEL.name],
        [compiler, optimization, "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEMORY_MIB}", "-o", "pan", "pan.c"],
        ["./pan", "-b", "-n", "-w20"],  # -b makes it an error to reach the depth limit.
    ):
        result = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                check=False)
        if result.returncode != 0:
            break
    return result.stdout


def judge(case, output):
    """Returns whether the output is as expected, and a summary."""
    states = re.search(r"(\S+) states, stored", output)
    if not states or "Full statespace search" not in output:
        return False, "spin did not run a full search"
    count = f"{int(float(states[1])):,} states"
    violation = re.search(r"assertion violated (.*) \(at depth", output)
    if violation:
        return violation[1] == case.violates, f"{count}, violates {violation[1]}"
    if "errors: 0" not in output or re.search("Search not completed|depth too small|MEMLIM|out of memory", output):
        return False, f"{count}, but the search is incomplete"
    if case.mistake:
        return False, f"{count}, but none violates {case.violates}"
    expected = SITUATIONS | (SITUATIONS_WITH_CHANGES if " " in case.memberships else set())
    missed = expected - set(re.findall(r"^reached (\w+)$", output, re.MULTILINE))
    if missed:
        return False, f"{count}, but the search never reached {', '.join(sorted(missed))}"
    return True, f"{count}, complete, all properties hold, all {len(expected)} situations reached"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--long", action="store_true", help="check the larger configurations instead")
    parser.add_argument("--case", default="", metavar="TEXT", help="check only the cases with TEXT in their titles")
    parser.add_argument("--jobs", type=int, default=1, help="the number of searches that run at once")
    parser.add_argument("--directory", type=pathlib.Path,
                        help="keep the verifiers here; `./pan -r -S` in the folder of a case replays its violation")
    options = parser.parse_args()
    compiler = next(filter(shutil.which, ("cc", "gcc", "clang")), None)
    if not compiler or not shutil.which("spin"):
        print("SKIPPED: the model check needs spin and a C compiler (Debian packages spin and gcc)")
        return 77
    cases = [case for case in (LONG if options.long else SHORT) if options.case in str(case)]
    if not cases:
        parser.error(f"no case has {options.case!r} in its title; run without --case to see the titles")
    failures = 0
    with tempfile.TemporaryDirectory() as scratch, concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        root = options.directory or pathlib.Path(scratch)
        outputs = pool.map(lambda case: search(case, compiler, root / re.sub(r"\W+", "_", str(case))), cases)
        for case, output in zip(cases, outputs):
            passed, summary = judge(case, output)
            print(f"{'ok' if passed else 'FAILED'}: {case}: {summary}", flush=True)
            if not passed:
                failures += 1
                print(output, flush=True)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())

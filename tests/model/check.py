#!/usr/bin/env python3
"""Checks one of the Promela models of the rules in docs/protocol.md, with spin.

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

MODELS = pathlib.Path(__file__).resolve().parent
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
ALL_FAULTS = "restore wipe clone force"


@dataclasses.dataclass(frozen=True)
class Witnesses:
    """One search of witnesses.pml.

    `memberships` lists the voters before and after each change. Capital letters are data members, small
    letters are witnesses, and a joint membership is written as outgoing/incoming.
    """

    memberships: str
    terms: int
    per_term: int
    mistake: str = ""
    violates: str = ""

    def __str__(self):
        return f"{' -> '.join(self.memberships.split())}, terms {self.terms}, entries per term {self.per_term}"

    def situations(self):
        return SITUATIONS | (SITUATIONS_WITH_CHANGES if " " in self.memberships else set())

    def macros(self):
        memberships = [text.rpartition("/")[::2] for text in self.memberships.split()]
        nodes = sorted(set(filter(str.isalpha, self.memberships)))
        roles = [[node in half for halves in memberships for half in halves] + [node.islower()] for node in nodes]

        def mask(letters):
            return sum(1 << nodes.index(letter) for letter in letters)

        macros = {
            "NODES": len(nodes),
            "WITNESSES": mask(filter(str.islower, nodes)),
            "INTERCHANGEABLE": next(count for count, role in enumerate(roles) if role != roles[0]),
            "CHANGES": len(memberships) - 1,
            "TERMS": self.terms,
            "PER_TERM": self.per_term,
        }
        for number, (outgoing, voters) in enumerate((memberships + [("", "")] * 2)[:3]):
            macros[f"VOTERS_{number}"] = mask(voters)
            macros[f"OUTGOING_{number}"] = mask(outgoing)
        return macros


@dataclasses.dataclass(frozen=True)
class Verdicts:
    """One search of verdicts.pml.

    `founders` has a letter for each first voter, which is small if that founder has not started yet.
    `faults` lists the ways in which a member gets another directory.
    """

    founders: str
    faults: str
    entries: int
    copies: int
    mistake: str = ""
    violates: str = ""

    def __str__(self):
        return f"{self.founders}, {self.faults}, entries {self.entries}, copies {self.copies}"

    def situations(self):
        # Only a sole voter can be outdated, and larger groups need more entries to shrink and to fork than a search has.
        return {"only_copy", "other_directory", "alert_only", "verdict_lifted"} | ({"outdated"} if len(self.founders) == 1 else set())

    def macros(self):
        # The model uses its mistakes in expressions, so each needs a value.
        mistakes = re.findall(r"MISTAKE_\w+", (MODELS / "verdicts.pml").read_text())
        return {
            **dict.fromkeys(mistakes, 0),
            **{fault.upper(): int(fault in self.faults.split()) for fault in ALL_FAULTS.split()},
            "FOUNDERS": (1 << len(self.founders)) - 1,
            "STARTED": sum(letter.isupper() << number for number, letter in enumerate(self.founders)),
            "ENTRIES": self.entries,
            "COPIES": self.copies,
        }


@dataclasses.dataclass(frozen=True)
class LogRepair:
    """One search of log_repair.pml."""

    terms: int
    damages: int
    mistake: str = ""
    violates: str = ""

    def __str__(self):
        return f"terms {self.terms}, damaged entries {self.damages}"

    def situations(self):
        return {"entry_fetched", "state_keeps_tail", "state_replaces_log"}

    def macros(self):
        return {"TERMS": self.terms, "DAMAGES": self.damages}


SHORT, LONG = {}, {}
SHORT["witnesses"] = [
    Witnesses("ABw", 3, 2),
    Witnesses("ABCDw", 3, 1),
    Witnesses("ABw Aw ACw", 2, 2),
    Witnesses("ABw", 2, 2, "EVERY_ID_AT_ONCE", "in_step_survives_minority"),
    Witnesses("Aw ACw", 1, 2, "LEANS_WITHOUT_OWN_SYNC", "group_survives_restart"),
    Witnesses("ABw Aw", 2, 2, "NO_W7", "data_voter_has_committed"),
    Witnesses("ABw", 2, 2, "NO_W9", "in_step_survives_minority"),
]
LONG["witnesses"] = [
    Witnesses("ABw", 3, 3),
    Witnesses("ABCDw", 2, 3),
    Witnesses("ABw Aw ACw", 3, 1),
    Witnesses("ABw Aw ACw", 2, 3),
    Witnesses("ABw ABCw ABw", 2, 2),
    Witnesses("ABw AB ABx", 2, 2),
    Witnesses("ABw ABwx ABx", 2, 2),
    Witnesses("ABw ABw/ACw ACw", 2, 2),
    Witnesses("ABCDw ABCw", 2, 2),
    Witnesses("ABw", 2, 2, "LEANS_WITHOUT_SYNC", "leaders_site_survives_restart"),
    Witnesses("ABw", 2, 2, "WITNESS_CAMPAIGNS", "leader_has_committed"),
    Witnesses("ABw", 2, 2, "LEANS_WITHOUT_OWN_SYNC", "leaders_site_survives_restart"),
    Witnesses("ABCDw", 2, 2, "NO_W9", "in_step_survives_minority"),
]
SHORT["verdicts"] = [
    Verdicts("A", ALL_FAULTS, 5, 1),
    Verdicts("ABC", "restore wipe", 4, 2),
    Verdicts("ABc", "restore wipe", 3, 2),
    # One restored machine stops the healthy majority.
    Verdicts("A", "restore", 5, 1, "RULES_0_5_0", "intact_quorum_serves"),
    # Members that start before their volumes are mounted bar an original directory.
    Verdicts("ABC", "wipe", 2, 3, "RULES_0_5_0", "own_directories_start"),
    # A restored first member serves beside the cluster.
    Verdicts("A", "restore", 6, 1, "RULES_0_5_0", "stale_side_stops"),
    Verdicts("A", "restore", 7, 1, "IGNORES_OWN_CHANGE", "intact_quorum_serves"),
    Verdicts("ABC", "force", 3, 1, "FORCED_KEEPS_ID", "intact_quorum_serves"),
    Verdicts("AB", "clone", 2, 2, "DUPLICATE_NEEDS_LEADER", "own_directories_start"),
    Verdicts("AB", "restore", 4, 2, "KEEPS_FIRST_FLOOR", "own_directories_start"),
    Verdicts("AB", "clone", 2, 2, "ACCUSED_CANNOT_VOUCH", "own_directories_start"),
    Verdicts("A", "wipe", 4, 1, "REFUSES_SILENTLY", "sides_alert"),
    Verdicts("AB", "restore", 5, 2, "NEVER_INSISTS", "sides_alert"),
]
LONG["verdicts"] = [
    Verdicts("A", ALL_FAULTS, 6, 1),
    Verdicts("A", "restore wipe", 7, 1),
    Verdicts("A", "restore wipe", 5, 2),
    Verdicts("AB", ALL_FAULTS, 4, 2),
    Verdicts("AB", "restore wipe", 5, 2),
    Verdicts("ABC", ALL_FAULTS, 4, 1),
    Verdicts("ABc", "restore wipe", 3, 3),
]
SHORT["log_repair"] = [
    LogRepair(2, 2),
    LogRepair(3, 1),
    LogRepair(2, 1, "NO_L2", "leader_has_committed"),
    LogRepair(2, 1, "NO_L3", "commands_agree"),
    LogRepair(2, 1, "NO_L4", "keeps_acknowledged"),
    LogRepair(2, 1, "L4_DROPS_TAIL", "keeps_acknowledged"),
]
LONG["log_repair"] = [LogRepair(3, 3)]


def title_of(case):
    return f"{case}, {case.mistake}" if case.mistake else str(case)


def search(model, case, compiler, directory):
    """Builds and runs spin's verifier. Returns its output, or that of the command that failed."""
    directory.mkdir(parents=True, exist_ok=True)
    for file in (f"{model}.pml", "reached.pml"):
        shutil.copy(MODELS / file, directory)
    macros = case.macros()
    if case.mistake:
        macros.update({f"MISTAKE_{case.mistake}": 1, "ONLY": case.violates})
    defines = [f"-D{name}={value}" for name, value in macros.items()]
    # A mistake is found in less time than the optimizer would take.
    optimization = "-O0" if case.mistake else "-O1"
    for command in (
        ["spin", f"-P{compiler} -E -x c", *defines, "-a", f"{model}.pml"],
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
    expected = case.situations()
    missed = expected - set(re.findall(r"^reached (\w+)$", output, re.MULTILINE))
    if missed:
        return False, f"{count}, but the search never reached {', '.join(sorted(missed))}"
    return True, f"{count}, complete, all properties hold, all {len(expected)} situations reached"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", choices=SHORT, help="the model to check")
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
    cases = [case for case in (LONG if options.long else SHORT)[options.model] if options.case in title_of(case)]
    if not cases:
        parser.error(f"no case has {options.case!r} in its title; run without --case to see the titles")
    failures = 0
    with tempfile.TemporaryDirectory() as scratch, concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        root = options.directory or pathlib.Path(scratch)
        outputs = pool.map(
            lambda case: search(options.model, case, compiler, root / re.sub(r"\W+", "_", title_of(case))), cases)
        for case, output in zip(cases, outputs):
            passed, summary = judge(case, output)
            print(f"{'ok' if passed else 'FAILED'}: {title_of(case)}: {summary}", flush=True)
            if not passed:
                failures += 1
                print(output, flush=True)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())

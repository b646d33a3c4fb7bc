#!/usr/bin/env python3
"""Asks every method in every ordinary state of a cluster, of etcd and of kvstore, and compares the answers.

methods.py has the rows of the table, states.py its columns, and differences.txt the cells in which kvstore means to
differ. A state with an unexplained cell is tried again with new clusters, since a busy machine can delay any answer;
the cells that are unexplained in every try fail the test, and the others are printed.

With --setups, a plain cluster of kvstore takes etcd's place, and each state gets one combination of set-ups for the other
cluster. Together they have every pair. setup_differences.txt explains the cells that differ.

Exit status: 0 every difference is explained and every explanation is needed, 1 not, 77 etcd or go-calls is missing.
"""
import argparse
import collections
import concurrent.futures
import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(1, str(ROOT / "tests/scenario"))

import faults
from asking import Answers, Survey
from harness.calls import PATIENCE_SECONDS
from differences import Difference, Entry, compare, read_entries, undocumented
from harness.judges import NOT_INSTALLED
from harness.members import etcd_version
from methods import ROWS
from harness.protos import declared_methods
from setup_testbed import UNSUITED_STATES, SetupTestbed, without_setups
from setups import combinations
from states import HEALTHY, STATES, State, with_older_program
from testbed import Programs, Testbed

SERVERS = ("etcd", "kvstore")
# Where the gateway of a later etcd gives a gRPC code another HTTP status than those of etcd 3.4 and kvstore do.
ETCD_STATUSES = {"3.5": {"FailedPrecondition": 400}}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kvstore", required=True, help="the program under test")
    parser.add_argument("--older", help="kvstore's last release, for the states of an upgrade")
    parser.add_argument("--setups", type=int, metavar="SEED", help="compare set-ups with a plain cluster; needs root")
    parser.add_argument("--etcd", default="etcd", help="etcd 3.4 or 3.5")
    parser.add_argument("--calls", help="go-calls; by default the one beside kvstore")
    parser.add_argument("--directory", default="states.data", help="for data, logs and answers.json; removed first")
    parser.add_argument("--port", type=int, default=24300, help="the first of eight, on addresses in 127.1.0.0/16")
    parser.add_argument("--jobs", type=int, default=8, help="clusters at a time; they mostly wait")
    parser.add_argument("--tries", type=int, default=3, help="how often a state is tried at most")
    parser.add_argument("--state", nargs="+", choices=[state.name for state in STATES], metavar="NAME",
                        help="only these, and healthy: %(choices)s")
    parser.add_argument("--quarter", type=int, metavar="SEED", help="only healthy, and every fourth state that needs no older release")
    return parser.parse_args()


def methods_without_row() -> list[str]:
    return [method for method in declared_methods() if all(row.method != method for row in ROWS)]


def choose_states(options: argparse.Namespace) -> list[State]:
    chosen = []
    for place, state in enumerate(STATES):
        is_left_out = options.quarter is not None and ((place + options.quarter) % 4 != 0 or state.begin is with_older_program)
        if is_left_out and state is not HEALTHY:
            continue
        if options.state and state.name not in options.state and state is not HEALTHY:
            continue
        if options.setups is not None and state.name in UNSUITED_STATES:
            continue
        obstacle = faults.why_unavailable(state.tool) if state.tool else None
        if state.begin is with_older_program and not options.older:
            obstacle = "it needs --older"
        if obstacle:
            print(f"SKIPPED {state.name}: {obstacle}")
        else:
            chosen.append(state)
    return chosen


class Table:
    """The answers of both servers, of each try of each state."""

    def __init__(self, options: argparse.Namespace, release: str) -> None:
        """`release` is etcd's, such as 3.4.23."""
        self.options = options
        self.entries = read_entries(HERE / "differences.txt", release)
        statuses = ETCD_STATUSES.get(release.rpartition(".")[0], {})
        self.programs = {"etcd": Programs(options.etcd, options.etcd, options.calls, statuses),
                         "kvstore": Programs(options.kvstore, options.older, options.calls)}
        self.setups: dict[State, tuple[str, ...]] = {}
        if options.setups is not None:
            self.entries = read_entries(HERE / "setup_differences.txt", release)
            self.programs["etcd"] = self.programs["kvstore"]
            suited = [state for state in STATES if state.name not in UNSUITED_STATES]
            self.setups = dict(zip(suited, itertools.cycle(combinations(options.setups, bool(options.older)))))
        self.networks = itertools.count(1)
        self.tries: dict[str, list[dict[str, Answers]]] = collections.defaultdict(list)  # those that both completed

    def fill(self, states: list[State], number: int) -> None:
        """Try `number` counts from 0. Each later one runs half as many clusters at a time, and waits longer."""
        patience = PATIENCE_SECONDS * (number + 1)
        with concurrent.futures.ThreadPoolExecutor(max(1, self.options.jobs >> number)) as pool:
            jobs = {state: [pool.submit(self._survey, state, server, next(self.networks), patience) for server in SERVERS]
                    for state in states}
            for state, both in jobs.items():
                answers = [job.result() for job in both]
                if all(answers):
                    self.tries[state.name].append(dict(zip(SERVERS, answers)))

    def _survey(self, state: State, server: str, network: int, patience_seconds: float) -> Answers:
        """Empty if the cluster does not get into the state. Its logs are kept."""
        began = time.monotonic()
        directory = f"{self.options.directory}/{state.name}.{server}.{network}"
        place = (self.programs[server], directory, f"127.1.{network}.1", self.options.port)
        setups = self.setups.get(state) if server == "kvstore" else None
        bed = SetupTestbed(*place, setups) if setups else Testbed(*place)
        label = "+".join(setups or ["plain"]) if self.setups else server
        try:
            answers = {cell: without_setups(text) for cell, text in Survey(bed, state, patience_seconds).take().items()}
            verdict = f"{len(answers)} answers"
        except (RuntimeError, subprocess.SubprocessError) as error:
            answers, verdict = {}, f"the state was not reached or not kept: {error}"
        finally:
            bed.close()
        for member in range(len(bed.names)):
            shutil.rmtree(bed.data(member), ignore_errors=True)
        print(f"{state.name}, {label} ({time.monotonic() - began:.0f} s): {verdict}\n", end="", flush=True)
        return answers

    def differences(self, answers: dict[str, Answers]) -> list[Difference]:
        healthy = self.tries[HEALTHY.name]
        return compare(answers["etcd"], answers["kvstore"], healthy[-1]["kvstore"] if healthy else {})

    def unexplained(self, state: State) -> tuple[list[Difference], list[Difference]]:
        """The differences without an entry: in cells that had one in every try, and in the others."""
        found = [{each.cell: each for each in self.differences(answers)
                  if not any(entry.explains(each) for entry in self.entries)}
                 for answers in self.tries[state.name]]
        latest = {cell: each for one_try in found for cell, each in one_try.items()}
        lasting = [each for cell, each in latest.items() if all(cell in one_try for one_try in found)]
        return lasting, [each for each in latest.values() if each not in lasting]

    def is_settled(self, state: State) -> bool:
        return bool(self.tries[state.name]) and not self.unexplained(state)[0]

    def needless_entries(self) -> list[Entry]:
        """Those that explain nothing, although every state that they name was asked."""
        found = [each for tries in self.tries.values() for answers in tries for each in self.differences(answers)]
        return [entry for entry in self.entries if not any(map(entry.explains, found))
                and all(self.tries[state.name] for state in STATES if entry.names_state(state.name))]

    def save(self) -> None:
        cells = [[*cell, number, answers["etcd"][cell], text] for tries in self.tries.values()
                 for number, answers in enumerate(tries) for cell, text in answers["kvstore"].items()]
        lines = ",\n".join(map(json.dumps, cells))
        pathlib.Path(self.options.directory, "answers.json").write_text(f"[{lines}]\n", encoding="utf-8")


def show(title: str, differences: list[Difference]) -> None:
    """Prints the cells in the form of differences.txt, those with the same answers in one line."""
    groups = collections.defaultdict(list)
    for each in differences:
        groups[each.cell.state, each.cell.place, each.etcd, each.kvstore].append(each.cell)
    if groups:
        print(title)
    for (state, place, etcd, kvstore), cells in groups.items():
        rows, protocols = (" ".join(dict.fromkeys(names)) for names in zip(*((cell.row, cell.protocol) for cell in cells)))
        print(" ", " | ".join([state, rows, place, protocols, etcd, kvstore]))


def judge(table: Table, states: list[State]) -> bool:
    lasting, passing = ([each for part in parts for each in part] for parts in zip(*map(table.unexplained, states)))
    show("These cells were unexplained in some tries only:", passing)
    show("FAILED: no entry explains these cells (state | rows | place | protocols | etcd | kvstore):", lasting)
    problems = [f"the state {state.name} could not be asked" for state in states if not table.tries[state.name]]
    if not table.setups:  # Otherwise the seed decides which entries are needed.
        problems += [f"differences.txt:{entry.line} explains no cell; remove it" for entry in table.needless_entries()]
        problems += [f"docs/kvstore/etcd-differences.md does not say: {reason}"
                     for reason in undocumented(table.entries, ROOT / "docs/kvstore/etcd-differences.md")]
    problems += [f"{method} has no row in methods.py" for method in methods_without_row()]
    for problem in problems:
        print("FAILED:", problem)
    cells = sum(len(tries[-1]["kvstore"]) for tries in table.tries.values() if tries)
    print(f"{len(states)} states, {len(ROWS)} rows, {cells} cells, {len(lasting)} unexplained")
    return not lasting and not problems


def main() -> int:
    options = parse_arguments()
    options.calls = options.calls or os.path.join(os.path.dirname(options.kvstore), "go-calls")
    if shutil.which(options.etcd) is None or shutil.which(options.calls) is None:
        print("SKIPPED: needs etcd, and go-calls, which is built with the Debian packages golang-go and golang-etcd-server-dev")
        return NOT_INSTALLED
    faults.enter_namespaces()
    if options.setups is not None and (obstacle := faults.why_unavailable("mount")):
        print(f"SKIPPED: {obstacle}")
        return NOT_INSTALLED
    shutil.rmtree(options.directory, ignore_errors=True)
    table = Table(options, etcd_version(options.etcd))
    states = choose_states(options)
    for number in range(options.tries):
        table.fill([state for state in states if not table.is_settled(state)], number)
    table.save()
    if not judge(table, states):
        print(f"All answers and the members' logs are in {options.directory}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

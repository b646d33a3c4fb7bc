#!/usr/bin/env python3
"""Starts etcd and kvstore with the same flags, variables and files, good and bad, and compares what comes of it.

Compared are the exit status, or that it runs; the streams on which it speaks, though a server that runs may
say less; and whether a refusal names the flag or the value. flags.txt has every flag, by_hand.py what belongs together. Differences that are
meant stand in differences.txt, below the sentence of docs/kvstore/etcd-differences.md that says so; any other one, and
one that stands there but is gone, is a failure.

Exit status: 0 no other differences, 1 some, 77 etcd is not installed.
"""
import argparse
import collections
import concurrent.futures
import os
import queue
import re
import shutil
import subprocess
import sys
import time
import zlib

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../scenario"))

import by_hand
import generated
from invocation import Place
from harness.members import etcd_version

NOT_INSTALLED = 77
HERE = os.path.dirname(os.path.abspath(__file__))
PAGE = os.path.join(HERE, "../../docs/kvstore/etcd-differences.md")
PORTS_PER_JOB = 4


class Reason:
    """A sentence of the page, and the titles of the invocations that differ for it; * stands for anything."""

    def __init__(self, sentence, patterns):
        self.sentence = sentence
        self.patterns = {pattern: re.compile(re.escape(pattern).replace(r"\*", ".*"), re.DOTALL) for pattern in patterns}
        self.used = set()

    def covers(self, title):
        matching = {pattern for pattern, regex in self.patterns.items() if regex.fullmatch(title)}
        self.used |= matching
        return bool(matching)


def read_reasons(release):
    """With the titles that hold for a release of etcd, such as 3.4."""
    with open(os.path.join(HERE, "differences.txt"), encoding="utf-8") as file:
        text = "\n".join(line for line in file.read().splitlines() if not line.startswith("#"))
    reasons = []
    for paragraph in re.split(r"\n\s*\n", text.strip()):
        sentence, _, patterns = paragraph.partition("\n  ")
        titles = [line.strip().removeprefix(f"[{release}] ") for line in patterns.splitlines()]
        reasons.append(Reason(" ".join(sentence.split()), [title for title in titles if not re.match(r"\[\d+\.\d+\] ", title)]))
    return reasons


def missing_on_page(reasons):
    with open(PAGE, encoding="utf-8") as file:
        page = " ".join(file.read().split())
    return [reason.sentence for reason in reasons if reason.sentence not in page]


def shown_flags(program):
    """The flags in --help: those with a description, and those that are only listed by name."""
    shown = subprocess.run([program, "--help"], capture_output=True, text=True, check=True).stdout
    described = re.findall(r"^  --([\w.-]+) ", shown, re.MULTILINE)
    lists = re.findall(r"^ ((?: --[\w.-]+)+)$", shown, re.MULTILINE)
    return {*described, *(flag.removeprefix("--") for line in lists for flag in line.split())}


def is_equal(theirs, ours):
    speaks_alike = ours.speaks_on <= theirs.speaks_on if ours.is_running else ours.speaks_on == theirs.speaks_on
    return theirs.status == ours.status and speaks_alike and ours.is_named >= theirs.is_named


def compared(options, etcd, places, invocation):
    place = places.get()
    try:
        return invocation, place.run(etcd, invocation), place.run(options.kvstore, invocation)
    finally:
        places.put(place)


def judge(results, reasons, verbose):
    """Prints what differs without a reason; returns how many there are of each verdict."""
    counts = collections.Counter()
    for invocation, theirs, ours in results:
        if is_equal(theirs, ours):
            counts["equal"] += 1
            continue
        reason = next((reason for reason in reasons if reason.covers(invocation.title)), None)
        counts[reason.sentence if reason else "unintended"] += 1
        if reason is None or verbose:
            print(f"== {invocation.title}" + (f"\n   meant: {reason.sentence}" if reason else ""))
            print(f"   etcd:    {theirs.summary()}\n   kvstore: {ours.summary()}")
            for name, outcome in (("etcd", theirs), ("kvstore", ours)):
                for line in outcome.said.splitlines()[-3:]:
                    print(f"      {name}: {line[:300]}")
    return counts


def show_table(counts, reasons):
    print("\ninvocations")
    print(f"{counts['equal']:11}  equal")
    for reason in reasons:
        if counts[reason.sentence]:
            print(f"{counts[reason.sentence]:11}  different, and meant: {reason.sentence}")
    print(f"{counts['unintended']:11}  different, and not meant")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kvstore", required=True, help="the program")
    parser.add_argument("--etcd", default=shutil.which("etcd"), help="the program (default: the one on the PATH)")
    parser.add_argument("--directory", default="invocations.data", help="for data; removed afterwards")
    parser.add_argument("--port", type=int, default=24300, help=f"the first of {PORTS_PER_JOB} per job on 127.0.0.1")
    parser.add_argument("--jobs", type=int, default=4, help="at a time")
    parser.add_argument("--one-in", type=int, default=1, metavar="N", help="only so many, the same each time")
    parser.add_argument("--title", default="", help="only those whose title contains this")
    parser.add_argument("--verbose", action="store_true", help="show the differences that are meant, too")
    options = parser.parse_args()
    if options.etcd is None:
        print("SKIPPED: etcd is not installed (Debian package etcd-server)")
        return NOT_INSTALLED
    options.kvstore = os.path.abspath(options.kvstore)

    flags = generated.read_flags()
    everything = [*generated.invocations(flags), *by_hand.invocations()]
    chosen = [each for each in everything
              if options.title in each.title and zlib.crc32(each.title.encode()) % options.one_in == 0]
    places = queue.SimpleQueue()
    for job in range(options.jobs):
        places.put(Place(f"{os.path.abspath(options.directory)}/{job}", options.port + PORTS_PER_JOB * job))
    started = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(lambda each: compared(options, options.etcd, places, each), chosen))

    reasons = read_reasons(etcd_version(options.etcd).rpartition(".")[0])
    counts = judge(results, reasons, options.verbose)
    show_table(counts, reasons)
    complaints = [f"docs/kvstore/etcd-differences.md does not say: {sentence}" for sentence in missing_on_page(reasons)]
    for program in (options.etcd, options.kvstore):
        missing = shown_flags(program) - {flag.name for flag in flags}
        complaints += [f"flags.txt has no --{name} of {program}" for name in sorted(missing)]
    if len(chosen) == len(everything):
        complaints += [f"differences.txt: nothing differs any more at: {pattern}"
                       for reason in reasons for pattern in reason.patterns.keys() - reason.used]
    print(*complaints, f"{len(chosen)} of {len(everything)} invocations in {time.monotonic() - started:.0f} s", sep="\n")
    return 1 if counts["unintended"] or complaints or not chosen else 0


if __name__ == "__main__":
    sys.exit(main())

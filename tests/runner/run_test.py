#!/usr/bin/env python3
"""Runs one test for ctest: supplies the seed, and judges skips and the reports of sanitizers.

usage: run_test.py BUILD-DIRECTORY NAME COMMAND...

* {seed} in the command becomes RAFTKIT_SEED, which by default follows from the version number. RapidCheck gets the same seed. {seed+N} adds N.
* {shared} becomes RAFTKIT_SHARED_DIR. The test is skipped if that path does not exist.
* A test that succeeds but has printed SKIPPED has left out a part, and counts as skipped.
* A report of a sanitizer from any process fails the test. Reports go to files, because tests kill servers and ignore their output.

Exit status: 0 passed, 1 failed, 77 skipped. Reports and the reasons for a skip stay in BUILD-DIRECTORY/results/NAME.
The file `output` there grows while the test runs, whereas ctest shows nothing until the test ends.
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
SKIPPED = 77
SHOWN_REPORTS = 3
SEED = re.compile(r"\{seed(\+\d+)?\}")


def seed_of_run() -> str:
    seed = os.environ.get("RAFTKIT_SEED")
    if not seed:
        version = (HERE.parents[1] / "include/raftkit/version.hpp").read_text()
        major, minor, patch = map(int, re.findall(r"^#define RAFTKIT_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)$", version, re.MULTILINE))
        return str(((major * 100 + minor) * 100 + patch) * 1_000_000)
    if not re.fullmatch("[0-9]{1,18}", seed):
        sys.exit(f"RAFTKIT_SEED must be a whole number of at most 18 digits, not '{seed}'")
    return seed


def environment(seed: str, results: pathlib.Path) -> dict[str, str]:
    """The caller's own settings come last, so they win."""
    log = f"log_path='{results}/report'"
    defaults = {"RC_PARAMS": f"seed={seed}", "ASAN_OPTIONS": log, "UBSAN_OPTIONS": f"{log} print_stacktrace=1",
                "TSAN_OPTIONS": f"{log} suppressions='{HERE}/tsan.supp'"}
    settings = {name: f"{value} {os.environ.get(name, '')}".strip() for name, value in defaults.items()}
    return {**os.environ, **settings, "RAFTKIT_SEED": seed}


def run(command: list[str], seed: str, results: pathlib.Path) -> tuple[int, list[str]]:
    """Returns the exit status, and the lines that report a skip."""
    shared = os.environ.get("RAFTKIT_SHARED_DIR", "")
    for word in command:
        if word.startswith("{shared}/") and not (shared and os.path.exists(word.replace("{shared}", shared))):
            reason = f"SKIPPED: needs {word.removeprefix('{shared}/')} in RAFTKIT_SHARED_DIR"
            print(reason)
            return SKIPPED, [reason]
    words = [SEED.sub(lambda found: str(int(seed) + int(found[1] or 0)), word).replace("{shared}", shared) for word in command]
    skips = []
    with (open(results / "output", "wb", buffering=0) as output,
          subprocess.Popen(words, env=environment(seed, results), stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process):
        for line in process.stdout:
            output.write(line)
            sys.stdout.buffer.write(line)
            sys.stdout.buffer.flush()
            if b"SKIPPED" in line:
                skips.append(line.decode(errors="replace").strip())
    return process.returncode, skips


def main() -> int:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    build, name, seed = pathlib.Path(sys.argv[1]), sys.argv[2], seed_of_run()
    results = build / "results" / name
    shutil.rmtree(results, ignore_errors=True)
    results.mkdir(parents=True)
    status, skips = run(sys.argv[3:], seed, results)

    reports = sorted(results.glob("report.*"))
    for report in reports[:SHOWN_REPORTS]:
        print(f"{report}:\n{report.read_text(errors='replace')[:20_000]}")
    if reports or status not in (0, SKIPPED):
        print(f"{name} failed with exit status {status}" + (f", and sanitizers reported on {len(reports)} processes" if reports else ""))
        print(f"repeat it with: RAFTKIT_SEED={seed} tests/run.sh {build.name} -C long -R '^{name}$'")
        return 1
    if skips or status == SKIPPED:
        (results / "skipped").write_text("".join(f"{line}\n" for line in dict.fromkeys(skips or ["SKIPPED"])))
        return SKIPPED
    return 0


if __name__ == "__main__":
    sys.exit(main())

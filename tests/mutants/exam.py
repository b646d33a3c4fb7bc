#!/usr/bin/env python3
"""The mutation exam: builds raftkit with one mistake at a time, and looks which tests notice.

usage: tests/mutants/run.sh [--only M07[,M08...]] [--lane LANE | --all-lanes] [--again] [--keep] [--seeds N] [--jobs N]
       tests/mutants/run.sh --list | --page | --help

  --only IDS    these mutants
  --lane LANE   runs only unit, conformance, property or simulator, and keeps no results
  --quick       the same as --lane unit
  --all-lanes   continues after a lane has noticed, which shows what the simulator misses; this takes hours
  --again       also what was examined already
  --keep        does not examine again what was examined with other sources
  --seeds N     seeds of the simulator, from 1 on (default: 600)
  --jobs N      processes at a time (default: one per processor)
  --list        the mutants, and what became of them
  --page        writes build/mutants/score.md again, from what is known

Each mutant is a patch in tests/mutants. The lanes run in the order above until one notices. Each program is built when
its turn comes, and runs only if the mutant has changed it.
Sources are copied to build/mutants, results are kept there: after Ctrl-C the exam goes on where it was. Without a
mutant all lanes must be green, and each mutant must compile: else the exam is void.

Results of other sources, or of fewer seeds than asked for, count, but they are called stale, and meet no goal.

Exit status: 0 the goals are met (with --lane: no mutant survives), 1 they are not or a result is stale, 2 no exam took place.
"""
import argparse
import fcntl
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

from running import ROOT, NoExam, Run, kill_group, sources
from score_page import LANES, is_killed, is_met, read_header, summary, write_page

HERE = ROOT / "tests/mutants"
WORK = ROOT / "build/mutants"
TREE = WORK / "tree"
UNCHANGED_SIMULATOR = WORK / "raftkit-sim"
RESULTS = WORK / "results"
PAGE = WORK / "score.md"
GIVEN_SCENARIOS = ROOT / (os.environ.get("RAFTKIT_SHARED_DIR", "") + "/conformance/data")

# The folders of tests/unit that must notice a mutant, by the first of these paths that contains the patched file.
UNIT = {
    "src/core/": ["core", "driver"],
    "src/driver/": ["driver", "hub", "runtime"],
    "src/hub/": ["hub", "host"],
    "src/runtime/": ["timers", "runtime", "host"],
    "src/placement/": ["placement", "timers", "placed_service"],
    "src/control/": ["control", "service"],
    "src/rocks/": ["rocksdb"],
    "src/storage/": ["storage", "shared_log", "testing"],  # The last one runs the conformance suites.
    "src/assembly/": ["assembly", "runtime", "backup", "guards"],
    "src/sessions/": ["sessions"],
    "src/transport/": ["transport"],
    "src/wire/": ["wire"],
    "examples/kvstore/rpc/": ["kvstore_rpc", "kvstore_lease", "kvstore_server"],
    "examples/kvstore/watch/": ["kvstore_watch"],
    "examples/kvstore/": ["kvstore", "kvstore_rpc", "kvstore_server"],
}
# Repairs and witnesses span layers. Their tests run first if the mutant's Expect line begins with one of these patterns.
UNIT_OF_FEATURE = {"Repair": ["guards"], r"(SITE|P)\d": ["witness"], r"R\d|Guard": ["placement", "control"]}
ALL_UNIT = sorted({folder for folders in [*UNIT.values(), *UNIT_OF_FEATURE.values()] for folder in folders})
PROGRAM_OF = {folder: f"unit_{program}"
              for program, folders in re.findall(r"^ *unit_program\((\w+) FOLDERS ([a-z_ ]+)", (ROOT / "tests/unit/CMakeLists.txt").read_text(),
                                                 re.MULTILINE) for folder in folders.split()}
PROGRAMS = sorted({PROGRAM_OF[folder] for folder in ALL_UNIT}) + ["raftkit-conformance", "property_cores", "raftkit-sim"]
# CPU seconds that a program may take, and seconds by the clock: several times what it takes without a mutant.
UNIT_LIMIT, CONFORMANCE_LIMIT, PROPERTY_LIMIT = (180, 360), (20, 60), (120, 300)
PROPERTY_CASES = 500
SIMULATOR_CPU_SECONDS = 300
# The flags of the simulator's layouts.
ONE_CLUSTER, HOSTS, SITES = [], ["--groups"], ["--witness"]


def preset_of(program: str) -> str:
    """Only the simulator runs for longer than a mutant takes to compile."""
    return "release" if program == "raftkit-sim" else "dev"


def path_of(program: str) -> pathlib.Path:
    return TREE / "build" / preset_of(program) / "bin" / program


def invariant_in(text):
    found = re.search(r"\bINV-[A-Z][A-Z-]*[A-Z]", text)
    return found.group() if found else None


def first_failed_case(output):
    found = re.search(r"^-{79}\n(.+?)\n-{79}\n", output, re.DOTALL | re.MULTILINE)
    return " ".join(found.group(1).split())[:120] if found else None


def tests_lane(commands, limit, changed, environment):
    """Catch2 programs with their arguments, each up to its first failure, until one fails."""
    result = {"killed": False, "cpu": 0.0, "by": None}
    for program, *arguments in commands:
        if not changed(program):
            continue
        run = Run([path_of(program), "--abort", *arguments], limit, environment)
        result["cpu"] += run.cpu
        if run.status != 0:
            words = [program + ":", first_failed_case(run.output) or run.ending()]
            if run.is_hung:
                words.append("(hang)")
            if invariant_in(run.output):
                words.append(f"({invariant_in(run.output)})")
            return {**result, "killed": True, "by": " ".join(words)}
    return result


def unit_command(folder: str) -> list[str]:
    """Selects the cases of one folder, as raftkit_unit_test() does."""
    files = sorted((ROOT / "tests/unit" / folder).glob("*.cpp"))
    return [PROGRAM_OF[folder], "--filenames-as-tags", ",".join(f"[#{file.stem}]~[.]" for file in files)]


def unit_lane(changed, options):
    return tests_lane(map(unit_command, options.unit_folders), UNIT_LIMIT, changed, {"RC_PARAMS": "seed=1"})


def property_lane(changed, _):
    return tests_lane([["property_cores"]], PROPERTY_LIMIT, changed,
                      {"RC_PARAMS": f"max_success={PROPERTY_CASES} seed=1"})


def conformance_lane(changed, _):
    result = {"killed": False, "cpu": 0.0, "by": None}
    folders = [TREE / "tests/conformance/scenarios", GIVEN_SCENARIOS]
    for folder in folders if changed("raftkit-conformance") else []:
        if not folder.is_dir():
            print("SKIPPED: needs conformance/data in RAFTKIT_SHARED_DIR")
            continue
        run = Run([path_of("raftkit-conformance"), folder], CONFORMANCE_LIMIT)
        result["cpu"] += run.cpu
        if run.status != 0:
            failed = re.findall(r"^FAIL \S*?([^/\s:]+):\d+", run.output, re.MULTILINE)
            by = f"{failed[0]}" + (f" and {len(failed) - 1} more" if len(failed) > 1 else "") if failed else run.ending()
            return {**result, "killed": True, "by": by}
    return result


def property_of(failure):
    """What a failure of the simulator says was violated."""
    stopped = re.match(r"node \w+ stopped with an error: (.*)", failure)
    if invariant_in(failure):
        return invariant_in(failure)
    if stopped:
        return "a node stops: " + stopped.group(1)[:60]
    if failure.startswith("liveness: "):
        return failure.split(" within ", 1)[0][:80]
    return failure.split(":", 1)[0][:60]


def simulator_lane(changed, options):
    """Runs each of options.simulations until one fails."""
    result = {"killed": False, "cpu": 0.0, "by": None, "seeds": 0}
    for flags in options.simulations if changed("raftkit-sim") else []:
        result = simulate(flags, result["cpu"], options)
        if result["killed"]:
            break
    return result


def simulate(flags, cpu, options):
    result = {"killed": False, "cpu": cpu, "by": None, "seeds": 0}
    portion = 4 * options.jobs
    missed = {}  # the first missed budget of each seed
    while result["seeds"] < options.seeds and result["cpu"] < SIMULATOR_CPU_SECONDS:
        first = result["seeds"] + 1
        count = min(portion, options.seeds - result["seeds"])
        arguments = [*flags, "--first", first, "--seeds", count, "--jobs", options.jobs]
        limit = (60 + 2 * count, 120 + 4 * count)
        run = Run([path_of("raftkit-sim"), *arguments], limit)
        result["cpu"] += run.cpu
        if run.status != 0 and Run([UNCHANGED_SIMULATOR, *arguments], limit).status != 0:
            raise NoExam(f"raftkit-sim {' '.join(map(str, arguments))} fails without a mutant, too")
        failures = re.findall(r"FAILED: (.*?)\n  raftkit-sim --seed (\d+)", run.output, re.DOTALL)
        if failures:
            failure, seed = min(failures, key=lambda each: int(each[1]))
            return {**result, "killed": True, "seeds": int(seed), "by": property_of(failure),
                    "failure": " ".join(failure.split())[:300]}
        if run.status != 0:
            return {**result, "killed": True, "seeds": first, "by": run.ending()}
        result["seeds"] += count
        for budget, seed in re.findall(r"missed budget: (.*)\n  raftkit-sim --seed (\d+)", run.output):
            missed.setdefault(seed, budget)
        if 100 * len(missed) > max(result["seeds"], 400):
            budget = next(iter(missed.values()))
            return {**result, "killed": True, "by": property_of(budget), "failure": budget}
        portion = min(2 * portion, 96)
    return result


RUN_LANE = {"unit": unit_lane, "conformance": conformance_lane, "property": property_lane, "simulator": simulator_lane}


# --- sources and programs

def digest_of_sources():
    digest = hashlib.sha256()
    for name in sorted(sources()):
        digest.update(name.encode() + b"\0" + (ROOT / name).read_bytes())
    return digest.hexdigest()[:16]


def copy_sources():
    """Makes the copy equal to the sources; what a mutant left there goes. Returns a digest of it all."""
    digest = hashlib.sha256()
    wanted = sources()
    for name in sorted(wanted):
        content = (ROOT / name).read_bytes()
        digest.update(name.encode() + b"\0" + content)
        copy = TREE / name
        if not copy.is_file() or copy.read_bytes() != content:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
            copy.chmod((ROOT / name).stat().st_mode)
    for copy in TREE.rglob("*"):
        name = str(copy.relative_to(TREE))
        if not name.startswith("build/") and copy.is_file() and name not in wanted:
            copy.unlink()
    return digest.hexdigest()[:16]


def session_of(stat):
    """The session in a line of /proc/PID/stat; the name in parentheses may contain anything."""
    return int(stat.rpartition(")")[2].split()[3])


def end_session(process):
    """Ninja starts each compiler in a group of its own, and ends them, and what they began to write, when it is asked to
    end. What is left of the session after that is killed."""
    try:
        os.killpg(process.pid, signal.SIGTERM)
        process.wait(10)
    except (ProcessLookupError, subprocess.TimeoutExpired):
        pass
    for entry in pathlib.Path("/proc").glob("[0-9]*"):
        try:
            if session_of((entry / "stat").read_text()) == process.pid:
                os.kill(int(entry.name), signal.SIGKILL)
        except (OSError, ValueError):  # it has ended meanwhile
            pass
    kill_group(process)
    process.wait()


def run_step(step, output):
    """Whether it succeeded. Nothing of it outlives an interruption."""
    process = subprocess.Popen(step, cwd=TREE, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
                               start_new_session=True)
    try:
        return process.wait() == 0
    except BaseException:
        end_session(process)
        raise


def build(program: str, options: argparse.Namespace) -> str:
    """Returns a digest of the program."""
    preset, log = preset_of(program), WORK / "build.log"
    steps = [["cmake", "--build", "--preset", preset, "-j", str(options.jobs), "--target", program]]
    if not (TREE / "build" / preset / "build.ninja").exists():
        steps.insert(0, ["cmake", "--preset", preset])
    with log.open("w") as output:
        is_built = all(run_step(step, output) for step in steps)
    if not is_built:
        errors = [line for line in log.read_text().splitlines() if "error:" in line]
        raise NoExam(f"{program} does not compile: {errors[0] if errors else f'see {log}'}")
    return hashlib.sha256(path_of(program).read_bytes()).hexdigest()


def apply(patch):
    # The copy lies in a clone; git shall take it for a folder like any other.
    applied = subprocess.run(["git", "-C", TREE, "apply", patch], capture_output=True, text=True,
                             env={**os.environ, "GIT_CEILING_DIRECTORIES": str(WORK)})
    if applied.returncode != 0:
        raise NoExam(f"{patch.name} does not apply:\n{applied.stderr}")


# --- the exam

def examine_baseline(options: argparse.Namespace) -> dict[str, str]:
    """Returns the digests of the programs without a mutant. The simulator runs later, on the seeds that fail with one."""
    kept = WORK / "baseline.json"
    passed = json.loads(kept.read_text()) if kept.exists() and not options.again else {}
    print("without a mutant: building", flush=True)
    programs = {program: build(program, options) for program in PROGRAMS}
    shutil.copy(path_of("raftkit-sim"), UNCHANGED_SIMULATOR)
    options.unit_folders = ALL_UNIT
    passed.pop("raftkit-conformance", None)  # Its scenarios may have changed.
    for lane in ["unit", "conformance", "property"]:
        result = RUN_LANE[lane](lambda program: programs[program] != passed.get(program), options)
        print(f"without a mutant: {lane}: {result['cpu']:.1f} CPU seconds", flush=True)
        if result["killed"]:
            raise NoExam(f"without a mutant the lane {lane} fails: {result['by']}")
    kept.write_text(json.dumps(programs))
    return programs


def examine(patch, digest, baseline, options):
    apply(patch)
    options.simulations = layouts_for(patch)
    options.unit_folders = unit_folders_for(patch)
    result = {"digest": digest, "patch": mistake(patch), "seeds": options.seeds, "lanes": {}}
    differs = {}

    def changed(program: str) -> bool:
        differs[program] = build(program, options) != baseline[program]
        return differs[program]

    for lane in [options.lane] if options.lane else LANES:
        outcome = result["lanes"][lane] = RUN_LANE[lane](changed, options)
        killed = f"killed by {outcome['by']}" if outcome["killed"] else "survives"
        seeds = f", seed {outcome['seeds']}" if outcome.get("seeds") else ""
        print(f"  {lane}: {killed}{seeds}, {outcome['cpu']:.1f} CPU seconds", flush=True)
        if "failure" in outcome:
            print(f"    {outcome['failure']}", flush=True)
        if outcome["killed"] and not options.all_lanes:
            break
    if not options.lane and not any(differs.values()):
        raise NoExam(f"{patch.name} changes none of the programs {', '.join(differs)}; add the right one to UNIT in exam.py")
    return result


def unit_folders_for(patch: pathlib.Path) -> list[str]:
    expected = read_header(patch)["Expect"]
    of_feature = next((folders for pattern, folders in UNIT_OF_FEATURE.items() if re.match(pattern, expected)), [])
    return of_feature + next((UNIT[path] for path in UNIT if patched_file(patch).startswith(path)), ALL_UNIT)


def layouts_for(patch):
    expected = read_header(patch)["Expect"]
    if re.match(r"P\d", expected):
        return [SITES, HOSTS]
    if re.match(r"O\d", expected):
        return [["--owned"]]
    if re.match(r"R\d|Guard", expected):
        return [["--placed"]]
    if re.match(r"U\d", expected):
        return [["--unequal"], ["--unequal", "--owned"], ["--unequal", "--damage"], ["--unequal", "--groups"]]
    if expected.startswith("Repair"):
        return [["--damage"]]
    if expected.startswith("SITE"):
        return [SITES]
    return [HOSTS] if expected.startswith("HOST") else [SITES, HOSTS, ONE_CLUSTER]


def patched_file(patch):
    return re.search(r"^\+\+\+ b/(.*)", patch.read_text(), re.MULTILINE).group(1)


def mistake(patch):
    """A digest of the diff; the words before it may change."""
    text = patch.read_text()
    return hashlib.sha256(text[text.index("diff --git"):].encode()).hexdigest()


def known_results(patches, digest, seeds):
    """What is known of the patches as they are now. `is_stale`: of other sources, or of fewer seeds."""
    known = {}
    for patch in patches:
        file = RESULTS / (patch.name.split("-")[0] + ".json")
        if not file.exists():
            continue
        result = json.loads(file.read_text())
        if result["patch"] == mistake(patch):
            has_other_sources = result["digest"] != digest
            has_fewer_seeds = result["seeds"] < seeds
            known[patch.name.split("-")[0]] = {**result, "has_other_sources": has_other_sources,
                                               "has_fewer_seeds": has_fewer_seeds,
                                               "is_stale": has_other_sources or has_fewer_seeds}
    return known


def parse(words):
    parser = argparse.ArgumentParser(add_help=False)
    for flag in ["--again", "--all-lanes", "--keep", "--list", "--page", "-h", "--help"]:
        parser.add_argument(flag, action="store_true")
    parser.add_argument("--only", default="")
    parser.add_argument("--lane", choices=LANES)
    parser.add_argument("--quick", action="store_const", dest="lane", const="unit")
    parser.add_argument("--seeds", type=int, default=600)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    return parser.parse_args(words)


def lock_work():
    """The lock lasts as long as the returned file is open."""
    TREE.mkdir(parents=True, exist_ok=True)
    RESULTS.mkdir(exist_ok=True)
    lock = (WORK / "lock").open("w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise NoExam("another exam is running in build/mutants") from None
    return lock


def hold_exam(patches, wanted, options):
    """Returns the digest of the sources, and the mutants that have survived this run."""
    digest = copy_sources()
    baseline = examine_baseline(options)
    known = {} if options.again or options.lane else known_results(patches, digest, options.seeds)
    if options.all_lanes:
        known = {name: result for name, result in known.items() if len(result["lanes"]) == len(LANES)}
    void, survivors = [], []
    for number, patch in enumerate(sorted(wanted, key=patched_file), 1):
        name = patch.name.split("-")[0]
        result = known.get(name)
        if result and not result["has_fewer_seeds"] and (options.keep or not result["has_other_sources"]):
            continue
        if copy_sources() != digest:
            raise NoExam("the sources have changed meanwhile; the same command begins with them as they are now")
        print(f"[{number}/{len(wanted)}] {patch.stem}: {read_header(patch)['Title']}", flush=True)
        try:
            result = examine(patch, digest, baseline, options)
        except NoExam as why:
            print(f"  void: {why}", flush=True)
            void.append(patch.name)
            continue
        if not is_killed(result):
            survivors.append(patch.stem)
        if not options.lane:
            (RESULTS / f"{name}.json").write_text(json.dumps(result, indent=1))
    copy_sources()
    if void:
        raise NoExam("void: " + ", ".join(void))
    return digest, survivors


def main():
    options = parse(sys.argv[1:])
    if options.help or options.h:
        print(__doc__)
        return 0
    patches = sorted(HERE.glob("M*.patch"))
    only = {name for name in options.only.split(",") if name}
    wanted = [patch for patch in patches if not only or patch.name.split("-")[0] in only]
    if only - {patch.name.split("-")[0] for patch in wanted}:
        raise NoExam("no such mutant: see --list")
    if not (options.list or options.page):
        with lock_work():
            digest, survivors = hold_exam(patches, wanted, options)
        if options.lane:
            print(f"the lane {options.lane} notices {len(wanted) - len(survivors)} of {len(wanted)}", *survivors, sep="\n  survives: ")
            return 1 if survivors else 0
    else:
        TREE.mkdir(parents=True, exist_ok=True)
        digest = digest_of_sources()
    # Whatever state of the sources they are of: the page says so.
    known = known_results(patches, digest, options.seeds)
    mutants = [(patch, read_header(patch), known.get(patch.name.split("-")[0])) for patch in patches]
    is_complete = len(known) == len(patches)
    if options.page or (is_complete and not options.list) or not (only or options.list):
        write_page(PAGE, mutants, HERE / "notes.md")
    print("\n".join(summary(mutants, details=options.list)))
    return 0 if is_met(mutants) else 1


def interrupt(*_):
    raise KeyboardInterrupt


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt)
    try:
        sys.exit(main())
    except NoExam as why:
        print(f"no exam: {why}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print("\ninterrupted; the same command goes on from here", file=sys.stderr)
        sys.exit(2)

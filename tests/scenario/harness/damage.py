"""What the scenarios of repairs share: the kinds of damage, and the runner of a table of files against them."""
import argparse
import collections
import itertools
import os
import pathlib
import random
import shutil
from collections.abc import Callable, Iterable

from harness.bad_days import Case
from harness.cases import run
from harness.members import Cluster
from harness.seeds import RANDOM

BLOCK = 4096
KINDS = ["flipped", "zeroed", "truncated", "deleted", "unreadable", "older"]
STATES = ["running", "stopped"]
FAST_ELECTIONS = ["--heartbeat-interval=50", "--election-timeout=500"]
Cell = tuple[str, str, str]  # a kind of file, a kind of damage, and a state


def flag_of(cluster: Cluster, number: int) -> pathlib.Path:
    """Returns the file that failing_reads.cpp obeys."""
    return pathlib.Path(f"{cluster.data(number)}.reads-fail")


def used_part(path: pathlib.Path) -> bytes:
    with open(path, "rb") as file:
        return file.read(4 << 20).rstrip(b"\0") or b"\0"


def put_back(path: pathlib.Path, older: bytes, size: int) -> None:
    with open(path, "r+b") as file:
        file.truncate(0), file.write(older), file.truncate(size)


def delete_directory(path: pathlib.Path) -> None:
    """rmtree() alone fails if a running member adds or removes a file meanwhile."""
    shutil.rmtree(path.rename(path.with_name("deleted")))


def damage(cluster: Cluster, number: int, path: pathlib.Path, kind: str, draw: random.Random) -> bool:
    """Returns whether the file is a segment that keeps a summary after the damage, so that it must be salvaged."""
    if path.is_dir():
        delete_directory(path)
        return False
    with open(path, "r+b") as file:
        content = used_part(path)
        offset = draw.randrange(len(content))
        block = offset - offset % BLOCK
        if kind == "flipped":
            os.pwrite(file.fileno(), bytes([content[offset] ^ 1 << draw.randrange(8)]), offset)
        elif kind == "zeroed":
            os.pwrite(file.fileno(), bytes(min(BLOCK, len(content) - block)), block)
        elif kind == "unreadable":
            flag_of(cluster, number).write_text(f"{offset} {path.resolve()}")
        else:
            file.truncate(offset) if kind == "truncated" else path.unlink()
            return False
    frame_header_bytes = 36
    return b"rksummary" in content[block + BLOCK + frame_header_bytes:]


def shuffled_cells(files: Iterable[str], directories: Iterable[str]) -> list[Cell]:
    cells = [*itertools.product(files, KINDS, STATES), *itertools.product(directories, ["deleted"], STATES)]
    return RANDOM.sample(cells, len(cells))


def run_table(cells: list[Cell], trial: Callable[[Cluster, Cell, int], str], others: list[Case], description: str, directory: str) -> int:
    """Runs the other cases and the first cells, and counts the outcomes. `trial` gets a seed, and returns its outcome."""
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--trials", type=int, default=8)
    parser.add_argument("--library", help="libfailing_reads.so; without it no sector is unreadable")
    options = parser.parse_known_args()[0]
    outcomes = []

    def case_of(cell: Cell, seed: int) -> Case:
        place, kind, state = cell

        def case(cluster: Cluster) -> None:
            if kind == "unreadable":
                cluster.command = lambda number: ["env", f"LD_PRELOAD={options.library}", f"FAILING_READS={flag_of(cluster, number)}", cluster.program]
            outcomes.append((place, state, trial(cluster, cell, seed)))
        case.__name__ = f"{kind} {place} while {state} ({seed})"
        return case

    trials = [case_of(cell, RANDOM.randrange(1 << 30)) for cell in cells if options.library or "unreadable" not in cell]
    status = run([*others, *trials[:options.trials]], description, directory, parents=[parser])
    for outcome, count in sorted(collections.Counter(outcomes).items()):
        print(*outcome, count, sep=", ")
    return status

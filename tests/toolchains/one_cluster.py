#!/usr/bin/env python3
"""Builds of kvstore from different toolchains form one cluster, and each opens the data that another one wrote.

In each round three of the programs are the members. Under writes, each member leads once and sends a snapshot to the next.
Then all stop, and each data directory goes to the next program. There are as many rounds as programs.

Exit status: 0 all members hold the same and nothing is lost, 1 not.
"""
import argparse
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "scenario"))
# pylint: disable=wrong-import-position
from harness.cases import Failed  # noqa: E402
from harness.members import NAMES, Cluster  # noqa: E402
from harness.mixed_cluster import KEYS, MixedCluster, check_hashes, check_writes  # noqa: E402
from harness.traffic import Writers  # noqa: E402

MEMBERS = range(len(NAMES))


def live_together(mixed: MixedCluster) -> dict:
    """Returns all keys with their values."""
    with Writers(mixed.cluster) as writers:
        mixed.fill("a/")
        mixed.fill("b/")
        mixed.delete(0, "b/", KEYS)
        for leader in MEMBERS:
            mixed.send_snapshot(leader, (leader + 1) % len(NAMES))
    held = check_writes(mixed, writers)
    check_hashes(mixed.cluster)
    return held


def run(cluster: Cluster, programs: list[str]) -> None:
    mixed = MixedCluster(cluster, [])
    held = {}
    for turn in range(len(programs)):
        mixed.programs = [programs[(turn + member) % len(programs)] for member in MEMBERS]
        print("--- members:", *mixed.programs, flush=True)
        for member in MEMBERS:
            mixed.start(member)
        cluster.wait_until_healthy()
        found = mixed.contents(0, mixed.compare("the data of the round before"))
        if {entry["key"]: entry.get("value", "") for entry in found} != held:
            raise Failed("the programs do not read what the others have written")
        held = live_together(mixed)
        for member in MEMBERS:
            mixed.stop(member)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("programs", nargs="+", help="two or more builds of kvstore")
    parser.add_argument("--directory", default="one_cluster.data", help="for data and logs; removed first, and after success")
    parser.add_argument("--port", type=int, default=24320, help="the first of six on 127.0.0.1")
    options = parser.parse_args()
    if len(options.programs) < 2:
        parser.error("name at least two programs")
    programs = [os.path.abspath(program) for program in options.programs]
    cluster = Cluster(programs[0], os.path.abspath(options.directory), options.port)
    try:
        run(cluster, programs)
    except (Failed, RuntimeError, subprocess.SubprocessError) as failure:
        print(f"FAILED: {failure}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

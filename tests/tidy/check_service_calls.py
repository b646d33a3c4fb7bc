#!/usr/bin/env python3
"""Fails if Node or Host has a public call that Service lacks, or if no test of Service makes a call.

usage: check_service_calls.py ROOT
"""
import pathlib
import re
import sys

# What stands for a call whose name Service does not use.
COUNTERPARTS = {
    "create": "start",
    "erase_group": "erase_replica",
    "find": "replica",
    "is_stored": "stored_groups",
    "node_options": "start",  # HostLaunchOptions::tune_group gets them.
    "start_group": "start_replica",
    "state_machine": "read_in_parallel",
    "subscribe": "start",  # ServiceOptions::on_status
}


def public_calls(header: pathlib.Path, name: str) -> set[str]:
    body = header.read_text().split(f"\nclass {name} ")[1].split("\n private:")[0]
    return {call.removeprefix("async_") for call in re.findall(r"^  [^ /][^(\n]*?[ &*]([a-z_]+)\(", body, re.MULTILINE)}


def main() -> int:
    root = pathlib.Path(sys.argv[1])
    headers = root / "include/raftkit"
    wanted = public_calls(headers / "node.hpp", "Node") | public_calls(headers / "host.hpp", "Host")
    offered = public_calls(headers / "service.hpp", "Replica") | public_calls(headers / "service.hpp", "Service")
    tests = "".join(path.read_text() for path in (root / "tests/unit").glob("*service/*"))
    problems = [f"Service lacks {call}" for call in wanted if COUNTERPARTS.get(call, call) not in offered]
    problems += [f"neither Node nor Host has {call}" for call in COUNTERPARTS.keys() - wanted]
    problems += [f"no test in tests/unit/service or placed_service calls {call}" for call in offered if not re.search(rf"[.:]{call}[(<]", tests)]
    print("\n".join(sorted(problems)) or f"Service has all {len(wanted)} calls")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Carries out the runbooks of docs/operating, and checks that the data outlive them.

usage: runbooks.py TOOL PROGRAM PORT members|hosts     PROGRAM is the README's example, or the sharded word count
"""
import re
import signal
import sys

from machines import PATIENCE, Machines, until  # It makes harness importable.
from harness import pages

# Each runbook begins with the cluster that the one before it has left.
ORDER = {"members": ["grow", "leader", "restart", "replace", "backup", "recover", "level"],
         "hosts": ["grow", "maintain", "move", "retire", "remove-group", "backup", "recover"]}
BLOCKS = {title: text for page in ("runbooks", "backup", "upgrade") for title, text in pages.blocks(f"docs/operating/{page}.md").items()}


def run_tool(machines: Machines, name: str, words: list[str], shown: str) -> None:
    if words == ["status"]:  # It may take a moment to notice a change.
        until(lambda: pages.matches(shown, machines.ctl(name, *words).stdout), f"the status is: {shown}")
    if "--yes" in words:
        unconfirmed = machines.ctl(name, *words[:-1])
        assert unconfirmed.returncode == 1 and "without --yes" in unconfirmed.stderr, unconfirmed
    done = machines.ctl(name, *words)
    print(done.stderr + done.stdout, end="")
    assert done.returncode == (3 if "  ! " in done.stdout else 0)
    assert words == ["status"] or pages.matches(shown or "...", done.stdout), shown


def carry_out(machines: Machines, block: str) -> list[str]:
    """Returns the machines that it has started."""
    started = []
    block = re.sub(r"http://10\.0\.0\.(\d):2380", lambda found: machines.url(found[1]), block)
    for name, line, shown in pages.session(block.replace("/backups", str(machines.home))):
        print(f"{name}# {line}", flush=True)
        program, *words = line.split()
        if program == "poweroff":
            machines.kill(int(name[-1]))
        elif program == "serve":
            assert machines.process(name) is None or machines.process(name).wait(PATIENCE) in (1, -signal.SIGKILL)
            machines.serve(name, "--heartbeat-interval=50", "--election-timeout=500", *words)
            started.append(name)
        else:
            run_tool(machines, name, words, shown)
    return started


def main() -> None:
    kind, counts = sys.argv[4], []
    with Machines() as machines:
        for title in sorted((title for title in BLOCKS if title.startswith(kind)), key=lambda title: ORDER[kind].index(title.split()[1])):
            started = carry_out(machines, BLOCKS[title])
            if kind == "hosts":
                print("word", file=machines.process("h1").stdin, flush=True)
            counts += [machines.process(name).stdout.readline().strip() for name in (["h1"] if kind == "hosts" else started)]
        # The README's example counts once at each start. The restored and the recovered member both go on from 4.
        assert counts == list("1234567" if kind == "hosts" else "123455"), counts


if __name__ == "__main__":
    main()

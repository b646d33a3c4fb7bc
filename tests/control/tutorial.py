#!/usr/bin/env python3
"""Runs the commands of docs/tutorial.md in one shell, and compares what they print with their comments.

usage: tutorial.py DIRECTORY-OF-THE-PROGRAMS FIRST-PORT
It also checks that the page's C++ code is that of the examples.
"""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "scenario"))
from harness import pages

PAGE = "docs/tutorial.md"
EXAMPLES = ["tally/tally.cpp", "booking/booking.hpp", "booking/main.cpp", "booking/client.cpp", "booking/test.cpp"]
PRINTS = re.compile(r"^(.*?) +# prints (.*)$", re.MULTILINE)
SECONDS = 240


def check_code() -> None:
    sources = " ".join(word for name in EXAMPLES for word in (pages.ROOT / "examples" / name).read_text().split())
    for code in re.findall(r"```cpp\n(.*?)```", (pages.ROOT / PAGE).read_text(), re.DOTALL):
        if " ".join(code.split()) not in sources:
            sys.exit(f"no example has this code of {PAGE}:\n{code}")


def script_of(commands: str, port: int) -> str:
    """Each command with a comment writes its output to a file, which has the command's line number as its name."""
    commands = re.sub(r":70([01])(\d|\$1)", lambda found: f":$(({port} + {found[1]}0 + {found[2]}))", commands)
    return PRINTS.sub(r'{ \1; } >"$LINENO.printed"', commands)


def main() -> None:
    check_code()
    commands = "".join(pages.blocks(PAGE).values())
    environment = dict(os.environ, PATH=f"{os.path.abspath(sys.argv[1])}:{os.environ['PATH']}")
    with tempfile.TemporaryDirectory(dir=".") as name:
        directory = pathlib.Path(name)
        (directory / "script").write_text(script_of(commands, int(sys.argv[2])))
        with subprocess.Popen(["bash", "script"], cwd=directory, env=environment, start_new_session=True) as shell:
            with contextlib.suppress(subprocess.TimeoutExpired):
                shell.wait(SECONDS)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
        for number, line in enumerate(commands.splitlines(), 1):
            file = directory / f"{number}.printed"
            printed = file.read_text() if file.exists() else ""
            if (found := PRINTS.match(line)) and not pages.matches(found[2], printed):
                for log in sorted(directory.glob("*.log")):
                    print(f"--- {log.name}", *log.read_text().splitlines()[-30:], sep="\n")
                sys.exit(f"{line}\nprints instead:\n{printed}")
    print(f"{len(PRINTS.findall(commands))} commands print what {PAGE} says")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Fails when something that is made from the table of options is not what the table gives: the tables in
docs/kvstore/configuration.md and, under examples/kvstore, the sample of a configuration file, kvstore's manual page and its
completion for bash. The manual pages of raftkit-inspect, and of raftkit-ctl beside it, have to show what --help prints.

usage: check.py [CONFIGURATION_PAGE RAFTKIT_INSPECT] [--write]
  CONFIGURATION_PAGE  the program that prints the tables, and with an option the others; as RAFTKIT_INSPECT
                      by default the one in build/release/bin
  --write             write all of them instead of comparing
"""
import difflib
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
KVSTORE = ROOT / "examples/kvstore"
PAGE = ROOT / "docs/kvstore/configuration.md"
# The generated part stands between a line that says how to mend it, and one that ends it.
MARKS = re.compile(r"^((?:<!--|\.\\\") .*; mend \S+ with \S*check\.py --write(?: -->)?\n)(.*)"
                   r"^((?:<!--|\.\\\") End of .*\n)", re.MULTILINE | re.DOTALL)


def output_of(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def with_part(path, part):
    text, count = MARKS.subn(lambda marks: marks[1] + part + marks[3], path.read_text())
    if count != 1:
        sys.exit(f"{path}: the two marks around the generated part are missing")
    return text


def verbatim(text):
    """For troff."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return re.sub(r"^(?=[.'])", r"\\&", text, flags=re.MULTILINE)


def main():
    arguments = [argument for argument in sys.argv[1:] if argument != "--write"]
    if len(arguments) not in (0, 2):
        sys.exit(__doc__)
    program, inspect = arguments or (ROOT / "build/release/bin" / name for name in ("configuration_page", "raftkit-inspect"))
    manual, inspect_manual = KVSTORE / "package/kvstore.1", KVSTORE.parents[1] / "src/inspect/raftkit-inspect.1"
    ctl, ctl_manual = pathlib.Path(inspect).with_name("raftkit-ctl"), ROOT / "src/ctl/raftkit-ctl.1"
    tables = output_of(program)
    wanted = {
        PAGE: with_part(PAGE, f"\n{tables}\n"),
        KVSTORE / "deploy/kvstore.yaml": output_of(program, "--sample"),
        KVSTORE / "package/kvstore.bash": output_of(program, "--completion"),
        manual: with_part(manual, output_of(program, "--manual")),
        ctl_manual: with_part(ctl_manual, verbatim(output_of(ctl, "--help"))),
        inspect_manual: with_part(inspect_manual, verbatim(output_of(inspect, "--help"))),
    }
    if "--write" in sys.argv:
        for path, text in wanted.items():
            path.write_text(text)
        return
    stale = False
    for path, text in wanted.items():
        found = path.read_text() if path.exists() else ""
        difference = list(difflib.unified_diff(
            found.splitlines(), text.splitlines(), path.name, "the options", lineterm="", n=0))
        print(*difference, sep="\n", end="\n" if difference else "")
        stale |= bool(difference)
    if stale:
        sys.exit(f"mend with: tests/tidy/configuration_page/check.py {program} {inspect} --write")
    print(f"{', '.join(path.name for path in wanted)} show all {len(re.findall('`--', tables))} options as they are")


main()

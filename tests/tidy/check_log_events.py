#!/usr/bin/env python3
"""Fails unless the table in docs/reference/log-events.md has exactly the events that the code can log as a warning or an error.

usage: check_log_events.py ROOT [--write]
  --write  regenerate the table's names, levels and order first. The cells with meanings and remedies are kept.

The script reads the sources as text. It understands a level followed by an event name, where either may be written as `a ? b : c`.
Any other use of LogLevel::warn or LogLevel::error is an error until WRAPPERS describes it, so that no event is missed.
"""
import collections
import pathlib
import re
import sys
from typing import NamedTuple

PAGE = "docs/reference/log-events.md"
FOLDERS = ("src", "include", "examples/kvstore")
LEVELS = ("error", "warn", "info", "debug")
TABLE = re.compile(r"(\| Event \| Level \| Meaning \| Remedy \|\n\|[-|]+\n)((?:\|.*\n)*)")

COMMENT_OR_LITERAL = re.compile(r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'""", re.DOTALL)
# The following patterns apply to the result of compact().
LEVEL_AND_NAME = re.compile(r'(?<=[({,])(?:([^,;{}?(]+)\?LogLevel::(\w+):)?LogLevel::(\w+),(?:([^,;?"]+)\?"(\w+)":)?"(\w+)",')
# An alias, a cast or `using enum` could hide a level from this script.
NEEDS_EVENT = re.compile(r"\bLogLevel::(?:warn|error)\b|using enum LogLevel|=LogLevel;|typedef LogLevel|cast<LogLevel>|\bLogLevel[({]")

Events = dict[str, set[str]]  # the levels of each event


class Wrapper(NamedTuple):
    """Code that has a level, and leaves the event's name to its callers."""

    path: str
    code: str  # the compacted text that contains the levels
    call: str  # the pattern that precedes the event's name in a call
    callers: str = ""  # the prefix of the paths in which to look for calls


WRAPPERS = (
    # Types are not visible here, so every method report() counts as that of a SlownessLog, except for that of kvstore's Damage.
    Wrapper("include/raftkit/detail/slowness_log.hpp", "log(LogLevel::warn,event,",
            r"(?:\.|->)report\((?<!damage->report\()(?<!damage_->report\()"),
    Wrapper("src/runtime/group_log.hpp", "return group_?LogLevel::debug:LogLevel::warn;", r"level_of_lost_site\(\)(?!const),?"),
    Wrapper("src/storage/wal/log.cpp", "log(LogLevel::error,event,", r"\bsay\(", "src/storage/wal/log.cpp"),
)


def compact(source: str) -> str:
    """Drops comments, `raftkit::`, the case labels of levels, and all white space that does not separate two words."""
    code = COMMENT_OR_LITERAL.sub(lambda found: " " if found[0].startswith("/") else found[0], source)
    code = re.sub(r"(?<!\w) | (?!\w)", "", " ".join(code.split())).replace("raftkit::", "")
    return re.sub(r"case LogLevel::\w+:", "", code)


def take_direct_events(code: str, events: Events) -> str:
    """Adds the events whose level stands before their name, and returns the rest of the code."""
    for level_condition, first_level, level, name_condition, first_name, name in LEVEL_AND_NAME.findall(code):
        if level_condition and level_condition == name_condition:
            events[first_name].add(first_level)
            events[name].add(level)
        else:
            for each in filter(None, (first_name, name)):
                events[each].update(filter(None, (first_level, level)))
    return LEVEL_AND_NAME.sub("", code)


def take_wrapped_events(path: str, code: str, events: Events, problems: list[str]) -> str:
    """Adds the events that are logged through WRAPPERS, and returns the rest of the code."""
    for wrapper in WRAPPERS:
        if path == wrapper.path:
            if wrapper.code not in code:
                problems.append(f"{path} no longer contains `{wrapper.code}`: update WRAPPERS")
            code = code.replace(wrapper.code, "", 1)
        if not path.startswith(wrapper.callers):
            continue
        for call in re.finditer(wrapper.call + r'(?:"(\w+)",)?', code):
            if call[1]:
                events[call[1]].update(re.findall(r"LogLevel::(\w+)", wrapper.code))
            else:
                problems.append(f"{path}: the event name after `{call[0]}` is no literal: change that, or WRAPPERS")
        code = re.sub(wrapper.call, "", code)
    return code


def find_events(root: pathlib.Path, problems: list[str]) -> dict[str, str]:
    """Returns the cell "Level" for each event that belongs in the table, in the table's order."""
    events: Events = collections.defaultdict(set)
    for file in sorted(file for folder in FOLDERS for file in (root / folder).rglob("*.[ch]pp")):
        path = file.relative_to(root).as_posix()
        rest = take_direct_events(compact(file.read_text(encoding="utf-8")), events)
        rest = take_wrapped_events(path, rest, events, problems)
        for use in NEEDS_EVENT.finditer(rest):
            problems.append(f"{path}: cannot tell what `{rest[use.start():use.end() + 40]}` logs: "
                            "write the event's name as a literal after its level, or extend WRAPPERS")
    return {name: ", ".join(sorted(levels, key=LEVELS.index)) for name, levels in sorted(events.items()) if levels & {"warn", "error"}}


def read_rows(page: str) -> dict[str, list[str]]:
    """Returns the level, the meaning and the remedy of each event. Exits if the table is malformed."""
    tables = TABLE.findall(page)
    if len(tables) != 1:
        sys.exit(f"{PAGE} must have one table with the columns Event, Level, Meaning and Remedy")
    rows: dict[str, list[str]] = {}
    for line in tables[0][1].splitlines():
        cells = [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
        if len(cells) != 4 or cells[0].strip("`") in rows:
            sys.exit(f"{PAGE}: this row repeats an event, or does not have four cells: {line}")
        rows[cells[0].strip("`")] = cells[1:]
    return rows


def regenerate(page: str, levels: dict[str, str]) -> str:
    written = {name: cells[1:] for name, cells in read_rows(page).items()}
    lines = [f"| `{name}` | {level} | {' | '.join(written.get(name, ['', '']))} |\n" for name, level in levels.items()]
    return TABLE.sub(lambda table: table[1] + "".join(lines), page)


def compare(rows: dict[str, list[str]], levels: dict[str, str]) -> list[str]:
    problems = [f"{name} has no row" for name in levels if name not in rows]
    for name, (level, _, _) in rows.items():
        if name not in levels:
            problems.append(f"{name} has a row, but the code does not log it as a warning or an error")
        elif level != levels[name]:
            problems.append(f'{name} has the level "{levels[name]}" in the code, not "{level}"')
    if list(rows) != sorted(rows):
        problems.append("the rows are not in alphabetical order")
    if problems:
        problems.append("mend with: tests/tidy/check_log_events.py . --write")
    problems += [f"write the meaning and the remedy of {name}" for name, cells in rows.items() if not all(cells[1:])]
    return [f"{PAGE}: {problem}" for problem in problems]


def main() -> None:
    arguments = [argument for argument in sys.argv[1:] if argument != "--write"]
    if len(arguments) != 1 or not pathlib.Path(arguments[0], PAGE).is_file():
        sys.exit(__doc__)
    root = pathlib.Path(arguments[0])
    problems: list[str] = []
    levels = find_events(root, problems)
    if problems:  # The events are incomplete, so --write would drop rows that are still needed.
        sys.exit("\n".join(problems))
    page = (root / PAGE).read_text(encoding="utf-8")
    if "--write" in sys.argv:
        page = regenerate(page, levels)
        (root / PAGE).write_text(page, encoding="utf-8")
    if problems := compare(read_rows(page), levels):
        sys.exit("\n".join(problems))
    print(f"{PAGE} describes all {len(levels)} warnings and errors")


if __name__ == "__main__":
    main()

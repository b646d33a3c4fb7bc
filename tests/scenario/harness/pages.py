"""Commands in the pages under docs/, for tests that carry them out.

A comment names the block that follows it: <!-- test: NAME -->
"""
import os
import pathlib
import re

ROOT = pathlib.Path(os.path.abspath(__file__)).parents[3]
BLOCK = re.compile(r"^ *<!-- test: (.+?) -->\n+ *```\w*\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)
PROMPT = re.compile(r"^(\w+)# (.+)$")


def blocks(page):
    """The text of each named block of the page, by name, in their order."""
    found = BLOCK.findall((ROOT / page).read_text(encoding="utf-8"))
    named = dict(found)
    if len(named) != len(found):
        raise ValueError(f"{page} has two blocks of one name: {[name for name, _ in found]}")
    return named


def commands(text):
    """One string per command: a line, and those after it as long as it ends with a backslash."""
    return [line.strip() for line in re.sub(r"\\\n\s*", "", text).splitlines() if line.strip()]


def session(text):
    """(host, command, what it prints) for each line that begins with `HOST# `."""
    steps = []
    for line in text.splitlines():
        if prompt := PROMPT.match(line):
            steps.append((prompt[1], prompt[2], []))
        else:
            steps[-1][2].append(line)
    return [(host, command, "\n".join(said)) for host, command, said in steps]


def matches(pattern, text):
    """Whether the text is what the page shows: `...` stands for anything, and lines may be broken elsewhere."""
    parts = [re.escape(part.strip()) for part in " ".join(pattern.split()).split("...")]
    return re.fullmatch(".*".join(parts), " ".join(text.split())) is not None

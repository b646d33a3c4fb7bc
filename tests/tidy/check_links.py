#!/usr/bin/env python3
"""Fails when a page links to a file or a heading that is not there.

usage: check_links.py ROOT
"""
import pathlib
import re
import sys

CODE = re.compile(r"```.*?```", re.DOTALL)
LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)\s]*))?\)")
HEADING = re.compile(r"^#+ +(.*)$", re.MULTILINE)


def anchors_of(page):
    """Returns the anchors that GitHub makes of the page's headings."""
    headings = HEADING.findall(CODE.sub("", page.read_text()))
    return {re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-") for heading in headings}


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    root = pathlib.Path(sys.argv[1])
    pages = sorted([*root.glob("*.md"), *(root / "docs").rglob("*.md")])
    count, broken = 0, []
    for page in pages:
        for target, anchor in LINK.findall(CODE.sub("", page.read_text())):
            if "://" in target or not (target or anchor):
                continue
            count += 1
            linked = page.parent / target if target else page
            if not linked.exists():
                broken.append(f"{page.relative_to(root)}: {target} is not there")
            elif anchor and linked.suffix == ".md" and anchor not in anchors_of(linked):
                broken.append(f"{page.relative_to(root)}: {linked.name} has no heading for #{anchor}")
    print("\n".join(broken) or f"{count} links on {len(pages)} pages lead somewhere")
    sys.exit(1 if broken else 0)


main()

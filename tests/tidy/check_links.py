#!/usr/bin/env python3
"""Fails when a page links to a file or a heading that is not there, when a source file names a page that is not there, or when the
manual's first three parts have more than 22,000 words.

usage: check_links.py ROOT
"""
import pathlib
import re
import subprocess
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
    pages = sorted([*root.glob("*.md"), *(root / "docs").rglob("*.md"), *(root / "examples").rglob("*.md")])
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
    named = subprocess.run(["git", "grep", "-oE", r"docs/[a-zA-Z0-9/_-]+\.md"], cwd=root, capture_output=True, text=True, check=False)
    broken += [f"{line} is not there" for line in named.stdout.splitlines() if not (root / line.split(":")[1]).exists()]
    guide = [root / "README.md", root / "docs/tutorial.md", *root.glob("docs/building/*"), *root.glob("docs/operating/*")]
    if (words := sum(len(page.read_text().split()) for page in guide)) > 22_000:
        broken.append(f"the parts start, build and operate have {words} words; move what belongs in the reference")
    print("\n".join(broken) or f"{count} links on {len(pages)} pages lead somewhere")
    sys.exit(1 if broken else 0)


main()

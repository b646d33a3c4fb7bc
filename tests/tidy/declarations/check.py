#!/usr/bin/env python3
"""Checks that the public headers still have every declaration of every release, with the same type.

usage: check.py ROOT                 compares ROOT/include with released.txt
       check.py ROOT --add VERSION   appends what ROOT/include has beyond released.txt

Each line of released.txt is a header and a fact that a program can rely on after it has included that header. replaced.txt names
the facts that another one has replaced, with the reason. Doxygen reads the headers, so types are compared as they are written.
"""
import collections
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

HERE = pathlib.Path(__file__).parent
DOXYFILE = """INPUT = raftkit
RECURSIVE = YES
EXTRACT_ALL = YES
EXTRACT_PRIVATE = YES
EXTRACT_STATIC = YES
GENERATE_HTML = NO
GENERATE_LATEX = NO
GENERATE_XML = YES
XML_PROGRAMLISTING = NO
"""


def text(element: Element | None) -> str:
    """The code in the element, without what does not belong to a type, and with only the necessary spaces."""
    code = "" if element is None else "".join(element.itertext())
    code = re.sub(r"\[\[.*?\]\]|\b(constexpr|inline|friend|virtual|static)\b", "", code)
    return re.sub(r" (?!\w)|(?<!\w) ", "", " ".join(code.split()))


def function_facts(name: str, member: Element, overloads: int) -> Iterator[str]:
    parameters = member.findall("param")
    qualifiers = re.sub(r"override|final|=default|=0", "", text(member.find("argsstring")).rpartition(")")[2]).strip()
    if "=delete" in qualifiers:
        return
    is_template = member.find("templateparamlist") is not None
    kinds = {"template ": is_template, "static ": member.get("static") == "yes", "explicit ": member.get("explicit") == "yes"}
    call = f"{name}({', '.join(text(each.find('type')) for each in parameters)})"
    result = text(member.find("type"))
    yield f"{''.join(kind for kind, holds in kinds.items() if holds)}{call}{qualifiers}{result and ' -> ' + result}"
    for number, each in enumerate(parameters, 1):
        if each.find("defval") is not None:
            yield f"{call} has a default for argument {number}"
    if member.get("virt") in ("virtual", "pure-virtual"):
        yield f"{call} is virtual"
    if overloads == 1 and result and not is_template and "operator" not in name:
        yield f"&{name} is unambiguous"


def member_facts(scope: str, members: list[Element], is_class: bool) -> Iterator[tuple[Element, str]]:
    overloads = collections.Counter(each.findtext("name") for each in members)
    fields = 0
    for member in members:
        kind, name = member.get("kind"), f"{scope}{text(member.find('name'))}"
        if member.get("prot") == "private":
            continue
        if kind in ("function", "friend") and text(member.find("argsstring")):
            yield from ((member, fact) for fact in function_facts(name, member, overloads[member.findtext("name")]))
        elif kind == "enum":
            yield member, f"enum {name}: {text(member.find('type')) or 'int'}"
            value = -1
            for each in member.findall("enumvalue"):
                value = int(text(each.find("initializer")).lstrip("=") or str(value + 1), 0)
                yield member, f"{name}::{each.findtext('name')} = {value}"
        elif kind == "variable" and is_class and member.get("static") == "no":
            fields += 1
            yield member, f"{name} is field {fields}: {text(member.find('type'))}"
        elif kind in ("variable", "typedef"):
            yield member, f"{name}: {text(member.find('type'))}"


def compound_facts(compound: Element) -> Iterator[tuple[Element, str]]:
    kind, name = compound.get("kind"), text(compound.find("compoundname"))
    if kind not in ("namespace", "class", "struct") or compound.get("prot") == "private" or re.search(r"\bdetail\b", name):
        return
    scope = f"{name}::".removeprefix("raftkit::")
    members = compound.findall("sectiondef/memberdef")
    if kind != "namespace":
        # A further pure virtual function would break each class that implements the interface.
        pure = sorted(text(each.find("name")) for each in members if each.get("virt") == "pure-virtual")
        yield compound, f"class {scope[:-2]}{' final' * (compound.get('final') == 'yes')}{' requires ' * bool(pure)}{', '.join(pure)}"
    yield from member_facts(scope, members, kind != "namespace")


def facts_of(include: pathlib.Path) -> dict[str, str]:
    """The header of each fact."""
    with tempfile.TemporaryDirectory() as output:
        subprocess.run(["doxygen", "-"], input=f'{DOXYFILE}OUTPUT_DIRECTORY = "{output}"', text=True, cwd=include,
                       capture_output=True, check=True)
        compounds = [each for file in pathlib.Path(output).glob("xml/*.xml") for each in ElementTree.parse(file).iter("compounddef")]
    return {fact: next(element.iter("location")).attrib["file"].removeprefix("raftkit/")
            for compound in compounds for element, fact in compound_facts(compound)}


def inclusions(include: pathlib.Path) -> dict[str, list[str]]:
    """The headers that each header includes."""
    return {str(file.relative_to(include / "raftkit")): re.findall(r'^#include "raftkit/(.+)"', file.read_text(), re.MULTILINE)
            for file in include.rglob("*.hpp")}


def reached_from(header: str, included: dict[str, list[str]]) -> list[str]:
    found = [header] if header in included else []
    for each in found:
        found += set(included[each]) - set(found)
    return found


def rows(name: str, separator: str) -> list[list[str]]:
    return [line.split(separator, 1) for line in (HERE / name).read_text().splitlines() if line and not line.startswith("#")]


def main() -> int:
    if shutil.which("doxygen") is None:
        print("SKIPPED: Doxygen is not installed")
        return 77
    include = pathlib.Path(sys.argv[1]).resolve() / "include"
    today, included, released = facts_of(include), inclusions(include), rows("released.txt", " ")
    if sys.argv[2:3] == ["--add"]:
        new = {f"{header} {fact}" for fact, header in today.items()}
        new |= {f"{header} includes {each}" for header in included for each in included[header] if "detail/" not in header + each}
        new -= {" ".join(row) for row in released}
        with (HERE / "released.txt").open("a") as file:
            print(f"# {sys.argv[3]}", *sorted(new), sep="\n", file=file)
        return 0
    replaced = dict(rows("replaced.txt", " => "))
    today |= {f"includes {header}": header for header in included}
    reach = {header: reached_from(header, included) for header in {row[0] for row in released}}
    broken = [f"{header} no longer has: {fact}" for header, fact in released if today.get(replaced.get(fact, fact)) not in reach[header]]
    print(*broken, f"{len(broken)} of {len(released)} released facts are broken", sep="\n")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())

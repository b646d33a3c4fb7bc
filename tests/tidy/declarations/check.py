#!/usr/bin/env python3
"""Checks that the public headers still have every declaration of every release, with the same type and the same default.

usage: check.py ROOT                 compares ROOT with released.txt and defaults.txt
       check.py ROOT --add VERSION   appends what ROOT has beyond those files

Each line of released.txt is a header and a fact that a program can rely on after it has included that header. defaults.txt has the
value of each field, default argument, constant and flag, unless that is zero or empty. replaced.txt names the lines that another
one has replaced, with the reason. Doxygen reads the headers, so types and values are compared as they are written.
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
ZERO = "{}"
DOXYFILE = """INPUT = raftkit
RECURSIVE = YES
EXTRACT_ALL = YES
EXTRACT_PRIVATE = YES
EXTRACT_STATIC = YES
GENERATE_HTML = NO
GENERATE_LATEX = NO
GENERATE_XML = YES
XML_PROGRAMLISTING = NO
MAX_INITIALIZER_LINES = 10000
"""


def text(element: Element | None) -> str:
    """The code in the element, without what does not belong to a type, and with only the necessary spaces."""
    code = "" if element is None else "".join(element.itertext())
    code = re.sub(r"\[\[.*?\]\]|\b(constexpr|inline|friend|virtual|static)\b", "", code)
    return re.sub(r" (?!\w)|(?<!\w) ", "", " ".join(code.split()))


def value_of(element: Element | None) -> str:
    """An initializer, with one spelling for all that are zero or empty."""
    code = re.sub(r"(?<=\w)'(?=\w)", "", text(element)).removeprefix("=")
    code = code[1:-1] if code.startswith("{") and not code.startswith("{.") else code
    return ZERO if code in ("", "0", "false", "nullptr", "std::nullopt", '""') else code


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
            yield f"{call} argument {number} defaults to {value_of(each.find('defval'))}"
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
        if kind == "variable" and not re.search(r"\bk\w+(Metrics|Faults)$", name):  # These list or count the values of enums.
            yield member, f"{name} defaults to {value_of(member.find('initializer'))}"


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


def defaults_of(root: pathlib.Path, facts: dict[str, str]) -> dict[str, str]:
    """Moves the defaults out of `facts`, and adds those of the flags. tidy/configuration_page keeps that page true."""
    defaults = dict(fact.split(" defaults to ") for fact in list(facts) if " defaults to " in fact and facts.pop(fact))
    flags = re.findall(r"^\| `(--[\w-]+)` \|(.*?)\|", (root / "docs/configuration.md").read_text(), re.MULTILINE)
    defaults |= {flag: value.strip(" `") for flag, value in flags if value.strip()}
    return {name: defaults.get(value.replace("{}.", "::"), value) for name, value in defaults.items()}


def changed_defaults(today: dict[str, str], released: list[list[str]], replaced: dict[str, str]) -> Iterator[str]:
    listed = rows("defaults.txt", " = ")
    # A released field or argument that has no line was zero or empty.
    names = {re.sub(r" is field .*", "", fact.replace(" has a default for ", " ")) for _, fact in released}
    zeros = [[name, ZERO] for name in sorted(names & set(today) - {name for name, _ in listed})]
    for name, value in listed + zeros:
        wanted = replaced.get(f"{name} = {value}", f"{name} = {value}")
        if name in today and wanted != f"{name} = {today[name]}":
            yield f"{name} = {today[name]}, but a release has {value}: let programs ask for the new value"


def append(name: str, version: str, lines: set[str]) -> None:
    new = lines - set((HERE / name).read_text().splitlines())
    with (HERE / name).open("a") as file:
        print(f"# {version}", *sorted(new), sep="\n", file=file)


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
    defaults = defaults_of(include.parent, today)
    if sys.argv[2:3] == ["--add"]:
        new = {f"{header} {fact}" for fact, header in today.items()}
        new |= {f"{header} includes {each}" for header in included for each in included[header] if "detail/" not in header + each}
        append("released.txt", sys.argv[3], new)
        append("defaults.txt", sys.argv[3], {f"{name} = {value}" for name, value in defaults.items() if value != ZERO})
        return 0
    replaced = dict(rows("replaced.txt", " => "))
    today |= {f"includes {header}": header for header in included}
    reach = {header: reached_from(header, included) for header in {row[0] for row in released}}
    broken = [f"{header} no longer has: {fact}" for header, fact in released if today.get(replaced.get(fact, fact)) not in reach[header]]
    broken += changed_defaults(defaults, released, replaced)
    print(*broken, f"{len(broken)} of {len(released)} released facts are broken", sep="\n")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())

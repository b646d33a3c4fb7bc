"""The known differences between etcd's answers and kvstore's, as differences.txt lists them."""
import dataclasses
import pathlib
import re

from asking import Answers, Cell
from states import HEALTHY


def fits(patterns: str, separator: str, text: str) -> bool:
    """Whether one of the patterns is the text; * stands for anything."""
    return any(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), text) for pattern in patterns.split(separator))


@dataclasses.dataclass(frozen=True)
class Difference:
    cell: Cell
    etcd: str
    kvstore: str
    likenesses: frozenset[str]  # "as usual" and "as the PLACE", for each other cell that has kvstore's answer


def compare(etcd: Answers, kvstore: Answers, healthy: Answers) -> list[Difference]:
    """The cells of one state whose answers differ. `healthy` has kvstore's answers in a healthy cluster."""
    places = {cell.place for cell in kvstore}

    def likenesses(cell: Cell) -> frozenset[str]:
        others = {f"as the {place}": kvstore.get(cell._replace(place=place)) for place in places - {cell.place}}
        role = "leader" if cell.place == "leader" else "follower"
        others["as usual"] = healthy.get(cell._replace(state=HEALTHY.name, place=role))
        return frozenset(name for name, text in others.items() if text == kvstore[cell])

    return [Difference(cell, etcd[cell], text, likenesses(cell)) for cell, text in kvstore.items() if text != etcd[cell]]


@dataclasses.dataclass(frozen=True)
class Entry:
    line: int
    reason: str
    cells: Cell  # of patterns
    etcd: str
    kvstore: str

    def names_state(self, state: str) -> bool:
        return fits(self.cells.state, " ", state)

    def explains(self, found: Difference) -> bool:
        return (all(fits(patterns, " ", text) for patterns, text in zip(self.cells, found.cell))
                and fits(self.etcd, " or ", found.etcd)
                and any(fits(self.kvstore, " or ", text) for text in (found.kvstore, *found.likenesses)))


def read_entries(path: pathlib.Path, release: str) -> list[Entry]:
    """The entries that hold for a release of etcd, such as 3.4.23.

    Raises ValueError for a line that is neither a comment, a definition, a reason nor an entry.
    """
    entries = []
    names: dict[str, str] = {}
    reason = ""
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if line.startswith("#") or not line.strip():
            continue
        if marked := re.fullmatch(r" +\[([\d.]+)\]( .*)", line):
            if not f"{release}.".startswith(f"{marked[1]}."):
                continue
            line = marked[2]
        line = re.sub(r"(?<=.)\$\w+", lambda name: names.get(name[0], name[0]), line)
        if line.startswith("$"):
            name, _, names[name] = line.partition(" = ")
        elif not line.startswith(" "):
            reason = line
        elif len(parts := [part.strip() for part in line.split(" | ")]) == 6 and reason and "$" not in line:
            entries.append(Entry(number, reason, Cell(*parts[:4]), *parts[4:]))
        else:
            raise ValueError(f"{path}:{number}: an entry has six parts, follows its reason and uses only defined names")
    return entries


def undocumented(entries: list[Entry], page: pathlib.Path) -> list[str]:
    """The reasons that the page does not give."""
    text = " ".join(page.read_text(encoding="utf-8").split())
    return list(dict.fromkeys(entry.reason for entry in entries if entry.reason not in text))

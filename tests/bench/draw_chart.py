#!/usr/bin/env python3
"""Draws docs/reference/performance.svg from the tables of docs/reference/performance.md."""
import argparse
import html
import pathlib
import re
import sys
from collections.abc import Iterator

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/performance.md"
CHART = PAGE.with_suffix(".svg")
LABEL_WIDTH, UNIT_WIDTH, ROW_HEIGHT = 310, 220, 22  # pixels
LONGEST_BAR = 2  # times the peer

Bar = tuple[str, float]


def rows_with(column: str) -> Iterator[dict[str, str]]:
    for table in re.findall(r"(?m)(?:^\|.*\n)+", PAGE.read_text(encoding="utf-8")):
        head, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
        if column in head:
            yield from (dict(zip(head, row, strict=True)) for row in rows)


def ratio(ours: str, theirs: str) -> float:
    return float(ours.replace(",", "")) / float(theirs.replace(",", ""))


def sections() -> dict[str, list[Bar]]:
    commits = {(row["callers"], row["library"]): row["CPU time per commit (µs)"] for row in rows_with("library")}
    library = [(f"commit, {callers} at a time", ratio(time, commits[callers, "libraft"]))
               for (callers, name), time in commits.items() if name == "raftkit"]
    server = [(row["load"], ratio(row["kvstore CPU (µs)"], row["etcd CPU (µs)"])) for row in rows_with("etcd CPU (µs)")]
    registry = [(f"registry of {row['instances']} instances", ratio(row["kvstore CPU per event (µs)"], theirs))
                for row in rows_with("instances") if (theirs := row["etcd CPU per event (µs)"]) != "overloaded"]
    return {"libraft": library, "etcd": server + registry}


def chart() -> str:
    shapes = [f'<text x="12" y="24" font-size="16">CPU time per operation (shorter is better; bars are cut off at {LONGEST_BAR})</text>']
    y, right = 24, 0
    for peer, bars in sections().items():
        y += 2 * ROW_HEIGHT - 10
        shapes.append(f'<text x="{LABEL_WIDTH + UNIT_WIDTH}" y="{y}" text-anchor="middle">{peer} = 1</text>')
        line = f'<path d="M{LABEL_WIDTH + UNIT_WIDTH} {y + 5}v{len(bars) * ROW_HEIGHT + 2}" stroke="#000"/>'
        for label, value in bars:
            y += ROW_HEIGHT
            width = round(min(value, LONGEST_BAR) * UNIT_WIDTH)
            right = max(right, LABEL_WIDTH + width)
            shapes.append(f'<text x="12" y="{y}">{html.escape(label)}</text><path d="M{LABEL_WIDTH} {y + 4}h{width}v-17h-{width}" '
                          f'fill="#9cf"/><text x="{LABEL_WIDTH + 3}" y="{y}">{value:.2f}</text>')
        shapes.append(line)
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{right + 12}" height="{y + 16}" font-family="sans-serif" font-size="13">',
                      '<rect width="100%" height="100%" fill="#fff"/>', *shapes, "</svg>\n"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only fail if the chart is out of date")
    if not parser.parse_args().check:
        CHART.write_text(chart(), encoding="utf-8")
    elif CHART.read_text(encoding="utf-8") != chart():
        sys.exit("docs/reference/performance.svg is out of date; run tests/bench/draw_chart.py")


if __name__ == "__main__":
    main()

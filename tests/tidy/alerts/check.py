#!/usr/bin/env python3
"""Checks the alert rules and the Prometheus configuration of docs/kvstore/monitoring.md with promtool.

Exit status: 0 all checks pass, 1 one fails, 77 promtool is not installed.
"""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "scenario"))
from harness import pages  # noqa: E402  pylint: disable=wrong-import-position
from harness.cases import NOT_INSTALLED  # noqa: E402  pylint: disable=wrong-import-position

RULES = pages.ROOT / "examples/kvstore/deploy/alerts.yml"
TESTS = HERE / "alerts_test.yml"
PAGE = "docs/kvstore/monitoring.md"


def alerts_in(path):
    return set(re.findall(r"\bKvstore[A-Z]\w+", path.read_text(encoding="utf-8")))


def promtool(*arguments):
    if subprocess.run(["promtool", *arguments], check=False).returncode != 0:
        sys.exit(1)


def main():
    for path in (TESTS, pages.ROOT / PAGE):
        if different := alerts_in(RULES) ^ alerts_in(path):
            sys.exit(f"these alerts are in only one of {RULES.name} and {path.name}: {', '.join(sorted(different))}")
    if shutil.which("promtool") is None:
        print("SKIPPED: promtool is not installed (Debian 12: package prometheus; Debian 13: package promtool)")
        return NOT_INSTALLED
    promtool("check", "rules", RULES)
    promtool("test", "rules", TESTS, HERE / "library_test.yml")
    with tempfile.TemporaryDirectory() as directory:
        configuration = pathlib.Path(directory, "prometheus.yml")
        shown = pages.blocks(PAGE)["configuration of Prometheus"]
        configuration.write_text(shown.replace("/usr/share/kvstore", str(RULES.parent)), encoding="utf-8")
        promtool("check", "config", configuration)
    return 0


if __name__ == "__main__":
    sys.exit(main())

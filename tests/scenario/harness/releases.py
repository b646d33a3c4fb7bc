"""The programs of released versions."""
import os
import re
import subprocess
import sys

from harness.pages import ROOT

PREVIOUS_RELEASE = re.findall(r"^raftkit_release\(\S+ (\w+)", (ROOT / "tests/Releases.cmake").read_text(), re.MULTILINE)[-1]


def released_program(older: str, name: str = "kvstore") -> str:
    """Returns the path of `older`, which is a program or a commit to build it from. Exits if it cannot be built."""
    if os.path.isfile(older):
        return os.path.abspath(older)
    built = subprocess.run([ROOT / "tests/scenario/released.sh", older, name], stdout=subprocess.PIPE, text=True, check=False)
    if built.returncode != 0:
        sys.exit(built.returncode)
    return built.stdout.strip()

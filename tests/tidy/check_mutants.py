#!/usr/bin/env python3
"""Fails when a mutant does not apply to the sources any more: see docs/testing.md.

usage: check_mutants.py ROOT
"""
import os
import pathlib
import subprocess
import sys

root = pathlib.Path(sys.argv[1]).resolve()
patches = sorted((root / "tests/mutants").glob("*.patch"))
# Also where the sources are in no clone, or in somebody else's.
environment = {**os.environ, "GIT_CEILING_DIRECTORIES": str(root.parent)}
stale = [patch.name for patch in patches if subprocess.run(["git", "apply", "--check", patch], cwd=root, env=environment).returncode != 0]
print(f"{len(patches) - len(stale)} of {len(patches)} mutants apply", *stale, sep="\n  does not apply: ")
sys.exit(1 if stale or not patches else 0)

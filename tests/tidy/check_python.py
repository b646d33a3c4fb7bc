#!/usr/bin/env python3
"""Fails when a Python script does not parse. No default test runs the benchmarks and the scripts of the long checks.

usage: check_python.py ROOT
"""
import ast
import pathlib
import sys

scripts = [script for folder in ("examples", "tests") for script in pathlib.Path(sys.argv[1], folder).rglob("*.py")]
for script in scripts:
    ast.parse(script.read_bytes(), script)
print(f"{len(scripts)} scripts parse")

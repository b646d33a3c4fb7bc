#!/usr/bin/env python3
"""Runs changed_first.py on a project of three sources, in a Git repository of its own."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
FILES = {
    ".gitignore": "build/\n__pycache__/\n",
    "CMakeLists.txt": "cmake_minimum_required(VERSION 4.4)\nproject(small CXX)\ninclude_directories(include)\n"
                      "add_executable(small main.cpp one.cpp two.cpp)\nadd_library(unused unused.cpp)\n",
    "CMakePresets.json": json.dumps({
        "version": 3,
        "configurePresets": [{"name": "alone", "generator": "Ninja", "binaryDir": "${sourceDir}/build/alone",
                              "cacheVariables": {"CMAKE_EXPORT_COMPILE_COMMANDS": "ON"}}],
        "buildPresets": [{"name": "alone", "configurePreset": "alone", "targets": ["small"]}]}),
    "include/inner.hpp": "using Number = int;\n",
    "include/outer.hpp": '#include "inner.hpp"\n',
    "main.cpp": "int one();\nint two();\nint main() { return one() + two(); }\n",
    "one.cpp": '#include "outer.hpp"\nNumber one() { return 1; }\n',
    "two.cpp": "int two() { return 2; }\n",
    "unused.cpp": "#error the preset does not build this file\n",
}


class ChangedFirst(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.root)
        for name, text in FILES.items():
            self.write(name, text)
        self.write("tests/toolchains/changed_first.py", (TESTS / "toolchains/changed_first.py").read_text())
        self.must("git", "init")
        self.declare_checked()
        self.must("cmake", "--preset", "alone")

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def must(self, *command: str) -> None:
        result = subprocess.run(command, cwd=self.root, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def count_as_recent(self, commits: int) -> None:
        text = (TESTS / "tidy/changes.py").read_text()
        self.write("tests/tidy/changes.py", re.sub(r"RECENT_COMMITS = \d+", f"RECENT_COMMITS = {commits}", text))

    def declare_checked(self) -> None:
        self.count_as_recent(0)
        self.must("git", "add", ".")
        self.must("git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false",
                  "commit", "--message=checked")

    def expect(self, minutes: int, status: int, text: str) -> None:
        result = subprocess.run([sys.executable, "-B", "tests/toolchains/changed_first.py", ".", "alone", str(minutes)],
                                cwd=self.root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(result.returncode, status, result.stdout)
        self.assertIn(text, result.stdout)

    def test_with_time_everything_is_compiled_and_linked(self) -> None:
        self.expect(60, 0, "all 3 sources compile")
        self.assertTrue((self.root / "build/alone/small").exists())

    def test_without_time_unchanged_sources_wait(self) -> None:
        self.write("two.cpp", "int two() { return 1 + 1; }\n")
        self.expect(0, 3, "1 of 3 sources compile; 2 unchanged ones wait")

    def test_without_time_a_changed_source_fails(self) -> None:
        self.write("two.cpp", "Number two() { return 2; }\n")
        self.expect(0, 1, "two.cpp:1:1: error")

    def test_without_time_a_changed_header_fails_a_source_that_includes_it_indirectly(self) -> None:
        self.write("include/inner.hpp", "\n")
        self.expect(0, 1, "one.cpp:2:1: error")

    def test_with_time_an_unchanged_source_fails(self) -> None:
        self.write("two.cpp", "Number two() { return 2; }\n")
        self.declare_checked()
        self.expect(60, 1, "two.cpp:1:1: error")

    def test_with_a_short_history_nothing_waits(self) -> None:
        self.count_as_recent(5)
        self.expect(0, 0, "all 3 sources compile")


if __name__ == "__main__":
    # In a Git hook, these variables would direct the commits above to the caller's repository.
    for variable in [name for name in os.environ if name.startswith("GIT_")]:
        del os.environ[variable]
    unittest.main()

#!/usr/bin/env python3
"""Runs clang-tidy with the project's .clang-tidy on the files that came after the first release.

usage: check_lint.py ROOT BUILD-DIRECTORY CLANG-OPTION [MINUTES]

CLANG-OPTION is the --gcc-install-dir of GCC 16.

A file that passed is remembered by its content, that of the project's headers it includes, and the settings, in
$XDG_CACHE_HOME/raftkit/clang-tidy (~/.cache/raftkit/clang-tidy), and is not checked again. All files take half an hour on two
cores. MINUTES limits the time for files that have not changed, and the next run goes on with them.

Files that changes.py counts as changed are always checked, however long it takes. Nothing is checked without
the history that says which files are new.
"""
import collections
import concurrent.futures
import functools
import hashlib
import json
import math
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import time

from changes import INCLUDE, changed_files, new_files, read, with_includes

FIRST_RELEASE = "249cfec"
# In a batch all files are included: these two would take sources for headers, and misc-unused-using-decls is silent.
# found_in_text() does their work.
NOT_IN_BATCHES = "-bugprone-suspicious-include,-google-global-names-in-headers"
NAMESPACE = re.compile(r"^namespace (\S+) \{$.*?^\}  // namespace \1$", re.MULTILINE | re.DOTALL)
# What RaftkitBatches.cmake writes for a source with raftkit_private_names().
RENAMING = re.compile(r'((?:^#define .*\n)+)#include "(.+)"\n((?:#undef .*\n)+)', re.MULTILINE)


def generate_headers(build: pathlib.Path) -> None:
    """A build that has made only some targets lacks the headers that protoc writes for the others."""
    targets = subprocess.run(["ninja", "-C", build, "-t", "targets", "all"], stdout=subprocess.PIPE, text=True, check=True).stdout
    if headers := re.findall(r"^(.+\.pb\.h): CUSTOM_COMMAND$", targets, re.MULTILINE):
        subprocess.run(["ninja", "-C", build, "--quiet", *headers], check=True)


class Compilation:
    """What the build tells the compiler about includes and macros, and which files it compiles in one go."""

    def __init__(self, root, build):
        self._options = {}  # by file that the compiler is given
        self._batches = {}  # the one that each source is in
        self._renamings = {}  # the lines before and after a source's #include
        for entry in json.loads((build / "compile_commands.json").read_text()):
            words = iter(shlex.split(entry["command"]))
            options = []
            for word in words:
                if word == "-isystem":
                    options += [word, next(words)]
                elif word.startswith(("-D", "-I", "-std=")):
                    options.append(word)
            given = pathlib.Path(entry["file"])
            self._options[given] = options
            sources = [given]
            if given.parent.name == "Unity":
                sources = INCLUDE.findall(given.read_text())
                for before, source, after in RENAMING.findall(given.read_text()):
                    self._renamings[(root / source).resolve()] = before, after
            self._batches.update(((root / source).resolve(), given) for source in sources)

    def batch(self, path):
        """Headers belong to a source that includes them, or is near at least."""
        if path in self._batches:
            return self._batches[path]

        def fitness(source):
            is_included = any(path.match(name) for name in included_names(source))
            return is_included, len(os.path.commonpath([source, path]))
        return self._batches[max(self._batches, key=fitness)]

    def options(self, path):
        return self._options[self.batch(path)]

    def inclusion(self, path):
        """The lines that include a file in a batch, with its private names kept apart as the build keeps them."""
        before, after = self._renamings.get(path, ("", ""))
        before = before.replace("\n", "  // NOLINT(readability-identifier-naming)\n")
        return f'{before}#include "{path}"\n{after}'


@functools.cache
def included_names(path):
    names = INCLUDE.findall(read(path).decode()) if path.exists() else []
    return [name for name in names if not name.startswith("..")]


def found_in_text(path):
    """Yields (check, line). Sources are formatted, so that whole lines tell enough."""
    code = re.sub(r"^\s*//.*", "", read(path).decode(), flags=re.MULTILINE)
    for line in re.findall(r'^#include .*\.c(?:c|pp|xx)?[">]', code, re.MULTILINE):
        yield "bugprone-suspicious-include", line
    if path.suffix == ".hpp":
        for line in re.findall(r"^using [\w: ]+;", NAMESPACE.sub("", code), re.MULTILINE):
            yield "google-global-names-in-headers", line
        return
    for line, name in re.findall(r"^(using (?:\w+::)+(\w+);)$", code, re.MULTILINE):
        if len(re.findall(rf"\b{name}\b", code)) == 1:
            yield "misc-unused-using-decls", line


def main():
    root, build = (pathlib.Path(argument).resolve() for argument in sys.argv[1:3])
    end = time.monotonic() + 60 * float(sys.argv[4]) if len(sys.argv) > 4 else math.inf
    files = new_files(root, FIRST_RELEASE, "*.[ch]pp")
    if files is None:
        print(f"SKIPPED: there is no commit {FIRST_RELEASE} here to tell new files by; git fetch --unshallow brings it")
        return 0
    generate_headers(build)
    compilation = Compilation(root, build)
    version = subprocess.run(["clang-tidy-22", "--version"], capture_output=True, check=True).stdout
    settings = version + read(root / ".clang-tidy") + NOT_IN_BATCHES.encode()
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "raftkit/clang-tidy"
    cache.mkdir(parents=True, exist_ok=True)

    def memory(file):
        digest = hashlib.sha256(settings)
        for path in with_includes(file, compilation.options(file)):
            digest.update(f"{os.path.relpath(path, root)} {len(read(path))}\n".encode() + read(path))
        return cache / digest.hexdigest()

    unchecked = {file: memory(file) for file in files if not memory(file).exists()}
    changed = changed_files(root) or set()
    batches = collections.defaultdict(list)
    for file in sorted(unchecked, key=lambda file: file not in changed):
        batches[compilation.batch(file), file in changed].append(file)

    def check(batch):
        """Most of the time goes into the headers that they have in common. None: there was no time."""
        if time.monotonic() > end and changed.isdisjoint(batch):
            return None
        with tempfile.NamedTemporaryFile("w", suffix=".cpp") as main_file:
            main_file.writelines(compilation.inclusion(file) for file in batch)
            main_file.flush()
            return subprocess.run(
                ["clang-tidy-22", "--quiet", f"--config-file={root}/.clang-tidy", f"--checks={NOT_IN_BATCHES}",
                 f"--header-filter=^({'|'.join(re.escape(str(file)) for file in batch)})$", main_file.name, "--",
                 sys.argv[3], *compilation.options(batch[0]), f"-I{root}/include"], capture_output=True, text=True, check=False)

    mistakes = [f"{file}: {line} [{name}]" for file in files for name, line in found_in_text(file)]
    print(*mistakes, sep="\n", end="\n" if mistakes else "")
    failed = left = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for batch, result in zip(batches.values(), pool.map(check, batches.values())):
            if result is None:
                left += len(batch)
                continue
            is_unclear = "clang-diagnostic-error" in result.stdout
            for file in batch:
                if result.returncode == 0 or not (is_unclear or str(file) in result.stdout):
                    unchecked[file].touch()
            if result.returncode != 0:
                failed += 1
                print(result.stdout + result.stderr, flush=True)
    print(f"{len(files)} files are new, {len(unchecked) - left} of them were looked at now, {left} wait for the next run, "
          f"{failed} batches have findings")
    return 1 if failed or mistakes else 0


if __name__ == "__main__":
    sys.exit(main())

"""Tells clang-tidy, the newest toolchain and the tests that take turns which files have changed."""
import functools
import pathlib
import re
import subprocess

# .ci/run has passed on this commit, without skipping a step. Move it forward whenever that holds for a later one: it keeps the
# next runs short.
CHECKED = "33f4dee1"
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.MULTILINE)


def git(root: pathlib.Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True, check=False)


def changed_files(root: pathlib.Path) -> set[pathlib.Path] | None:
    """The files that differ from CHECKED, committed or not; None if the history lacks that commit."""
    differing = git(root, "diff", "--name-only", "--relative", CHECKED, "--")
    if differing.returncode != 0:
        return None
    untracked = git(root, "ls-files", "--others", "--exclude-standard")
    return {root / name for name in (differing.stdout + untracked.stdout).splitlines()}


@functools.cache
def read(path: pathlib.Path) -> bytes:
    return path.read_bytes()


def with_includes(path: pathlib.Path, options: list[str]) -> list[pathlib.Path]:
    """The file and all of the project's files that it includes, directly or not."""
    roots = [pathlib.Path(option.removeprefix("-I")) for option in options if option.startswith(("-I", "/"))]
    seen = set()
    waiting = [path]
    while waiting:
        path = waiting.pop()
        if path in seen:
            continue
        seen.add(path)
        for name in INCLUDE.findall(read(path).decode(errors="replace")):
            candidates = (directory / name for directory in (path.parent, *roots))
            waiting += [file.resolve() for file in candidates if file.is_file()][:1]
    return sorted(seen)

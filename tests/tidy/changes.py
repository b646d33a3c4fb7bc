"""Tells the linters and the newest toolchain which files have changed."""
import functools
import pathlib
import re
import subprocess

RECENT_COMMITS = 60
# The commits up to this one have changed too many files for each run to look at. All of those files were linted once.
LAST_SWEEP = "2ad8e741"
INCLUDE = re.compile(r'^\s*#\s*include\s*"([^"]+)"', re.MULTILINE)


def git(root: pathlib.Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True, check=False)


def changed_files(root: pathlib.Path) -> set[pathlib.Path] | None:
    """The files that the recent commits or the working tree have changed; None if the history is shorter."""
    oldest = f"HEAD~{RECENT_COMMITS}"
    if git(root, "merge-base", "--is-ancestor", oldest, LAST_SWEEP).returncode == 0:
        oldest = LAST_SWEEP
    differing = git(root, "diff", "--name-only", "--relative", oldest, "--")
    if differing.returncode != 0:
        return None
    untracked = git(root, "ls-files", "--others", "--exclude-standard")
    return {root / name for name in (differing.stdout + untracked.stdout).splitlines()}


def new_files(root: pathlib.Path, commit: str, pattern: str) -> list[pathlib.Path] | None:
    """The files that the commit did not have, moved ones left out; None without a history."""
    if git(root, "cat-file", "-e", commit + "^{commit}").returncode != 0:
        return None
    added = git(root, "diff", "--name-only", "--diff-filter=A", "--find-renames", commit, "--", pattern)
    untracked = git(root, "ls-files", "--others", "--exclude-standard", "--", pattern)
    names = (added.stdout + untracked.stdout).splitlines()
    return sorted({root / name for name in names if (root / name).is_file()})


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

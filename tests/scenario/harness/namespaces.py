"""Namespaces in which a test's mounts, firewall rules and processes end with it."""
import os
import subprocess
import sys

MOUNT_NAMESPACE = ["unshare", "--mount"]
NAMESPACES = [*MOUNT_NAMESPACE, "--net", "--pid", "--fork", "--mount-proc", "--kill-child=KILL"]


def run_again_inside(unshare: list[str], marker: str) -> None:
    """Replaces this program by a copy that runs under `unshare` and has the environment variable `marker`.
    Returns if this is that copy, or if the system allows no such namespaces."""
    if marker not in os.environ and subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode == 0:
        os.execvpe(unshare[0], [*unshare, sys.executable, *sys.argv], {**os.environ, marker: "1"})

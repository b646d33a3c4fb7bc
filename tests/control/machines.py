"""The members of a test, each with its own directory and ports. The command line begins with TOOL PROGRAM PORT."""
import os
import pathlib
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
PATIENCE = 60 * int(os.environ.get("RAFTKIT_SLOWDOWN", "1"))


def until(holds: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < deadline, what
        time.sleep(0.1)


def fetch(request: str | urllib.request.Request, tls: ssl.SSLContext | None = None) -> tuple[int, str]:
    """Returns the status 0 if there is no response."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    try:
        with opener.open(request, timeout=PATIENCE) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()
    except OSError as failure:
        return 0, str(failure)


class Machines:
    """A machine's name ends with its number, from 1 to 9."""

    def __init__(self, *first_arguments: str) -> None:
        self.tool, self.command, self.port = sys.argv[1], [sys.argv[2], *first_arguments], int(sys.argv[3])
        self.directory = tempfile.TemporaryDirectory()
        self.home = pathlib.Path(self.directory.name)
        self.running: dict[str, subprocess.Popen[str]] = {}

    def __enter__(self) -> "Machines":
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        for name in list(self.running):
            self.kill(name)
            if failure:
                print(f"--- {name}\n{self.log(name)[-1500:]}")
        self.directory.cleanup()

    def url(self, name: str) -> str:
        return f"http://127.0.0.1:{self.port + int(name[-1])}"

    def page(self, name: str) -> str:
        return f"http://127.0.0.1:{self.port + 10 + int(name[-1])}"

    def log(self, name: str) -> str:
        return (self.home / f"{name}.log").read_text()

    def serve(self, name: str, *options: str) -> None:
        with open(self.home / f"{name}.log", "a") as log:
            self.running[name] = subprocess.Popen(
                [*self.command, f"--name={name}", f"--data-dir={self.home / name}", f"--listen-peer-urls={self.url(name)}",
                 f"--initial-advertise-peer-urls={self.url(name)}", *options],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        until(lambda: self.running[name].poll() is not None or fetch(self.url(name) + "/version")[0], f"{name} starts")

    def kill(self, name: str) -> None:
        self.running[name].kill()
        self.running.pop(name).communicate()

    def ctl(self, name: str, *words: str, stdin: int = subprocess.DEVNULL) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.tool, "-d", self.home / name, f"--timeout={PATIENCE}", *words],
                              stdin=stdin, capture_output=True, text=True, check=False)

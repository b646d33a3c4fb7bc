"""The members of a test, each with its own directory and ports. The command line begins with TOOL PROGRAM PORT."""
import pathlib
import ssl
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/scenario"))
from harness.members import SLOWDOWN, PipedCluster, wait_until  # noqa: E402  pylint: disable=wrong-import-position

PATIENCE = 60 * SLOWDOWN


def until(holds: Callable[[], object], what: str) -> None:
    wait_until(what, holds, PATIENCE)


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


class Machines(PipedCluster):
    """A machine's name ends with its number, from 1 to 9."""

    def __init__(self, *first_arguments: str) -> None:
        self.scratch = tempfile.TemporaryDirectory()
        super().__init__(sys.argv[2], self.scratch.name, int(sys.argv[3]))
        self.tool, self.home, self.first_arguments = sys.argv[1], pathlib.Path(self.directory), first_arguments
        self.names, self.processes = [""] * 10, [None] * 10

    def command(self, member: int) -> list[str]:
        return [self.program, *self.first_arguments]

    def options(self, member: int) -> dict[str, str]:
        url = self.url(self.names[member])
        return {"name": self.names[member], "data-dir": self.data(member), "listen-peer-urls": url, "initial-advertise-peer-urls": url}

    def url(self, name: str) -> str:
        return f"{self.scheme}://127.0.0.1:{self.port + int(name[-1])}"

    def page(self, name: str) -> str:
        return f"http://127.0.0.1:{self.port + 10 + int(name[-1])}"

    def process(self, name: str) -> subprocess.Popen[str] | None:
        return self.processes[int(name[-1])]

    def serve(self, name: str, *options: str) -> None:
        self.names[int(name[-1])], self.flags = name, list(options)
        process = self.start_member(int(name[-1]))
        until(lambda: process.poll() is not None or self.is_listening(name), f"{name} starts")

    def is_listening(self, name: str) -> bool:
        """The tool also finds a member with TLS, or at another address."""
        return bool(fetch(self.url(name) + "/version")[0]) or self.ctl(name, "events").returncode != 4

    def ctl(self, name: str, *words: str, stdin: int = subprocess.DEVNULL) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.tool, "-d", self.home / name, f"--timeout={PATIENCE}", *words],
                              stdin=stdin, capture_output=True, text=True, check=False)

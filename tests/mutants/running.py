"""Code that exam.py and sweep.py share: the list of source files, and running a program under resource limits."""
import os
import pathlib
import resource
import signal
import subprocess
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
MEMORY_BYTES = 8 << 30
# Its example is compiled.
BUILT_PAGE = "docs/expert/asio.md"


class NoExam(Exception):
    pass


def kill_group(process):
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass


class Run:
    """One program: how it ended, what it said, what it took."""

    def __init__(self, command, limit, environment=None):
        cpu, clock = limit

        def confine():
            resource.setrlimit(resource.RLIMIT_CPU, (cpu, cpu + 2))
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))

        with tempfile.TemporaryFile() as output:
            process = subprocess.Popen([str(word) for word in command], stdout=output, stderr=subprocess.STDOUT,
                                       stdin=subprocess.DEVNULL, env={**os.environ, **(environment or {})},
                                       preexec_fn=confine, start_new_session=True)
            end = time.monotonic() + clock
            self.is_hung = False
            try:
                while True:
                    pid, status, usage = os.wait4(process.pid, os.WNOHANG)
                    if pid != 0:
                        break
                    if time.monotonic() > end and not self.is_hung:
                        self.is_hung = True
                        kill_group(process)
                    time.sleep(0.01)
            except BaseException:
                kill_group(process)
                raise
            process.returncode = os.waitstatus_to_exitcode(status)
            output.seek(0)
            self.output = output.read().decode(errors="replace")
        self.status = process.returncode
        self.cpu = usage.ru_utime + usage.ru_stime
        self.is_hung = self.is_hung or self.status == -signal.SIGXCPU

    def ending(self):
        return "hang" if self.is_hung else f"signal {-self.status}" if self.status < 0 else f"status {self.status}"


def sources():
    listed = subprocess.run(["git", "-C", ROOT, "ls-files", "-co", "--exclude-standard", "-z"], capture_output=True,
                            check=True).stdout.decode().split("\0")
    # A new mutant, a page or a script in .ci changes nothing that is examined.
    return {name for name in listed if name and (ROOT / name).is_file()
            and (name == BUILT_PAGE or not name.startswith((".ci/", "docs/", "tests/mutants/")))}

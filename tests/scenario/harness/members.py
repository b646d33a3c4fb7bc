"""Three members of one program on loopback, and etcdctl. The same flags for etcd and for kvstore."""
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import time

NAMES = ["alpha", "beta", "gamma"]
SLOWDOWN = int(os.environ.get("RAFTKIT_SLOWDOWN", "1"))  # ctest raises it under a sanitizer.
START_SECONDS = 30 * SLOWDOWN
STOP_SECONDS = 15
STEP_SECONDS = 30 * SLOWDOWN
SHOWN_LINES = 25
CERTIFICATES = {}  # variables with which etcdctl makes encrypted connections


def environment():
    kept = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}
    kept["ETCDCTL_API"] = "3"
    kept.update(CERTIFICATES)
    return kept


def etcdctl(arguments, endpoints, stdin=b""):
    own = [] if any(argument.startswith("--endpoints") for argument in arguments) else [
        f"--endpoints={endpoints}"]
    return subprocess.run(["etcdctl", *own, *arguments], input=stdin, capture_output=True,
                          env=environment(), timeout=STEP_SECONDS, check=False)


def etcd_version(program="etcd"):
    """Such as 3.4.23, which Debian 12 has, or 3.5.16, which Debian 13 has."""
    shown = subprocess.run([program, "--version"], capture_output=True, text=True, env=environment(), check=True).stdout
    return shown.splitlines()[0].removeprefix("etcd Version: ")


def wait_until(what, condition, seconds=START_SECONDS):
    """Polls; raises RuntimeError with `what` when the time is over."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"not within {seconds} s: {what}")
        time.sleep(0.1)


class Cluster:
    """Data and logs of each member are in DIRECTORY/NAME and DIRECTORY/NAME.log. A directory that is
    there is removed first."""

    def __init__(self, program, directory, port, flags=()):
        self.program = program
        self.directory = directory
        self.port = port
        self.scheme = "http"
        self.host = "127.0.0.1"
        self.flags = list(flags)
        self.login = []  # the flags with which etcdctl asks for health and status
        self.names = list(NAMES)
        self.processes = [None] * len(NAMES)
        shutil.rmtree(directory, ignore_errors=True)
        os.makedirs(directory)

    def client(self, member):
        """For etcdctl, which takes an endpoint without a scheme for one without encryption."""
        return self.client_url(member).removeprefix("http://")

    def client_url(self, member):
        return f"{self.scheme}://{self.host}:{self.port + 2 * member}"

    def all_clients(self):
        return ",".join(self.client(member) for member in range(len(self.names)))

    def peer(self, member):
        return f"{self.scheme}://{self.host}:{self.port + 2 * member + 1}"

    def data(self, member):
        return f"{self.directory}/{self.names[member]}"

    def log(self, member):
        with open(f"{self.directory}/{self.names[member]}.log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def show_logs(self):
        """Prints the end of each that is there, for who has nothing else of this machine."""
        for member, name in enumerate(self.names):
            if os.path.exists(f"{self.directory}/{name}.log"):
                print(f"--- {name}.log:", *self.log(member).splitlines()[-SHOWN_LINES:], sep="\n")

    def options(self, member):
        """What the member is started with, by the name of the flag."""
        return {
            "name": self.names[member],
            "data-dir": self.data(member),
            "listen-peer-urls": self.peer(member),
            "initial-advertise-peer-urls": self.peer(member),
            "listen-client-urls": self.client_url(member),
            "advertise-client-urls": self.client_url(member),
            "initial-cluster": ",".join(f"{name}={self.peer(i)}" for i, name in enumerate(self.names)),
            "initial-cluster-token": "scenario",
            "initial-cluster-state": "new",
        }

    def command(self, member: int) -> list[str]:
        """The words of the member's command line before its options."""
        return [self.program]

    def streams(self, log) -> dict:
        """The arguments of Popen for a member's standard input and output."""
        return {"stdin": subprocess.DEVNULL, "stdout": log}

    def arguments(self, member: int, **changed) -> list[str]:
        """`changed`: options with other values, _ for -. None leaves an option out."""
        options = self.options(member)
        options.update((name.replace("_", "-"), value) for name, value in changed.items())
        return [*(f"--{name}={value}" for name, value in options.items() if value is not None), *self.flags]

    def start_member(self, member, **changed):
        """`changed` is as for arguments(). What an earlier start printed is kept."""
        with open(f"{self.directory}/{self.names[member]}.log", "ab") as log:
            self.processes[member] = subprocess.Popen([*self.command(member), *self.arguments(member, **changed)],
                                                      **self.streams(log), stderr=log, env=environment())
        return self.processes[member]

    def start(self):
        for member in range(len(self.names)):
            self.start_member(member)
        self.wait_until_healthy()

    def is_healthy(self, endpoints):
        return etcdctl([*self.login, "endpoint", "health"], endpoints).returncode == 0

    def wait_until_healthy(self, member=None, seconds=START_SECONDS):
        endpoints = self.all_clients() if member is None else self.client(member)
        wait_until(f"{self.program} serves at {endpoints} (logs are in {self.directory})",
                   lambda: self.is_healthy(endpoints), seconds)

    def running(self) -> list[int]:
        return [member for member, process in enumerate(self.processes) if process is not None]

    def leader(self):
        """The member that leads, or None."""
        for member in self.running():
            answer = etcdctl([*self.login, "endpoint", "status", "-w", "json"], self.client(member))
            if answer.returncode == 0:
                status = json.loads(answer.stdout)[0]["Status"]
                if status["leader"] == status["header"]["member_id"]:
                    return member
        return None

    def kill(self, member):
        self.processes[member].kill()
        self.processes[member].wait()
        self.processes[member] = None

    def kill_all(self) -> None:
        for member in self.running():
            self.kill(member)

    def terminate(self, member: int) -> None:
        """Stops one member by SIGTERM. Raises subprocess.TimeoutExpired if it does not end."""
        self.processes[member].terminate()
        self.processes[member].wait(STOP_SECONDS)
        self.processes[member] = None

    def stop(self):
        """All that run, by SIGTERM."""
        running = [process for process in self.processes if process is not None]
        for process in running:
            process.send_signal(signal.SIGTERM)
        deadline = time.monotonic() + STOP_SECONDS
        for process in running:
            try:
                process.wait(max(0.1, deadline - time.monotonic()))
            except subprocess.TimeoutExpired:
                print(f"{self.program} does not stop; it is killed")
                process.kill()
                process.wait()
        self.processes = [None] * len(self.names)

    def ask_line(self, member: int, line: str, finals: tuple[str, ...], seconds: int = 20) -> str:
        """For the examples whose clients send lines over TCP. Repeats the line until the answer begins with one of `finals`."""
        answer = ""

        def is_answered() -> bool:
            nonlocal answer
            with contextlib.suppress(OSError), socket.create_connection((self.host, self.port + 2 * member), seconds) as link:
                link.sendall(line.encode() + b"\n")
                with link.makefile() as lines:
                    answer = lines.readline().rstrip("\n")
            return answer.startswith(finals)

        wait_until(f"{self.names[member]} answers {line!r}", is_answered)
        return answer


class PipedCluster(Cluster, contextlib.AbstractContextManager):
    """For programs that answer lines on their standard input. On exit it kills them, and after a failure it shows their logs."""

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        self.kill_all()
        if failure:
            self.show_logs()

    def streams(self, log) -> dict:
        return {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}

    def ask(self, member: int, line: str) -> str:
        print(line, file=self.processes[member].stdin, flush=True)
        return self.processes[member].stdout.readline().strip()

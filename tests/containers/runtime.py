"""Runs containers of one image with crun, on a bridge with a DNS server. Use it only inside namespaces of the test's own."""
import dataclasses
import itertools
import json
import os
import pathlib
import signal
import subprocess
from typing import Any

from harness.containers import must
from harness.members import wait_until

SUBNET = "10.88.0"
BRIDGE_ADDRESS = f"{SUBNET}.1"
CRUN = ["crun", "--cgroup-manager=disabled"]
COMMAND_SECONDS = 60


@dataclasses.dataclass
class Workload:
    """What a manifest asks for. An empty command selects the image's."""
    name: str
    command: list[str]
    environment: dict[str, str]
    volumes: dict[str, pathlib.Path]  # by their paths in the container
    is_attached: bool = False  # Its standard input and output are pipes of Container.process.


@dataclasses.dataclass
class Container:
    identifier: str
    address: str
    user: str
    process: subprocess.Popen
    log: pathlib.Path

    def execute(self, *command: str, variables: tuple[str, ...] = ()) -> subprocess.CompletedProcess:
        options = [f"--user={self.user}", *(f"--env={each}" for each in variables)]
        return subprocess.run([*CRUN, "exec", *options, self.identifier, *command], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=COMMAND_SECONDS, check=False)

    def stop(self, grace_seconds: int) -> int:
        def is_signalled() -> bool:  # crun knows neither a container that it is still creating nor one that has ended.
            return subprocess.run([*CRUN, "kill", self.identifier, "TERM"], capture_output=True, check=False).returncode == 0

        wait_until(f"{self.identifier} gets SIGTERM", lambda: self.process.poll() is not None or is_signalled())
        return self.process.wait(grace_seconds)


class Runtime:
    """Each container gets a new address, a read-only root and no capabilities. `directory` has the output of build_image.sh."""

    def __init__(self, directory: pathlib.Path, search_domains: list[str]) -> None:
        self.directory = directory
        self._image = json.loads((directory / "image.json").read_text())["OCIv1"]["config"]
        self._numbers = itertools.count(2)
        self._names: dict[str, tuple[str, ...]] = {}
        must("ip", "link", "set", "lo", "up")
        must("ip", "link", "add", "containers", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        must("ip", "address", "add", f"{BRIDGE_ADDRESS}/24", "dev", "containers")
        (directory / "resolv.conf").write_text(f"nameserver {BRIDGE_ADDRESS}\nsearch {' '.join(search_domains)}\noptions ndots:5\n")
        (directory / "names").touch()
        must("dnsmasq", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/", "--user=root",
             f"--addn-hosts={directory}/names", f"--pid-file={directory}/dnsmasq.pid")

    def publish(self, name: str, *addresses: str) -> None:
        self._names[name] = addresses
        (self.directory / "names").write_text("".join(f"{address} {name}\n" for name, each in self._names.items() for address in each))
        os.kill(int((self.directory / "dnsmasq.pid").read_text()), signal.SIGHUP)

    def start(self, workload: Workload) -> Container:
        number = next(self._numbers)
        identifier, address = f"container{number}", f"{SUBNET}.{number}"
        must("ip", "netns", "add", identifier)
        must("ip", "link", "add", identifier, "master", "containers", "up", "type", "veth", "peer", "eth0", "netns", identifier)
        must("ip", "-n", identifier, "address", "add", f"{address}/24", "dev", "eth0")
        for device in ("eth0", "lo"):
            must("ip", "-n", identifier, "link", "set", device, "up")
        bundle = self.directory / f"{number:02}-{workload.name}"
        bundle.mkdir()
        (bundle / "config.json").write_text(json.dumps(self._configuration(workload, identifier)))
        with open(bundle / "log", "wb") as log:
            stdin, stdout = (subprocess.PIPE, subprocess.PIPE) if workload.is_attached else (subprocess.DEVNULL, log)
            process = subprocess.Popen([*CRUN, "run", "--bundle", bundle, identifier], stdin=stdin, stdout=stdout, stderr=log, bufsize=0)
        return Container(identifier, address, self._image["User"], process, bundle / "log")

    @staticmethod
    def unplug(container: Container) -> None:
        """The container's address falls silent, and its connections are not closed, as when its machine fails."""
        must("ip", "link", "delete", container.identifier)
        must(*CRUN, "kill", container.identifier, "KILL")
        container.process.wait()

    def _configuration(self, workload: Workload, identifier: str) -> dict[str, Any]:
        user, group = map(int, self._image["User"].split(":"))
        environment = dict(each.split("=", 1) for each in self._image["Env"]) | workload.environment
        binds = {"/etc/resolv.conf": self.directory / "resolv.conf", **workload.volumes}
        return {
            "ociVersion": "1.0.0", "hostname": workload.name, "root": {"path": f"{self.directory}/rootfs", "readonly": True},
            "process": {"args": workload.command or self._image["Cmd"], "env": [f"{name}={value}" for name, value in environment.items()],
                        "cwd": "/", "user": {"uid": user, "gid": group}, "capabilities": {}, "noNewPrivileges": True},
            "mounts": [{"destination": "/proc", "type": "proc", "source": "proc"}, {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"},
                       *({"destination": inside, "source": str(outside), "type": "bind", "options": ["bind"]}
                         for inside, outside in binds.items())],
            "linux": {"namespaces": [*({"type": kind} for kind in ("pid", "mount", "uts", "ipc")),
                                     {"type": "network", "path": f"/run/netns/{identifier}"}]}}

"""Hosts of a word count, each with a network namespace of its own and a disk whose power can be cut.

The caller must be root, in mount and network namespaces of its own.
"""
import fcntl
import os
import pathlib
import signal
import struct
import subprocess

from harness import members
from harness.cases import Failed

HOSTS = range(4)
*FOUNDERS, NEWCOMER = HOSTS
STEP_SECONDS = 120
IMAGE_BYTES = 1 << 30
# The ioctl that shuts an ext4 file system down, and its flag for not writing the journal. Unsynced data are lost.
SHUTDOWN, WITHOUT_JOURNAL = 0x8004587D, 2


class Unavailable(Exception):
    """This machine lacks something that the test needs."""


def must(*command, stdin=None):
    done = subprocess.run([str(word) for word in command], input=stdin, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"'{' '.join(done.args)}' has failed: {done.stderr.strip()}")


def address(host):
    return f"10.0.0.{host + 1}"


class Machines:
    """Each host takes one line at a time on its standard input. Its data and its log are in `directory`."""
    hosts = HOSTS

    def __init__(self, program: str, directory: pathlib.Path, flags: list[str]) -> None:
        self.program = program
        self.directory = directory
        self.flags = flags
        self.processes: dict[int, subprocess.Popen] = {}

    def command(self, host: int) -> list[str]:
        urls = [f"http://{address(each)}:7101" for each in HOSTS]
        founders = ",".join(f"host{each}={urls[each]}" for each in FOUNDERS)
        # `ip netns exec` would copy the mounts, and so keep the other hosts' file systems alive through a power cut.
        return ["nsenter", f"--net=/run/netns/host{host}", self.program, f"--name=host{host}", f"--data-dir={self.directory}/host{host}/data",
                f"--listen-peer-urls={urls[host]}", f"--initial-advertise-peer-urls={urls[host]}",
                f"--initial-cluster={founders}" if host in FOUNDERS else f"--initial-join={urls[0]}", *self.flags]

    def start(self, host: int, command: list[str] | None = None) -> None:
        with open(self.directory / f"host{host}.log", "ab") as log:
            self.processes[host] = subprocess.Popen(command or self.command(host), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)

    def ask(self, host: int, line: str) -> str | None:
        """Returns None if the line was not sent."""
        try:
            process = self.processes[host]
            process.stdin.write(f"{line}\n".encode())
        except (KeyError, OSError):
            return None
        answer = process.stdout.readline().decode()
        return answer.strip() if answer.endswith("\n") else ""

    def kill(self, host: int) -> None:
        process = self.processes.pop(host)
        process.kill()
        process.wait()

    def check_processes(self) -> None:
        for host, process in self.processes.items():
            if process.poll() is not None:
                raise Failed(f"host {host} has ended with status {process.returncode}")

    def close(self) -> None:
        for host in list(self.processes):
            self.kill(host)

    def show_logs(self) -> None:
        for log in sorted(self.directory.glob("*.log")):
            print(f"--- {log}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n")

    def set_up(self):
        try:
            must("mount", "-t", "tmpfs", "tmpfs", "/run")  # `ip netns` keeps its names there.
            must("ip", "-batch", "-", stdin="link add name switch type bridge\naddress add 10.0.0.254/24 dev switch\n"
                                            "link set switch up\n")
            for host in self.hosts:
                self._connect(host)
                self._make_disk(host)
        except (RuntimeError, FileNotFoundError) as error:
            raise Unavailable(error) from error

    def _connect(self, host):
        must("ip", "-batch", "-", stdin=f"netns add host{host}\n"
                                        f"link add name port{host} type veth peer name eth0 netns host{host}\n"
                                        f"link set port{host} master switch up\n")
        must("ip", "-netns", f"host{host}", "-batch", "-",
             stdin=f"address add {address(host)}/24 dev eth0\nlink set eth0 up\nlink set lo up\n")
        self.drop_packets(host, [])

    def _make_disk(self, host):
        (self.directory / f"host{host}").mkdir()
        with open(self.directory / f"host{host}.image", "wb") as image:
            image.truncate(IMAGE_BYTES)
        must("mkfs.ext4", "-q", "-F", "-E", "lazy_journal_init=1", image.name)
        self._mount(host)

    def _mount(self, host):
        must("mount", "-o", "loop,noinit_itable", self.directory / f"host{host}.image", self.directory / f"host{host}")

    def drop_packets(self, host, senders, only=""):
        """From now on `host` silently drops the packets of exactly these hosts. `only` is a further condition of nft."""
        rules = "".join(f"ip saddr {address(sender)} {only} drop\n" for sender in senders)
        must("nsenter", f"--net=/run/netns/host{host}", "nft", "-f", "-",
             stdin=f"flush ruleset\ntable ip faults {{\nchain input {{\ntype filter hook input priority 0\n{rules}}}\n}}\n")

    def cut_power(self, hosts):
        """Ends the processes, and leaves on their disks only what had reached them."""
        # A host that saw its disk fail would exit, and a kill during its leak check leaves a sanitizer's report.
        for host in hosts:
            if host in self.processes:
                self.processes[host].send_signal(signal.SIGSTOP)
        for host in hosts:
            directory = os.open(self.directory / f"host{host}", os.O_RDONLY)
            fcntl.ioctl(directory, SHUTDOWN, struct.pack("I", WITHOUT_JOURNAL))
            os.close(directory)
        for host in hosts:
            self.kill(host)
        for host in hosts:
            command = ["umount", self.directory / f"host{host}"]
            members.wait_until(f"the disk of host {host} is unmounted",
                               lambda: subprocess.run(command, stderr=subprocess.DEVNULL, check=False).returncode == 0)
            self._mount(host)

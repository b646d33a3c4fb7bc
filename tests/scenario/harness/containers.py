"""Hosts with systemd for tests: containers that systemd-nspawn boots, in namespaces that are removed with the test."""
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from harness.cases import Failed
from harness.members import wait_until

from harness.namespaces import NAMESPACES
ADDRESSES = {"etcd0": "172.31.43.166", "etcd1": "172.31.43.114", "etcd2": "172.31.34.237"}
BOOT_SECONDS = 60
STEP_SECONDS = 60
REBOOTS = 133  # the status of systemd-nspawn when its container wants to be started again


def must(*command):
    subprocess.run(command, check=True)


class Host:
    """A container with systemd as process 1."""

    def __init__(self, name, directory, checkout, cgroup, system="/"):
        self.name = name
        self.usr = pathlib.Path(system, "usr")
        self.directory = pathlib.Path(directory, name)
        self.checkout = checkout
        self.cgroup = pathlib.Path(cgroup, name)
        self.container = None
        self._install()
        self._connect()

    def _install(self):
        """What a system has besides /usr. Its machine ID keeps systemd from starting all that is installed."""
        for folder in ("root/etc/systemd/system", "root/usr", "root/root/raftkit", "local/bin"):
            (self.directory / folder).mkdir(parents=True)
        root = self.directory / "root"
        for folder in ("bin", "sbin", "lib", "lib64"):
            (root / folder).symlink_to(f"usr/{folder}")
        shutil.copy(self.usr / "lib/os-release", root / "etc")
        (root / "etc/machine-id").write_text(f"{int(ADDRESSES[self.name].replace('.', '')):032x}\n")
        (root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{ADDRESSES[self.name]} {self.name}\n")
        self.cgroup.mkdir()

    def _mounts(self):
        return [f"--bind-ro={self.usr}:/usr", f"--bind={self.directory}/local:/usr/local"]

    def _connect(self):
        inside = ["ip", "-n", self.name]
        must("ip", "netns", "add", self.name)
        must("ip", "link", "add", self.name, "master", "hosts", "up", "type", "veth", "peer", "eth0", "netns", self.name)
        must(*inside, "address", "add", f"{ADDRESSES[self.name]}/20", "dev", "eth0")
        must(*inside, "link", "set", "eth0", "up")
        must(*inside, "link", "set", "lo", "up")

    def boot(self):
        with open(f"{self.directory}.console", "ab") as console:
            self.container = subprocess.Popen(
                ["sh", "-c", 'echo $$ >"$0" && exec "$@"', self.cgroup / "cgroup.procs",
                 "systemd-nspawn", "--boot", "--quiet", f"--machine={self.name}", f"--directory={self.directory}/root",
                 *self._mounts(), f"--bind-ro={self.checkout}:/root/raftkit",
                 f"--network-namespace-path=/run/netns/{self.name}", "--resolv-conf=off", "--timezone=off",
                 "--link-journal=no", "--register=no", "--keep-unit", "--console=read-only"],
                stdin=subprocess.DEVNULL, stdout=console, stderr=subprocess.STDOUT,
                env={**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"})
        deadline = time.monotonic() + BOOT_SECONDS
        while self.run("systemctl is-active --quiet multi-user.target").returncode != 0:
            if time.monotonic() > deadline or self.container.poll() is not None:
                raise Failed(f"{self.name} does not boot; its console is in {self.directory}.console")
            time.sleep(0.1)

    def run(self, command, seconds=STEP_SECONDS):
        """As root in a shell of the host."""
        first = []
        if self.container is not None and self.container.poll() is None:
            with open(f"/proc/{self.container.pid}/task/{self.container.pid}/children", encoding="ascii") as children:
                first = children.read().split()
        if not first:
            return subprocess.CompletedProcess(command, 1, f"{self.name} does not run")
        return subprocess.run(
            ["nsenter", f"--target={first[0]}", "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--root",
             "env", "-i", "HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin",
             "bash", "-c", f"cd /root/raftkit && {command}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=seconds,
            check=False)

    def reboot(self):
        self.run("systemctl reboot")  # the name "reboot" is in systemd-sysv, which would change the machine's init
        if (status := self.container.wait(STEP_SECONDS)) != REBOOTS:
            raise Failed(f"{self.name} does not reboot: systemd-nspawn ends with status {status}")
        self.boot()


def show(host, command, said):
    print(f"{host}# {command}", *said.splitlines(), sep="\n", flush=True)


def furnish_namespaces(name):
    """For process 1 of them. Returns the path of a new control group."""
    must("mount", "--make-rprivate", "/")
    must("mount", "-t", "tmpfs", "tmpfs", "/run")
    must("mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup")
    cgroup = f"/sys/fs/cgroup/{name}"
    os.mkdir(cgroup)
    return cgroup


def missing():
    """What is needed and not to be had, or None."""
    for program, package in (("systemd-nspawn", "systemd-container"), ("etcdctl", "etcd-client"), ("ip", "iproute2")):
        if shutil.which(program) is None:
            return f"{program} is not installed (Debian package {package})"
    tried = subprocess.run([*NAMESPACES, "mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup"], capture_output=True,
                           text=True, check=False)
    return f"no namespaces and control groups to be had: {tried.stderr.strip()}" if tried.returncode != 0 else None


def remove_cgroups(own):
    """Those of this test, when its last process has ended, and those of tests that were killed."""
    script = """mount -t cgroup2 cgroup2 /sys/fs/cgroup && cd /sys/fs/cgroup || exit
        for group in raftkit-hosts-*; do
          if [ "$group" = "$0" ] || [ ! -d "/proc/${group##*-}" ]; then find "$group" -depth -type d -exec rmdir {} + ; fi
        done
        [ ! -d "$0" ]"""
    wait_until(f"the control group {own} is removed",
               lambda: subprocess.run(["unshare", "--mount", "sh", "-c", script, own], stderr=subprocess.DEVNULL,
                                      check=False).returncode == 0)


def run_in_namespaces(script, *arguments):
    """Runs the script in namespaces that end with it, and gives it --cgroup=NAME, too. Returns its status."""
    cgroup = f"raftkit-hosts-{os.getpid()}"
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: sys.exit(1))
    # In a session of its own, since Ctrl-C is for this process; and it does not outlive this process.
    test = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *NAMESPACES, sys.executable, os.path.abspath(script),
                             *arguments, f"--cgroup={cgroup}"], start_new_session=True)
    try:
        return test.wait()
    finally:
        test.kill()
        test.wait()
        remove_cgroups(cgroup)

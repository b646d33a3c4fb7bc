#!/usr/bin/env python3
"""Three hosts with systemd, set up and handled as docs/operations.md says, command by command.

The hosts are containers that systemd-nspawn boots: with a root directory of their own over this machine's /usr, and the
addresses that the shipped units name, in a network of their own. All of it lives in namespaces that end with the test.

Exit status: 0 all is as the page says, 1 not, 77 something that it needs is missing here.
"""
import argparse
import concurrent.futures
import os
import pathlib
import platform
import re
import shutil
import signal
import subprocess
import sys
import time

import pages
from members import wait_until

NOT_INSTALLED = 77
PAGE = "docs/operations.md"
UNITS = "examples/kvstore/deploy"
ADDRESSES = {"etcd0": "172.31.43.166", "etcd1": "172.31.43.114", "etcd2": "172.31.34.237"}
BOOT_SECONDS = 60
STEP_SECONDS = 60
JOURNAL = "journalctl --unit='kvstore-*' --output=cat --no-pager --lines=25"
REBOOTS = 133  # the status of systemd-nspawn when its container wants to be started again
# These only look, so that they can be asked again until the answer is what the page says.
QUESTIONS = re.compile(r"^(etcdctl (get|endpoint|member list)|journalctl|systemctl (show|is-active)) ")
NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child=KILL"]


class Failed(Exception):
    """Something is not as the page says."""


def must(*command):
    subprocess.run(command, check=True)


class Host:
    """A container with systemd as process 1."""

    def __init__(self, name, directory, checkout, cgroup):
        self.name = name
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
        shutil.copy("/usr/lib/os-release", root / "etc")
        (root / "etc/machine-id").write_text(f"{int(ADDRESSES[self.name].replace('.', '')):032x}\n")
        (root / "etc/hosts").write_text(f"127.0.0.1 localhost\n{ADDRESSES[self.name]} {self.name}\n")
        self.cgroup.mkdir()

    def _mounts(self):
        return ["--bind-ro=/usr", f"--bind={self.directory}/local:/usr/local"]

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


def head_of_unit(name):
    """The commands in the comment at its beginning."""
    text = (pages.ROOT / UNITS / f"kvstore-{name}.service").read_text(encoding="utf-8")
    return re.findall(r"^#   (.+)$", text, re.MULTILINE)


def install(host):
    done = []
    for command in head_of_unit(host.name):
        done.append((command, host.run(command)))
        if done[-1][1].returncode != 0:
            break
    return done


def set_up(hosts, shown):
    """All at once: the first one is ready when a second one runs."""
    if head_of_unit("etcd0") != pages.commands(shown):
        raise Failed(f"{PAGE} and the unit of etcd0 do not say the same:\n{shown}")
    with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
        for host, done in zip(hosts.values(), pool.map(install, hosts.values())):
            for command, result in done:
                show(host.name, command, result.stdout)
            if done[-1][1].returncode != 0:
                raise Failed(f"'{done[-1][0]}' fails on {host.name}")


def follow(hosts, text):
    """Does what the page does, and compares what it shows."""
    for name, command, shown in pages.session(text):
        host = hosts[name]
        if command == "reboot":
            show(name, command, "")
            host.reboot()
            continue
        deadline = time.monotonic() + STEP_SECONDS
        said = host.run(command).stdout
        while not pages.matches(shown, said) and QUESTIONS.match(command) and time.monotonic() < deadline:
            time.sleep(0.2)
            said = host.run(command).stdout
        show(name, command, said)
        if not pages.matches(shown, said):
            raise Failed(f"{PAGE} shows something else:\n{shown}")


def check_packages(program, text):
    """The packages that the page names bring all libraries of the program."""
    needs = {}
    installed = subprocess.run(["dpkg-query", "--show", "--showformat=${Package}\t${Pre-Depends}, ${Depends}\n"],
                               capture_output=True, text=True, check=True).stdout
    for line in installed.splitlines():
        package, others = line.split("\t")
        needs[package] = set(re.findall(r"(?:^|[,|]) *([a-z0-9.+-]+)", others))
    named = [word for command in pages.commands(text) for word in command.split() if word in needs]
    there, new = set(), {"systemd", *named}
    while new:
        there |= new
        new = set().union(*(needs.get(package, set()) for package in new)) - there
    linked = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
    for library in re.findall(r" => (/\S+)", linked):
        # /lib is /usr/lib, and a package may list either; what it does not find is an error.
        found = subprocess.run(["dpkg-query", "--search", library, f"/usr{library}"], capture_output=True, text=True,
                               check=False).stdout
        if not {line.split(":")[0] for line in found.splitlines()} & there:
            raise Failed(f"{PAGE} names no package that brings {library}")


def furnish_namespaces(name):
    """For process 1 of them. Returns the path of a new control group."""
    must("mount", "--make-rprivate", "/")
    must("mount", "-t", "tmpfs", "tmpfs", "/run")
    must("mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup")
    cgroup = f"/sys/fs/cgroup/{name}"
    os.mkdir(cgroup)
    return cgroup


def inside(options):
    """As process 1 of the namespaces: when it ends, all that was started here has ended."""
    cgroup = furnish_namespaces(options.cgroup)
    must("ip", "link", "add", "hosts", "up", "type", "bridge")

    checkout = pathlib.Path(options.directory, "checkout")
    for name in (UNITS, "docs"):
        shutil.copytree(pages.ROOT / name, checkout / name)
    (checkout / "build/release/bin").mkdir(parents=True)
    shutil.copy(options.kvstore, checkout / "build/release/bin/kvstore")

    text = pages.blocks(PAGE)
    hosts = {name: Host(name, options.directory, checkout, cgroup) for name in ADDRESSES}
    try:
        check_packages(options.kvstore, text[f"packages of Debian {platform.freedesktop_os_release()['VERSION_ID']}"])
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            list(pool.map(Host.boot, hosts.values()))
        set_up(hosts, text["install on a host"])
        for name in ("use, reboot and kill", "unit of another host"):
            follow(hosts, text[name])
    except (Failed, subprocess.SubprocessError) as reason:
        for host in hosts.values():
            print(f"--- the end of the journal of {host.name}:", host.run(JOURNAL).stdout, sep="\n")
        print(f"FAILED: {reason}")
        return 1
    return 0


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


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kvstore", required=True, help="the program")
    parser.add_argument("--directory", default="hosts.data", help="for the hosts' files; removed first, and after a success")
    parser.add_argument("--cgroup", help=argparse.SUPPRESS)  # given by the test to itself
    options = parser.parse_args()
    if options.cgroup:
        return inside(options)
    if reason := missing():
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED

    directory = os.path.abspath(options.directory)
    shutil.rmtree(directory, ignore_errors=True)
    os.makedirs(directory)
    started = time.monotonic()
    status = run_in_namespaces(__file__, f"--kvstore={os.path.abspath(options.kvstore)}", f"--directory={directory}")
    if status == 0:
        shutil.rmtree(directory)
        print(f"all is as {PAGE} says ({time.monotonic() - started:.1f} s)")
    return status


if __name__ == "__main__":
    sys.exit(main())

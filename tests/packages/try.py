#!/usr/bin/env python3
"""Installs the Debian packages of a build on a bare Debian of the same release, as an operator and a developer would, and uses them.

The host is a container that systemd-nspawn boots, without a network. Its files are those of a minimal Debian, which are fetched
once, with all packages that the test installs, and kept in ~/.cache/raftkit; what the test changes is deleted.
The host gets GCC 16 and CMake only to build with the library, and its programs must run after both are gone.

Exit status: 0 the packages work, 1 not, 77 something that this needs is missing here.
"""
import argparse
import hashlib
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(HERE.parent / "scenario"))
from harness import containers  # noqa: E402  pylint: disable=wrong-import-position
from harness.cases import NOT_INSTALLED, Failed  # noqa: E402  pylint: disable=wrong-import-position

SUITE = platform.freedesktop_os_release().get("VERSION_CODENAME")
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / f"raftkit/debian-{SUITE}"
TOOLS = ["etcd-client", "libc6-dev", "binutils", "make", "ninja-build", "git", "ca-certificates"]
APT = "DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends"
INSTALL_SECONDS = 600


class BareHost(containers.Host):
    """Debian's own files below, and what the test writes above them."""

    def _install(self):
        for folder in ("root", "above", "work"):
            (self.directory / folder).mkdir(parents=True)
        containers.must("mount", "-t", "overlay", "overlay", f"{self.directory}/root", "-o",
                   f"lowerdir={CACHE}/tree,upperdir={self.directory}/above,workdir={self.directory}/work")
        self.cgroup.mkdir()

    def _mounts(self):
        return []

    def _connect(self):
        containers.must("ip", "netns", "add", self.name)
        containers.must("ip", "-n", self.name, "link", "set", "lo", "up")

    def expect(self, command, wanted="", seconds=containers.STEP_SECONDS):
        """The command succeeds, and its output has the wanted pattern."""
        result = self.run(command, seconds)
        containers.show(self.name, command, result.stdout if len(result.stdout) < 2000 else "..." + result.stdout[-2000:])
        if result.returncode != 0 or not re.search(wanted, result.stdout):
            raise Failed(f"'{command}' ends with status {result.returncode}; wanted: {wanted or 'success'}")


def try_server(host):
    """From the installation to the purge."""
    member = "etcdctl --endpoints=http://127.0.0.1:2379"
    host.expect(f"{APT} ./packages/kvstore_*.deb etcd-client", seconds=INSTALL_SECONDS)
    host.expect(f"{member} put greeting hello", "^OK")

    # An upgrade restarts the member, which keeps its data.
    host.expect("systemctl show --property=MainPID kvstore >/tmp/before")
    host.expect(f"{APT} --reinstall ./packages/newer/kvstore_*.deb", "Setting up kvstore")
    host.expect("! systemctl show --property=MainPID kvstore | diff --brief /tmp/before -")
    host.expect(f"{member} get greeting", "\nhello")

    # One file makes it a member of three. The other two run on the same host, with copies of that file.
    host.expect("sed -i -E 's/^#(ETCD_)/\\1/; s/,http:..127.*//; s/10\\.0\\.0\\./127.0.7./g' /etc/default/kvstore")
    for number in (1, 2):
        host.expect(f"sed '/INITIAL_CLUSTER/! {{ s/etcd0/etcd{number}/; s/7.1:/7.{number + 1}:/ }}' /etc/default/kvstore >/run/etcd{number} && "
                    f"systemd-run --unit=etcd{number} --working-directory=/var/tmp --property=EnvironmentFile=/run/etcd{number} kvstore")
    host.expect("systemctl restart kvstore")
    host.expect("until etcdctl --endpoints=127.0.7.1:2379,127.0.7.2:2379,127.0.7.3:2379 endpoint health; do sleep 1; done")
    host.expect("etcdctl --endpoints=http://127.0.7.1:2379 member list", "started, etcd0, http://127.0.7.1:2380")
    host.expect(f"{APT} --reinstall ./packages/kvstore_*.deb --allow-downgrades && grep ^ETCD_NAME /etc/default/kvstore")
    host.expect("etcdctl --endpoints=http://127.0.7.1:2379 member list", "started, etcd0")

    host.expect("systemctl stop kvstore && raftkit-inspect --verify /var/lib/kvstore/etcd0.etcd", "no damage found")
    host.expect("apt-get remove --yes kvstore && ls /var/lib/kvstore", "default.etcd\netcd0.etcd")
    host.expect(f"{APT} ./packages/kvstore_*.deb && systemctl is-active kvstore", "\nactive")
    host.expect("systemctl stop etcd1 etcd2")
    host.expect("apt-get purge --yes kvstore </dev/null", r"data in /var/lib/kvstore and the user kvstore were kept")
    host.expect("test ! -e /etc/default/kvstore && test -d /var/lib/kvstore/etcd0.etcd && ! systemctl status kvstore")


def try_library(host):
    """A project outside links it in three ways: tests/consumer does, with the installed files."""
    host.expect(f"{APT} ./packages/raftkit-tools_*.deb && raftkit-ctl --version && raftkit-inspect --version", seconds=INSTALL_SECONDS)
    host.expect(f"{APT} ./packages/libraftkit-dev_*.deb {' '.join(TOOLS)}", seconds=INSTALL_SECONDS)
    # Both packages have raftkit-inspect, and it stays while one of them is installed.
    host.expect(f"raftkit-inspect --version && {APT} ./packages/kvstore_*.deb", seconds=INSTALL_SECONDS)
    host.expect("apt-get remove --yes libraftkit-dev && raftkit-ctl --version && raftkit-inspect --version")
    host.expect(f"{APT} ./packages/libraftkit-dev_*.deb && apt-get purge --yes kvstore </dev/null && raftkit-inspect --version")
    host.expect("cd /usr/share/doc/libraftkit-dev/docs && ls tutorial.md ../include/raftkit/node.hpp")
    with_toolchain = "PATH=/opt/toolchain/bin:$PATH"
    host.expect(f"{with_toolchain} tests/consumer/run.sh --installed /tmp/consumer", "all consumers work", seconds=INSTALL_SECONDS)
    host.expect(f"{with_toolchain} tests/consumer/readme.sh /tmp/readme 24680", "as three members", seconds=INSTALL_SECONDS)
    host.expect("rm -r /opt/toolchain && /tmp/readme/build/example --version", "^raftkit ")


def inside(options):
    """As process 1 of the namespaces."""
    cgroup = containers.furnish_namespaces(options.cgroup)
    host = BareHost("bare", options.directory, pathlib.Path(options.directory, "checkout"), cgroup)
    try:
        host.boot()
        try_server(host)
        try_library(host)
    except (Failed, subprocess.SubprocessError) as reason:
        print("--- the end of its journal:", host.run("journalctl --no-pager --lines=40").stdout, sep="\n")
        print(f"FAILED: {reason}")
        return 1
    return 0


def make_packages(built, folder):
    """Those of the build, and one of the server that is newer."""
    for package in pathlib.Path(built).glob("*.deb"):
        shutil.copy(package, folder)
    (folder / "newer").mkdir()
    server = next(folder.glob("kvstore_*.deb"))
    with tempfile.TemporaryDirectory() as unpacked:
        containers.must("dpkg-deb", "--raw-extract", server, unpacked)
        control = pathlib.Path(unpacked, "DEBIAN/control")
        control.write_text(re.sub(r"(?m)^Version: (.*)$", r"Version: \1+newer", control.read_text()))
        subprocess.run(["dpkg-deb", "--build", unpacked, folder / "newer"], check=True, stdout=subprocess.DEVNULL)


def fetch_debian(packages):
    """Once for each set of dependencies."""
    wanted = "".join(subprocess.run(["dpkg-deb", "--field", package, "Depends"], check=True, capture_output=True,
                                    text=True).stdout for package in sorted(packages.glob("*.deb"))) + " ".join(TOOLS)
    key = hashlib.sha256(wanted.encode()).hexdigest()
    stamp = CACHE / "key"
    if stamp.exists() and stamp.read_text() == key:
        return
    print(f"fetching a minimal Debian {SUITE} and what the test installs; it is kept in {CACHE}", flush=True)
    shutil.rmtree(CACHE, ignore_errors=True)
    CACHE.mkdir(parents=True)
    sources = next(path for path in map(pathlib.Path, ("/etc/apt/sources.list.d/debian.sources", "/etc/apt/sources.list"))
                   if path.exists())
    with open(CACHE / "log", "w", encoding="utf-8") as log:
        made = subprocess.run(
            ["mmdebstrap", "--variant=minbase", "--include=systemd,systemd-sysv", "--skip=cleanup/apt",
             f"--customize-hook=mkdir $1/new && cp {packages}/*.deb $1/new",
             f"--customize-hook=chroot $1 sh -c '{APT} --download-only /new/kvstore_*.deb /new/lib*.deb {' '.join(TOOLS)}'",
             "--customize-hook=rm -r $1/new", SUITE, CACHE / "tree", sources], stdout=log, stderr=log, check=False)
    if made.returncode != 0:
        sys.exit(f"that failed, see {CACHE}/log")
    subprocess.run([ROOT / "src/cmake/install_toolchain.sh", CACHE / "tree/opt/toolchain"], check=True)
    stamp.write_text(key)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("built", nargs="?", default="build/debian/packages", help="the directory of the packages")
    parser.add_argument("--directory", help=argparse.SUPPRESS)  # given by the test to itself, as --cgroup is
    parser.add_argument("--cgroup", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.cgroup:
        return inside(options)
    reason = containers.missing()
    if not reason and shutil.which("mmdebstrap") is None:
        reason = "mmdebstrap is not installed (Debian package mmdebstrap)"
    if not reason and shutil.which("micromamba") is None:
        reason = "micromamba is not on the PATH"
    if reason:
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED

    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="raftkit-packages-") as directory:
        checkout = pathlib.Path(directory, "checkout")
        packages = checkout / "packages"
        packages.mkdir(parents=True)
        make_packages(options.built, packages)
        fetch_debian(packages)
        for name in subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=ROOT, check=True,
                                   capture_output=True, text=True).stdout.splitlines():
            if (ROOT / name).is_file():
                (checkout / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / name, checkout / name)
        status = containers.run_in_namespaces(__file__, f"--directory={directory}")
    if status == 0:
        print(f"the packages work on a bare Debian {SUITE} ({time.monotonic() - started:.0f} s)")
    return status


if __name__ == "__main__":
    sys.exit(main())

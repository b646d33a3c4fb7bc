#!/usr/bin/env python3
"""Three hosts with systemd, set up and handled as docs/kvstore/operations.md and docs/kvstore/troubleshooting.md say.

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
import subprocess
import sys
import time

from harness import pages
from harness.cases import NOT_INSTALLED, Failed
from harness.containers import ADDRESSES, STEP_SECONDS, Host, furnish_namespaces, missing, must, run_in_namespaces, show

PAGE = "docs/kvstore/operations.md"
TROUBLESHOOTING = "docs/kvstore/troubleshooting.md"
UNITS = "examples/kvstore/deploy"
JOURNAL = "journalctl --unit='kvstore-*' --output=cat --no-pager --lines=25"
# These only look, so that they can be asked again until the answer is what the page says.
QUESTIONS = re.compile(r"^(etcdctl (get|endpoint|member list)|journalctl|systemctl (show|is-active)) ")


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


def follow(hosts, page, block):
    """Does what the page does, and compares what it shows."""
    for name, command, shown in pages.session(pages.blocks(page)[block]):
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
            raise Failed(f"{page} shows something else:\n{shown}")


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
    for library in re.findall(r"(\S+) => /", linked):
        found = subprocess.run(["dpkg-query", "--search", f"*/{library}"], capture_output=True, text=True, check=False).stdout
        if not {line.split(":")[0] for line in found.splitlines()} & there:
            raise Failed(f"{PAGE} names no package that brings {library}")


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
        follow(hosts, PAGE, "use, reboot and kill")
        follow(hosts, TROUBLESHOOTING, "unit of another host")
    except (Failed, subprocess.SubprocessError) as reason:
        for host in hosts.values():
            print(f"--- the end of the journal of {host.name}:", host.run(JOURNAL).stdout, sep="\n")
        print(f"FAILED: {reason}")
        return 1
    return 0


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
        print(f"all is as the pages say ({time.monotonic() - started:.1f} s)")
    return status


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Runs the booking service from the units of examples/deployment, on three hosts that systemd-nspawn boots.

Exit status: 0 all holds, 1 not, 77 something that this needs is missing here.
"""
import argparse
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "scenario"))
# pylint: disable=wrong-import-position
from harness import containers, pages  # noqa: E402
from harness.cases import NOT_INSTALLED, Failed, expect  # noqa: E402
from harness.members import wait_until  # noqa: E402

SAMPLES = "examples/deployment"
PROGRAMS = ("booking", "booking-client", "raftkit-ctl", "raftkit-inspect")
TOOL = "raftkit-ctl --data-dir /var/lib/booking"


def run(host: containers.Host, command: str) -> str:
    done = host.run(command)
    containers.show(host.name, command, done.stdout)
    if done.returncode != 0:
        raise Failed(f"'{command}' fails on {host.name}")
    return done.stdout.strip()


def commands_in(sample: str) -> list[str]:
    return re.findall(r"^#   (.+)$", (pages.ROOT / SAMPLES / sample).read_text(), re.MULTILINE)


def show(host: containers.Host, name: str) -> str:
    return host.run(f"systemctl show booking --value --property={name}").stdout.strip()


def client(host: containers.Host, holder: str = "shop") -> str:
    return (f"BOOKING_CACERT=clients-ca.pem BOOKING_CERT={holder}.pem BOOKING_KEY={holder}.key "
            f"build/release/bin/booking-client https://{host.name}:2379")


def install(host: containers.Host) -> None:
    host.boot()
    for command in commands_in("booking.service")[:-1]:
        run(host, command)
    for number, (name, address) in enumerate(containers.ADDRESSES.items(), 1):
        run(host, f"sed -i s/host{number}/{name}/g /etc/default/booking && echo {address} {name} >>/etc/hosts")
    run(host, "systemd-analyze verify --man=no /etc/systemd/system/booking* 2>&1 | (! grep booking)")


def restore(hosts: list[containers.Host]) -> None:
    first = hosts[0]
    day = run(first, "echo /var/backups/booking/*")
    run(first, f"{TOOL} add-group --group 99")
    for host in hosts:
        run(host, "systemctl stop booking")
    for host in hosts[1:]:
        shutil.copytree(first.directory / "root/var/backups", host.directory / "root/var/backups", dirs_exist_ok=True)
    for host in hosts:
        run(host, f"set -e; day={day}\n" + pages.blocks("docs/operating/deployment.md")["restore the timer's backup"])
    expect(run(first, f"{TOOL} wait"), "All is well with 3 hosts and 16 groups")
    expect(run(first, f"{client(first)} 'look 1A'"), "ann")
    for host in hosts:
        run(host, "sed -i /INITIAL_BACKUP/d /etc/default/booking && rm -r /var/lib/booking/backup")


def lend_libraries(program: pathlib.Path, system: str) -> None:
    """Gives another system the shared libraries that it lacks for a program of this one."""
    for library in re.findall(r"=> (/\S+)", subprocess.check_output(["ldd", program], text=True)):
        place = pathlib.Path(system + os.path.realpath(os.path.dirname(library)), os.path.basename(library))
        if not place.exists():
            shutil.copy(library, place)


def try_units(hosts: list[containers.Host]) -> None:
    first = hosts[0]
    start = commands_in("booking.service")[-1]
    with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
        list(pool.map(install, hosts))
        run(first, start + " --no-block")
        wait_until("a lone host says what it waits for", lambda: show(first, "StatusText") == "waiting for the cluster")
        expect(show(first, "ActiveState"), "activating")
        list(pool.map(lambda host: run(host, start), hosts))
    expect(run(first, f"{TOOL} wait"), "All is well with 3 hosts")
    expect(run(first, f"{client(hosts[1])} 'hold 1A ann' 'buy 1A ann'"), "ticket 1")
    expect(run(first, f"! {client(first, 'peer')} 'look 1A' 2>&1"), "no host of the cluster answers")

    process = show(first, "MainPID")
    run(first, "systemctl reload booking")
    run(first, commands_in("booking-backup.timer")[0] + " && systemctl start booking-backup")
    expect(run(first, "raftkit-inspect /var/backups/booking/*"), "16 groups")
    expect(f"[{show(first, 'MainPID')}]", f"[{process}]")

    for host in hosts:
        run(host, "install -m 600 renewed.pem /etc/booking/peer.pem")
        run(host, pages.blocks("docs/operating/deployment.md")["check the certificate"])
        run(host, f"{TOOL} cordon && systemctl stop booking")
        expect(f"{show(host, 'Result')} {show(host, 'ExecMainCode')} {show(host, 'ExecMainStatus')}", "success 1 0")
        run(host, f"systemctl start booking && {TOOL} uncordon")
    expect(run(first, f"{TOOL} wait"), "All is well with 3 hosts")
    restore(hosts)

    run(first, "sed -i 's/^WatchdogSec=.*/WatchdogSec=4s/; s/^RestartSec=.*/RestartSec=0/' /etc/systemd/system/booking.service")
    run(first, "systemctl daemon-reload && systemctl restart booking && sleep 6")
    expect(f"{show(first, 'NRestarts')} restarts", "0 restarts")
    run(first, f"! {TOOL} recover --yes && journalctl --sync")
    warnings = run(first, "journalctl --unit=booking --priority=warning --output=cat")
    if " W | " not in warnings or " I | " in warnings:
        raise Failed("the lines in the journal lack their priority")
    run(first, f"kill -STOP {show(first, 'MainPID')}")
    wait_until("the watchdog restarts a host that hangs", lambda: (show(first, "NRestarts"), show(first, "ActiveState")) == ("1", "active"), 60)


def inside(options: argparse.Namespace) -> int:
    cgroup = containers.furnish_namespaces(options.cgroup)
    containers.must("ip", "link", "add", "hosts", "up", "type", "bridge")
    checkout = pathlib.Path(options.directory, "checkout")
    shutil.copytree(pages.ROOT / SAMPLES, checkout / SAMPLES)
    names = ",".join(f"DNS:{name}" for name in containers.ADDRESSES)
    for step in "create the certificate", "create the clients' certificates":
        subprocess.run(["bash", "-ec", f"names={names}\n" + pages.blocks("docs/operating/tls.md")[step]], cwd=checkout, check=True)
    subprocess.run(["openssl", "req", "-x509", "-key", "peer.key", "-days", "4000", "-subj", "/CN=booking", "-addext", f"subjectAltName={names}",
                    "-out", "renewed.pem"], cwd=checkout, check=True)
    (checkout / "build/release/bin").mkdir(parents=True)
    for program in PROGRAMS:
        shutil.copy(pathlib.Path(options.programs, program), checkout / "build/release/bin")
        lend_libraries(pathlib.Path(options.programs, program), options.system)
    hosts = [containers.Host(name, options.directory, checkout, cgroup, options.system) for name in containers.ADDRESSES]
    try:
        try_units(hosts)
    except (Failed, RuntimeError, subprocess.SubprocessError) as reason:
        for host in hosts:
            print(f"--- the journal of {host.name}:", host.run("journalctl --unit='booking*' --no-pager --lines=25").stdout, sep="\n")
        print(f"FAILED: {reason}")
        return 1
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--programs", required=True, type=os.path.abspath, help=f"the directory with {', '.join(PROGRAMS)}")
    parser.add_argument("--directory", required=True, type=os.path.abspath, help="for the hosts' files; removed first, and after a success")
    parser.add_argument("--system", default="/", type=os.path.abspath, help="the root of the Debian whose systemd runs the hosts")
    parser.add_argument("--cgroup", help=argparse.SUPPRESS)  # The test passes it to itself.
    options = parser.parse_args()
    if options.cgroup:
        return inside(options)
    if reason := containers.missing():
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED
    shutil.rmtree(options.directory, ignore_errors=True)
    os.makedirs(options.directory)
    status = containers.run_in_namespaces(__file__, *sys.argv[1:])
    if status == 0:
        shutil.rmtree(options.directory)
    return status


if __name__ == "__main__":
    sys.exit(main())

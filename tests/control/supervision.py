#!/usr/bin/env python3
"""Checks what a host tells its supervisor during a start, and how hosts with one command line find each other.

usage: supervision.py TOOL PROGRAM PORT     PROGRAM is the sharded word count
"""
import json
import os
import re
import shutil
import signal
import socket
import subprocess

from machines import PATIENCE, ROOT, Machines, fetch, until

NAMES = ["h1", "h2", "h3"]


def serve(machines: Machines, name: str, *options: str) -> None:
    """Each host gets the same command line, apart from its name and its ports."""
    machines.serve(name, "--heartbeat-interval=50", "--election-timeout=500", "--max-moves=4", f"--listen-status-urls={machines.page(name)}",
                   "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in NAMES),
                   "--find-hosts=" + ",".join(machines.url(str(number)) for number in range(1, 10)), *options)


def is_ready(machines: Machines, name: str) -> bool:
    return fetch(machines.page(name) + "/readyz")[0] == 200


def systemd_learns_of_readiness_only_with_the_cluster(machines: Machines) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(machines.home / "manager"))
        manager.settimeout(PATIENCE)
        os.environ.update(NOTIFY_SOCKET=manager.getsockname(), WATCHDOG_USEC="200000")
        serve(machines, "h1")
        assert manager.recv(200) == b"STATUS=waiting for the cluster"
        assert fetch(machines.page("h1") + "/readyz") == (503, "waiting for the cluster\n")
        serve(machines, "h2", "--notify-systemd=false")
        del os.environ["NOTIFY_SOCKET"]
        serve(machines, "h3")
        until(lambda: manager.recv(200) == b"READY=1", "h1 is ready")
        assert machines.ask(1, "word") == "1"
        until(lambda: is_ready(machines, "h2"), "h2 is ready")
        machines.process("h1").stdin.close()
        machines.process("h1").send_signal(signal.SIGHUP)
        assert {manager.recv(200) for _ in range(20)} == {b"WATCHDOG=1"}, "h2 keeps silent, and h1 outlives its input and a reload"
        machines.process("h1").terminate()
        until(lambda: manager.recv(200) == b"STOPPING=1", "h1 stops")
        assert machines.process("h1").wait(PATIENCE) == 0


def the_dashboard_has_only_metrics_that_exist(machines: Machines) -> None:
    metrics = fetch(machines.page("h2") + "/metrics")[1]
    for name in re.findall(r"raftkit_\w+", (ROOT / "examples/deployment/grafana.json").read_text()):
        assert re.search(rf"^{name}\b", metrics, re.MULTILINE), name


def a_wiped_host_is_ready_when_its_groups_are_whole(machines: Machines) -> None:
    shutil.rmtree(machines.home / "h1")
    serve(machines, "h1")
    until(lambda: any((machines.home / "h1/member/groups").glob("*/state")), "h1 has its first replica")
    machines.kill(1)
    serve(machines, "h1")
    until(lambda: is_ready(machines, "h1"), "h1 is ready")
    groups = json.loads(machines.ctl("h1", "groups", "--json").stdout)
    assert all("h1" in group["voters"] for group in groups if group["group"] != "hosts"), groups


def a_host_that_is_no_founder_joins(machines: Machines) -> None:
    serve(machines, "h4")
    until(lambda: is_ready(machines, "h4"), "h4 is ready")
    assert machines.ask(4, "word") == "2"
    assert "All is well with 4 hosts" in machines.ctl("h4", "wait").stdout


def all_hosts_return_with_new_addresses(machines: Machines) -> None:
    machines.kill_all()
    for number in range(1, 5):
        serve(machines, f"h{number}", f"--listen-peer-urls={machines.url(str(number + 4))}".replace("127.0.0.1", "0.0.0.0"),
              f"--initial-advertise-peer-urls={machines.url(str(number + 4))}")
    assert "All is well with 4 hosts" in machines.ctl("h1", "wait").stdout
    assert machines.ask(1, "word") == "3"


def the_probes_answer_while_a_start_waits(machines: Machines) -> None:
    with socket.create_server(("127.0.0.1", machines.port)):  # It never answers.
        line = [machines.program, f"--data-dir={machines.home}/h9", f"--listen-peer-urls={machines.url('h9')}",
                f"--listen-status-urls={machines.page('h9')}", f"--initial-join=http://127.0.0.1:{machines.port}"]
        with subprocess.Popen(line, stderr=subprocess.DEVNULL) as starting:
            until(lambda: fetch(machines.page("h9") + "/livez")[0] == 200, "h9 is alive")
            assert fetch(machines.page("h9") + "/readyz") == (503, "the member is starting\n")
            starting.kill()


def process_1_ends_on_sigterm_while_its_start_waits(machines: Machines) -> None:
    if subprocess.run(["unshare", "--pid", "--fork", "true"], check=False).returncode != 0:
        return print("SKIPPED: a process namespace needs root")
    with socket.create_server(("127.0.0.1", machines.port)):  # It never answers.
        line = ["unshare", "--pid", "--fork", "--kill-child", machines.program, f"--data-dir={machines.home}/h9",
                f"--listen-peer-urls={machines.url('h9')}", f"--listen-status-urls={machines.page('h9')}", f"--initial-join=http://127.0.0.1:{machines.port}"]
        with subprocess.Popen(line, stderr=subprocess.DEVNULL) as starting:
            until(lambda: fetch(machines.page("h9") + "/livez")[0] == 200, "h9 is alive")
            with open(f"/proc/{starting.pid}/task/{starting.pid}/children", encoding="ascii") as children:
                os.kill(int(children.read()), signal.SIGTERM)
            assert starting.wait() == 128 + signal.SIGTERM


def main() -> None:
    with Machines() as machines:
        machines.streams = lambda log: Machines.streams(machines, log) | {"start_new_session": True}  # A service has no terminal.
        for case in (systemd_learns_of_readiness_only_with_the_cluster, the_dashboard_has_only_metrics_that_exist,
                     a_wiped_host_is_ready_when_its_groups_are_whole, a_host_that_is_no_founder_joins, all_hosts_return_with_new_addresses,
                     the_probes_answer_while_a_start_waits, process_1_ends_on_sigterm_while_its_start_waits):
            print(case.__name__, flush=True)
            case(machines)


if __name__ == "__main__":
    main()

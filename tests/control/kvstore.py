#!/usr/bin/env python3
"""Checks kvstore under those who control its process: the service manager, raftkit-ctl, and a host that pauses it.

usage: kvstore.py TOOL KVSTORE PORT
"""
import json
import os
import re
import signal
import socket
import subprocess
import time

from machines import PATIENCE, Machines, until


def the_remedy_for_a_dead_member_works_with_etcdctl(machines: Machines) -> None:
    def problems() -> list[dict]:
        return json.loads(machines.ctl("m4", "--json").stdout)["details"]

    names = ["m4", "m5", "m6"]
    for name in names:
        machines.serve(name, f"--listen-client-urls={machines.page(name)}", f"--advertise-client-urls={machines.page(name)}",
                       "--initial-cluster=" + ",".join(f"{each}={machines.url(each)}" for each in names))
    etcdctl = ["etcdctl", f"--endpoints={machines.page('m4')}", "--command-timeout=60s"]
    assert machines.ctl("m4", "wait").returncode == 0
    subprocess.run([*etcdctl, "put", "key", "kept"], check=True)
    machines.kill(6)
    until(lambda: [each for each in problems() if re.search("remove m6 .*use etcdctl", each["remedy"]) and not each["command"]], "m6 is missed")
    lost = next(each["id"] for each in json.loads(machines.ctl("m4", "members", "--json").stdout) if each["name"] == "m6")
    until(lambda: subprocess.run([*etcdctl, "member", "remove", lost], check=False).returncode == 0, "m6 is removed")
    until(lambda: not problems(), "all is well")
    assert b"kept" in subprocess.check_output([*etcdctl, "get", "key"])


def main() -> None:
    with Machines() as machines:
        the_remedy_for_a_dead_member_works_with_etcdctl(machines)
    with Machines() as machines, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        def serve(name: str, *options: str) -> None:
            machines.serve(name, f"--listen-client-urls={machines.page(name)}", f"--advertise-client-urls={machines.page(name)}", *options)

        serve("m1")
        assert "All is well with 1 member" in machines.ctl("m1", "wait").stdout
        assert "use etcdctl" in machines.ctl("m1", "add-learner", machines.url("m2")).stderr

        manager.bind(str(machines.home / "manager"))
        manager.settimeout(PATIENCE)
        os.environ["NOTIFY_SOCKET"] = manager.getsockname()
        serve("m2", f"--initial-cluster=m2={machines.url('m2')},m3={machines.url('m3')}")
        until(lambda: manager.recv(100) == b"STATUS=waiting for a leader", "m2 says what it waits for")

        lease = ["etcdctl", f"--endpoints={machines.page('m1')}", "--dial-timeout=60s", "--command-timeout=60s", "lease"]
        renewed = [subprocess.check_output([*lease, "grant", "5"], text=True).split()[1] for _ in range(2)][1]
        machines.process("m1").send_signal(signal.SIGSTOP)
        renewal = subprocess.Popen([*lease, "keep-alive", "--once", renewed])
        time.sleep(6)
        machines.process("m1").send_signal(signal.SIGCONT)
        assert renewal.wait(PATIENCE) == 0, "the renewal that has waited keeps its lease"
        until(lambda: b"found 0" in subprocess.check_output([*lease, "list"]), "leases without renewals still expire")


if __name__ == "__main__":
    main()

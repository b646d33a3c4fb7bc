#!/usr/bin/env python3
"""Checks who may use a member's socket and status port, and what bad or stuck clients can do to them.

usage: access.py TOOL PROGRAM PORT
"""
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import urllib.request

from machines import PATIENCE, Machines, fetch, until


def socket_name(machines: Machines) -> str:
    lock = (machines.home / "m1/member/lock").stat()
    return f"\0raftkit/{lock.st_dev}/{lock.st_ino}"


def connect(name: str, sent: bytes) -> socket.socket:
    client = socket.socket(socket.AF_UNIX)
    client.connect(name)
    client.sendall(sent)
    return client


def another_user_is_refused_even_with_access_to_the_directory(machines: Machines) -> None:
    if os.geteuid() != 0:
        return print("only root can try another user")
    for directory in ".", "m1", "m1/member":
        (machines.home / directory).chmod(0o755)
    done = subprocess.run([shutil.copy(machines.tool, machines.home), "-d", machines.home / "m1"], user=65534, capture_output=True, text=True)
    assert done.returncode == 1 and "refuses user 65534" in done.stderr and not done.stdout, done


def root_believes_only_the_process_that_holds_the_lock(machines: Machines) -> None:
    if os.geteuid() != 0:
        return print("only root can try another user")
    home = machines.home / "m7"
    home.mkdir()
    os.chown(home, 4321, 4321)
    line = [shutil.copy(machines.program, machines.home), f"--data-dir={home}", f"--listen-peer-urls={machines.url('m7')}"]
    with subprocess.Popen(line, user=4321, group=4321, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as member:
        try:
            assert machines.ctl("m7", "wait").returncode == 0
            os.chown(home / "member/lock", 65534, 65534)  # as root sees it behind an ID-mapped mount
            assert machines.ctl("m7", "backup", f"{machines.home}/of-m7").returncode == 0
            assert (machines.home / "of-m7").stat().st_uid == 4321
        finally:
            member.kill()
    with socket.socket(socket.AF_UNIX) as stand_in, open(home / "member/lock", "rb") as lock:
        stand_in.bind(f"\0raftkit/{os.fstat(lock.fileno()).st_dev}/{os.fstat(lock.fileno()).st_ino}")
        os.seteuid(65534)
        stand_in.listen()
        os.seteuid(0)
        assert "is not seen to hold" in machines.ctl("m7").stderr


def stuck_and_bad_clients_hold_up_nothing(machines: Machines) -> None:
    stuck = [connect(socket_name(machines), b"\x10") for _ in range(100)]
    stuck += [socket.create_connection(("127.0.0.1", machines.port + 11)) for _ in range(100)]
    assert b"more than 16384 bytes" in connect(socket_name(machines), b"\xff" * 4).recv(1000)
    assert json.loads(machines.ctl("m1", "--json").stdout)["ok"]
    assert fetch(machines.page("m1") + "/readyz") == (200, "ok\n")
    assert fetch(urllib.request.Request(machines.page("m1"), method="DELETE"))[0] == 405
    assert fetch(machines.page("m1") + "/../member/identity")[0] == 404
    assert machines.ctl("m1", "promote").returncode == 2


def a_copy_of_the_directory_leads_to_no_member(machines: Machines) -> None:
    shutil.copytree(machines.home / "m1", machines.home / "copy", ignore=shutil.ignore_patterns("wal"))
    assert machines.ctl("copy").returncode == 4


def a_removal_asks_first_and_is_logged(machines: Machines) -> None:
    learner = json.loads(machines.ctl("m1", "add-learner", machines.url("m3"), "--json").stdout)["id"]
    keyboard, terminal = os.openpty()
    for typed, status in (b"\n", 1), (b"yes\n", 0):
        assert learner in machines.ctl("m1", "members").stdout
        os.write(keyboard, typed)
        assert machines.ctl("m1", "remove", learner, stdin=terminal).returncode == status
    assert f"remove {learner}" in machines.log(1) and f"user {os.geteuid()}, process" in machines.log(1)
    assert "needs no recovery" in machines.ctl("m1", "recover", "--yes").stderr


def a_backup_replaces_no_file_unasked(machines: Machines) -> None:
    assert "own files" in machines.ctl("m1", "backup", f"{machines.home}/m1/member/identity", "--yes").stderr
    assert [machines.ctl("m1", "backup", f"{machines.home}/saved", *more).returncode for more in ([], [], ["--yes"])] == [0, 1, 0]


def the_status_works_beside_a_frozen_member_and_too_many_commands(machines: Machines) -> None:
    machines.process("m2").send_signal(signal.SIGSTOP)
    until(lambda: fetch(machines.page("m1") + "/readyz")[0] == 503, "m1 is not ready")
    assert fetch(machines.page("m1") + "/livez")[0] == 200
    waiting = [connect(socket_name(machines), b"\x06\0\0\0\x0a\x04wait") for _ in range(8)]
    assert "8 commands of this kind" in machines.ctl("m1", "wait").stderr
    assert machines.ctl("m1", "release-level").returncode == 0
    assert "! m2" in (shown := machines.ctl("m1")).stdout, shown
    waiting.pop().close()
    until(lambda: machines.ctl("m1", "wait", "--timeout=1").returncode == 4, "a client that leaves frees its place")
    machines.process("m1").terminate()
    assert machines.process("m1").wait(PATIENCE) == 0
    machines.process("m2").send_signal(signal.SIGCONT)


def a_member_without_its_socket_serves_the_page_over_tls(machines: Machines) -> None:
    occupant = socket.socket(socket.AF_UNIX)
    occupant.bind(socket_name(machines))
    key, certificate, page = machines.home / "key", machines.home / "certificate", machines.page("m1").replace("http", "https")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=m1", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", key, "-out", certificate], check=True, capture_output=True)
    machines.serve("m1", f"--listen-status-urls={page}", f"--status-cert-file={certificate}", f"--status-key-file={key}",
                   f"--status-trusted-ca-file={certificate}")
    client = ssl.create_default_context(cafile=certificate)
    assert fetch(page, client)[0] == 0
    client.load_cert_chain(certificate, key)
    until(lambda: "raftkit_raft_has_leader 1" in fetch(page + "/metrics", client)[1], "m1 has a leader")
    assert "raftkit-ctl cannot reach this member" in machines.log(1)
    occupant.close()
    until(lambda: machines.ctl("m1").returncode == 0, "m1 takes the name when it is free")


def main() -> None:
    with Machines() as machines:
        for name in "m1", "m2":
            machines.serve(name, f"--initial-cluster=m1={machines.url('m1')},m2={machines.url('m2')}", f"--listen-status-urls={machines.page(name)}")
        until(lambda: fetch(machines.page("m1") + "/readyz")[0] == 200, "m1 is ready")
        for case in (another_user_is_refused_even_with_access_to_the_directory, root_believes_only_the_process_that_holds_the_lock,
                     stuck_and_bad_clients_hold_up_nothing,
                     a_copy_of_the_directory_leads_to_no_member, a_removal_asks_first_and_is_logged, a_backup_replaces_no_file_unasked,
                     the_status_works_beside_a_frozen_member_and_too_many_commands, a_member_without_its_socket_serves_the_page_over_tls):
            print(case.__name__, flush=True)
            case(machines)


if __name__ == "__main__":
    main()

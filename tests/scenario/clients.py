#!/usr/bin/env python3
"""Clients that hold on to a member, and what stands around it: neither may end it, nor keep it from ending.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed. Cases that need a namespace of their
own are skipped where there is none to be had, and said to be.
"""
import os
import re
import resource
import signal
import socket
import subprocess
import sys

from harness.cases import Failed, Skipped, expect, run
from harness.http2_frames import GREETING, request_everything
from harness.http_calls import fetch
from harness.members import environment, etcdctl, wait_until
from harness.seeds import RANDOM
from harness.steps import start_alone

STOP_SECONDS = 15
MIB = b"x" * (1 << 20)
NEW_FILE_MIB = 40  # well beyond the write buffer, after which the store begins another file


def behind(cluster, command):
    """The program is started by `command` from now on, which gets it as an argument."""
    path = f"{cluster.directory}/started-by"
    # By another process: while a thread of this one forks, its child would keep the file open, and so not executable.
    subprocess.run(["install", "/dev/stdin", path], input=f'#!/bin/sh\n{command} "{cluster.program}" "$@"\n', text=True,
                   check=True)
    cluster.program = path


def ended(process, status):
    try:
        found = process.wait(STOP_SECONDS)
    except subprocess.TimeoutExpired:
        raise Failed(f"it has not ended after {STOP_SECONDS} s") from None
    if found != status:
        raise Failed(f"exit status {found}, not {status}")


def idle_connections_take_all_descriptors(cluster):
    """The member lets more of them wait, says so once, and keeps up with the others."""
    program = cluster.program
    behind(cluster, "ulimit -n 256; exec")
    first = cluster.start_member(0)
    cluster.program = program
    for member in (1, 2):
        cluster.start_member(member)
    cluster.wait_until_healthy()
    connections = [socket.create_connection(cluster.client(0).split(":")) for _ in range(300)]
    for connection in connections:
        try:
            connection.sendall(GREETING)
        except OSError:  # refused
            pass
    wait_until("clients wait", lambda: "clients_wait" in cluster.log(0))
    for i in range(NEW_FILE_MIB):
        if etcdctl(["put", f"k{i}"], cluster.client(1), MIB).returncode != 0:
            raise Failed(f"cannot put k{i}")
    if first.poll() is not None:
        raise Failed("it ended")
    for connection in connections:
        connection.close()
    cluster.wait_until_healthy(0)
    if (count := cluster.log(0).count("clients_wait")) != 1:
        raise Failed(f"{count} lines for one spell")


def soft_limit_of_descriptors(cluster):
    """The member takes as many as it may."""
    behind(cluster, "ulimit -n 512; ulimit -Sn 256; exec")
    soft, hard = resource.prlimit(start_alone(cluster).pid, resource.RLIMIT_NOFILE)
    if soft != hard:
        raise Failed(f"its limit is {soft}, and could be {hard}")


def more_tables_than_descriptors(cluster):
    """As many bytes as 1,000 descriptors hold usually, scaled down."""
    behind(cluster, "ulimit -n 100; exec")
    process = start_alone(cluster)
    for i in range(200):
        if etcdctl(["put", f"k{i}"], cluster.client(0), RANDOM.randbytes(1 << 19).hex().encode()).returncode != 0:
            raise Failed(f"cannot put k{i}")
    read = etcdctl(["get", "k", "--prefix", "--keys-only"], cluster.client(0))
    if len(read.stdout.split()) != 200 or process.poll() is not None:
        raise Failed(f"200 keys were put, {len(read.stdout.split())} are there: {read.stderr}")


def client_that_does_not_read(cluster):
    """It cannot keep a member from ending, and so from being started again."""
    process = start_alone(cluster)
    for i in range(20):
        etcdctl(["put", f"k{i}"], cluster.client(0), MIB)
    with request_everything(cluster.client(0)) as connection:
        connection.recv(1)
        process.send_signal(signal.SIGTERM)
        ended(process, -signal.SIGTERM)
    expect(cluster.log(0), "stopped: shutdown complete")


def disk_that_does_not_answer(cluster):
    """Stopping has a last deadline. A pipe stands in for the disk: opening it waits for ever."""
    process = start_alone(cluster)
    os.mkfifo(f"{cluster.data(0)}/member/state/db-1/CURRENT-LOG.tmp")
    # Large values would bypass LevelDB, which opens the pipe when it begins another file. Keys do not.
    keys = (f"k{i}".ljust(len(MIB) // 10, "k") for i in range(10 * NEW_FILE_MIB))
    if all(etcdctl(["put", key, "v"], cluster.client(0)).returncode == 0 for key in keys):
        raise Failed("the store has not opened the pipe")
    process.send_signal(signal.SIGTERM)
    ended(process, -signal.SIGTERM)


def reader_of_the_log_ends(cluster):
    options = {**cluster.options(0), "initial-cluster": f"alpha={cluster.peer(0)}"}
    process = subprocess.Popen([cluster.program, *(f"--{name}={value}" for name, value in options.items())],
                               stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, env=environment())
    cluster.processes[0] = process
    cluster.wait_until_healthy(0)
    process.stderr.close()
    process.send_signal(signal.SIGTERM)  # is worth a line
    ended(process, -signal.SIGTERM)


def process_1_of_a_container(cluster):
    """The kernel protects it from signals that would end it; its status is that of a success."""
    unshare = "unshare --user --map-root-user --pid --fork"
    if subprocess.run([*unshare.split(), "true"], capture_output=True, check=False).returncode != 0:
        raise Skipped("cannot make a namespace for processes")
    behind(cluster, f"exec {unshare}")
    process = start_alone(cluster)
    with open(f"/proc/{process.pid}/task/{process.pid}/children", encoding="ascii") as children:
        os.kill(int(children.read()), signal.SIGTERM)
    ended(process, 0)
    expect(cluster.log(0), "stopped: shutdown complete")


def page(cluster, member, path):
    """Its status and text; 0 if there is no answer."""
    return fetch(cluster.client_url(member) + path)


def write_under_way_at_a_stop(cluster):
    """The leader is frozen while a follower has the write, and gets SIGTERM."""
    cluster.flags = ["--heartbeat-interval=500", "--election-timeout=5000"]
    cluster.start()
    leader = cluster.leader()
    follower = (leader + 1) % 3
    cluster.processes[leader].send_signal(signal.SIGSTOP)
    try:
        with subprocess.Popen(["etcdctl", f"--endpoints={cluster.client(follower)}", "put", "k", "v"], env=environment(),
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as put:
            wait_until("the follower has the write", lambda: re.search(
                r'grpc_server_started_total\{grpc_method="Put".*\} 1\n', page(cluster, follower, "/metrics")[1]))
            cluster.processes[follower].send_signal(signal.SIGTERM)
            wait_until("the follower stops", lambda: "stopping: " in cluster.log(follower))
            cluster.processes[leader].send_signal(signal.SIGCONT)
            expect(put.stdout.read(), "OK")
    finally:
        cluster.processes[leader].send_signal(signal.SIGCONT)
    ended(cluster.processes[follower], -signal.SIGTERM)


def probes_before_there_is_a_majority(cluster):
    cluster.start_member(0)
    wait_until("/livez answers", lambda: page(cluster, 0, "/livez")[0] == 200)
    expect(page(cluster, 0, "/metrics")[1], "etcd_server_has_leader 0")
    if (status := page(cluster, 0, "/health")[0]) != 503:
        raise Failed(f"/health answers {status}")
    cluster.start_member(1)
    wait_until("it is ready", lambda: re.search(r"ready: serving .*ready to serve client requests\n", cluster.log(0)))


CASES = [write_under_way_at_a_stop, probes_before_there_is_a_majority,
         idle_connections_take_all_descriptors, soft_limit_of_descriptors, more_tables_than_descriptors,
         client_that_does_not_read, disk_that_does_not_answer, reader_of_the_log_ends, process_1_of_a_container]


if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "clients.data"))

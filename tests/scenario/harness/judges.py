"""Runs programs that use three members as clients of etcd do, and does to the members what these programs ask for.

A program that prints the line 'ask: REQUEST' waits for the line 'done' on its standard input. The requests are those of
carry_out. Its exit status is the verdict; what it printed is shown if it is not 0.
"""
import argparse
import concurrent.futures
import os
import shutil
import subprocess
import threading
import time

from harness.members import Cluster, environment, wait_until

NOT_INSTALLED = 77
JUDGE_SECONDS = 100
SHOWN_LINES = 40


def arguments(description, directory):
    """The options that all runners have."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--server", required=True, help="the program of the members: kvstore's path, or etcd")
    parser.add_argument("--directory", default=directory, help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24300, help="the first of six on 127.0.0.1")
    parser.add_argument("--judge", nargs="+", default=[], help="only these")
    return parser


def carry_out(cluster, request):
    if request == "start":
        for member, process in enumerate(cluster.processes):
            if process is None:
                cluster.start_member(member)
        cluster.wait_until_healthy()
    elif request == "kill leader":
        wait_until("a member leads", lambda: cluster.leader() is not None)
        cluster.kill(cluster.leader())
    elif request == "kill all":
        cluster.kill_all()
    elif request.startswith("kill all but "):
        for member in cluster.running():
            if member != int(request.split()[-1]):
                cluster.kill(member)
    else:
        raise RuntimeError(f"a program asks for '{request}'")


def holds(cluster, name, command):
    """Runs one program, and prints what came of it."""
    started = time.monotonic()
    output = []
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", env=environment()) as process:
        limit = threading.Timer(JUDGE_SECONDS, process.kill)
        limit.start()
        for line in process.stdout:
            output.append(line.rstrip())
            if line.startswith("ask: "):
                carry_out(cluster, line.removeprefix("ask: ").strip())
                process.stdin.write("done\n")
                process.stdin.flush()
        status = process.wait()
        limit.cancel()
    verdict = "ok" if status == 0 else f"FAILED with exit status {status}"
    print(f"{name}: {verdict} ({time.monotonic() - started:.1f} s)", flush=True)
    if status != 0:
        print(*("   " + line[:400] for line in output[-SHOWN_LINES:]), sep="\n", flush=True)
    return status == 0


def judge(options, together, alone, flags=()):
    """Starts the members and runs the programs, given as {name: command}: some at a time, then the others one by one.
    Returns the exit status."""
    chosen = [{name: command for name, command in group.items() if not options.judge or name in options.judge}
              for group in (together, alone)]
    if not any(chosen):
        print(f"there are no such judges; there are {', '.join([*together, *alone])}")
        return 2
    server = shutil.which(options.server)
    if server is None:
        print(f"SKIPPED: {options.server} is not installed")
        return NOT_INSTALLED
    cluster = Cluster(os.path.abspath(server), os.path.abspath(options.directory), options.port)
    cluster.flags += flags
    verdicts = []
    try:
        cluster.start()
        with concurrent.futures.ThreadPoolExecutor(max(1, len(chosen[0]))) as pool:
            verdicts += pool.map(lambda item: holds(cluster, *item), chosen[0].items())
        for name, command in chosen[1].items():
            verdicts.append(holds(cluster, name, command))
            carry_out(cluster, "start")
        if not all(verdicts):
            cluster.show_logs()
    finally:
        cluster.stop()
    print(f"{len(verdicts)} judges, {verdicts.count(False)} do not hold")
    if not all(verdicts):
        return 1
    shutil.rmtree(options.directory)
    return 0

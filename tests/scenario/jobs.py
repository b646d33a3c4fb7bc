#!/usr/bin/env python3
"""Three members of a job queue, as an embedder of raftkit writes one, whose leader is killed under load.

Each client opens a session, enqueues its jobs in it, and sends one again under the same number until a member answers.
Workers take jobs and finish them. At the end each job was finished once, and none is left.

PROGRAM is examples/jobs, or one with its requests and options. Exit status: 0 all holds, 1 not.
"""
import argparse
import os
import shutil
import sys
import threading
import time

from harness import members
from harness.cases import Failed
from harness.job_queue import Jobs, Load

CLIENTS = 4
WORKERS = 2


def run(cluster, seconds, waits):
    cluster.start()
    load = Load(cluster, seconds)
    threads = [threading.Thread(target=load.carry_out, args=(load.enqueue, client)) for client in range(CLIENTS)]
    threads += [threading.Thread(target=load.carry_out, args=(load.work, worker)) for worker in range(WORKERS)]
    for thread in threads:
        thread.start()
    time.sleep(seconds / 2)
    leader = cluster.leader()
    if leader is None:
        raise Failed("no member says that it leads")
    cluster.kill(leader)
    time.sleep(seconds / 4)
    cluster.start_member(leader)
    for thread in threads:
        thread.join()
    if load.problems:
        raise load.problems[0]
    members.wait_until("all members serve again", lambda: cluster.is_healthy(None))
    check(load)
    if waits:
        check_waiting(load)


def check(load):
    print(f"{len(load.enqueued)} jobs were enqueued, and {sum(load.finished.values())} finished")
    if len(load.enqueued) < 50:
        raise Failed("too few to show anything")
    if len(set(load.enqueued.values())) < len(load.enqueued):
        raise Failed("two jobs have one number")
    twice = [payload for payload, times in load.finished.items() if times > 1]
    strangers = set(load.finished) - set(load.enqueued)
    if twice or strangers:
        raise Failed(f"finished twice: {twice[:5]}; never answered: {list(strangers)[:5]}")
    lost = set(load.enqueued) - set(load.finished)
    if lost:
        raise Failed(f"{len(lost)} jobs were enqueued and never handed out: {sorted(lost)[:5]}")
    left = load.until_answered("POST", "/take?visibility_ms=1")
    if left[0] != 204:
        raise Failed(f"a job is left: {left[2]}")


def check_waiting(load):
    """Only the timer can free the job, and only the watch can tell the second worker."""
    session = load.until_answered("POST", "/sessions")[2].strip()
    load.until_answered("POST", "/jobs", "slow", {"Session": session, "Sequence": "1"})
    load.until_answered("POST", "/take?visibility_ms=1000&wait_ms=6000")
    again = load.until_answered("POST", "/take?wait_ms=6000")
    if again[0] != 200 or again[2] != "slow":
        raise Failed(f"a waiting worker does not get the job that another one has left: {again[0]}")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--program", required=True)
    parser.add_argument("--directory", default="jobs.data", help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24400, help="the first of six on 127.0.0.1")
    parser.add_argument("--seconds", type=float, default=6, help="of load (default: 6)")
    parser.add_argument("--waits", action="store_true", help="the program's /take has wait_ms")
    options = parser.parse_args()
    cluster = Jobs(os.path.abspath(options.program), os.path.abspath(options.directory), options.port)
    try:
        run(cluster, options.seconds, options.waits)
    except (Failed, RuntimeError) as reason:
        print(f"FAILED: {reason}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

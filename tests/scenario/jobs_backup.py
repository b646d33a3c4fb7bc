#!/usr/bin/env python3
"""Backs up the job queue with SIGUSR1, checks the file with raftkit-inspect, and restores it after all data are lost.

PROGRAM is examples/jobs, which has no code of its own for backups. Exit status: 0 if everything holds, otherwise 1.
"""
import argparse
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys

from harness import members
from harness.cases import Failed
from harness.job_queue import Jobs, Load


class Restorable(Jobs):
    """Every member writes its backups to the same file."""

    backup = None
    restores = False

    def options(self, member):
        options = super().options(member)
        options["backup-file"] = self.backup
        if self.restores:
            options["initial-backup"] = self.backup
        return options


def expect(holds, what):
    if not holds:
        raise Failed(what)


def inspect(program, *arguments):
    return subprocess.run([program, *arguments], capture_output=True, text=True, check=False)


def check_file(program, backup):
    described = inspect(program, backup)
    expect(described.returncode == 0 and "no damage found" in described.stdout, f"the backup is not intact: {described}")
    report = json.loads(inspect(program, "--json", backup).stdout)
    expect(len(report["snapshot"]["voters"]) == 3 and report["content_bytes"] > 0, f"the report is wrong: {report}")
    content = bytearray(pathlib.Path(backup).read_bytes())
    content[-20] ^= 1
    damaged = backup + ".damaged"
    pathlib.Path(damaged).write_bytes(content)
    refused = inspect(program, damaged)
    expect(refused.returncode == 1 and damaged in refused.stderr, f"the damage was not found: {refused}")


def run(cluster, inspect_program):
    cluster.start()
    client = Load(cluster, 0)
    session = client.until_answered("POST", "/sessions")[2].strip()

    def enqueue(number):
        status, headers, text = client.until_answered(
            "POST", "/jobs", f"job {number}", {"Session": session, "Sequence": str(number)})
        expect(status == 200, f"job {number} is answered {status} {text}")
        return headers["Job"]

    first = enqueue(1)
    # After this linearizable read, member 0 has applied the job.
    members.wait_until("all members answer reads", lambda: cluster.is_healthy(None))
    counts = client.until_answered("GET", "/counts")[2]
    cluster.processes[0].send_signal(signal.SIGUSR1)
    members.wait_until("the backup is written", lambda: "wrote a backup" in cluster.log(0))
    check_file(inspect_program, cluster.backup)
    enqueue(2)

    for member in range(len(cluster.names)):
        cluster.kill(member)
        shutil.rmtree(cluster.data(member))
    cluster.restores = True
    for member in range(len(cluster.names)):
        cluster.start_member(member)

    expect(enqueue(1) == first, "the session did not remember its first job")
    expect(client.until_answered("GET", "/counts")[2] == counts, "the restored queue differs from the backup")
    expect(enqueue(2) != first, "a new job has the number of a restored one")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--program", required=True)
    parser.add_argument("--inspect", required=True, help="raftkit-inspect")
    parser.add_argument("--directory", default="jobs_backup.data", help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24400, help="the first of six on 127.0.0.1")
    options = parser.parse_args()
    cluster = Restorable(os.path.abspath(options.program), os.path.abspath(options.directory), options.port)
    cluster.backup = f"{cluster.directory}/queue.backup"
    try:
        run(cluster, options.inspect)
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

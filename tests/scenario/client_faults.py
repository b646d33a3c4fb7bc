#!/usr/bin/env python3
"""Runs two C++ clients and two of the Python sample against five placed hosts, under kills, freezes, partitions and power cuts.

The clients are given only the first host's URL. After the faults, all five hosts are replaced one by one. No call may fail, count twice or
read an old count.

Exit status: 0 if all checks hold, 1 if not, 77 without root, namespaces or loop devices.
"""
import argparse
import os
import pathlib
import random
import subprocess
import sys
import time

from harness import host_faults, pages
from harness.cases import Failed
from harness.host_machines import STEP_SECONDS, Machines, address, must
from harness.members import wait_until
from placed_faults import FLAGS, WORDS, Load, check_history

FIRST, LATER = range(5), range(5, 10)
CLIENTS = list(range(4))
FAULTS = [host_faults.kill, host_faults.terminate, host_faults.freeze, host_faults.isolate, host_faults.refuse_calls, host_faults.cut_power]


class Hosts(Machines):
    hosts = range(10)

    def command(self, host: int) -> list[str]:
        url = f"http://{address(host)}:7101"
        founders = ",".join(f"host{each}=http://{address(each)}:7101" for each in FIRST)
        return ["nsenter", f"--net=/run/netns/host{host}", self.program, f"--name=host{host}", f"--data-dir={self.data(host)}",
                f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}", f"--listen-client-urls=http://{address(host)}:7100",
                f"--initial-cluster={founders}" if host in FIRST else f"--initial-join=http://{address(host - 1)}:7101", *self.flags]

    def data(self, host: int) -> str:
        return f"{self.directory}/host{host}/data"

    def operate(self, host: int, *words: str) -> None:
        tool = pathlib.Path(self.program).with_name("raftkit-ctl")
        command = ["timeout", str(STEP_SECONDS), "nsenter", f"--net=/run/netns/host{host}", str(tool),
                   f"--data-dir={self.data(host)}", *words]
        wait_until(f"'{' '.join(words)}' succeeds", lambda: subprocess.run(command, capture_output=True, check=False).returncode == 0,
                   STEP_SECONDS)


def start_clients(cluster: Hosts) -> Machines:
    directory = cluster.directory / "clients"
    directory.mkdir()
    must("protoc", f"--proto_path={pages.ROOT}/src/client", f"--python_out={directory}", "client.proto")
    os.environ["PYTHONPATH"] = f"{directory}:{pages.ROOT}/examples/python"
    clients = Machines(cluster.program, directory, [])
    for number in CLIENTS:
        program = [cluster.program] if number % 2 == 0 else ["/usr/bin/python3", "-B", f"{pages.ROOT}/tests/scenario/typed_words.py"]
        clients.start(number, [*program, f"http://{address(0)}:7100"])
    return clients


def run(cluster: Hosts, options: argparse.Namespace) -> None:
    cluster.set_up()
    for host in FIRST:
        cluster.start(host)
    cluster.operate(0, "wait")
    load = Load(start_clients(cluster), options.seed)
    load.await_answers(CLIENTS)
    chance = random.Random(options.seed)
    for fault in (each for _ in range(options.rounds) for each in chance.sample(FAULTS * 2, 2 * len(FAULTS))):
        host = chance.choice(FIRST)
        print(f"{fault.__name__} at host {host}, after {load.answered.total()} answers", flush=True)
        for has_quorum in fault(cluster, host):
            time.sleep(chance.uniform(0.2, 2))
            load.await_answers(CLIENTS if has_quorum else [])
        load.await_answers(CLIENTS)
    for old, new in zip(FIRST, LATER):
        print(f"host {new} replaces host {old}, after {load.answered.total()} answers", flush=True)
        cluster.start(new)
        cluster.operate(new, "wait")
        cluster.operate(new, "retire", f"host{old}", "--yes")
        cluster.kill(old)
        load.await_answers(CLIENTS)
    load.stop()
    for word in WORDS:
        load.call(0, word, False)
    check_history(load)
    if load.errors:
        raise Failed(f"calls have failed: {dict(load.errors)}")
    for word, calls in load.history.items():
        if calls[-1].value != (counts := sum(each.is_count for each in calls)):
            raise Failed(f"{word} was counted {counts} times, and has the count {calls[-1].value}")


def main() -> int:
    options, flags = host_faults.parse_flags(argparse.ArgumentParser(description=__doc__.splitlines()[0]))
    cluster = Hosts(options.program, options.directory.resolve(), [*FLAGS, *flags])
    return host_faults.judge(cluster, lambda: run(cluster, options))


if __name__ == "__main__":
    sys.exit(main())

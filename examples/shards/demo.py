#!/usr/bin/env python3
"""Runs a sharded map on three hosts under load, adds a fourth host, kills one, and checks the data.

Exit status: 0 if no acknowledged write was lost, 1 otherwise.
"""
import argparse
import concurrent.futures
import itertools
import math
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import threading
import time

FOUNDERS = 3
CLIENTS = 8
STEP_SECONDS = 120


class Failed(Exception):
    """The cluster did not do what it should."""


class Client:
    """Sends one request at a time. Hosts are identified by their client URLs."""

    def __init__(self, timeout=3.0):
        self.timeout = timeout
        self.streams = {}

    def ask_host(self, url, request):
        """Returns the words of the reply. A request that was not sent gives "retry", and a lost reply gives "unknown"."""
        if url not in self.streams:
            host, port = url.removeprefix("http://").split(":")
            try:
                with socket.create_connection((host, int(port)), self.timeout) as connection:
                    self.streams[url] = connection.makefile("rwb", buffering=4096)
            except OSError as error:
                return ["retry", str(error)]
        try:
            self.streams[url].write(request.encode() + b"\n")
            self.streams[url].flush()
            line = self.streams[url].readline()
        except OSError:
            line = b""
        if line.endswith(b"\n"):
            return line.decode().split()
        try:
            self.streams.pop(url).close()
        except OSError:
            pass
        return ["unknown"]

    def ask(self, url, request):
        """Like ask_host(), but follows a redirection."""
        reply = self.ask_host(url, request)
        return self.ask_host(random.choice(reply[1:]), request) if reply[0] == "redirect" else reply

    def insist(self, urls, request):
        """Repeats a request on any of the hosts until one carries it out. Repeating it must be harmless."""
        deadline = time.monotonic() + STEP_SECONDS
        while (reply := self.ask(random.choice(urls), request))[0] not in ("ok", "differs"):
            if reply[0] == "error" or time.monotonic() > deadline:
                raise Failed(f"'{request}' is answered with '{' '.join(reply)}'")
            time.sleep(0.02)
        return reply


class Cluster:
    """Hosts on loopback, numbered from 0. Their data and logs are in `directory`."""

    def __init__(self, program, directory, port, flags):
        self.program = program
        self.directory = pathlib.Path(directory)
        self.port = port
        self.flags = flags
        self.processes = {}
        self.urls = []
        self.operator = Client()

    def url(self, host, is_peer=False):
        return f"http://127.0.0.1:{self.port + 2 * host + is_peer}"

    def command(self, host):
        peer = self.url(host, is_peer=True)
        founders = ",".join(f"host{each}={self.url(each, is_peer=True)}" for each in range(FOUNDERS))
        return [self.program, f"--name=host{host}", f"--data-dir={self.directory}/host{host}/data",
                f"--listen-client-urls={self.url(host)}", f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
                f"--initial-cluster={founders}" if host < FOUNDERS else f"--initial-join={self.url(0, is_peer=True)}",
                *self.flags]

    def start(self, host):
        with open(self.directory / f"host{host}.log", "ab") as log:
            self.processes[host] = subprocess.Popen(self.command(host), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, host):
        process = self.processes.pop(host)
        process.kill()
        process.wait()

    def found(self):
        for host in range(FOUNDERS):
            self.start(host)
            self.urls.append(self.url(host))
        self.wait_until("every group has a leader", lead_all_groups)

    def add_host(self):
        host = len(self.urls)
        self.start(host)
        self.admit(host)
        self.urls.append(self.url(host))

    def id_of(self, host):
        return self.operator.insist([self.url(host)], "status")[1].removeprefix("host=")

    def admit(self, host):
        self.operator.insist(self.urls, f"add {self.id_of(host)} {self.url(host, is_peer=True)}")

    def status(self, host):
        """Returns the fields of the host's status, or None if it does not answer."""
        reply = self.operator.ask_host(self.url(host), "status")
        fields = dict(word.split("=") for word in reply[1:]) if reply[0] == "ok" else None
        return fields and {name: value if name == "host" else int(value) for name, value in fields.items()}

    def check_processes(self):
        for host, process in self.processes.items():
            if process.poll() is not None:
                raise Failed(f"host {host} has ended with status {process.returncode}")

    def wait_until(self, what, condition, without=None):
        """Prints the progress until `condition` accepts the statuses of the running hosts but `without`, and returns those."""
        began = shown = time.monotonic()
        while True:
            self.check_processes()
            hosts = [self.status(host) for host in sorted(self.processes) if host != without]
            if any(each["failed"] for each in hosts if each):
                raise Failed("a replica has failed")
            is_done = all(hosts) and condition(hosts)
            if all(hosts) and (is_done or time.monotonic() > shown + 3):
                shown = time.monotonic()
                columns = (f"{name} {'/'.join(str(each[name]) for each in hosts)}" for name in ("running", "leaders", "awake"))
                print(f"  {shown - began:4.1f} s: {', '.join(columns)}", flush=True)
            if is_done:
                return hosts
            if time.monotonic() > began + STEP_SECONDS:
                raise Failed(f"not within {STEP_SECONDS} s: {what}; the hosts report {hosts}")
            time.sleep(0.2)

    def close(self):
        for host in list(self.processes):
            self.kill(host)

    def show_logs(self):
        for log in sorted(self.directory.glob("*.log")):
            print(f"--- {log}", *log.read_text(errors="replace").splitlines()[-15:], sep="\n")


def is_balanced(hosts):
    """Returns whether all moves are over, the old replicas are erased, and every host has its share."""
    stored = [each["stored"] for each in hosts]
    return (not any(each["moves"] for each in hosts) and max(stored) - min(stored) <= 1
            and sum(stored) == FOUNDERS * hosts[0]["groups"] + len(hosts))


def lead_all_groups(hosts):
    return all(each["groups"] for each in hosts) and sum(each["leaders"] for each in hosts) == hosts[0]["groups"] + 1


def is_at_rest(hosts):
    return lead_all_groups(hosts) and not any(each["awake"] or each["waiting"] or each["leaderless"] for each in hosts)


def count_up(cluster, keys, stop):
    """Increments counters that no other client writes, until `stop` is set. Returns their last values."""
    client, values = Client(), dict.fromkeys(keys, 0)
    for key in itertools.cycle(keys):
        if stop.wait(0.01):
            break
        reply = client.insist(cluster.urls, f"cas {key} {values[key] or '-'} {values[key] + 1}")
        values[key] += 1
        # If a reply was lost, the repeated request finds the value that the first one wrote.
        if reply not in (["ok"], ["differs", str(values[key])]):
            raise Failed(f"{key} is {reply[1]} after the write of {values[key] - 1} was acknowledged")
    return values


def grow_and_kill(cluster, groups):
    print("Adding a fourth host, which takes its share of the replicas")
    cluster.add_host()
    cluster.wait_until("the replicas are balanced", is_balanced)
    print("Waiting until it leads its share of the groups")
    # A hash picks the leaders, so the share varies. The bound is four standard deviations below a quarter.
    least = max(1, groups / 4 - 4 * math.sqrt(groups / 6))
    counts = []

    def has_its_share(hosts):
        counts.append(hosts[-1]["leaders"])
        return counts[-1] >= least and counts[-5:] == [counts[-1]] * 5

    cluster.wait_until("the new host leads its share of the groups", has_its_share)
    print("Killing the first host")
    cluster.kill(0)
    cluster.wait_until("the others lead all groups", lead_all_groups)


def run(cluster, groups):
    print(f"Starting three hosts with {groups} groups for keys, and one for the placement")
    cluster.found()
    print(f"Starting {CLIENTS} clients")
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        loads = [pool.submit(count_up, cluster, [f"key{number}" for number in range(client, 4 * groups, CLIENTS)], stop)
                 for client in range(CLIENTS)]
        try:
            grow_and_kill(cluster, groups)
        finally:
            stop.set()
    values = {key: value for load in loads for key, value in load.result().items()}
    print(f"Reading {len(values)} keys from the remaining hosts")
    for key, value in values.items():
        if (found := cluster.operator.insist(cluster.urls, f"get {key}")[1]) != str(value or "-"):
            raise Failed(f"{key} is {found} after the write of {value} was acknowledged")
    print("Waiting until the idle groups sleep")
    cluster.wait_until("all groups sleep", is_at_rest)
    print(f"All {sum(values.values())} acknowledged writes are there.")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0], epilog="Other flags are passed to the hosts.",
                                     allow_abbrev=False)
    parser.add_argument("--program", default=pathlib.Path(__file__).resolve().parents[2] / "build/release/bin/shards")
    parser.add_argument("--groups", type=int, default=256)
    parser.add_argument("--port", type=int, default=7100, help="the first of eight on 127.0.0.1")
    options, flags = parser.parse_known_args()
    with tempfile.TemporaryDirectory(prefix="shards-") as directory:
        cluster = Cluster(options.program, directory, options.port, [f"--groups={options.groups}", "--log-level=warn", *flags])
        try:
            run(cluster, options.groups)
        except (Failed, FileNotFoundError) as reason:
            print(f"FAILED: {reason}")
            cluster.show_logs()
            return 1
        finally:
            cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())

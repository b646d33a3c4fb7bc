#!/usr/bin/env python3
"""Runs kube-apiserver on three members through kills of the leader, a member's replacement and a rolling restart.

Meanwhile objects are written and watched. No watch may end, no cache may be rebuilt, streaming lists and events must
work after each step, and no write may be lost. etcd 3.4.23 passes all but the streaming lists, which kube-apiserver
turns off for versions before 3.4.31 and 3.5.13.

Exit status: 0 all holds, 1 not, 77 kube-apiserver, etcdctl or the server is not installed.
"""
import argparse
import base64
import json
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[2] / "scenario"))

from apiserver import ApiServer, Refused
from harness.judges import NOT_INSTALLED, carry_out
from harness.members import Cluster, etcdctl, wait_until
from workload import Workload

SHOWN_FAULTS = 5
STORED_PREFIX = "/registry/configmaps/default/"
# What kube-apiserver logs when the store ends one of its watches, and when a cache sends its own watchers away.
ENDED_WATCH = re.compile(r"watch chan error|Terminating all watchers|watch ended with error|watch of .* ended with")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", required=True, help="the program of the members: kvstore's path, or etcd")
    parser.add_argument("--kube-apiserver", default="kube-apiserver", help="1.32 or later; by default the one on the PATH")
    parser.add_argument("--directory", default="kubernetes.data", help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24300, help="the first of seven on 127.0.0.1")
    parser.add_argument("--kills", type=int, default=8, help="how often the leader is killed")
    return parser.parse_args()


def change_members(cluster: Cluster, endpoints: str, *arguments: str) -> None:
    """etcd refuses until it has been connected to the other members for five seconds."""
    wait_until(f"member {' '.join(arguments)}", lambda: etcdctl(["member", *arguments], endpoints).returncode == 0)


def replace_leader(cluster: Cluster) -> Iterator[str]:
    """As the runbook "Replace a lost member" does."""
    wait_until("a member leads", lambda: cluster.leader() is not None)
    lost = cluster.leader()
    status = json.loads(etcdctl(["endpoint", "status", "-w", "json"], cluster.client(lost)).stdout)
    others = ",".join(cluster.client(member) for member in range(len(cluster.names)) if member != lost)
    cluster.kill(lost)
    shutil.rmtree(cluster.data(lost))
    yield "the leader is lost"
    change_members(cluster, others, "remove", f"{status[0]['Status']['header']['member_id']:x}")
    yield "the lost member is removed"
    change_members(cluster, others, "add", cluster.names[lost], f"--peer-urls={cluster.peer(lost)}")
    yield "its replacement is added and not started"
    cluster.start_member(lost, initial_cluster_state="existing")
    cluster.wait_until_healthy()
    yield "the replacement runs"


def disturb(cluster: Cluster, kills: int) -> Iterator[str]:
    """Yields after each step what has happened."""
    yield "all members run"
    for kill in range(1, kills + 1):
        carry_out(cluster, "kill leader")
        yield f"the leader is killed, {kill} of {kills}"
        carry_out(cluster, "start")
    yield from replace_leader(cluster)
    for member, name in enumerate(cluster.names):
        cluster.terminate(member)
        yield f"{name} is stopped"
        carry_out(cluster, "start")
    yield "the rolling restart is done"


def stored_objects(cluster: Cluster, member: int) -> dict[str, int]:
    """The revision of each ConfigMap, read past kube-apiserver and its cache."""
    answer = etcdctl(["get", "--prefix", "--keys-only", "-w", "json", STORED_PREFIX], cluster.client(member))
    if answer.returncode != 0:
        raise RuntimeError(f"{cluster.names[member]} cannot be read: {answer.stderr.decode()}")
    return {base64.b64decode(pair["key"]).decode().removeprefix(STORED_PREFIX): pair["mod_revision"]
            for pair in json.loads(answer.stdout).get("kvs", [])}


def examine(cluster: Cluster, server: ApiServer, kills: int) -> dict[str, list[str]]:
    """Returns the faults against each promise."""
    server.wait_until_ready()
    caches, old_lines = server.cache_initializations(), len(server.log())
    if not caches:
        raise RuntimeError("this kube-apiserver has no metric apiserver_watch_cache_initializations_total")
    workload = Workload(server)
    lists, events = [], []
    for step in disturb(cluster, kills):
        workload.wait_for_writes()
        events += [f"{step}: {fault}" for fault in workload.check_event()]
        lists += [f"{step}: {fault}" for fault in workload.check_streaming_list()]
        print(f"{step}: {len(workload.written)} writes so far, {len(workload.refusals)} refused", flush=True)
    workload.stop()
    # The event moves the store's revision on, so that the cache of ConfigMaps has to ask its watch for progress.
    events += workload.check_event()
    lists += [f"without writes: {fault}" for fault in workload.check_streaming_list()]
    losses = [f"{name}: {fault}" for member, name in enumerate(cluster.names)
              for fault in workload.check_history(stored_objects(cluster, member))]
    ended = [f"the judge's watch: {workload.watch_end}"] if workload.watch_end else []
    return {
        "no watch ends": ended + [line for line in server.log()[old_lines:] if ENDED_WATCH.search(line)],
        "no cache is rebuilt": [f"{labels} was filled {count} times" for labels, count in server.cache_initializations().items()
                                if count > caches.get(labels, 1)],
        "streaming lists work": lists,
        "events are recorded": events,
        "nothing is lost": losses,
    }


def main() -> int:
    options = parse_arguments()
    programs = {name: shutil.which(name) for name in (options.server, options.kube_apiserver, "etcdctl", "openssl")}
    if missing := [name for name, path in programs.items() if path is None]:
        print(f"SKIPPED: not installed: {', '.join(missing)}. kube-apiserver is in conda-forge's package kubernetes-server.")
        return NOT_INSTALLED
    directory = pathlib.Path(options.directory).resolve()
    cluster = Cluster(programs[options.server], str(directory), options.port)
    server = None
    try:
        cluster.start()
        stores = [cluster.client_url(member) for member in range(len(cluster.names))]
        server = ApiServer(programs[options.kube_apiserver], directory, options.port + 2 * len(stores), stores)
        verdicts = examine(cluster, server, options.kills)
    except (RuntimeError, Refused, subprocess.SubprocessError) as error:
        cluster.show_logs()
        verdicts = {"the run comes to its end": [str(error)]}
    finally:
        if server is not None:
            server.kill()
        cluster.stop()
    for promise, faults in verdicts.items():
        print(f"{promise}: {f'FAILED {len(faults)} times' if faults else 'ok'}",
              *(f"   {fault[:300]}" for fault in faults[:SHOWN_FAULTS]), sep="\n")
    if any(verdicts.values()):
        print(f"The logs are in {directory}")
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

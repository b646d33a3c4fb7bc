#!/usr/bin/env python3
"""Moves the data of a kube-apiserver from etcd to kvstore and back, through snapshot files.

After each move, a new kube-apiserver must list the same objects with the same resource versions, now and at an earlier
version. It must accept an update that names a version from before the move, and refuse one that names an outdated version.

Exit status: 0 all holds, 1 not, 77 kube-apiserver, etcd, etcdctl or openssl is not installed.
"""
import argparse
import contextlib
import os
import pathlib
import shutil
import sys
from collections.abc import Iterator

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[2] / "scenario"))

from harness import backups
from apiserver import ApiServer, Object, Refused
from harness.cases import NOT_INSTALLED, Failed
from harness.members import Cluster
from harness.steps import must

NAMESPACE = "/api/v1/namespaces/moved"
CONFIG_MAPS = f"{NAMESPACE}/configmaps"
DEPLOYMENTS = "/apis/apps/v1/namespaces/moved/deployments"
# kube-apiserver itself changes none of these when it starts. It has created objects of the last four kinds.
LISTS = [CONFIG_MAPS, f"{NAMESPACE}/secrets", f"{NAMESPACE}/events", DEPLOYMENTS, "/api/v1/namespaces", "/api/v1/services",
         "/apis/scheduling.k8s.io/v1/priorityclasses", "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations"]


@contextlib.contextmanager
def api_server(program: str, cluster: Cluster) -> Iterator[ApiServer]:
    server = ApiServer(program, pathlib.Path(cluster.directory), cluster.port + 2, [cluster.client_url(0)])
    try:
        server.wait_until_ready()
        yield server
    finally:
        server.kill()


def write_objects(server: ApiServer, stage: str) -> str:
    """Creates, updates and deletes objects. Returns a resource version from before the updates and deletions."""
    def named(name: object, **fields: object) -> Object:
        return {"metadata": {"name": f"{stage}-{name}"}, **fields}

    created = [server.request("POST", CONFIG_MAPS, named(number, data={"content": "x" * 3 ** number})) for number in range(12)]
    server.request("POST", f"{NAMESPACE}/secrets", named("secret", stringData={"password": stage}))
    server.request("POST", f"{NAMESPACE}/events", named("event", involvedObject={"namespace": "moved"}))  # has a lease
    pod = {"metadata": {"labels": {"app": stage}}, "spec": {"containers": [{"name": "main", "image": "none"}]}}
    server.request("POST", DEPLOYMENTS, named("deployment", spec={"selector": {"matchLabels": {"app": stage}}, "template": pod}))
    for config_map in created[:4]:
        server.request("PUT", f"{CONFIG_MAPS}/{config_map['metadata']['name']}", {**config_map, "data": {"content": "updated"}})
    for config_map in created[4:7]:
        server.request("DELETE", f"{CONFIG_MAPS}/{config_map['metadata']['name']}")
    return created[-1]["metadata"]["resourceVersion"]


def list_objects(server: ApiServer, versions: list[str]) -> dict[str, list[Object]]:
    paths = LISTS + [f"{CONFIG_MAPS}?resourceVersion={version}&resourceVersionMatch=Exact" for version in versions]
    return {path: server.request("GET", path)["items"] for path in paths}


def check_objects(server: ApiServer, versions: list[str], wanted: dict[str, list[Object]]) -> None:
    for path, objects in list_objects(server, versions).items():
        if not objects or objects != wanted[path]:
            found, expected = ({each["metadata"]["name"]: each["metadata"]["resourceVersion"] for each in side}
                               for side in (objects, wanted[path]))
            raise Failed(f"the objects of {path} differ: found {found}, expected {expected}")
    config_map = wanted[CONFIG_MAPS][0]
    path = f"{CONFIG_MAPS}/{config_map['metadata']['name']}"
    server.request("PUT", path, {**config_map, "data": {"content": f"moved after {versions[-1]}"}})
    try:
        server.request("PUT", path, config_map)
    except Refused as refusal:
        if ": 409 " in str(refusal):
            return
        raise
    raise Failed("an update with an outdated resource version was accepted")


def move(cluster: Cluster, program: str) -> None:
    """Follows the runbooks of docs/kvstore/backup.md."""
    leases = sorted(must(["lease", "list"], cluster.client(0)).splitlines())
    path = backups.save(cluster, "snapshot")
    backups.replace(cluster, program, 1)
    backups.succeeded(backups.restore_member(cluster, 0, backups.etcd_tool(), path))
    cluster.start()
    if sorted(must(["lease", "list"], cluster.client(0)).splitlines()) != leases:
        raise Failed(f"the leases in {program} are not {leases}")


def examine(cluster: Cluster, kube_apiserver: str, kvstore: str) -> None:
    backups.replace(cluster, "etcd", 1)
    cluster.start()
    with api_server(kube_apiserver, cluster) as server:
        server.request("POST", "/api/v1/namespaces", {"metadata": {"name": "moved"}})
        versions = [write_objects(server, "first")]
        objects = list_objects(server, versions)
    for stage, program in (("kvstore", kvstore), ("etcd", "etcd")):
        move(cluster, program)
        with api_server(kube_apiserver, cluster) as server:
            check_objects(server, versions, objects)
            print(f"in {stage}: {sum(map(len, objects.values()))} objects in {len(objects)} lists are unchanged", flush=True)
            versions.append(write_objects(server, stage))
            objects = list_objects(server, versions)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kvstore", required=True, help="the program")
    parser.add_argument("--kube-apiserver", default="kube-apiserver", help="1.32 or later; by default the one on the PATH")
    parser.add_argument("--directory", default="kubernetes_move.data", help="for data and logs; removed first")
    parser.add_argument("--port", type=int, default=24300, help="the first of three on 127.0.0.1")
    options = parser.parse_args()
    if missing := [name for name in (options.kube_apiserver, "etcd", "etcdctl", "openssl") if not shutil.which(name)]:
        print(f"SKIPPED: not installed: {', '.join(missing)}. kube-apiserver is in conda-forge's package kubernetes-server.")
        return NOT_INSTALLED
    cluster = Cluster("etcd", os.path.abspath(options.directory), options.port)
    try:
        examine(cluster, shutil.which(options.kube_apiserver), os.path.abspath(options.kvstore))
    except (Failed, Refused, RuntimeError) as error:
        cluster.show_logs()
        print(f"FAILED: {error}\nThe logs are in {cluster.directory}")
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())

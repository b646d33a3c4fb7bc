#!/usr/bin/env python3
"""Builds the container image, and runs the Compose file, the Kubernetes manifests and the runbooks of docs/kvstore/containers.md.

Exit status: 0 all holds, 1 not, 77 something that this needs is missing here.
"""
import argparse
import json
import os
import pathlib
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[1:1] = [str(HERE.parent / "scenario"), str(HERE.parent / "clients/kubernetes")]

from apiserver import ApiServer, Object, Refused
from harness import containers, pages
from harness.api_client import expect_equal
from harness.cases import NOT_INSTALLED, Failed, expect, title
from harness.members import wait_until
from pods import NAMESPACE, SEARCH_DOMAINS, Pods
from runtime import COMMAND_SECONDS, Container, Runtime, Workload

FILES = pages.ROOT / "examples/kvstore/deploy/container"
RUNBOOKS = pages.blocks("docs/kvstore/containers.md")
PROGRAMS = ("buildah", "crun", "dnsmasq", "docker-compose", "kube-apiserver", "micromamba", "mmdebstrap")


def documents(text: str) -> list[Object]:
    """Debian's own Python has PyYAML, because docker-compose needs it. The one that runs the tests may not."""
    script = "import json, sys, yaml; json.dump(list(yaml.safe_load_all(sys.stdin)), sys.stdout)"
    return json.loads(subprocess.check_output(["/usr/bin/python3", "-c", script], input=text, text=True))


def shell(container: Container, script: str) -> str:
    result = container.execute("sh", "-ec", script)
    if result.returncode != 0:
        raise Failed(f"'{script}' fails in {container.log.parent.name}: {result.stderr}")
    return result.stdout.strip()


def start_compose(runtime: Runtime) -> list[Container]:
    [project] = documents(subprocess.check_output(["docker-compose", "--file", FILES / "compose.yaml", "config"], text=True))
    members = {}
    for name, service in project["services"].items():
        [(volume, path, _)] = (each.split(":") for each in service["volumes"])
        containers.must("cp", "--archive", f"{runtime.directory}/rootfs{path}", runtime.directory / volume)
        members[name] = runtime.start(Workload(name, service["command"], service["environment"], {path: runtime.directory / volume}))
        runtime.publish(name, members[name].address)
    for name, service in project["services"].items():
        check = ["env", "http_proxy=http://127.0.0.1:9", "no_proxy=127.0.0.1", *service["healthcheck"]["test"][1:]]
        wait_until(f"{name} is healthy", lambda: members[name].execute(*check).returncode == 0)
        version = service["image"].partition(":")[2]
        expect(shell(members[name], "etcdctl endpoint health --cluster; raftkit-ctl --version; raftkit-inspect --version"), version)
    return list(members.values())


def validated(server: ApiServer) -> dict[tuple[str, str], Object]:
    """Creates the manifests' objects, and their pods, under the strictest Pod Security Standard."""
    def create(item: Object) -> Object:
        group = "api/v1" if item["apiVersion"] == "v1" else f"apis/{item['apiVersion']}"
        resource = next(each["name"] for each in server.request("GET", f"/{group}")["resources"] if each["kind"] == item["kind"])
        return server.request("POST", f"/{group}/namespaces/{NAMESPACE}/{resource}?fieldValidation=Strict", item)

    server.wait_until_ready()
    server.request("POST", "/api/v1/namespaces",
                   {"metadata": {"name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    create({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}})
    objects = {(item["kind"], item["metadata"]["name"]): create(item)
               for name in ("kubernetes.yaml", "backups.yaml", "backup-shell.yaml") for item in documents((FILES / name).read_text())}
    member = objects["StatefulSet", "kvstore"]["spec"]["template"]["spec"] | {"volumes": [{"name": "data", "emptyDir": {}}]}
    backup = objects["CronJob", "kvstore-backup"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    for pod in (member, backup):
        create({"apiVersion": "v1", "kind": "Pod", "metadata": {"generateName": "pod"}, "spec": pod})
    return objects


def members_wait_for_late_names(pods: Pods) -> None:
    for name in pods.names:
        pods.start(name, publish=False)
    pods.wait_for("startup", *pods.names)
    expect_equal("readiness without a quorum", pods.passes("kvstore-0", "readiness"), False)
    expect_equal("liveness without a quorum", pods.passes("kvstore-0", "liveness"), True)
    for name in pods.names[:2]:
        pods.publish(name)
    pods.wait_for("readiness", *pods.names[:2])
    pods.publish(pods.names[2])
    pods.config_maps["kvstore"] = {"ETCD_INITIAL_CLUSTER_STATE": "existing"}


def member_of_a_failed_machine_gets_a_new_address(pods: Pods) -> None:
    pods.runtime.unplug(pods.running["kvstore-1"])
    pods.start("kvstore-1")


def rolling_restart_keeps_the_quorum(pods: Pods) -> None:
    for name in reversed(pods.names):
        pods.stop(name)
        for other in pods.running.values():
            shell(other, "etcdctl put rolling restart")
        pods.start(name)
        pods.wait_for("readiness", name)


def all_members_get_new_addresses(pods: Pods) -> None:
    for name in pods.names:
        pods.stop(name)
    for name in pods.names:
        pods.start(name)


def lost_volume_is_replaced(pods: Pods) -> None:
    pods.stop("kvstore-2")
    shutil.rmtree(pods.volume("data-kvstore-2"))
    # Kubernetes may restart the member before each command of the runbook.
    refusals = ("has already been bootstrapped", "has no member with the peer URLs")
    for refusal, command in zip(refusals, pages.commands(RUNBOOKS["replace a lost volume"]), strict=True):
        member = pods.start("kvstore-2")
        expect_equal("the exit status with an empty volume", member.process.wait(COMMAND_SECONDS), 1)
        expect(member.log.read_text(), refusal)
        shell(pods.running["kvstore-0"], command)
    pods.start("kvstore-2")


def restore(pods: Pods, backup: pathlib.Path, word: str) -> None:
    for name, member in pods.running.items():
        containers.must("cp", "--archive", backup, pods.volume(f"data-{name}") / "backup.db")
        shell(member, RUNBOOKS["restore a backup"].replace("restored", word))
    pods.config_maps["kvstore"] = {"ETCD_DATA_DIR": f"/var/lib/kvstore/{word}", "ETCD_INITIAL_CLUSTER_STATE": "existing"}
    all_members_get_new_addresses(pods)


def one_surviving_volume_restores_the_cluster(pods: Pods) -> None:
    for name in pods.names:
        pods.stop(name)
    for name in pods.names[1:]:
        shutil.rmtree(pods.volume(f"data-{name}"))
    pods.config_maps["kvstore"] = {"ETCD_DATA_DIR": "/var/lib/kvstore/empty", "ETCD_INITIAL_CLUSTER_STATE": "new"}
    for name in pods.names:
        pods.start(name)
    pods.wait_for("readiness", *pods.names)
    shell(pods.running["kvstore-0"], RUNBOOKS["save the survivor"])
    restore(pods, (pods.volume("data-kvstore-0") / "backup.db").rename(pods.runtime.directory / "survivor.db"), "restored")


def backup_of_the_job_is_restored(pods: Pods) -> None:
    backups = pods.volume("kvstore-backups")
    backups.mkdir()
    older = [backups / f"kvstore-2000010{day}-031700.db" for day in range(1, 8)]
    for path in older:
        path.touch()
    pods.route("kvstore", "kvstore-1")
    expect_equal("the exit status of the job", pods.start_job("kvstore-backup").process.wait(COMMAND_SECONDS), 0)
    *kept, newest = sorted(backups.glob("*.db"))
    expect_equal("the older backups", kept, older[1:])
    shell(pods.running["kvstore-0"], "etcdctl del --prefix step/")
    restore(pods, newest, "again")


STEPS = (members_wait_for_late_names, member_of_a_failed_machine_gets_a_new_address, rolling_restart_keeps_the_quorum,
         all_members_get_new_addresses, lost_volume_is_replaced, one_surviving_volume_restores_the_cluster, backup_of_the_job_is_restored)


def try_deployments(directory: pathlib.Path) -> None:
    runtime = Runtime(directory, SEARCH_DOMAINS)
    members = start_compose(runtime)
    server = ApiServer(str(shutil.which("kube-apiserver")), directory, 6443, [f"http://{each.address}:2379" for each in members])
    pods = Pods(runtime, validated(server))
    server.kill()
    expect_equal("the exit statuses", [each.stop(COMMAND_SECONDS) for each in members], [0, 0, 0])
    print("kube-apiserver runs on the members of the Compose file, and accepts the manifests: ok", flush=True)
    keys = []
    for number, step in enumerate(STEPS):
        step(pods)
        pods.wait_for("readiness", *pods.names)
        keys.append(f"step/{number}")
        shell(pods.running["kvstore-0"], f"etcdctl put {keys[-1]} done; etcdctl endpoint health --cluster")
        for name, member in pods.running.items():
            expect_equal(f"the keys of {name}", shell(member, "etcdctl get --prefix --keys-only step/").split(), keys)
        print(f"{title(step)}: ok", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--directory", required=True, type=os.path.abspath, help="for the image, volumes and logs; removed first")
    parser.add_argument("--cgroup", help=argparse.SUPPRESS)  # The test passes it to itself.
    options = parser.parse_args()
    if options.cgroup:
        containers.furnish_namespaces(options.cgroup)
        try:
            try_deployments(pathlib.Path(options.directory))
        except (Failed, Refused, RuntimeError, subprocess.SubprocessError) as reason:
            print(f"FAILED: {reason}; the logs are in {options.directory}")
            return 1
        return 0
    if reason := next((f"{name} is not installed" for name in PROGRAMS if not shutil.which(name)), containers.missing()):
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED
    shutil.rmtree(options.directory, ignore_errors=True)
    containers.must(HERE / "build_image.sh", options.directory)
    return containers.run_in_namespaces(__file__, f"--directory={options.directory}")


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Runs the manifests and the runbooks of docs/kvstore/containers.md with kubectl, under Kubernetes' scheduler and controllers.

Exit status: 0 all holds, 1 not, 77 something that this needs is missing here.
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable

from deployments import FILES, RUNBOOKS, shell  # It puts the folders of the other modules on the path.

from apiserver import ApiServer, Refused
from harness import containers, pages
from harness.api_client import expect_equal
from harness.cases import NOT_INSTALLED, Failed, expect, title
from harness.members import wait_until
from kubelet import Kubelet, is_pod_ready
from pods import NAMESPACE, SEARCH_DOMAINS
from runtime import Runtime, Workload

PROGRAMS = ("busybox", "crun", "dnsmasq", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl")
CONTROLLERS = "statefulset,disruption,job,serviceaccount,persistentvolume-binder,pvc-protection,podgc"
NODES = 6
VOLUMES_PER_NODE = 4
STEP_SECONDS = 300


def assemble_image(directory: pathlib.Path, kvstore: str, *others: str) -> None:
    """Does what the Containerfile does, with programs that are built already."""
    subprocess.run([FILES / "make_root.sh", directory / "rootfs", os.path.dirname(kvstore), *others], cwd=pages.ROOT, check=True)
    lines = dict(re.findall(r"^(ENV|USER|CMD) (.*)$", (FILES / "Containerfile").read_text(), re.MULTILINE))
    config = {"Env": lines["ENV"].split(), "User": lines["USER"], "Cmd": json.loads(lines["CMD"])}
    (directory / "image.json").write_text(json.dumps({"OCIv1": {"config": config}}))


class Site:
    """A control plane, nodes with local disks, and an operator's copy of the manifests. The kubelet works only during wait()."""
    FILES = FILES
    NAME = "kvstore"

    def __init__(self, directory: pathlib.Path) -> None:
        self.files = shutil.copytree(self.FILES, directory / "files")
        self.size = 3
        self.is_restoring = False
        self.kubelet = None
        runtime = Runtime(directory, SEARCH_DOMAINS)
        containers.must("cp", "--archive", directory / "rootfs/var/lib/kvstore", directory / "store")
        flags = ["--data-dir=/var/lib/kvstore/own", "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://store:2379"]
        store = runtime.start(Workload("store", ["kvstore", *flags], {}, {"/var/lib/kvstore": directory / "store"}))
        self.server = ApiServer(str(shutil.which("kube-apiserver")), directory, 6443, [f"http://{store.address}:2379"])
        self.server.wait_until_ready()
        for program, *more in (["kube-scheduler"], ["kube-controller-manager", f"--controllers={CONTROLLERS}"]):
            with open(directory / f"{program}.log", "wb") as log:  # They end with the test's namespaces.
                subprocess.Popen([shutil.which(program), f"--kubeconfig={self.server.kubeconfig}", "--leader-elect=false", "--secure-port=0",
                                  *more], stdout=log, stderr=log, env={})
        self._add_nodes()
        self.run(f"kubectl create namespace {NAMESPACE}; kubectl config set-context --current --namespace {NAMESPACE}")
        items = json.loads(self.run("kubectl apply --filename kubernetes.yaml --dry-run=server --output json 2>/dev/null"))["items"]
        self.kubelet = Kubelet(runtime, {(each["kind"], each["metadata"]["name"]): each for each in items}, self.server, self._check_quorum)

    def _add_nodes(self) -> None:
        self.server.request("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"})
        for node in (f"node{number}" for number in range(NODES)):
            self.server.request("POST", "/api/v1/nodes", {"metadata": {"name": node, "labels": {"kubernetes.io/hostname": node}},
                                                          "status": {"capacity": {"cpu": "4", "memory": "8Gi", "pods": "20"}}})
            here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
            for number in range(VOLUMES_PER_NODE):
                self.server.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"{node}-{number}"}, "spec": {
                    "storageClassName": "local", "capacity": {"storage": "32Gi"}, "accessModes": ["ReadWriteOnce"],
                    "local": {"path": f"/disk{number}"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}}})
        self.run("kubectl taint nodes --all node.kubernetes.io/not-ready-")

    def _check_quorum(self, stopped: str) -> None:
        if not self.is_restoring:
            wait_until(f"the cluster takes a write without {stopped}", lambda: any(
                each.execute("etcdctl", "put", "stopped", stopped).returncode == 0 for each in self.kubelet.running.values()))

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        def holds() -> object:
            if self.kubelet:
                self.kubelet.sync()
            return condition()
        wait_until(what, holds, STEP_SECONDS)

    def _finish(self, what: str, work: Callable):
        future = concurrent.futures.ThreadPoolExecutor(1).submit(work)
        self.wait(what, future.done)
        return future.result()

    def run(self, script: str, status: int = 0) -> str:
        """Runs commands on the operator's machine."""
        variables = {"PATH": os.environ["PATH"], "HOME": self.files, "KUBECONFIG": self.server.kubeconfig}
        done = self._finish(script, lambda: subprocess.run(["bash", "-ec", script], cwd=self.files, env=variables, text=True, check=False,
                                                           stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=STEP_SECONDS))
        expect_equal(f"the status of '{script}', which prints '{done.stdout}'", done.returncode, status)
        return done.stdout

    def run_in(self, name: str, script: str) -> str:
        return self._finish(script, lambda: shell(self.kubelet.running[name], script))

    def edit(self, pattern: str, replacement: str) -> None:
        manifest = self.files / "kubernetes.yaml"
        text, count = re.subn(pattern, replacement, manifest.read_text())
        expect_equal(f"the matches of {pattern}", count, 1)
        manifest.write_text(text)

    def edit_size(self, size: int) -> None:
        self.size = size
        self.edit(r"replicas: \d", f"replicas: {size}")
        self.edit(r'(?<=")kvstore-0=[^"]*', ",".join(f"{name}=http://{name}.$(DOMAIN):2380" for name in self.members()))

    def members(self) -> list[str]:
        return [f"{self.NAME}-{number}" for number in range(self.size)]

    def ready(self) -> dict[str, str]:
        """The UIDs of the ready pods, by their names."""
        return {name: pod["metadata"]["uid"] for name, pod in self.kubelet.pods().items() if is_pod_ready(pod)}

    def wait_for_all(self) -> None:
        self.wait(f"{self.size} members are ready", lambda: list(self.ready()) == self.members())

    def node_of(self, name: str) -> str | None:
        return self.kubelet.pods().get(name, {}).get("spec", {}).get("nodeName")

    def volume(self, claim: str) -> pathlib.Path:
        return self.kubelet.volume(self.kubelet.bound_volume(claim))

    def lose_nodes_of(self, *names: str) -> None:
        for name in names:
            self.kubelet.dead_nodes.add(self.node_of(name))
            Runtime.unplug(self.kubelet.running.pop(name))
        self.run(f"kubectl delete node {' '.join(map(self.node_of, names))}")
        for name in names:
            self.run(RUNBOOKS["get a new volume"].replace("kvstore-2", name))

    def restore(self, backup: pathlib.Path, word: str) -> None:
        self.is_restoring = True
        for name in self.members():
            containers.must("cp", "--archive", backup, self.volume(f"data-{name}") / "backup.db")
            self.run_in(name, RUNBOOKS["restore a backup"].replace("restored", word))
        self.run(RUNBOOKS["switch to the restored data"].replace("restored", word))
        self.is_restoring = False


def installation(site: Site) -> None:
    site.run(RUNBOOKS["install"])


def pending_pod_holds_up_drains_and_rollouts(site: Site) -> None:
    first, second = site.node_of("kvstore-0"), site.node_of("kvstore-1")
    site.run(f"kubectl drain {first}")
    left = site.ready()
    expect(site.run(f"kubectl drain {second} --timeout 5s", status=1), "disruption budget")
    site.run("kubectl rollout restart statefulset kvstore")
    expect(site.run("./restart.sh 8", status=1), "kvstore-0 is not ready")
    expect_equal("the other pods", site.ready(), left)
    site.run(f"kubectl uncordon {first} {second}")


def scaling_down_leaves_the_quorum_protected(site: Site) -> None:
    site.run("kubectl scale statefulset kvstore --replicas 2; kubectl wait pod kvstore-2 --for delete --timeout 3m")
    site.run("kubectl wait poddisruptionbudget kvstore --for jsonpath=.status.expectedPods=2 --timeout 3m")
    node = site.node_of("kvstore-1")
    expect(site.run(f"kubectl drain {node} --timeout 5s", status=1), "disruption budget")
    site.run(f"kubectl uncordon {node}; kubectl scale statefulset kvstore --replicas 3")


def wrong_option_stops_one_member(site: Site) -> None:
    before = site.ready()
    site.edit("value: 1h", "value: one hour")
    site.run(RUNBOOKS["roll out"].replace("restart.sh", "restart.sh 20"), status=1)
    expect_equal("the untouched pods", len(before.items() & site.ready().items()), 2)
    site.edit("value: one hour", "value: 2h")
    site.run(RUNBOOKS["roll out"])
    for name in site.members():
        expect(site.run_in(name, "env"), "RETENTION=2h")


def growing_to_five(site: Site) -> None:
    for size in (4, 5):
        site.edit_size(size)
        site.run("kubectl apply --filename kubernetes.yaml")
        site.run_in("kvstore-0", RUNBOOKS["add a member"].replace("kvstore-3", site.members()[-1]))
        site.wait_for_all()
    site.run("./restart.sh")


def backup_of_the_job_is_restored(site: Site) -> None:
    site.kubelet.route("kvstore", "kvstore-1")
    site.run("kubectl create job now --from cronjob/kvstore-backup; kubectl wait job now --for condition=Complete --timeout 3m")
    site.run_in("kvstore-0", "etcdctl del --prefix step/")
    [backup] = site.volume("kvstore-backups").glob("*.db")
    site.restore(backup, "restored")


def shrinking_to_three(site: Site) -> None:
    for size in (4, 3):
        site.run_in("kvstore-0", RUNBOOKS["remove a member"].replace("kvstore-3", f"kvstore-{size}"))
        site.edit_size(size)
        site.run(RUNBOOKS["remove its pod"].replace("kvstore-3", f"kvstore-{size}"))
    site.run("./restart.sh")


def no_member_starts_on_old_data_without_the_config_map(site: Site) -> None:
    site.run("kubectl delete configmap kvstore; kubectl delete pod kvstore-1")
    site.wait("the pod is scheduled", lambda: site.node_of("kvstore-1"))
    site.kubelet.sync()
    expect_equal("the member runs", "kvstore-1" in site.kubelet.running, False)
    site.run("kubectl create configmap kvstore --from-literal ETCD_INITIAL_CLUSTER_STATE=existing "
             "--from-literal ETCD_DATA_DIR=/var/lib/kvstore/restored")


def lost_volume_is_replaced(site: Site) -> None:
    site.lose_nodes_of("kvstore-2")
    running = site.kubelet.running
    site.wait("the member refuses its empty volume",
              lambda: "kvstore-2" in running and "has already been bootstrapped" in running["kvstore-2"].log.read_text())
    site.run_in("kvstore-0", RUNBOOKS["replace a lost volume"])


def one_surviving_volume_restores_the_cluster(site: Site) -> None:
    site.is_restoring = True
    site.lose_nodes_of("kvstore-1", "kvstore-2")
    site.run(RUNBOOKS["start an empty cluster"])
    site.wait_for_all()
    site.run_in("kvstore-0", RUNBOOKS["save the survivor"].replace("kvstore/data", "kvstore/restored"))
    site.restore((site.volume("data-kvstore-0") / "backup.db").rename(site.files / "survivor.db"), "again")


STEPS = (installation, pending_pod_holds_up_drains_and_rollouts, scaling_down_leaves_the_quorum_protected, wrong_option_stops_one_member,
         growing_to_five, backup_of_the_job_is_restored, shrinking_to_three, no_member_starts_on_old_data_without_the_config_map,
         lost_volume_is_replaced, one_surviving_volume_restores_the_cluster)


def try_runbooks(directory: pathlib.Path) -> None:
    site = Site(directory)
    keys = []
    for number, step in enumerate(STEPS):
        began = time.monotonic()
        step(site)
        site.wait_for_all()
        keys.append(f"step/{number}")
        site.run_in("kvstore-0", f"etcdctl put {keys[-1]} done")
        for name in site.members():
            expect_equal(f"the keys of {name}", site.run_in(name, "etcdctl get --prefix --keys-only step/").split(), keys)
        expect_equal("the number of voters", site.run_in("kvstore-0", "etcdctl member list").count(", false"), site.size)
        print(f"{title(step)}: ok ({time.monotonic() - began:.0f} s)", flush=True)


def run_test(script: str, test: Callable[[pathlib.Path], None], *programs: str) -> int:
    """The main function of a script. The image gets `programs` too."""
    parser = argparse.ArgumentParser(description=sys.modules["__main__"].__doc__.splitlines()[0])
    parser.add_argument("--kvstore", required=True, type=os.path.abspath, help="the program, with the others beside it")
    parser.add_argument("--directory", required=True, type=os.path.abspath, help="for the image, volumes and logs; removed first")
    parser.add_argument("--cgroup", help=argparse.SUPPRESS)  # The test passes it to itself.
    options = parser.parse_args()
    if options.cgroup:
        containers.furnish_namespaces(options.cgroup)
        try:
            test(pathlib.Path(options.directory))
        except (Failed, Refused, RuntimeError, subprocess.SubprocessError) as reason:
            print(f"FAILED: {reason}; the logs are in {options.directory}", flush=True)
            return 1
        return 0
    if reason := next((f"{name} is not installed" for name in PROGRAMS if not shutil.which(name)), containers.missing()):
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED
    shutil.rmtree(options.directory, ignore_errors=True)
    assemble_image(pathlib.Path(options.directory), options.kvstore, *programs)
    return containers.run_in_namespaces(script, *sys.argv[1:])


if __name__ == "__main__":
    sys.exit(run_test(__file__, try_runbooks))

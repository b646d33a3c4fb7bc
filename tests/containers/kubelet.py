"""Runs the pods that Kubernetes' scheduler has placed, and reports their state, as the kubelets of all nodes would."""
import base64
import contextlib
import time
from collections.abc import Callable

from apiserver import ApiServer, Object, Refused
from pods import NAMESPACE, Pods
from runtime import Container, Runtime

API = f"/api/v1/namespaces/{NAMESPACE}"
DNS_CACHE_SECONDS = 30
SPEEDUP = 10  # of the DNS cache, and of the readiness probe's initial delay, which must outlast it
BACKOFF_SECONDS = 8


class Kubelet(Pods):
    """Calls `on_stopped` after it has stopped a member, and before Kubernetes can replace the pod."""

    def __init__(self, runtime: Runtime, objects: dict[tuple[str, str], Object], server: ApiServer,
                 on_stopped: Callable[[str], None]) -> None:
        super().__init__(runtime, objects)
        self.dead_nodes: set[str] = set()
        self.before_stop: Callable[[str], None] = lambda name: None
        self._ready: set[str] = set()  # the identifiers of containers
        self._server = server
        self._on_stopped = on_stopped
        self._started: dict[str, float] = {}
        self._unpublished: set[str] = set()

    def pods(self) -> dict[str, Object]:
        return {pod["metadata"]["name"]: pod for pod in self._server.request("GET", f"{API}/pods")["items"]}

    def serving(self) -> list[Container]:
        """The containers to which a Service would send calls. Any thread may ask."""
        return [each for each in list(self.running.values()) if each.identifier in self._ready]

    def bound_volume(self, claim: str) -> str:
        return self._server.request("GET", f"{API}/persistentvolumeclaims/{claim}")["spec"]["volumeName"]

    def sync(self) -> None:
        for name, pod in self.pods().items():
            if pod["spec"].get("nodeName") in (None, *self.dead_nodes):
                continue
            with contextlib.suppress(Refused):  # A controller has changed the pod meanwhile.
                if "deletionTimestamp" in pod["metadata"]:
                    self._remove(name, pod)
                elif pod["status"]["phase"] in ("Pending", "Running") and self._keep_running(name, pod["spec"]):
                    self._report(name, pod)

    def _remove(self, name: str, pod: Object) -> None:
        if (container := self.running.pop(name, None)) and container.process.poll() is None:
            self.before_stop(name)
            container.stop(pod["spec"]["terminationGracePeriodSeconds"])
            self._on_stopped(name)
        self._server.request("DELETE", f"{API}/pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}})

    def _keep_running(self, name: str, spec: Object) -> bool:
        """Returns whether the pod has a container."""
        if name in self.running and (self.running[name].process.poll() is None or spec["restartPolicy"] == "Never"
                                     or time.monotonic() < self._started[name] + BACKOFF_SECONDS):
            return True
        self.config_maps = {each["metadata"]["name"]: each["data"] for each in self._server.request("GET", f"{API}/configmaps")["items"]}
        sources = (each["configMapRef"] for each in spec["containers"][0].get("envFrom", []))
        if any(each["name"] not in self.config_maps and not each.get("optional") for each in sources):
            return False
        volumes = {each["name"]: self._unpack(each["secret"]["secretName"]) if "secret" in each
                   else self.bound_volume(each["persistentVolumeClaim"]["claimName"]) for each in spec["volumes"]}
        self.running[name] = self._start_pod(name, spec, volumes)
        self._started[name] = time.monotonic()
        self._unpublished.add(name)
        return True

    def _unpack(self, secret: str) -> str:
        """Returns the name of a volume with the Secret's files."""
        folder = self.volume(secret)
        if not folder.exists():
            folder.mkdir(parents=True)
            for name, content in self._server.request("GET", f"{API}/secrets/{secret}")["data"].items():
                (folder / name).write_bytes(base64.b64decode(content))
        return secret

    def _report(self, name: str, pod: Object) -> None:
        status = self.running[name].process.poll()
        age = (time.monotonic() - self._started[name]) * SPEEDUP
        if name in self._unpublished and age > DNS_CACHE_SECONDS:
            self._unpublished.remove(name)
            self.publish(name)
        probe = pod["spec"]["containers"][0].get("readinessProbe")
        is_ready = bool(probe) and status is None and age > probe["initialDelaySeconds"] and self.passes(name, "readiness")
        (self._ready.add if is_ready else self._ready.discard)(self.running[name].identifier)
        phase = "Running" if status is None or pod["spec"]["restartPolicy"] != "Never" else "Failed" if status else "Succeeded"
        if (phase, is_ready) != (pod["status"]["phase"], is_pod_ready(pod)):
            pod["status"] |= {"phase": phase, "conditions": [{"type": "Ready", "status": str(is_ready)}]}
            self._server.request("PUT", f"{API}/pods/{name}/status", pod)


def is_pod_ready(pod: Object) -> bool:
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]

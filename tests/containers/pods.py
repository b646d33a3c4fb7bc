"""The parts of a kubelet and of the controllers that the manifests rely on: variables, volumes, DNS names and probes."""
import http.client
import os
import pathlib
import re

from apiserver import Object
from harness.api_client import expect_equal
from harness.members import wait_until
from runtime import Container, Runtime, Workload

NAMESPACE = "storage"
SEARCH_DOMAINS = [f"{NAMESPACE}.svc.cluster.local", "svc.cluster.local", "cluster.local"]


def expanded(text: str, variables: dict[str, str]) -> str:
    """Kubernetes replaces $(NAME) if an earlier variable has that name, and $$ by $."""
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: variables.get(found[1], found[0]) if found[1] else "$", text)


class Pods:
    """Runs the pods of `objects`, which are keyed by kind and name and have kube-apiserver's defaults."""

    def __init__(self, runtime: Runtime, objects: dict[tuple[str, str], Object]) -> None:
        self.runtime = runtime
        self.objects = objects
        self.config_maps: dict[str, dict[str, str]] = {"kvstore": {"ETCD_INITIAL_CLUSTER_STATE": "new"}}
        self.running: dict[str, Container] = {}
        [(name, self._set)] = [(name, each["spec"]) for (kind, name), each in objects.items() if kind == "StatefulSet"]
        self._pod = self._set["template"]["spec"]
        self.names = [f"{name}-{ordinal}" for ordinal in range(self._set["replicas"])]
        # The caller starts pods, and publishes their names, without waiting until any is ready.
        expect_equal("the podManagementPolicy", self._set["podManagementPolicy"], "Parallel")
        peers = self._service(self._set["serviceName"])
        expect_equal("the Service of the peers", (peers["clusterIP"], peers.get("publishNotReadyAddresses")), ("None", True))

    def volume(self, claim: str) -> pathlib.Path:
        return self.runtime.directory / "claims" / claim

    def start(self, name: str, publish: bool = True) -> Container:
        claims = {each["metadata"]["name"]: f"{each['metadata']['name']}-{name}" for each in self._set["volumeClaimTemplates"]}
        self.running[name] = self._start_pod(name, self._pod, claims)
        if publish:
            self.publish(name)
        return self.running[name]

    def stop(self, name: str) -> None:
        expect_equal(f"the exit status of {name}", self.running.pop(name).stop(self._pod["terminationGracePeriodSeconds"]), 0)

    def publish(self, name: str) -> None:
        self.runtime.publish(f"{name}.{self._set['serviceName']}.{SEARCH_DOMAINS[0]}", self.running[name].address)
        self.runtime.publish(f"{self._set['serviceName']}.{SEARCH_DOMAINS[0]}", *(each.address for each in self.running.values()))

    def route(self, service: str, name: str) -> None:
        """Lets the name of a Service stand for one pod."""
        for port in self._service(service)["ports"]:
            expect_equal(f"the target of the Service {service}", self._port(port["targetPort"]), port["port"])
        self.runtime.publish(f"{service}.{SEARCH_DOMAINS[0]}", self.running[name].address)

    def start_job(self, name: str) -> Container:
        pod = self.objects["CronJob", name]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        return self._start_pod(name, pod, {each["name"]: each["persistentVolumeClaim"]["claimName"] for each in pod["volumes"]})

    def passes(self, name: str, kind: str) -> bool:
        probe = self._pod["containers"][0][f"{kind}Probe"]
        connection = http.client.HTTPConnection(self.running[name].address, self._port(probe["httpGet"]["port"]), probe["timeoutSeconds"])
        try:
            connection.request("GET", probe["httpGet"]["path"])
            return connection.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def wait_for(self, kind: str, *names: str) -> None:
        wait_until(f"{', '.join(names)} pass the {kind} probe", lambda: all(self.passes(name, kind) for name in names))

    def _service(self, name: str) -> Object:
        service = self.objects["Service", name]["spec"]
        expect_equal(f"the selector of the Service {name}", service["selector"], self._set["template"]["metadata"]["labels"])
        return service

    def _port(self, name: str) -> int:
        return next(port["containerPort"] for port in self._pod["containers"][0]["ports"] if port["name"] == name)

    def _start_pod(self, name: str, pod: Object, claims: dict[str, str]) -> Container:
        [container] = pod["containers"]
        fields = {"metadata.name": name, "metadata.namespace": NAMESPACE}
        variables: dict[str, str] = {}
        for source in (each["configMapRef"] for each in container.get("envFrom", [])):
            if source["name"] in self.config_maps or not source.get("optional"):
                variables |= self.config_maps[source["name"]]
        for each in container.get("env", []):
            variables[each["name"]] = (expanded(each["value"], variables) if "value" in each
                                       else fields[each["valueFrom"]["fieldRef"]["fieldPath"]])
        volumes = {mount["mountPath"]: self.volume(claims[mount["name"]]) for mount in container["volumeMounts"]}
        for volume in volumes.values():
            (volume / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
            os.chown(volume, 0, pod["securityContext"]["fsGroup"])
            volume.chmod(0o2775)
        command = [expanded(word, variables) for word in container.get("command", [])]
        return self.runtime.start(Workload(name, command, variables, volumes, container.get("stdin", False)))

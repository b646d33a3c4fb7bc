#!/usr/bin/env python3
"""Runs the booking service from the StatefulSet of examples/deployment, under Kubernetes' controllers and a checked load.

Exit status: 0 all holds, 1 not, 77 something that this needs is missing here.
"""
import itertools
import json
import pathlib
import sys
import threading
import time

from controllers import FILES, Site, run_test  # It puts the folders of the other modules on the path.

from harness import pages
from harness.api_client import expect_equal
from harness.cases import title
from pods import NAMESPACE
from runtime import Container, Runtime

STEPS = pages.blocks("docs/operating/deployment.md") | pages.blocks("docs/operating/tls.md")


def ask(container: Container, *requests: str) -> list[str]:
    """Runs the client in a host's pod, with that host's certificate. It prints nothing if the pod ends meanwhile."""
    files = ("BOOKING_CACERT=/clients/clients-ca.pem", "BOOKING_CERT=/clients/server.pem", "BOOKING_KEY=/clients/server.key")
    return container.execute("booking-client", f"https://booking-peers.{NAMESPACE}.svc:2379", *requests, variables=files).stdout.splitlines()


class Load(threading.Thread):
    """Buys one new seat after the other, from the ready pods in turn."""

    def __init__(self, site: "ServiceSite") -> None:
        super().__init__(daemon=True)
        self.site = site
        self.sold: list[int] = []
        self.errors: list[list[str]] = []
        self.ended = threading.Event()

    def run(self) -> None:
        for seat in itertools.takewhile(lambda _: not self.ended.wait(0.02), itertools.count()):
            pods = self.site.kubelet.serving()
            answers = ask(pods[seat % len(pods)], f"hold {seat} ann", f"buy {seat} ann") if pods else []
            self.sold += [seat] * any(each.startswith("ticket") for each in answers)
            self.errors += [answers] * any(each.startswith(("error", "taken")) for each in answers)


class ServiceSite(Site):
    FILES = pages.ROOT / "examples/deployment"
    NAME = "booking"

    def _check_quorum(self, stopped: str) -> None:
        """The load notices a lost quorum."""

    def check_stop(self, name: str) -> None:
        other = next(each for key, each in self.kubelet.running.items() if key != name)
        done = other.execute("raftkit-ctl", "may-stop", name)
        expect_equal(f"the status of may-stop {name}, which prints '{done.stdout}{done.stderr}'", done.returncode, 0)

    def settle(self) -> None:
        self.wait_for_all()
        self.wait("the cluster is healthy", lambda: f"All is well with {self.size} hosts" in self.kubelet.running[
            "booking-1"].execute("raftkit-ctl", "wait", "--timeout=1").stdout)


def installation_without_tls(site: ServiceSite) -> None:
    site.run("cp kubernetes.yaml sample.yaml; sed '/2380/s/https:/http:/; /--peer-.*-file/d' sample.yaml >kubernetes.yaml")
    domain = f"booking-peers.{NAMESPACE}.svc"
    steps = (STEPS[name] for name in ("create the certificate", "create the clients' certificates", "install the pods"))
    site.run("\n".join((f"names='DNS:*.{domain},DNS:{domain}'", *steps)))


def update(site: ServiceSite) -> None:
    before = site.ready()
    site.kubelet.before_stop = site.check_stop
    site.run(f"kubectl apply --filename kubernetes.yaml; APP=booking {FILES}/restart.sh")
    site.kubelet.before_stop = lambda name: None
    expect_equal("the pods that were not replaced", before.items() & site.ready().items(), set())


def first_pass_to_tls(site: ServiceSite) -> None:
    site.run("sed '/2380/s/https:/http:/' sample.yaml >kubernetes.yaml")
    update(site)


def second_pass_to_tls(site: ServiceSite) -> None:
    site.run("cp sample.yaml kubernetes.yaml")
    update(site)


def growing_to_five(site: ServiceSite) -> None:
    site.size = 5
    site.edit("replicas: 3", "replicas: 5")
    site.run("kubectl apply --filename kubernetes.yaml")


def the_first_pod_loses_its_volume(site: ServiceSite) -> None:
    site.lose_nodes_of("booking-0")
    site.wait_for_all()
    site.check_stop("booking-2")
    groups = json.loads(site.kubelet.running["booking-0"].execute("raftkit-ctl", "groups", "--json").stdout)
    expect_equal("the groups with too few voters when the pod is ready", [each for each in groups if len(each["voters"]) < 3], [])


def all_pods_restart_with_new_addresses(site: ServiceSite) -> None:
    before = site.ready()
    for name in site.members():
        Runtime.unplug(site.kubelet.running.pop(name))
    site.run("kubectl delete pods --all")
    site.wait("all pods are new", lambda: not before.items() & site.ready().items())


def try_service(directory: pathlib.Path) -> None:
    site = ServiceSite(directory)
    load = Load(site)
    load.start()
    for step in (installation_without_tls, first_pass_to_tls, second_pass_to_tls, growing_to_five, the_first_pod_loses_its_volume,
                 all_pods_restart_with_new_addresses):
        began = time.monotonic()
        step(site)
        site.settle()
        site.wait("the load goes on", lambda goal=len(load.sold) + 20: len(load.sold) > goal)
        expect_equal("the errors of the calls", load.errors, [])
        print(f"{title(step)}: ok ({time.monotonic() - began:.0f} s, {len(load.sold)} seats)", flush=True)
    load.ended.set()
    load.join()
    expect_equal("who has the sold seats", ask(site.kubelet.serving()[0], *(f"look {seat}" for seat in load.sold)), ["ann"] * len(load.sold))


if __name__ == "__main__":
    sys.exit(run_test(__file__, try_service, "booking", "booking-client"))

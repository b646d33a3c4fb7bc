#!/usr/bin/env python3
"""Runs the sharded word count from the StatefulSet of examples/deployment, under Kubernetes' controllers and a checked load.

Exit status: 0 all holds, 1 not, 77 something that this needs is missing here.
"""
import collections
import itertools
import json
import pathlib
import select
import sys
import threading
import time

from controllers import FILES, Site, run_test  # It puts the folders of the other modules on the path.

from harness import pages
from harness.api_client import expect_equal
from harness.cases import Failed, expect, title
from pods import NAMESPACE
from runtime import Container, Runtime

WORDS = [f"word{number}" for number in range(40)]
ANSWER_SECONDS = 60
STEPS = pages.blocks("docs/operating/deployment.md") | pages.blocks("docs/operating/tls.md")


def ask(container: Container, line: str) -> str:
    """Returns nothing if the container has ended."""
    try:
        container.process.stdin.write(line.encode() + b"\n")
    except OSError:
        return ""
    if not select.select([container.process.stdout], [], [], ANSWER_SECONDS)[0]:
        raise Failed(f"{container.identifier} does not answer '{line}'")
    return container.process.stdout.readline().decode().strip()


class Load(threading.Thread):
    """Counts words at the ready pods in turn. Each answer must lie between the acknowledged calls and all calls."""

    def __init__(self, site: "ServiceSite") -> None:
        super().__init__(daemon=True)
        self.site = site
        self.least, self.most = collections.Counter(), collections.Counter()
        self.errors: list[str] = []
        self.violation: Exception | None = None
        self.ended = threading.Event()

    def run(self) -> None:
        try:
            for turn in itertools.takewhile(lambda _: not self.ended.wait(0.02), itertools.count()):
                if pods := self.site.kubelet.serving():
                    self.count(pods[turn % len(pods)], WORDS[turn % len(WORDS)])
        except Failed as violation:
            self.violation = violation

    def count(self, container: Container, word: str) -> None:
        self.most[word] += 1
        answer = ask(container, word)
        if not answer.isdigit():
            self.errors += [answer] * bool(answer and "stop" not in answer)
        elif self.least[word] < int(answer) <= self.most[word]:
            self.least[word] = self.most[word] = int(answer)
        else:
            raise Failed(f"{word} counts {answer}, and not from {self.least[word] + 1} to {self.most[word]}")


class ServiceSite(Site):
    FILES = pages.ROOT / "examples/deployment"
    NAME = "word-count"

    def _check_quorum(self, stopped: str) -> None:
        """The load notices a lost quorum."""

    def check_stop(self, name: str) -> None:
        other = next(each for key, each in self.kubelet.running.items() if key != name)
        done = other.execute("raftkit-ctl", "may-stop", name)
        expect_equal(f"the status of may-stop {name}, which prints '{done.stdout}{done.stderr}'", done.returncode, 0)

    def settle(self) -> None:
        self.wait_for_all()
        self.wait("the cluster is healthy", lambda: f"All is well with {self.size} hosts" in self.kubelet.running[
            "word-count-1"].execute("raftkit-ctl", "wait", "--timeout=1").stdout)


def installation_without_tls(site: ServiceSite) -> None:
    site.run("cp kubernetes.yaml sample.yaml; sed 's/https:/http:/; /--peer-.*-file/d' sample.yaml >kubernetes.yaml")
    domain = f"word-count-peers.{NAMESPACE}.svc"
    site.run(f"names='DNS:*.{domain},DNS:{domain}'\n" + STEPS["create the certificate"] + "\n" + STEPS["install the pods"])


def update(site: ServiceSite) -> None:
    before = site.ready()
    site.kubelet.before_stop = site.check_stop
    site.run(f"kubectl apply --filename kubernetes.yaml; APP=word-count {FILES}/restart.sh")
    site.kubelet.before_stop = lambda name: None
    expect_equal("the pods that were not replaced", before.items() & site.ready().items(), set())


def first_pass_to_tls(site: ServiceSite) -> None:
    site.run("sed 's/https:/http:/' sample.yaml >kubernetes.yaml")
    update(site)


def second_pass_to_tls(site: ServiceSite) -> None:
    site.run("cp sample.yaml kubernetes.yaml")
    update(site)


def growing_to_five(site: ServiceSite) -> None:
    site.size = 5
    site.edit("replicas: 3", "replicas: 5")
    site.run("kubectl apply --filename kubernetes.yaml")


def the_first_pod_loses_its_volume(site: ServiceSite) -> None:
    site.lose_nodes_of("word-count-0")
    site.wait_for_all()
    site.check_stop("word-count-2")
    groups = json.loads(site.kubelet.running["word-count-0"].execute("raftkit-ctl", "groups", "--json").stdout)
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
        began, counted = time.monotonic(), load.least.total()
        step(site)
        site.settle()
        site.wait("the load goes on", lambda counted=counted: load.violation or load.least.total() > counted + len(WORDS))
        if load.violation:
            raise load.violation
        expect_equal("the errors of the calls", load.errors, [])
        print(f"{title(step)}: ok ({time.monotonic() - began:.0f} s, {load.least.total() - counted} words)", flush=True)
    load.ended.set()
    load.join()
    for word, name in zip(WORDS, itertools.cycle(site.members())):
        count = ask(site.kubelet.running[name], f"?{word}")
        expect(" ".join(f"[{each}]" for each in range(load.least[word], load.most[word] + 1)), f"[{count}]")


if __name__ == "__main__":
    sys.exit(run_test(__file__, try_service, "sharded-word-count"))

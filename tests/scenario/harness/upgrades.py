"""A kvstore cluster that changes between an older and a newer program, and the command line of the tests that use it."""
import argparse
import os
import shutil
import subprocess
from collections.abc import Callable

from harness.cases import NOT_INSTALLED, Failed
from harness.http_calls import fetch
from harness.large_values import ValueWatcher
from harness.members import NAMES, Cluster, etcdctl, wait_until
from harness.mixed_cluster import MixedCluster
from harness.releases import PREVIOUS_RELEASE, released_program

MEMBERS = range(len(NAMES))
NEWEST_LEVEL = 5


class ClusterOfAnyRelease(Cluster):
    def is_healthy(self, endpoints: str) -> bool:
        """The health check of etcdctl 3.5 also lists the alarms, which 0.1.0 does not have."""
        return all(etcdctl(["get", "health"], endpoint).returncode == 0 for endpoint in endpoints.split(","))


class Upgrade(MixedCluster):
    """All members begin with the older program."""

    def __init__(self, cluster: Cluster, older: str, newer: str) -> None:
        super().__init__(cluster, [older] * len(NAMES))
        self.older = older
        self.newer = newer
        self.watcher: ValueWatcher | None = None

    def start_all(self) -> None:
        for member in MEMBERS:
            self.start(member)
        self.cluster.wait_until_healthy()

    def compact(self, member: int, revision: int) -> None:
        if self.watcher is not None:
            wait_until(f"the watcher has seen revision {revision}", lambda: self.watcher.revision >= revision)
        self.ask(member, "compaction", str(revision))
        self.large.compacted(revision)
        self.large.change(member)
        self.compare("compacted", revision)

    def rewrite_large_values(self) -> None:
        """Leaves large values in the history on both sides of a compaction."""
        self.large.change(0)
        middle = self.large.change(1)
        self.large.change(2)
        self.compact(0, middle)

    def wait_for_level(self, level: int) -> None:
        for member in MEMBERS:
            page = f"{self.cluster.client_url(member)}/metrics"
            wait_until(f"{NAMES[member]} is at feature level {level}", lambda: f"\nkvstore_feature_level {level}\n" in fetch(page)[1])


def main(description: str, kind: type[Upgrade], run: Callable[..., None]) -> int:
    parser = argparse.ArgumentParser(description=description.splitlines()[0])
    parser.add_argument("--kvstore", required=True, help="the newer program")
    parser.add_argument("--older", default=PREVIOUS_RELEASE, help="a program, or a commit to build it from (default: %(default)s)")
    parser.add_argument("--directory", default="upgrade.data", help="for data and logs; removed first, and after success")
    parser.add_argument("--port", type=int, default=24300, help="the first of eight on 127.0.0.1")
    options = parser.parse_args()
    if shutil.which("etcdctl") is None:
        print("SKIPPED: etcdctl is not installed (Debian package etcd-client)")
        return NOT_INSTALLED

    newer = os.path.abspath(options.kvstore)
    older = released_program(options.older)
    cluster = ClusterOfAnyRelease(newer, os.path.abspath(options.directory), options.port)
    try:
        run(kind(cluster, older, newer))
    except (Failed, RuntimeError, subprocess.SubprocessError) as failure:
        print(f"FAILED: {failure}")
        cluster.show_logs()
        return 1
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)
    return 0

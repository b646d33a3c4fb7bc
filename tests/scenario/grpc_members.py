#!/usr/bin/env python3
"""Runs three members of examples/grpc, whose program must be in kvstore's directory.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl is not installed.
"""
import os
import shutil
import sys

from harness.cases import run
from harness.members import Cluster, wait_until
from harness.steps import refused


def members_replicate_and_refuse_a_wiped_one(cluster: Cluster) -> None:
    options = cluster.options
    cluster.options = lambda member: {flag: value for flag, value in options(member).items() if "client" not in flag}
    cluster.program = os.path.join(os.path.dirname(cluster.program), "grpc_member")
    for member in range(3):
        cluster.start_member(member)
    wait_until("all members have all names",
               lambda: all(f"{name} was here" in cluster.log(member) for name in cluster.names for member in range(3)))

    cluster.terminate(2)
    cluster.start_member(2)
    wait_until("the restarted member writes", lambda: cluster.log(0).count(f"{cluster.names[2]} was here") == 2)

    cluster.kill(2)
    shutil.rmtree(cluster.data(2))
    refused(cluster, 2, 1, "already been bootstrapped")


if __name__ == "__main__":
    sys.exit(run([members_replicate_and_refuse_a_wiped_one], __doc__, "grpc_members.data"))

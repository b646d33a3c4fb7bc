#!/usr/bin/env python3
"""Tries what the clients, the configuration files and the deployment tools of etcd 3.5 to 3.7 expect."""
import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import sys
import time

from harness.api_client import OK, OUT_OF_RANGE, UNIMPLEMENTED, Client, expect_equal, prefix
from harness.bad_days import EVERYTHING, PRIVATE_MOUNTS, Member, ctl, enter_mount_namespace, exit_status, start, with_members
from harness.calls import Caller
from harness.cases import Skipped, expect, run
from harness.members import Cluster, wait_until


def range_stream_adds_up_to_range(cluster: Cluster) -> None:
    program = os.path.join(os.path.dirname(cluster.program), "go-calls")
    if not os.path.exists(program):
        raise Skipped("go-calls is not built")
    member = start(cluster)
    for number in range(150):
        member.must("kv/put", key=b"k%02d" % (number % 100), value=bytes([number]) * 20 * number)
    member.must("kv/deleterange", **prefix(b"k3"))
    member.must("kv/compaction", revision=5)
    with contextlib.closing(Caller(program)) as caller:
        client = Client(caller, cluster.client(0))
        for keys, limit, revision, flag in itertools.product([EVERYTHING, prefix(b"k1"), prefix(b"none"), {"key": b"k42"}], [0, 1, 10, 11, 90],
                                                             [0, 120], ["serializable", "keys_only", "count_only"]):
            request = {**keys, "limit": limit, "revision": revision, flag: True}
            outcome = client.finish(client.start("RangeStream", **request), None)
            expect_equal(f"the status for {request}", outcome.ending.code, OK.code)
            pieces = [message["range_response"] for message in outcome.messages]
            expect_equal("the fields before the last piece", [set(piece) for piece in pieces[:-1]], [{"kvs"}] * (len(pieces) - 1))
            merged = {**pieces[-1], "kvs": [kv for piece in pieces for kv in piece.get("kvs", [])]}
            expect_equal(f"the stream equals the range for {request}", merged == {"kvs": [], **client.must("Range", **request)}, True)
        for code, more in [(UNIMPLEMENTED, {"sort_order": "DESCEND"}), (OK.code, {"sort_target": "MOD"}),
                           (UNIMPLEMENTED, {"min_mod_revision": 1}), (OUT_OF_RANGE, {"revision": 4}), (OUT_OF_RANGE, {"revision": 999})]:
            expect_equal(f"the status for {more}", client.verdict("RangeStream", **EVERYTHING, **more).code, code)


def status_metrics_and_output(cluster: Cluster) -> None:
    member = start(cluster, "--reported-version=3.6.1", "--logger=zap")
    status = member.must("maintenance/status")
    expect_equal("the new fields", [status.get(name) for name in ("dbSizeQuota", "storageVersion", "downgradeInfo")],
                 [str(2 << 30), "3.6.0", {}])
    expect(member.page("/version")[1], '"storage":"3.6.0"')
    expect(ctl(cluster, 0, "alarm", "list", "-w", "fields"), "MemberID")
    expect(member.page("/metrics")[1], 'etcd_server_client_requests_total{client_api_version="3.')
    member.must("kv/range", key=b"key")
    member.must("maintenance/defragment")
    for series in ('etcd_server_request_duration_seconds_count{success="true",type="Range"}',
                   'etcd_server_range_duration_seconds_count{success="true"}', "etcd_disk_backend_defrag_duration_seconds_count"):
        expect_equal(series, member.metric(series), 1)
    expect(subprocess.run([cluster.program, "--version"], capture_output=True, text=True, check=True).stdout, "\netcd Version: 3.")
    member.wait_for_log("feature_level")
    expect(cluster.log(0), "established TCP streaming connection with remote peer")
    for line in cluster.log(0).split("\n")[:-1]:
        expect_equal(f"the keys of {line}", len(json.loads(line, object_pairs_hook=list)), len(json.loads(line)))


def empty_values_of_templates(cluster: Cluster) -> None:
    names = ("auto-compaction-mode", "auto-compaction-retention", "tls-min-version", "tls-max-version", "log-level", "cors", "feature-gates")
    start(cluster, *(f"--{name}=" for name in names), f"--log-outputs=stderr,{cluster.directory}/file.log").wait_for_log('"event":"ready"')


def keys_of_a_file(cluster: Cluster) -> None:
    file = pathlib.Path(cluster.directory, "etcd.yaml")
    usual = "".join(f"{name}: {value}\n" for name, value in cluster.options(0).items())
    for text in ("feature-gates: InitialCorruptCheck=True, CompactHashCheck=0", "feature-gates: [InitialCorruptCheck=true]",
                 "discovery-config: {token: '', client: {endpoints: []}}", "socket-options: {reuse-port: true}", "log-level: INFO"):
        file.write_text(usual + text, encoding="utf-8")
        start(cluster, f"--config-file={file}")
        cluster.stop()
    expect_equal("a key is unrecognized", "unrecognized" in cluster.log(0), False)
    for text in ("{token: production}", "{client: {endpoints: ['http://127.0.0.1:9']}}"):
        file.write_text(f"{usual}discovery-config: {text}", encoding="utf-8")
        cluster.start_member(0)
        expect_equal("the exit status", exit_status(cluster, 0), 1)
        expect(cluster.log(0).splitlines()[-1], "does not support discovery")


def default_data_directory_yields_to_the_flag(cluster: Cluster) -> None:
    default = pathlib.Path(cluster.directory, "default")
    cluster.command = lambda _: ["env", f"KVSTORE_DEFAULT_DATA_DIR={default}", cluster.program]
    for changed in ({}, {"data_dir": None}):
        cluster.start_member(0, **changed)
        Member(cluster).soon("kv/put", key=b"key")
        expect_equal("the default is used", default.exists(), bool(changed))
        cluster.stop()


def token_of_another_audience(cluster: Cluster) -> None:
    key = pathlib.Path(cluster.directory, "key")
    key.write_bytes(b"k" * 32)
    option = f"--auth-token=jwt,sign-method=HS256,priv-key={key},aud="
    root = start(cluster, option + "staging").enable_auth()
    cluster.stop()
    start(cluster, option + "production").login().must("kv/put", key=b"key")
    expect(root.post("kv/put", key=b"key")[1], "invalid auth token")


def compaction_outlasts_short_runs(cluster: Cluster, *flags: str) -> None:
    def run_briefly() -> bool:
        cluster.kill_all()
        member = start(cluster)
        for _ in range(15):
            member.must("kv/put", key=b"key")
            time.sleep(0.1)
        return "compacted" in member.post("kv/range", key=b"key", revision=2)[1]

    cluster.flags += ["--auto-compaction-retention=3s", *flags]
    wait_until("the history is compacted", run_briefly)


def compaction_by_revision_outlasts_short_runs(cluster: Cluster) -> None:
    compaction_outlasts_short_runs(cluster, "--auto-compaction-mode=revision", "--auto-compaction-retention=2")


def first_check_comes_before_its_interval(cluster: Cluster) -> None:
    member = start(cluster, "--corrupt-check-time=16s")
    member.must("kv/put", key=b"key")
    wait_until("the data is checked", lambda: member.metric("kvstore_comparisons_total") > 0, 14)


def private_hosts_file(cluster: Cluster) -> pathlib.Path:
    if PRIVATE_MOUNTS not in os.environ:
        raise Skipped("a private /etc/hosts needs root")
    hosts, order = (pathlib.Path(cluster.directory, name) for name in ("hosts", "nsswitch.conf"))
    hosts.touch()
    order.write_text("hosts: files\n", encoding="ascii")
    mounts = f'mount --bind {hosts} /etc/hosts && mount --bind {order} /etc/nsswitch.conf && exec "$@"'
    cluster.command = lambda _: ["unshare", "--mount", "sh", "-c", mounts, "sh", cluster.program]
    return hosts


def names_of_a_join_reach_dns_late(cluster: Cluster) -> None:
    hosts = private_hosts_file(cluster)
    first, second = (f"{cluster.names[number]}={cluster.peer(number)}" for number in (0, 1))
    cluster.start_member(0, initial_cluster=first)
    Member(cluster).soon("cluster/member/add", peerURLs=[cluster.peer(1).replace(cluster.host, "own.test")], isLearner=True)
    cluster.start_member(1, initial_cluster=f"{first.replace(cluster.host, 'other.test')},{second}", initial_cluster_state="existing")
    for name in ("other.test", "own.test"):
        wait_until(f"it waits for {name}", lambda: any("name_unresolved" in line and name in line for line in cluster.log(1).splitlines()))
        with open(hosts, "a", encoding="ascii") as file:
            file.write(f"{cluster.host} {name}\n")
    Member(cluster, 1).soon("kv/put", key=b"key")


def own_name_reaches_dns_late(cluster: Cluster) -> None:
    hosts = private_hosts_file(cluster)
    cluster.start_member(0, initial_cluster=f"{cluster.names[0]}=http://late.test:{cluster.port + 1}")
    Member(cluster).wait_for_log("name_unresolved")
    hosts.write_text(f"{cluster.host} late.test\n", encoding="ascii")
    Member(cluster).soon("kv/put", key=b"key")


CASES = [
    *with_members(1)(range_stream_adds_up_to_range, empty_values_of_templates, keys_of_a_file, own_name_reaches_dns_late),
    *with_members(1)(default_data_directory_yields_to_the_flag, token_of_another_audience, compaction_outlasts_short_runs,
                     compaction_by_revision_outlasts_short_runs, first_check_comes_before_its_interval),
    names_of_a_join_reach_dns_late, status_metrics_and_output,
]

if __name__ == "__main__":
    enter_mount_namespace()
    sys.exit(run(CASES, __doc__, "current_etcd.data"))

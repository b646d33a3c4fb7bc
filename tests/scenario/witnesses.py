#!/usr/bin/env python3
"""What a kvstore witness serves and refuses, and how the data members treat it. The third member is the witness.

Exit status: 0 all cases pass, 1 one fails, 77 etcdctl is not installed.
"""
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys

from harness.bad_days import Member
from harness.cases import Failed, expect, run
from harness.certificates import CertificateAuthority
from harness.http_calls import fetch
from harness.members import STEP_SECONDS, STOP_SECONDS, environment, etcdctl, wait_until
from harness.steps import REMOVED, ended, must, refusal, refused, start_alone, status

WITNESS = 2
IS_WITNESS = "this member is a witness, which stores no data and serves no clients"
ONE_SITE = "kvstore: the leader relies on a witness, so new writes may be stored in one site only"
TIMING = ["--heartbeat-interval=50", "--election-timeout=500"]


def same(found, wanted):
    if found != wanted:
        raise Failed(f"found {found!r}, not {wanted!r}")


def await_same(what, find, wanted):
    """A busy machine can cause an election, which changes many answers for a moment."""
    wait_until(f"{what} is {wanted!r}", lambda: find() == wanted)


def await_refusal(arguments, endpoints, text):
    """Repeats the command while it is refused for another reason, such as an election. It must never succeed."""
    wait_until(f"{arguments} is refused with '{text}'", lambda: text in refusal(arguments, endpoints))


def remove_member(cluster, member):
    """The removal is refused if a member is too slow to answer the health check."""
    def is_removed():
        done = etcdctl(["member", "remove", member], cluster.client(0))
        if done.returncode != 0:
            expect(done.stderr.decode(), "unhealthy cluster")
        return done.returncode == 0
    wait_until(f"member {member} is removed", is_removed)


def metric(cluster, member, name):
    found = re.search(rf"^{name} (\S+)$", fetch(f"{cluster.client_url(member)}/metrics")[1], re.MULTILINE)
    return found and float(found[1])


def listed(cluster, *flags):
    """The member list, by peer URL."""
    members = json.loads(must([*flags, "member", "list", "-w", "json"], cluster.client(0)))["members"]
    return {member["peerURLs"][0]: member for member in members}


def id_of(cluster, member):
    return f"{listed(cluster)[cluster.peer(member)]['ID']:x}"


def is_accepted(cluster, *flags):
    """Whether the third member is listed as a started voter without client URLs."""
    member = listed(cluster, *flags)[cluster.peer(WITNESS)]
    return member.get("name") == "gamma" and not member.get("isLearner") and not member.get("clientURLs")


def await_ready_witness(cluster):
    wait_until("the witness is ready", lambda: fetch(f"{cluster.client_url(WITNESS)}/readyz")[0] == 200)


def found(cluster):
    """Starts two data members and a witness as founders."""
    cluster.flags += [*TIMING, "--initial-witnesses=gamma"]
    cluster.start_member(0)
    cluster.start_member(1)
    cluster.start_member(WITNESS, witness="true")
    cluster.wait_until_healthy(0)
    cluster.wait_until_healthy(1)
    await_ready_witness(cluster)


def start_without_witness(cluster, member):
    cluster.start_member(member, initial_cluster=f"alpha={cluster.peer(0)},beta={cluster.peer(1)}")


def add_witness(cluster, *flags):
    must([*flags, "member", "add", "gamma", "--learner", f"--peer-urls={cluster.peer(WITNESS)}"], cluster.client(0))
    cluster.start_member(WITNESS, witness="true", initial_cluster_state="existing")


def a_witness_serves_monitoring_and_refuses_clients(cluster):
    found(cluster)
    url, endpoint = cluster.client_url(WITNESS), cluster.client(WITNESS)
    expect(cluster.log(WITNESS), "--advertise-client-urls is ignored")
    wait_until("the witness is listed", lambda: is_accepted(cluster))
    same(len(json.loads(must(["endpoint", "status", "--cluster", "-w", "json"], cluster.client(0)))), 2)
    for path in ("/health", "/livez", "/readyz", "/readyz/witness", "/version"):
        await_same(f"the status of {path}", lambda path=path: fetch(url + path)[0], 200)
    same([metric(cluster, member, "kvstore_is_witness") for member in range(3)], [0, 0, 1])
    await_same("etcd_server_has_leader", lambda: metric(cluster, WITNESS, "etcd_server_has_leader"), 1)
    same(os.path.exists(f"{cluster.data(WITNESS)}/member/state"), False)

    expect(refusal(["put", "key", "value"], endpoint), "Unavailable", IS_WITNESS)
    for path in ("kv/range", "watch", "lease/grant", "cluster/member/list", "maintenance/status", "maintenance/snapshot",
                 "auth/authenticate", "lock/lock", "election/observe"):
        code, text = fetch(f"{url}/v3/{path}", b"{}")
        same((path, code), (path, 503))
        expect(text, IS_WITNESS)
    wait_until("a write succeeds", lambda: etcdctl(["put", "key", "value"], cluster.client(0)).returncode == 0)
    for _ in range(5):
        same(must(["get", "key", "--print-value-only"], f"{endpoint},{cluster.client(0)}"), "value\n")

    # The witness's applied index must follow, or KvstoreApplyBacklog would fire.
    committed = status(cluster.client(0))["raftIndex"]
    wait_until("the witness applies", lambda: metric(cluster, WITNESS, "etcd_server_proposals_applied_total") >= committed)
    for member in (0, 1):
        cluster.processes[member].send_signal(signal.SIGSTOP)
        os.waitpid(cluster.processes[member].pid, os.WUNTRACED)
    same(fetch(f"{url}/health")[0], 503)  # The witness still knows a leader, but gets no answer.
    cluster.kill(0)
    cluster.kill(1)
    wait_until("/health fails", lambda: fetch(f"{url}/health") == (503, '{"health":"false","reason":"RAFT NO LEADER"}'))
    same([fetch(url + path)[0] for path in ("/readyz", "/livez", "/health?serializable=true")], [503, 200, 200])


def the_leader_shows_when_writes_are_in_one_site(cluster):
    found(cluster)
    cluster.kill(1)
    endpoint = cluster.client(0)
    wait_until("a write succeeds", lambda: etcdctl(["put", "key", "value"], endpoint).returncode == 0)
    wait_until("the status shows it", lambda: status(endpoint).get("errors") == [ONE_SITE])
    wait_until("the metric shows it", lambda: metric(cluster, 0, "kvstore_relies_on_witness") == 1)
    cluster.wait_until_healthy(0)
    for path in ("/health", "/livez", "/readyz"):
        wait_until(f"{path} succeeds", lambda path=path: fetch(cluster.client_url(0) + path)[0] == 200)
    await_refusal(["member", "remove", id_of(cluster, 0)], endpoint, "the only data member that answers")
    await_refusal(["member", "remove", id_of(cluster, WITNESS)], endpoint, "unhealthy cluster")

    cluster.start_member(1)
    wait_until("the status is clear", lambda: not status(endpoint).get("errors"))
    wait_until("the metric is clear", lambda: metric(cluster, 0, "kvstore_relies_on_witness") == 0)


def data_members_do_not_take_a_witness_for_a_copy(cluster):
    cluster.flags += ["--corrupt-check-time=100ms"]
    found(cluster)
    witness = id_of(cluster, WITNESS)
    data_members = f"{cluster.client(0)},{cluster.client(1)}"
    await_refusal(["move-leader", witness], data_members, "is a witness, which cannot lead")
    await_refusal(["member", "promote", witness], data_members, "can only promote a learner")
    same(must(["alarm", "list"], data_members), "")
    same(re.findall("could not compare the data of gamma", cluster.log(0) + cluster.log(1)), [])

    remove_member(cluster, id_of(cluster, 1))
    cluster.wait_until_healthy(0)
    await_refusal(["member", "remove", id_of(cluster, 0)], cluster.client(0), "the witnesses would be a majority")
    remove_member(cluster, witness)
    ended(cluster, WITNESS, cluster.processes[WITNESS], REMOVED, 0, "member_removed")


def a_late_witness_does_not_hold_back_the_feature_level(cluster):
    cluster.flags += [*TIMING, "--initial-witnesses=gamma"]
    cluster.start_member(0)
    cluster.start_member(1)
    wait_until("the level rises", lambda: (metric(cluster, 0, "kvstore_feature_level") or 0) >= 5)


def a_witness_notifies_systemd_and_keeps_its_role(cluster):
    found(cluster)
    cluster.terminate(WITNESS)
    refused(cluster, WITNESS, 1, "--witness")
    saved = subprocess.run([cluster.program, "snapshot", "save", f"{cluster.directory}/saved.db", f"--data-dir={cluster.data(WITNESS)}"],
                           capture_output=True, text=True, env=environment(), check=False)
    same(saved.returncode, 1)
    expect(saved.stderr, "belongs to a witness")

    metrics_url = f"http://127.0.0.1:{cluster.port + 6}"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        address = f"kvstore-witness-{os.getpid()}"
        manager.bind(f"\0{address}")
        manager.settimeout(STEP_SECONDS)
        cluster.command = lambda member: ["env", f"NOTIFY_SOCKET=@{address}", cluster.program]
        options = cluster.options(WITNESS)
        del options["advertise-client-urls"]
        cluster.options = lambda member: dict(options)
        before = len(cluster.log(WITNESS))
        process = cluster.start_member(WITNESS, witness="true", listen_metrics_urls=metrics_url)
        same(manager.recv(100), b"READY=1")
        expect(fetch(f"{metrics_url}/metrics")[1], "\nkvstore_is_witness 1")
        process.terminate()
        same(manager.recv(100), b"STOPPING=1")
    same(process.wait(STOP_SECONDS), -signal.SIGTERM)
    expect(cluster.log(WITNESS)[before:], "ready: this member is a witness", "shutdown complete")


def data_members_and_witnesses_answer_the_watchdog(cluster):
    found(cluster)
    for member in (0, WITNESS):
        cluster.terminate(member)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            address = f"kvstore-watchdog-{os.getpid()}-{member}"
            manager.bind(f"\0{address}")
            manager.settimeout(STEP_SECONDS)
            script = f'NOTIFY_SOCKET=@{address} WATCHDOG_USEC=100000 WATCHDOG_PID=$$ exec "$@"'
            cluster.command = lambda _, script=script: ["sh", "-c", script, "sh", cluster.program]
            process = cluster.start_member(member, witness="true" if member == WITNESS else None)
            while (state := manager.recv(100)).startswith(b"STATUS="):
                pass
            same([state, manager.recv(100), manager.recv(100)], [b"READY=1", b"WATCHDOG=1", b"WATCHDOG=1"])
            process.terminate()
            while (state := manager.recv(100)) == b"WATCHDOG=1":
                pass
            same(state, b"STOPPING=1")
            process.wait(STOP_SECONDS)
        del cluster.command
        if member != WITNESS:
            cluster.start_member(member)


def a_witness_refuses_a_directory_of_etcd(cluster):
    cluster.start_member(0, initial_cluster=f"alpha={cluster.peer(0)}")
    cluster.wait_until_healthy(0)
    snapshot = f"{cluster.directory}/saved.db"
    must(["snapshot", "save", snapshot], cluster.client(0))
    must(["snapshot", "restore", snapshot, f"--data-dir={cluster.data(WITNESS)}"], cluster.client(0))
    refused(cluster, WITNESS, 1, "a witness stores no data", witness="true", initial_witnesses="gamma")
    same(os.path.exists(f"{cluster.data(WITNESS)}/member/snap/db"), True)


def a_founder_without_initial_witnesses_starts_over(cluster):
    """The member that is refused has the right options, and keeps its directory."""
    cluster.flags += TIMING
    cluster.start_member(0)
    Member(cluster).wait_for_log("role=pre_candidate")
    refused(cluster, 1, 1, "the running members started with other --initial-witnesses", initial_witnesses="gamma")

    cluster.terminate(0)
    shutil.rmtree(cluster.data(0))
    found(cluster)


def a_witness_that_was_added_as_the_second_voter_is_replaced(cluster):
    cluster.flags += TIMING
    start_alone(cluster)
    first = Member(cluster)
    joining = {"initial_cluster": f"alpha={cluster.peer(0)},gamma={cluster.peer(WITNESS)}", "initial_cluster_state": "existing"}
    first.soon("cluster/member/add", peerURLs=[cluster.peer(WITNESS)])
    refused(cluster, WITNESS, 1, "it was added as the second voter", witness="true", **joining)

    process = cluster.start_member(WITNESS, **joining)
    cluster.wait_until_healthy(WITNESS)
    remove_member(cluster, id_of(cluster, WITNESS))
    ended(cluster, WITNESS, process, REMOVED, 0, "member_removed")
    shutil.rmtree(cluster.data(WITNESS))
    first.soon("cluster/member/add", peerURLs=[cluster.peer(WITNESS)], isLearner=True)
    cluster.start_member(WITNESS, witness="true", **joining)
    await_ready_witness(cluster)
    wait_until("the witness is accepted", lambda: is_accepted(cluster))
    first.soon("kv/put", key=b"key")


def a_witness_joins_a_cluster_with_tls_and_authentication(cluster):
    authority = CertificateAuthority(f"{cluster.directory}/ca")
    certificate, key = authority.issue("member")
    cluster.scheme = "https"
    cluster.flags += [*TIMING, "--bcrypt-cost=4"]
    for prefix in ("", "peer-"):
        cluster.flags += [f"--{prefix}cert-file={certificate}", f"--{prefix}key-file={key}", f"--{prefix}client-cert-auth",
                          f"--{prefix}trusted-ca-file={authority.path('ca.pem')}"]
    start_without_witness(cluster, 0)
    start_without_witness(cluster, 1)
    tls = [f"--cacert={authority.path('ca.pem')}", f"--cert={certificate}", f"--key={key}"]
    wait_until("the cluster serves", lambda: etcdctl([*tls, "endpoint", "health"], cluster.client(0)).returncode == 0)
    must([*tls, "user", "add", "root:secret"], cluster.client(0))
    must([*tls, "auth", "enable"], cluster.client(0))
    root = [*tls, "--user=root:secret"]
    add_witness(cluster, *root)
    wait_until("the witness is accepted", lambda: is_accepted(cluster, *root))

    health = f"{cluster.client_url(WITNESS)}/health"
    context = ssl.create_default_context(cafile=authority.path("ca.pem"))
    context.load_cert_chain(certificate, key)
    wait_until("the witness is healthy", lambda: fetch(health, tls=context)[0] == 200)
    expect(refusal([*tls, "put", "key", "value"], cluster.client(WITNESS)), IS_WITNESS)
    cluster.kill(1)
    wait_until("a write succeeds", lambda: etcdctl([*root, "put", "key", "value"], cluster.client(0)).returncode == 0)


CASES = [a_witness_serves_monitoring_and_refuses_clients, the_leader_shows_when_writes_are_in_one_site,
         data_members_do_not_take_a_witness_for_a_copy, a_witness_joins_a_cluster_with_tls_and_authentication,
         a_witness_notifies_systemd_and_keeps_its_role, a_late_witness_does_not_hold_back_the_feature_level,
         a_witness_refuses_a_directory_of_etcd, a_founder_without_initial_witnesses_starts_over,
         a_witness_that_was_added_as_the_second_voter_is_replaced, data_members_and_witnesses_answer_the_watchdog]


if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "witnesses.data"))

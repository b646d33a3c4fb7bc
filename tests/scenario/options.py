#!/usr/bin/env python3
"""What the options of a server do, seen from outside: each case sets some, and looks for the effect.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed.
"""
import http.client
import json
import os
import shutil
import signal
import sys
import urllib.request

from harness.cases import Failed, expect, run
from harness.members import etcdctl, wait_until
from harness.steps import must, refusal, refused, start_alone


def get(place, path="/version", **headers):
    """Status and headers of GET, with any Host."""
    connection = http.client.HTTPConnection(place, timeout=10)
    connection.putrequest("GET", path, skip_host=True)
    for name, value in {"Host": place, **headers}.items():
        connection.putheader(name, value)
    connection.endheaders()
    answer = connection.getresponse()
    answer.read()
    return answer.status, answer.headers


def expect_equal(what, found, wanted):
    if found != wanted:
        raise Failed(f"{what}: {found!r}, not {wanted!r}")


def stopped(cluster):
    """The log of a server that has ended in order."""
    cluster.stop()
    return cluster.log(0)


def log_in_a_directory_of_its_own(cluster):
    place = f"{cluster.directory}/fast"
    start_alone(cluster, wal_dir=place)
    must(["put", "k", "v"], cluster.client(0))
    cluster.stop()
    if not os.listdir(f"{place}/wal") or os.path.exists(f"{cluster.data(0)}/member/wal"):
        raise Failed(f"the log is not in {place}")
    start_alone(cluster, wal_dir=place)
    expect(must(["get", "k"], cluster.client(0)), "v")


def a_log_that_is_moved(cluster):
    """As operations.md says: with a copy of the identity beside it."""
    place = f"{cluster.directory}/fast"
    start_alone(cluster)
    must(["put", "k", "v"], cluster.client(0))
    cluster.stop()
    os.mkdir(place)
    shutil.move(f"{cluster.data(0)}/member/wal", place)
    shutil.copy(f"{cluster.data(0)}/member/identity", place)
    start_alone(cluster, wal_dir=place)
    expect(must(["get", "k"], cluster.client(0)), "v")


def nothing_is_made_durable(cluster):
    start_alone(cluster, unsafe_no_fsync="true")
    must(["put", "k", "v"], cluster.client(0))
    expect(stopped(cluster), "unsafe_no_fsync", "file_syncs=0 ")


def a_cluster_of_one_does_not_wait(cluster):
    """The longest election timeout there is would keep it for a minute."""
    start_alone(cluster, election_timeout=50000)


def clients_of_http_apart(cluster):
    place = f"127.0.0.1:{cluster.port + 2}"
    start_alone(cluster, listen_client_http_urls=f"http://{place}")
    expect_equal("the status of a page for clients of HTTP", get(place)[0], 200)
    expect_equal("its status where gRPC is", get(cluster.client(0))[0], 404)
    must(["put", "k", "v"], cluster.client(0))
    refusal(["put", "k", "v", "--dial-timeout=1s", "--command-timeout=1s"], place)


def hosts_that_are_not_known(cluster):
    place = cluster.client(0)
    start_alone(cluster, host_whitelist="127.0.0.1,db.example")
    expect_equal("by its address", get(place)[0], 200)
    expect_equal("by a name that it has", get(place, Host="db.example:2379")[0], 200)
    expect_equal("by another name", get(place, Host="evil.example")[0], 421)


def pages_of_other_sites(cluster):
    place = cluster.client(0)
    start_alone(cluster, cors="https://ui.example:443")
    header = "Access-Control-Allow-Origin"
    expect_equal("for a site that may", get(place, Origin="https://ui.example")[1][header], "https://ui.example")
    expect_equal("for one that may not", get(place, Origin="https://evil.example")[0], 403)


def two_learners(cluster):
    start_alone(cluster, max_learners=2)
    for number in (4, 5):
        must(["member", "add", f"n{number}", "--learner", f"--peer-urls=http://127.0.0.1:{cluster.port + number}"],
             cluster.client(0))
    expect(refusal(["member", "add", "n6", "--learner", f"--peer-urls=http://127.0.0.1:{cluster.port + 6}"],
                   cluster.client(0)), "too many learner members in cluster")


def progress_of_quiet_watches(cluster):
    start_alone(cluster, watch_progress_notify_interval="1s")
    request = json.dumps({"create_request": {"key": "YQ==", "progress_notify": True}}).encode()
    with urllib.request.urlopen(f"http://{cluster.client(0)}/v3/watch", request, timeout=10) as answer:
        expect(answer.readline().decode(), '"created":true')
        progress = json.loads(answer.readline())["result"]
    expect_equal("what a watcher is told while nothing happens", (progress["header"]["revision"], "events" in progress),
                 ("1", False))


def what_is_slow_is_logged(cluster):
    start_alone(cluster, warning_apply_duration="1ns", warning_unary_request_duration="1ns")
    must(["put", "k", "v"], cluster.client(0))
    wait_until("slowness is logged", lambda: "slow_apply" in cluster.log(0) and "slow_request" in cluster.log(0))
    expect(cluster.log(0), "/etcdserverpb.")


def log_in_json(cluster):
    path = f"{cluster.directory}/json.log"
    start_alone(cluster, log_format="json", log_outputs=path)
    with open(path, encoding="utf-8") as log:
        events = [json.loads(line)["event"] for line in log]
    expect(" ".join(events), "ready")


def log_by_its_older_names(cluster):
    start_alone(cluster, log_format="console", log_output=f"{cluster.directory}/text.log", debug="true")
    with open(f"{cluster.directory}/text.log", encoding="utf-8") as log:
        expect(log.read(), " W | option_deprecated", "--log-output", "--debug", " D | ")


def give_gamma_another_store(cluster, *flags):
    """Gamma is given the store of a cluster in which another value was put."""
    other = f"{cluster.directory}/other"
    start_alone(cluster, data_dir=other)
    must(["put", "k", "wrong"], cluster.client(0))
    cluster.stop()
    cluster.flags = list(flags)
    cluster.start()
    must(["put", "k", "right"], cluster.client(2))
    cluster.kill(2)
    shutil.rmtree(f"{cluster.data(2)}/member/state")
    os.rename(f"{other}/member/state", f"{cluster.data(2)}/member/state")
    cluster.wait_until_healthy(0)


def members_compare_what_they_hold(cluster):
    give_gamma_another_store(cluster, "--experimental-corrupt-check-time=500ms")
    cluster.start_member(2)
    wait_until("the leader names gamma", lambda: any("members_differ: gamma" in cluster.log(i) for i in range(3)))
    wait_until("gamma is out of service", lambda: "quarantined" in cluster.log(2))
    expect(etcdctl(["--command-timeout=2s", "get", "k"], cluster.client(2)).stderr.decode(), "REFUSED_STREAM")
    for _ in range(10):
        must(["put", "k", "still right"], cluster.all_clients())
    expect(etcdctl(["endpoint", "status"], cluster.client(2)).stdout.decode(), "CORRUPT")

    cluster.processes[2].send_signal(signal.SIGUSR2)
    wait_until("gamma serves again", lambda: b"still right" in etcdctl(["get", "k"], cluster.client(2)).stdout)


def members_compare_their_roles(cluster):
    other = f"{cluster.directory}/other"
    start_alone(cluster, data_dir=other)
    must(["role", "add", "wrong"], cluster.client(0))
    cluster.stop()
    cluster.flags = ["--experimental-corrupt-check-time=500ms"]
    cluster.start()
    cluster.kill(2)
    shutil.rmtree(f"{cluster.data(2)}/member/state")
    os.rename(f"{other}/member/state", f"{cluster.data(2)}/member/state")
    cluster.start_member(2)
    wait_until("the leader names gamma", lambda: any("members_differ: gamma" in cluster.log(i) for i in range(3)))


def initial_check_refuses_other_data(cluster):
    give_gamma_another_store(cluster)
    refused(cluster, 2, 1, "this member's data may be corrupt", experimental_initial_corrupt_check="true")


def options_without_effect(cluster):
    start_alone(cluster, backend_batch_limit=5, feature_gates="LeaseCheckpoint=true", snapshot="any", enable_v2="false")
    expect(cluster.log(0), "--backend-batch-limit=5 has no effect: ", "LeaseCheckpoint=true has no effect",
           "--snapshot has no effect")
    if "enable-v2=false has no effect" in cluster.log(0):
        raise Failed("it warns of an option that has its default")


CASES = [log_in_a_directory_of_its_own, a_log_that_is_moved, nothing_is_made_durable, a_cluster_of_one_does_not_wait, clients_of_http_apart,
         hosts_that_are_not_known, pages_of_other_sites, two_learners, progress_of_quiet_watches, what_is_slow_is_logged,
         log_in_json, log_by_its_older_names, members_compare_what_they_hold, members_compare_their_roles,
         initial_check_refuses_other_data, options_without_effect]

if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "options.data"))

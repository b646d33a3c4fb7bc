#!/usr/bin/env python3
"""Members come and go, told by etcdctl as an operator would tell it.

Exit status: 0 all cases hold, 1 not, 77 etcdctl is not installed.
"""
import json
import os
import shutil
import sys
import threading
import time

from harness.cases import Failed, expect, run
from harness.http_calls import text_of
from harness.members import NAMES, etcdctl, wait_until
from harness.steps import REMOVED, ended, must, refusal, refused, start_alone


def members(cluster, asked=0):
    """What the members know of each other, by name; of those that never started by peer URL."""
    known = json.loads(must(["member", "list", "-w", "json"], cluster.client(asked)))["members"]
    return {each.get("name") or each["peerURLs"][0]: each for each in known}


def add(cluster, name, asked=0, *options):
    """Adds a member and starts it with what etcdctl says; returns its number."""
    member = len(cluster.names)
    cluster.names.append(name)
    cluster.processes.append(None)
    said = must(["member", "add", name, f"--peer-urls={cluster.peer(member)}", *options], cluster.client(asked))
    variables = dict(line.split("=", 1) for line in said.splitlines() if line.startswith("ETCD_"))
    cluster.start_member(member, initial_cluster=variables["ETCD_INITIAL_CLUSTER"].strip('"'),
                         initial_cluster_state=variables["ETCD_INITIAL_CLUSTER_STATE"].strip('"'))
    cluster.wait_until_healthy(member)
    return member


def remove(cluster, member, asked):
    """The member ends by itself, and says why."""
    before = len(cluster.log(member))
    must(["member", "remove", f"{members(cluster, asked)[cluster.names[member]]['ID']:x}"], cluster.client(asked))
    ended(cluster, member, cluster.processes[member], REMOVED, before, "member_removed", "was removed from the cluster")


def keys(cluster, member):
    """Those that the member itself holds."""
    return set(must(["get", "", "--prefix", "--keys-only", "--consistency=s"], cluster.client(member)).split())


def put(cluster, member, name):
    must(["put", name, "x"], cluster.client(member))


def expect_keys(cluster, member, wanted):
    wait_until(f"{cluster.names[member]} holds all keys", lambda: keys(cluster, member) >= wanted)


class Writer:
    """Puts keys while the context lasts, through whichever member takes them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.acknowledged = set()
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self._run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()

    def _run(self):
        number = 0
        while not self.is_over.is_set():
            running = [member for member, process in enumerate(self.cluster.processes) if process is not None]
            key = f"written/{number}"
            if etcdctl(["put", key, "x"], self.cluster.client(running[number % len(running)])).returncode == 0:
                self.acknowledged.add(key)
            number += 1


def member_lost_with_its_disk(cluster):
    cluster.start()
    put(cluster, 0, "before")
    cluster.kill(2)
    shutil.rmtree(cluster.data(2))
    put(cluster, 0, "meanwhile")
    refused(cluster, 2, 1, "has already been bootstrapped", "remove the member from the cluster and add it again")
    expect(refusal(["member", "add", "delta", "--peer-urls=http://127.0.0.1:1"], cluster.client(0)), "unhealthy cluster")
    must(["member", "remove", f"{members(cluster)[cluster.names[2]]['ID']:x}"], cluster.client(0))

    fresh = add(cluster, "delta")
    put(cluster, fresh, "after")
    expect_keys(cluster, fresh, {"before", "meanwhile", "after"})
    if set(members(cluster, fresh)) != {"alpha", "beta", "delta"}:
        raise Failed(f"the members are {members(cluster, fresh)}")

    cluster.kill(fresh)
    put(cluster, 0, "later")
    cluster.start_member(fresh, initial_cluster_state="existing")
    cluster.wait_until_healthy(fresh)
    expect_keys(cluster, fresh, {"before", "later"})


def all_are_replaced_under_load(cluster):
    cluster.start()
    with Writer(cluster) as writer:
        for old, name in enumerate(("delta", "epsilon", "zeta")):
            fresh = add(cluster, name, old)
            remove(cluster, old, fresh)
    for member in range(len(NAMES), len(cluster.names)):
        expect_keys(cluster, member, writer.acknowledged)
    if len(writer.acknowledged) < 10:
        raise Failed(f"only {len(writer.acknowledged)} writes were acknowledged")


def from_one_to_five_and_back(cluster):
    start_alone(cluster)
    put(cluster, 0, "alone")
    for name in ("one", "two", "three", "four"):
        put(cluster, add(cluster, name), name)
    remove(cluster, 0, 4)
    remove(cluster, 3, 4)
    for member in (4, 5, 6):
        expect_keys(cluster, member, {"alone", "one", "two", "three", "four"})
    if len(members(cluster, 5)) != 3:
        raise Failed(f"the members are {members(cluster, 5)}")


def learner_that_is_promoted(cluster):
    cluster.start()
    learner = add(cluster, "learner", 0, "--learner")
    identity = f"{members(cluster)['learner']['ID']:x}"
    if not members(cluster)["learner"].get("isLearner"):
        raise Failed("it is no learner")
    expect(refusal(["member", "add", "second", "--learner", "--peer-urls=http://127.0.0.1:1"], cluster.client(0)),
           "too many learner members in cluster")
    expect(refusal(["member", "promote", f"{members(cluster)['alpha']['ID']:x}"], cluster.client(0)),
           "can only promote a learner member")
    wait_until("it is in sync", lambda: etcdctl(["member", "promote", identity], cluster.client(1)).returncode == 0)
    if members(cluster, learner)["learner"].get("isLearner"):
        raise Failed("it is still a learner")


def member_that_nobody_expects(cluster):
    """A newcomer that was not added, or finds none of the others, says what to do."""
    cluster.start()
    founders = cluster.options(0)["initial-cluster"]
    newcomer = {"name": "delta", "data_dir": f"{cluster.directory}/delta", "initial_cluster_state": "existing",
                "initial_advertise_peer_urls": f"http://127.0.0.1:{cluster.port + 7}",
                "listen_peer_urls": f"http://127.0.0.1:{cluster.port + 7}",
                "listen_client_urls": f"http://127.0.0.1:{cluster.port + 6}"}
    first = cluster.processes[0]
    refused(cluster, 0, 1, "etcdctl member add delta --peer-urls=", "alpha=", **newcomer,
            initial_cluster=f"{founders},delta=http://127.0.0.1:{cluster.port + 7}")
    refused(cluster, 0, 1, "no other member of --initial-cluster answers", **newcomer,
            initial_cluster=f"other=http://127.0.0.1:1,delta=http://127.0.0.1:{cluster.port + 7}")
    cluster.processes[0] = first


def metrics(cluster, member):
    return text_of(f"{cluster.client_url(member)}/metrics")


def removed_member_that_is_started_again(cluster):
    cluster.start()
    local, remote = (members(cluster)[name]["ID"] for name in ("alpha", "beta"))
    series = f'etcd_network_active_peers{{Local="{local:x}",Remote="{remote:x}"}}'
    wait_until("beta is an active peer", lambda: f"{series} 1" in metrics(cluster, 0))
    remove(cluster, 1, 0)
    wait_until("the series of beta are gone", lambda: series not in metrics(cluster, 0))
    refused(cluster, 1, REMOVED, "member_removed", "add it again", "the member has been permanently removed from the cluster")
    cluster.wait_until_healthy(0)


def majority_that_is_gone_for_good(cluster):
    """The last member goes on alone, and others are added to it. An old one that comes back changes nothing."""
    cluster.start()
    put(cluster, 0, "before")
    expect_keys(cluster, 2, {"before"})
    for member in range(3):
        cluster.kill(member)
    cluster.start_member(2, force_new_cluster="true")
    cluster.wait_until_healthy(2)
    expect(cluster.log(2), "new_cluster_forced", "remove --force-new-cluster")
    put(cluster, 2, "alone")
    cluster.kill(2)
    cluster.start_member(2)
    cluster.wait_until_healthy(2)
    for member in range(2):
        cluster.start_member(member)
        wait_until("the old one gets a verdict", lambda: "verdict_stored" in cluster.log(member))
    put(cluster, 2, "beside")
    for member in range(2):
        cluster.kill(member)
    expect_keys(cluster, add(cluster, "fresh", 2), {"before", "alone", "beside"})
    if set(members(cluster, 2)) != {"gamma", "fresh"}:
        raise Failed(f"the members are {members(cluster, 2)}")


def peer_urls(cluster, member):
    return members(cluster)[cluster.names[member]]["peerURLs"]


def restart(cluster, member, **changed):
    cluster.kill(member)
    cluster.start_member(member, **changed)


def await_line(cluster, event, before=0):
    """Until alpha has logged it more than `before` times."""
    wait_until(f"alpha logs {event}", lambda: cluster.log(0).count(event) > before)


def member_behind_a_relay_that_is_down(cluster):
    """The others do not go around it to the port on which the member listens."""
    relay = cluster.peer(3)
    founders = cluster.options(0)["initial-cluster"].replace(cluster.peer(2), relay)
    for member in range(2):
        cluster.start_member(member, initial_cluster=founders)
    cluster.start_member(2, initial_cluster=founders, initial_advertise_peer_urls=relay)
    await_line(cluster, "peer_not_reached")
    wait_until("the unreachable member names the direction",
               lambda: any("peer_does_not_connect" in cluster.log(member) for member in range(3)))
    await_line(cluster, "in the membership: etcdctl member update ")
    if cluster.peer(2) in cluster.log(0):
        raise Failed(f"alpha has tried {cluster.peer(2)}")


def update_that_stands(cluster):
    """Although the new URL does not answer yet and the member restarts with the old one. Changed options still move it."""
    cluster.start()
    old, new = cluster.peer(2), cluster.peer(3)
    must(["member", "update", f"{members(cluster)['gamma']['ID']:x}", f"--peer-urls={new}"], cluster.client(0))
    await_line(cluster, "peer_moved")
    await_line(cluster, "by itself, update the peer URLs: etcdctl member update ")
    restart(cluster, 2)
    await_line(cluster, "peer_moved", 1)
    time.sleep(1.5)  # a move is proposed within an election timeout of that line
    put(cluster, 2, "served")
    if peer_urls(cluster, 2) != [new]:
        raise Failed(f"the update has become {peer_urls(cluster, 2)}")

    restart(cluster, 2, listen_peer_urls=new, initial_advertise_peer_urls=new)
    cluster.wait_until_healthy(2)
    restart(cluster, 2)
    wait_until("gamma is recorded at its first address again", lambda: peer_urls(cluster, 2) == [old])


def update_that_stands_after_an_upgrade(cluster):
    """An earlier release kept no record of the option, which may be left over from before the update."""
    cluster.start()
    new = cluster.peer(3)
    must(["member", "update", f"{members(cluster)['gamma']['ID']:x}", f"--peer-urls={new}"], cluster.client(0))
    wait_until("gamma knows its new URL", lambda: members(cluster, 2)["gamma"]["peerURLs"] == [new])
    cluster.kill(2)
    os.remove(f"{cluster.data(2)}/member/advertised")
    cluster.start_member(2, listen_peer_urls=new)
    cluster.wait_until_healthy(2)

    moves = cluster.log(0).count("peer_moved")
    restart(cluster, 2)
    await_line(cluster, "peer_moved", moves)
    time.sleep(1.5)
    put(cluster, 2, "served")
    if peer_urls(cluster, 2) != [new]:
        raise Failed(f"the update has become {peer_urls(cluster, 2)}")


CASES = [member_behind_a_relay_that_is_down, update_that_stands, update_that_stands_after_an_upgrade,
         member_lost_with_its_disk, majority_that_is_gone_for_good, all_are_replaced_under_load, from_one_to_five_and_back, learner_that_is_promoted,
         member_that_nobody_expects, removed_member_that_is_started_again]


if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "reconfigurations.data"))

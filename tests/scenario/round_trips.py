#!/usr/bin/env python3
"""Moves generated histories between etcd and kvstore through snapshot files, and compares what clients can read.

It uses the etcd on the PATH, and restores with etcdutl if that is on the PATH too, or else with etcdctl.

Exit status: 0 all cases hold, 1 not, 77 etcd, etcdctl or go-calls is missing.
"""
import argparse
import base64
import functools
import os
import pathlib
import shutil
import sys

from harness import backups
from harness import histories
from harness.api_client import DENIED, NO_IDENTITY, OK, Client, expect_equal, prefix
from harness.backups import etcd_tool, restore_member, snapshot_command, succeeded
from harness.calls import Caller
from harness.cases import NOT_INSTALLED, Failed, Skipped, expect, run
from harness.histories import ALL_KEYS, COMPACTED, History, as_root, expect_same, observe, password_of, revision_of
from harness.members import Cluster, wait_until
from harness.pages import ROOT
from harness.steps import refused

ETCD = "etcd"
BUMP = 1_000_000
BUMP_OPTIONS = (f"--bump-revision={BUMP}", "--mark-compacted")


class Site:
    """The addresses and directories at which one cluster after the other runs."""

    def __init__(self, cluster: Cluster, caller: Caller, seed: int) -> None:
        self.cluster = cluster
        self.kvstore = cluster.program
        self.history = History(seed)
        self.seed = seed
        self._caller = caller
        cluster.flags = ["--bcrypt-cost=4", "--heartbeat-interval=50", "--election-timeout=500"]

    def anonymous(self, member: int = 0) -> Client:
        return Client(self._caller, self.cluster.client(member))

    def root(self, member: int = 0) -> Client:
        return as_root(self.anonymous(member))

    def start(self) -> None:
        """Starts the members that do not run, and waits for all. `etcdctl endpoint health` would need a login."""
        members = range(len(self.cluster.names))
        for member in members:
            if self.cluster.processes[member] is None:
                self.cluster.start_member(member)
        for member in members:
            self.wait_until_serving(member)

    def wait_until_serving(self, member: int) -> None:
        def serves() -> bool:
            if self.cluster.processes[member].poll() is not None:
                raise Failed(f"{self.cluster.names[member]} has exited")
            return self.anonymous(member).verdict("Range", key=b"any") in (OK, NO_IDENTITY)

        wait_until(f"{self.cluster.names[member]} serves", serves)

    def create(self, program: str, members: int = 1) -> None:
        backups.replace(self.cluster, program, members)
        self.start()

    def generate(self, program: str, with_auth: bool, is_large: bool = False) -> dict[str, object]:
        """Starts a cluster of one member with a generated history, and returns what clients can read there."""
        self.create(program)
        self.history.begin(self.root(), with_auth, is_large)
        return observe(self.root())

    def save(self, name: str, member: int = 0) -> str:
        has_auth = self.anonymous(member).verdict("Range", key=b"any", serializable=True) == NO_IDENTITY
        return backups.save(self.cluster, name, *([f"--user=root:{password_of('root')}"] if has_auth else []), member=member)

    def restore(self, program: str, members: int, tool: str, path: str, *options: str) -> None:
        backups.replace(self.cluster, program, members)
        if tool == self.kvstore and not any("bump" in each for each in options):
            options += ("--bump-revision=0",)
        for member in range(members):
            succeeded(restore_member(self.cluster, member, tool, path, *options))
        self.start()

    def expect_state(self, where: str, wanted: dict[str, object]) -> None:
        """The last member must show `wanted`, and all members must have the same hash."""
        members = range(len(self.cluster.names))
        expect_same(where, observe(self.root(members[-1])), wanted)
        if len(members) > 1:
            revisions = [revision_of(self.root(member)) for member in members]  # a linearizable read waits for the member
            hashes = [self.root(member).must("HashKV") for member in members]
            found = [(revision, each["hash"], each["compact_revision"]) for revision, each in zip(revisions, hashes)]
            expect_equal(f"{where}: the members' hashes", found, found[:1] * len(members))

    def expect_to_work(self, where: str) -> dict[str, object]:
        """The cluster must take writes, compact and restart. Returns what clients can read then."""
        self.history.write(self.root(), 12)
        self.history.compact(self.root())
        wanted = observe(self.root())
        self.cluster.stop()
        self.start()
        self.expect_state(f"{where}, after writes, a compaction and a restart", wanted)
        return wanted

    def add_learner(self) -> int:
        learner = len(self.cluster.names)
        self.cluster.names.append("learner")
        self.cluster.processes.append(None)
        self.root().must("MemberAdd", peerURLs=[self.cluster.peer(learner)], isLearner=True)
        self.cluster.start_member(learner, initial_cluster_state="existing")
        return learner


def files_below(directory: str) -> dict[pathlib.Path, int]:
    """Returns a hash of each file's content."""
    return {path.relative_to(directory): hash(path.read_bytes()) for path in pathlib.Path(directory).rglob("*") if path.is_file()}


def expect_bumped(site: Site, before: dict[str, object]) -> None:
    """The keys, leases and users must be as before, at a higher revision and without any history."""
    last = before["the oldest and the newest revision"][1]
    wanted = {what: value for what, value in before.items() if "revision" not in what and what != "the events"}
    wanted["the oldest and the newest revision"] = (last + BUMP, last + BUMP)
    wanted[f"the keys at revision {last + BUMP}"] = before[f"the keys at revision {last}"]
    site.expect_state("after the bump", wanted)
    root = site.root()
    ending = root.finish(root.start("Watch", create_request={**ALL_KEYS, "start_revision": last + 1}), 2).messages[-1]
    expect_equal("the end of a watch from before the bump", ending.get("compact_revision"), str(last + BUMP))


def from_etcd_to_kvstore_and_back(site: Site) -> None:
    original = site.generate(ETCD, with_auth=site.seed % 2 == 1, is_large=True)
    site.restore(site.kvstore, 3, etcd_tool(), site.save("etcd"))
    site.expect_state("in kvstore", original)
    way_back = site.save("kvstore", member=1)
    site.expect_to_work("in kvstore")
    site.restore(ETCD, 1, etcd_tool(), way_back)
    site.expect_state("back in etcd", original)
    site.expect_to_work("back in etcd")


def from_kvstore_to_kvstore_by_both_tools_and_on_to_etcd(site: Site) -> None:
    wanted = original = site.generate(site.kvstore, with_auth=site.seed % 2 == 0, is_large=True)
    path = native = site.save("native")
    for members, tool in ((1, etcd_tool()), (3, site.kvstore)):
        where = f"restored by {os.path.basename(tool)}"
        site.restore(site.kvstore, members, tool, path)
        site.expect_state(where, wanted)
        wanted = site.expect_to_work(where)
        path = site.save("restored")
    site.restore(ETCD, 1, etcd_tool(), native)
    site.expect_state("in etcd", original)


def a_bump_raises_the_revision_and_ends_old_watches(site: Site) -> None:
    original = site.generate(site.kvstore, with_auth=True)
    path = site.save("original")
    if etcd_tool() == "etcdutl":
        site.restore(site.kvstore, 1, "etcdutl", path, *BUMP_OPTIONS)
        expect_bumped(site, original)
    site.restore(site.kvstore, 3, site.kvstore, path, *BUMP_OPTIONS)
    expect_bumped(site, original)
    bumped = site.save("bumped")
    site.expect_to_work("after the bump")
    for program in (site.kvstore, ETCD):  # no key of this file has the store's revision
        site.restore(program, 1, etcd_tool(), bumped)
        expect_bumped(site, original)


def a_stopped_member_is_exported(site: Site) -> None:
    original = site.generate(site.kvstore, with_auth=True)
    path = f"{site.cluster.directory}/stopped.db"
    export = functools.partial(snapshot_command, site.kvstore, "save", path, f"--data-dir={site.cluster.data(0)}")
    if export().returncode == 0 or os.path.exists(path):
        raise Failed("the directory of a running member was exported")
    site.cluster.terminate(0)
    succeeded(export())
    site.start()
    site.expect_state("in the exported member", original)
    site.restore(ETCD, 1, etcd_tool(), path)
    site.expect_state("in etcd", original)


def a_stopped_etcd_member_is_adopted_and_kept(site: Site) -> None:
    cluster = site.cluster
    site.generate(ETCD, with_auth=True)
    site.root().must("Put", key=b"last")  # etcd 3.4 records its applied index only with a write
    original = observe(site.root())
    cluster.terminate(0)
    files = files_below(cluster.data(0))
    cluster.program = site.kvstore
    refused(cluster, 0, 1, "--force-new-cluster")
    expect_equal("the files after the refusal", files_below(cluster.data(0)), files)
    cluster.start_member(0, force_new_cluster="true")
    site.start()
    site.expect_state("in kvstore", original)
    site.expect_to_work("in kvstore")
    cluster.terminate(0)
    expect_equal("etcd's files", files_below(f"{cluster.data(0)}/member/etcd"), files)
    cluster.program = ETCD
    cluster.start_member(0, data_dir=f"{cluster.data(0)}/member/etcd")
    site.start()
    site.expect_state("back in etcd", original)


def an_empty_store_makes_the_round_trip(site: Site) -> None:
    site.create(ETCD)
    empty = observe(site.root())
    for program in (site.kvstore, ETCD):
        site.restore(program, 1, etcd_tool(), site.save("empty"))
        site.expect_state(f"in {program}", empty)


def a_learner_gets_the_restored_data_and_saves_it(site: Site) -> None:
    original = site.generate(site.kvstore, with_auth=False)
    path = site.save("original")
    keys = site.root().must("Range", **ALL_KEYS)["kvs"]
    for tool in (etcd_tool(), site.kvstore):
        site.restore(site.kvstore, 1, tool, path)
        learner = site.anonymous(site.add_learner())
        wait_until("the learner has the keys", lambda learner=learner: any(
            answer.get("kvs") == keys for answer in learner.call("Range", **ALL_KEYS, serializable=True).messages))
    site.restore(site.kvstore, 1, site.kvstore, site.save("learner", member=1))
    site.expect_state("restored from the learner", original)


def a_member_without_a_quorum_saves(site: Site) -> None:
    site.create(site.kvstore, 3)
    site.history.write(site.root(), 20)
    wanted = observe(site.root())
    site.cluster.kill(1)
    site.cluster.kill(2)
    site.restore(site.kvstore, 1, site.kvstore, site.save("alone"))
    site.expect_state("restored", wanted)


def founders_with_different_snapshots_refuse_each_other(site: Site) -> None:
    cluster, paths = site.cluster, []
    for value in (b"one", b"two"):  # the snapshots have the same revision and size
        site.create(site.kvstore)
        site.root().must("Put", key=b"key", value=value)
        paths.append(site.save(value.decode()))
    backups.replace(cluster, site.kvstore, 3)
    for member, (tool, path) in enumerate([(etcd_tool(), paths[0]), (site.kvstore, paths[0]), (site.kvstore, paths[1])]):
        succeeded(restore_member(cluster, member, tool, path, *(["--bump-revision=0"] if tool == site.kvstore else [])))
        cluster.start_member(member)
    for member in (0, 1):
        site.wait_until_serving(member)
        expect_equal("the majority's value", base64.b64decode(site.root(member).must("Range", key=b"key")["kvs"][0]["value"]), b"one")
    wait_until("the third founder is refused", lambda: "cluster ID mismatch" in cluster.log(2))
    expect_equal("the third founder's health", site.anonymous(2).get("/health")[0], 503)


def a_damaged_file_is_refused_and_changes_nothing(site: Site) -> None:
    cluster = site.cluster
    site.create(site.kvstore)
    site.history.write(site.root(), 30)
    site.root().must("Put", key=b"key", value=b"a recognisable value")
    wanted, path = observe(site.root()), site.save("intact")
    intact = pathlib.Path(path).read_bytes()
    backups.replace(cluster, site.kvstore, 1)
    half = intact[:len(intact) // 8192 * 4096]
    for name, content, options in [("changed", intact.replace(b"recognisable", b"recognizable"), []), ("hashless", intact[:-32], []),
                                   ("short", intact[:-1], []), ("half", half, []), ("half", half, ["--skip-hash-check"]),
                                   ("empty", b"", ["--skip-hash-check"]), ("foreign", b"text\n" * 4096, ["--skip-hash-check"])]:
        damaged = pathlib.Path(cluster.directory, f"{name}.db")
        damaged.write_bytes(content)
        done = restore_member(cluster, 0, site.kvstore, str(damaged), *options)
        expect_equal(f"the exit status for {name}.db", done.returncode, 1)
        expect(done.stdout, str(damaged))
        expect_equal(f"the files that {name}.db left", files_below(cluster.data(0)), {})

    succeeded(restore_member(cluster, 0, etcd_tool(), path))
    database = pathlib.Path(cluster.data(0), "member/snap/db")
    restored = database.read_bytes()
    database.write_bytes(half)
    files = files_below(cluster.data(0))
    refused(cluster, 0, 1, "member/snap/db")
    expect_equal("the files after the refused start", files_below(cluster.data(0)), files)
    database.write_bytes(restored)
    site.start()
    site.expect_state("after the repair", wanted)

    cluster.terminate(0)
    files = files_below(cluster.data(0))
    expect_equal("the exit status of a restore over a member", restore_member(cluster, 0, site.kvstore, path).returncode, 1)
    expect_equal("the member's files", files_below(cluster.data(0)), files)


def sample(name: str) -> str:
    path = f"{os.environ.get('RAFTKIT_SHARED_DIR', '')}/reference/data/{name}"
    if not os.path.exists(path):
        raise Skipped(f"needs reference/data/{name} in RAFTKIT_SHARED_DIR")
    return path


def expect_sample_content(site: Site, oldest: int, newest: int) -> None:
    root, anonymous = site.root(), site.anonymous()
    expect_equal("the revisions", (histories.oldest_revision(root), revision_of(root)), (oldest, newest))
    root.expect(COMPACTED, "Range", key=b"a", revision=oldest - 1)
    keys = {base64.b64decode(each.pop("key")): each for each in root.must("Range", **ALL_KEYS)["kvs"]}
    expect_equal("the number of keys", len(keys), 57)
    expect_equal("a", keys[b"a"], {"create_revision": "2", "mod_revision": "68", "version": "3", "value": "Mw=="})
    expect_equal("the size of big", len(base64.b64decode(keys[b"big"]["value"])), 10_000)
    expect_equal("n/50 to n/59", [number for number in range(50, 60) if b"n/%d" % number in keys], [55])
    for lease, ttl, key in ((7, "3600", b"leased"), (-5, "7200", b"\0\xff")):
        answer = root.must("LeaseTimeToLive", ID=lease, keys=True)
        expect_equal(f"lease {lease}", (answer["grantedTTL"], answer["keys"]), (ttl, [base64.b64encode(key).decode()]))
    expect_equal("the auth revision", root.must("AuthStatus")["authRevision"], "8")
    expect_equal("the users", root.must("UserList")["users"], ["alice", "cert", "root"])
    anonymous.expect(NO_IDENTITY, "Range", key=b"a")
    alice = anonymous.but(token=anonymous.must("Authenticate", name="alice", password="alicepw")["token"])
    alice.must("Range", **prefix(b"n/"))
    alice.expect(DENIED, "Range", key=b"a")
    alice.expect(DENIED, "Put", key=b"n/1")


def the_sample_of_etcd_3_5_is_restored(site: Site) -> None:
    for tool in (etcd_tool(), site.kvstore):
        site.restore(site.kvstore, 1, tool, sample("etcd-3.5.30.db"))
        expect_sample_content(site, 67, 71)
        expect_equal("the keys at revision 67", site.root().must("Range", **ALL_KEYS, revision=67)["count"], "65")
    found = observe(site.root())
    site.restore(ETCD, 1, etcd_tool(), sample("etcd-3.5.30.db"))
    expect_same("in kvstore", found, observe(site.root()))


def the_bumped_sample_is_restored(site: Site) -> None:
    for tool in (etcd_tool(), site.kvstore):
        site.restore(site.kvstore, 1, tool, sample("etcd-3.5.30-bumped.db"), "--skip-hash-check")
        expect_sample_content(site, 1071, 1071)


def the_sample_with_a_stale_hash_needs_skip_hash_check(site: Site) -> None:
    path = sample("etcd-3.5-stale-hash.db")
    done = restore_member(site.cluster, 0, site.kvstore, path)
    expect_equal("the exit status", done.returncode, 1)
    expect(done.stdout, "--skip-hash-check")
    for tool in (etcd_tool(), site.kvstore):
        site.restore(site.kvstore, 1, tool, path, "--skip-hash-check")
        found = [base64.b64decode(each["key"]) + base64.b64decode(each["value"]) for each in site.root().must("Range", **ALL_KEYS)["kvs"]]
        expect_equal("the keys and values", (found, revision_of(site.root())), ([b"ab", b"bc", b"de"], 4))


# These run once for each seed.
GENERATED = [from_etcd_to_kvstore_and_back, from_kvstore_to_kvstore_by_both_tools_and_on_to_etcd]
OTHERS = [a_bump_raises_the_revision_and_ends_old_watches, a_stopped_member_is_exported, a_stopped_etcd_member_is_adopted_and_kept,
          an_empty_store_makes_the_round_trip, a_learner_gets_the_restored_data_and_saves_it, a_member_without_a_quorum_saves,
          founders_with_different_snapshots_refuse_each_other, a_damaged_file_is_refused_and_changes_nothing,
          the_sample_of_etcd_3_5_is_restored, the_bumped_sample_is_restored, the_sample_with_a_stale_hash_needs_skip_hash_check]


def at_site(case, go_calls: str, seed: int):
    def with_caller(cluster: Cluster) -> None:
        caller = Caller(go_calls)
        try:
            case(Site(cluster, caller, seed))
        finally:
            caller.close()

    with_caller.__name__ = f"{case.__name__} (seed {seed})"
    return with_caller


def main() -> int:
    own = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    own.add_argument("--seed", type=int, default=1, help="the seed of the first history")
    own.add_argument("--seeds", type=int, default=1, help="how many histories make each round trip")
    own.add_argument("--go-calls", default=str(ROOT / "build/release/bin/go-calls"), help="the program that sends the requests")
    options = own.parse_known_args()[0]
    if not shutil.which(ETCD) or not os.path.exists(options.go_calls):
        print("SKIPPED: needs etcd, and go-calls, which is built with the Debian packages golang-go and golang-etcd-server-dev")
        return NOT_INSTALLED
    cases = [at_site(case, options.go_calls, options.seed + number) for number in range(options.seeds) for case in GENERATED]
    cases += [at_site(case, options.go_calls, options.seed) for case in OTHERS]
    return run(cases, __doc__, "round_trips.data", parents=[own])


if __name__ == "__main__":
    sys.exit(main())

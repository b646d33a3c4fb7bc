#!/usr/bin/env python3
"""Checks that a cluster is an ordinary one after a restore, an adoption or a forced recovery."""
import gzip
import json
import lzma
import os
import pathlib
import shutil
import sys

from harness.api_client import expect_equal
from harness.bad_days import Member, add_again, ctl, exit_status, restore, snapshot_command, start, with_members
from harness.cases import Skipped, expect, run
from harness.members import Cluster
from harness.steps import refused, start_alone

BUMP = 1000000000


def save(cluster: Cluster, *flags: str) -> str:
    file = f"{cluster.directory}/backup.db"
    ctl(cluster, 0, *flags, "snapshot", "save", file)
    return file


def first_event(cluster: Cluster, revision: int) -> dict:
    with Member(cluster).watch(key=b"key", start_revision=revision, prev_kv=True) as lines:
        response = json.loads(next(lines))["result"]
    expect(str(response), "events")
    return response["events"][0]


def bumped_revision_can_be_watched_and_saved(cluster: Cluster) -> None:
    start(cluster).must("kv/put", key=b"key")
    restore(cluster, save(cluster))
    shown = json.loads(ctl(cluster, 0, "snapshot", "status", save(cluster), "-w", "json"))
    expect_equal("the revision of the second backup", shown["revision"], BUMP + 2)
    member = restore(cluster, save(cluster), "--bump-revision=0")
    member.must("kv/put", key=b"key")
    expect_equal("the event's parts", set(first_event(cluster, BUMP + 2)), {"kv", "prev_kv"})
    member.compact()
    expect_equal("the parts of the event at the compacted revision", set(first_event(cluster, BUMP + 3)), {"kv"})


def compressed_files_and_pipes_are_named(cluster: Cluster) -> None:
    start(cluster)
    content = pathlib.Path(save(cluster)).read_bytes()
    file, target = pathlib.Path(cluster.directory, "other"), f"--data-dir={cluster.directory}/new"
    for name, compress in ("gzip", gzip.compress), ("xz", lzma.compress):
        file.write_bytes(compress(content))
        expect(snapshot_command(cluster, "restore", str(file), target, status=1), f"compressed with {name}")
    file.unlink()
    os.mkfifo(file)
    expect(snapshot_command(cluster, "restore", str(file), target, status=1), "is a pipe")


def second_adoption_is_refused(cluster: Cluster) -> None:
    def write_with_etcd(directory: str, value: bytes) -> None:
        kvstore, cluster.program = cluster.program, "etcd"
        cluster.start_member(0, data_dir=directory)
        Member(cluster).soon("kv/put", key=b"key", value=value)
        cluster.terminate(0)
        cluster.program = kvstore

    if shutil.which("etcd") is None:
        raise Skipped("etcd is not installed")
    kept, moved = f"{cluster.data(0)}/member/etcd", f"{cluster.directory}/moved"
    write_with_etcd(cluster.data(0), b"before")
    for _ in range(2):
        start(cluster, "--force-new-cluster")
        cluster.stop()
    write_with_etcd(kept, b"later")
    cluster.start_member(0)
    expect_equal("the exit status", exit_status(cluster, 0), 1)
    expect(cluster.log(0), "has changed since it was adopted")
    shutil.move(kept, moved)
    expect_equal("the keys", start(cluster, f"--data-dir={moved}").values(), {b"key": b"later"})


def member_from_another_snapshot_is_restored_again(cluster: Cluster) -> None:
    def start_from(file: str, member: int) -> None:
        shutil.rmtree(cluster.data(member), ignore_errors=True)
        own = ("name", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token")
        snapshot_command(cluster, "restore", file, *(f"--{name}={cluster.options(member)[name]}" for name in own))
        cluster.start_member(member)

    start_alone(cluster)
    older = shutil.move(save(cluster), f"{cluster.directory}/older.db")
    Member(cluster).must("kv/put", key=b"saved")
    newer = save(cluster)
    cluster.stop()
    for member, file in enumerate((newer, newer, older)):
        start_from(file, member)
    Member(cluster, 2).wait_for_log("cluster ID mismatch")
    Member(cluster).soon("kv/put", key=b"later")
    cluster.terminate(2)
    start_from(newer, 2)
    cluster.wait_until_healthy()
    expect_equal("the keys", set(Member(cluster, 2).values()), {b"saved", b"later"})


def member_without_data_cannot_be_forced(cluster: Cluster) -> None:
    """The second member listens on another port than it advertises, so the leader never reaches it."""
    start_alone(cluster)
    first = Member(cluster)
    first.must("kv/put", key=b"key")
    first.soon("cluster/member/add", peerURLs=[cluster.peer(1)])
    cluster.start_member(1, initial_cluster_state="existing", listen_peer_urls=cluster.peer(2))
    Member(cluster, 1).wait_for_log("member_bootstrap")
    cluster.stop()
    refused(cluster, 1, 1, "has never received the cluster's data", force_new_cluster="true")
    start_alone(cluster, force_new_cluster="true")
    cluster.terminate(0)
    start_alone(cluster)
    expect_equal("the keys", add_again(cluster, 1, first).values(), {b"key": b""})


def add_roles(root: Member) -> None:
    for number in range(5):
        root.must("auth/role/add", name=f"later{number}")


def new_password_ends(old: Member) -> None:
    """The token stays invalid when the auth revision passes its own."""
    old.login().must("auth/user/changepw", name="root", password="new")
    expect_equal("the old token is refused", old.post("kv/put", key=b"key")[0] in (400, 401), True)
    add_roles(old.login(password="new"))
    expect_equal("the old token is refused later", old.post("kv/put", key=b"key")[0] in (400, 401), True)


def jwt_after_a_restore(cluster: Cluster) -> None:
    key = pathlib.Path(cluster.directory, "key")
    key.write_bytes(b"k" * 32)
    root = start(cluster, f"--auth-token=jwt,sign-method=HS256,priv-key={key},ttl=1h").enable_auth()
    file = save(cluster, "--user=root:secret")
    add_roles(root)
    old = root.login()
    restore(cluster, file)
    new_password_ends(old)


def simple_token_after_a_forced_recovery(cluster: Cluster) -> None:
    root = Member(cluster, 1, start(cluster).enable_auth().token)
    cluster.terminate(0)
    root.soon("kv/put", key=b"key")
    add_roles(root)
    old = Member(cluster, 0, root.login().token)
    cluster.stop()
    cluster.start_member(0, force_new_cluster="true")
    old.wait_for_page("/readyz", 200)
    new_password_ends(old)


CASES = [
    *with_members(1)(bumped_revision_can_be_watched_and_saved, compressed_files_and_pipes_are_named, second_adoption_is_refused,
                     jwt_after_a_restore),
    *with_members(2)(member_without_data_cannot_be_forced),
    simple_token_after_a_forced_recovery, member_from_another_snapshot_is_restored_again,
]

if __name__ == "__main__":
    sys.exit(run(CASES, __doc__, "recoveries.data"))

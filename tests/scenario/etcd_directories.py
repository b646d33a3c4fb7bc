#!/usr/bin/env python3
"""kvstore starts on directories that etcd and etcdctl made, and restores and saves snapshots itself."""
import glob
import hashlib
import json
import os
import shutil
import signal
import socket
import subprocess
import sys

from harness import cases
from harness.cases import Failed, Skipped, expect
from harness.members import STEP_SECONDS, environment, etcdctl

FORCE = {"force_new_cluster": "true"}


def must(cluster, *arguments, stdin=b""):
    done = etcdctl(arguments, cluster.client(0), stdin)
    if done.returncode != 0:
        raise Failed(f"etcdctl {' '.join(arguments)}: {done.stderr.decode()}")
    return done.stdout.decode()


def same(found, wanted):
    if found != wanted:
        raise Failed(f"found {found}, but expected {wanted}")


def header(cluster):
    return json.loads(must(cluster, "get", "key", "-w", "json"))["header"]


def value(cluster):
    return must(cluster, "get", "key", "--print-value-only").strip()


def digests(directory):
    """Returns the SHA-256 of each file by its relative path, and None for each directory."""
    found = {}
    for path in glob.glob("**", root_dir=directory, recursive=True):
        found[path] = None
        if os.path.isfile(f"{directory}/{path}"):
            with open(f"{directory}/{path}", "rb") as file:
                found[path] = hashlib.sha256(file.read()).hexdigest()
    return found


def serve(cluster, **changed):
    cluster.start_member(0, **changed)
    cluster.wait_until_healthy(0)


def serve_with_etcd(cluster, **changed):
    """Makes the cluster one of a single member, and starts etcd as that member."""
    if shutil.which("etcd") is None:
        raise Skipped("etcd is not installed (Debian package etcd-server)")
    cluster.names = cluster.names[:1]
    kvstore, cluster.program = cluster.program, "etcd"
    serve(cluster, **changed)
    cluster.program = kvstore


def use_etcd(cluster, **changed):
    serve_with_etcd(cluster, **changed)
    must(cluster, "put", "key", "of etcd")


def snapshot_of_etcd(cluster, megabytes=0):
    use_etcd(cluster, data_dir=f"{cluster.directory}/source")
    for number in range(megabytes):
        must(cluster, "put", f"large{number}", stdin=b"v" * 1000000)
    must(cluster, "snapshot", "save", f"{cluster.directory}/snapshot.db")
    cluster.terminate(0)
    return f"{cluster.directory}/snapshot.db"


def command(cluster, status, *arguments):
    """Runs a subcommand, checks its exit status, and returns what it printed."""
    done = subprocess.run([cluster.program, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env=environment(), timeout=STEP_SECONDS, check=False, cwd=cluster.directory)
    if done.returncode != status:
        raise Failed(f"{' '.join(arguments)} ended with status {done.returncode}:\n{done.stdout}")
    return done.stdout


def expect_refusal(cluster, flags, *wanted):
    before = digests(cluster.data(0))
    expect(command(cluster, 1, f"--data-dir={cluster.data(0)}", f"--listen-peer-urls={cluster.peer(1)}",
                   f"--listen-client-urls={cluster.client_url(1)}", f"--advertise-client-urls={cluster.client_url(1)}",
                   *flags), *wanted)
    same(digests(cluster.data(0)), before)


def a_restored_directory_runs_under_a_new_name_with_the_ids_of_its_wal(cluster):
    wal_dir = f"{cluster.directory}/wal"
    must(cluster, "snapshot", "restore", snapshot_of_etcd(cluster), f"--data-dir={cluster.data(0)}", f"--wal-dir={wal_dir}")
    for path in glob.glob(f"{cluster.data(0)}/member/snap/*.snap"):
        os.remove(path)
    expect_refusal(cluster, [], "without a WAL", "--wal-dir")

    for _ in range(2):
        serve(cluster, wal_dir=wal_dir, initial_cluster_state="existing", initial_cluster="other=http://127.0.0.1:1")
        same(value(cluster), "of etcd")
        expect(must(cluster, "member", "list"), "8e9e05c52164694d, started, alpha, http://localhost:2380")
        cluster.terminate(0)
    same(os.listdir(cluster.data(0)), ["member"])
    same(os.path.exists(f"{cluster.data(0)}/member/snap"), False)
    same(sorted(os.listdir(wal_dir)), ["identity", "wal"])


def an_adopted_directory_keeps_the_files_to_which_etcd_can_go_back(cluster):
    for wal in ({}, {"wal_dir": f"{cluster.directory}/wal"}):
        shutil.rmtree(cluster.data(0), ignore_errors=True)
        use_etcd(cluster, **wal)
        member_id = header(cluster)["member_id"]
        cluster.terminate(0)
        original = digests(cluster.data(0))

        for previous, written in (("of etcd", "first"), ("first", "second")):
            serve(cluster, **FORCE, **wal)
            same((value(cluster), header(cluster)["member_id"]), (previous, member_id))
            must(cluster, "put", "key", written)
            cluster.terminate(0)
        same(digests(f"{cluster.data(0)}/member/etcd"), original)

        serve_with_etcd(cluster, data_dir=f"{cluster.data(0)}/member/etcd", **wal)
        same(value(cluster), "of etcd")
        cluster.terminate(0)


def a_used_directory_is_refused_unless_it_is_proven_complete(cluster):
    force = ["--force-new-cluster"]
    snap = f"{cluster.data(0)}/member/snap"
    use_etcd(cluster)
    cluster.processes[0].send_signal(signal.SIGSTOP)  # so that its files do not change
    try:
        expect_refusal(cluster, force, "locked by a running etcd")
    finally:
        cluster.processes[0].send_signal(signal.SIGCONT)
    cluster.terminate(0)
    expect_refusal(cluster, [], "start once with --force-new-cluster", "etcdctl snapshot save")

    shutil.copy(f"{snap}/db", f"{snap}/00000000000000ff.snap.db")
    expect_refusal(cluster, force, "a .snap.db file from the leader has index 255")
    os.rename(f"{snap}/00000000000000ff.snap.db", f"{cluster.directory}/older.db")

    # A kill leaves an older database only if it comes within 100 ms of a write.
    serve_with_etcd(cluster)
    must(cluster, "put", "key", "acknowledged")
    cluster.kill(0)
    shutil.copy(f"{cluster.directory}/older.db", f"{snap}/db")
    expect_refusal(cluster, force, "may lack acknowledged writes", "may change the data", "stop etcd with SIGTERM")

    serve_with_etcd(cluster)
    must(cluster, "put", "one", "key")
    cluster.terminate(0)
    with open(glob.glob(f"{cluster.data(0)}/member/wal/*.wal")[0], "r+b", buffering=0) as wal:
        offset = wal.read(1 << 20).index(b"acknowledged")
        os.pwrite(wal.fileno(), b"A", offset)
        expect_refusal(cluster, force, "is damaged at offset", "checksum")
        os.pwrite(wal.fileno(), b"a", offset)
    serve(cluster, **FORCE)
    same(value(cluster), "acknowledged")


def a_database_behind_a_snapshot_of_the_wal_is_refused(cluster):
    use_etcd(cluster)
    cluster.terminate(0)
    shutil.copy(f"{cluster.data(0)}/member/snap/db", f"{cluster.directory}/older.db")
    use_etcd(cluster, snapshot_count=1)
    cluster.terminate(0)
    shutil.copy(f"{cluster.directory}/older.db", f"{cluster.data(0)}/member/snap/db")
    expect_refusal(cluster, ["--force-new-cluster"], "the WAL records a snapshot at index")


def a_wal_behind_a_symbolic_link_is_refused(cluster):
    must(cluster, "snapshot", "restore", snapshot_of_etcd(cluster), f"--data-dir={cluster.data(0)}")
    shutil.move(f"{cluster.data(0)}/member/wal", f"{cluster.directory}/other-disk")
    os.symlink(os.path.abspath(f"{cluster.directory}/other-disk"), f"{cluster.data(0)}/member/wal")
    expect_refusal(cluster, [], "member/wal is a symbolic link")


def signal_once_staged(cluster, process, number):
    while not os.path.exists(f"{cluster.data(0)}/kvstore-staging.tmp/member/state"):
        if process.poll() is not None or os.path.exists(f"{cluster.data(0)}/member/identity"):
            raise Failed("the process did not build the member in kvstore-staging.tmp")
        os.sched_yield()
    process.send_signal(number)
    return process.wait(STEP_SECONDS)


def a_conversion_survives_signals_and_extends_the_start_timeout(cluster):
    snapshot = snapshot_of_etcd(cluster, megabytes=30)
    for number in (signal.SIGKILL, signal.SIGTERM):
        shutil.rmtree(cluster.data(0), ignore_errors=True)
        must(cluster, "snapshot", "restore", snapshot, f"--data-dir={cluster.data(0)}")
        same(signal_once_staged(cluster, cluster.start_member(0), number), -number)
        same(os.path.exists(f"{cluster.data(0)}/member/snap/db"), True)

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        address = f"kvstore-conversion-{os.getpid()}"
        manager.bind(f"\0{address}")
        manager.settimeout(STEP_SECONDS)
        cluster.command = lambda member: ["env", f"NOTIFY_SOCKET=@{address}", cluster.program]
        cluster.start_member(0, log_level="error")
        expect(manager.recv(100).decode(), "EXTEND_TIMEOUT_USEC=")
        while manager.recv(100) != b"READY=1":
            pass
        same((value(cluster), header(cluster)["revision"]), ("of etcd", 32))
    same(os.listdir(cluster.data(0)), ["member"])


def a_killed_restore_can_be_repeated_and_gives_the_ids_that_etcdctl_gives(cluster):
    snapshot = snapshot_of_etcd(cluster, megabytes=30)
    flags = [f"--{name}={cluster.options(0)[name]}"
             for name in ("name", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls")]
    must(cluster, "snapshot", "restore", snapshot, f"--data-dir={cluster.directory}/twin", *flags)
    serve_with_etcd(cluster, data_dir=f"{cluster.directory}/twin")
    member_id = header(cluster)["member_id"]
    cluster.terminate(0)

    restore = ["snapshot", "restore", "--data-dir", cluster.data(0), "--mark-compacted", snapshot, "--bump-revision", "1000", *flags]
    with subprocess.Popen([cluster.program, *restore], stderr=subprocess.DEVNULL) as process:
        signal_once_staged(cluster, process, signal.SIGKILL)
    expect_refusal(cluster, [], "repeat 'kvstore snapshot restore'")
    expect(command(cluster, 0, *restore), "revision 1032, keys 31")
    expect(command(cluster, 1, *restore), "is not empty")
    serve(cluster)
    same((header(cluster)["member_id"], header(cluster)["revision"]), (member_id, 1032))


def a_save_after_a_kill_has_every_write_and_changes_nothing(cluster):
    cluster.names = cluster.names[:1]
    save = ["snapshot", "save", "saved.db", f"--data-dir={cluster.data(0)}"]
    serve(cluster)
    expect(command(cluster, 1, *save), "in use by a running member")
    must(cluster, "put", "key", "acknowledged")
    cluster.kill(0)
    before = digests(cluster.data(0))

    expect(command(cluster, 0, *save), "Snapshot saved at saved.db: revision 2")
    same(digests(cluster.data(0)), before)
    same(glob.glob("saved.db*", root_dir=cluster.directory), ["saved.db"])
    expect(command(cluster, 0, "snapshot", "restore", "saved.db"), "into default.etcd")
    serve(cluster, data_dir=f"{cluster.directory}/default.etcd")
    same(value(cluster), "acknowledged")


def the_subcommands_explain_their_command_lines(cluster):
    for status, arguments, wanted in (
            (0, "--help", "kvstore snapshot restore FILE"),
            (0, "snapshot --help", "kvstore snapshot save FILE"),
            (0, "snapshot restore --help", "--skip-hash-check"),
            (0, "snapshot save -h", "--wal-dir"),
            (2, "snapshot", "the command is missing"),
            (2, "snapshot status a.db", "etcdctl snapshot status"),
            (2, "snapshot restore", "snapshot file is missing"),
            (2, "snapshot restore a.db b.db", "not a.db and b.db"),
            (2, "snapshot restore a.db --datadir x", "did you mean --data-dir?"),
            (1, "snapshot restore a.db --mark-compacted=false", "requires --mark-compacted"),
            (1, "snapshot restore a.db --name x --initial-cluster y=http://h:1", "is not a member of"),
            (1, "snapshot restore a.db", "a.db"),
            (1, "snapshot save a.db", "--data-dir is required"),
            (1, "snapshot save a.db --data-dir x", "is not a data directory")):
        expect(command(cluster, status, *arguments.split()), wanted)
    same(os.listdir(cluster.directory), [])


CASES = [a_restored_directory_runs_under_a_new_name_with_the_ids_of_its_wal, a_wal_behind_a_symbolic_link_is_refused,
         an_adopted_directory_keeps_the_files_to_which_etcd_can_go_back,
         a_used_directory_is_refused_unless_it_is_proven_complete, a_database_behind_a_snapshot_of_the_wal_is_refused,
         a_conversion_survives_signals_and_extends_the_start_timeout,
         a_killed_restore_can_be_repeated_and_gives_the_ids_that_etcdctl_gives,
         a_save_after_a_kill_has_every_write_and_changes_nothing, the_subcommands_explain_their_command_lines]

if __name__ == "__main__":
    sys.exit(cases.run(CASES, __doc__, "etcd_directories.data"))

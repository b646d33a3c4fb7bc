#!/usr/bin/env python3
"""Measures saving and restoring a snapshot with kvstore and etcd, and checks that saves under write load cause no election.

For each size, it fills one member and saves it with etcdctl. It then restores the file with each tool, and starts the member.
The figures of a restore include that start. Memory is the peak above the server before the save, or above an empty server.

Exit status: 0 the run is complete, 1 it failed, or a save caused an election in kvstore.
"""
import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import time

from bench_cluster import BIN, MIB, RESERVE_BYTES, fresh_cluster

PORT = 24300
SAMPLE_SECONDS = 0.01
LOAD_SECONDS = 8
DEFAULT_REVISION_BUMP = 1_000_000_000  # of `kvstore snapshot restore`; etcd's tools add nothing
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}


def memory_mib(pid):
    """Returns the resident memory of a process, without and with mapped files. Both are 0 if it has ended."""
    with contextlib.suppress(OSError):
        fields = dict(re.findall(r"^(RssAnon|VmRSS):\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text(), re.MULTILINE))
        return int(fields.get("RssAnon", 0)) / 1024, int(fields.get("VmRSS", 0)) / 1024
    return 0, 0


def measure(work, pids):
    """Calls `work`. Returns its seconds, and the peaks of memory_mib() among the processes that `pids` returns meanwhile."""
    begin, peaks = time.monotonic(), (0, 0)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        done = pool.submit(work)
        while concurrent.futures.wait([done], SAMPLE_SECONDS).not_done:
            peaks = tuple(map(max, zip((0, 0), peaks, *map(memory_mib, pids()))))
        done.result()
    return time.monotonic() - begin, peaks


def run_tool(command, started=lambda pid: None):
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=ENVIRONMENT) as tool:
        started(tool.pid)
        output = tool.stdout.read()
    if tool.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} failed:\n{output[-2000:]}")


def save(cluster, path):
    run_tool(["etcdctl", f"--endpoints={cluster.endpoints()[0]}", "snapshot", "save", path])


def show(what, seconds, cpu_seconds, peaks, base):
    heap, resident = (max(0, peak - before) for peak, before in zip(peaks, base))
    print(f"  {what:24} {seconds:7.2f} s {cpu_seconds:7.2f} s CPU {heap:6.0f} MiB more memory {resident:6.0f} MiB with mapped files",
          flush=True)


def cpu_seconds_of_ended_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def report_save(cluster, path):
    base, (cpu_before, _) = memory_mib(cluster.pids()[0]), cluster.use()
    seconds, peaks = measure(lambda: save(cluster, path), cluster.pids)
    show(f"save ({path.stat().st_size / MIB:.0f} MiB)", seconds, (cluster.use()[0] - cpu_before) / 1e6, peaks, base)


def report_restore(cluster, tool, path, base, bump=0):
    def revision():
        return int(cluster.gateway(0).call("maintenance/status")["header"]["revision"])

    def restore():
        run_tool([tool, "snapshot", "restore", path, *cluster.identity_flags(0)], tool_pids.append)
        tool_pids.clear()
        cluster.start_timed([0])

    tool_pids, saved = [], revision()
    cluster.wipe()
    os.sync()
    cpu_before = cpu_seconds_of_ended_children()
    seconds, peaks = measure(restore, lambda: tool_pids + cluster.pids())
    cpu_seconds = cpu_seconds_of_ended_children() - cpu_before + cluster.wait_until_quiet()[0] / 1e6
    if revision() != saved + bump:
        sys.exit(f"the restored revision is {revision()}, but {saved} was saved, and the tool adds {bump}")
    show(f"restore with {os.path.basename(tool)}", seconds, cpu_seconds, peaks, base)


@contextlib.contextmanager
def filled_cluster(system, mib, members, options):
    """Yields a quiet cluster with `mib` MiB of values, and the memory that its first member had while it was empty."""
    with fresh_cluster(system, PORT, argparse.Namespace(dir=options.dir, members=members), quota=(8 * mib + 8192) * MIB) as cluster:
        empty = memory_mib(cluster.pids()[0])
        cluster.send(f"--op put --value-bytes {options.value_bytes} --fill {mib * MIB // options.value_bytes} --seconds 3600")
        cluster.come_to_rest()
        yield cluster, empty


def report_size(system, mib, path, options):
    print(f"{system}: {mib} MiB in values of {options.value_bytes} bytes", flush=True)
    with filled_cluster(system, mib, 1, options) as (cluster, empty):
        report_save(cluster, path)
        report_restore(cluster, "etcdutl" if shutil.which("etcdutl") else "etcdctl", path, empty)
        if system == "kvstore":
            report_restore(cluster, BIN / "kvstore", path, empty, DEFAULT_REVISION_BUMP)


def report_saves_under_load(system, mib, path, options):
    """Saves from the leader of three members for as long as the load runs. Returns whether the terms have stayed the same."""
    with filled_cluster(system, mib, 3, options) as (cluster, _), concurrent.futures.ThreadPoolExecutor(1) as pool:
        def terms():
            return [int(cluster.gateway(member).call("maintenance/status")["raftTerm"]) for member in cluster.members]

        before, saves = terms(), 0
        load = pool.submit(cluster.send, f"--op put --seconds {LOAD_SECONDS}")
        while not load.done():
            save(cluster, path)
            saves += 1
        figures, after = load.result(), terms()
    print(f"{system}: {saves} saves of {mib} MiB from the leader beside {figures['/s']:.0f} puts/s (p99 {figures['us p99'] / 1000:.0f} ms, "
          f"{figures['failed']:.0f} failed); terms {before} before, {after} after", flush=True)
    return before == after


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mib", type=int, nargs="+", default=[256, 2048],
                        help="the sizes (default 256 2048); the saves under load use the first")
    parser.add_argument("--value-bytes", type=int, default=4096, help="of each key (default 4096)")
    parser.add_argument("--systems", default="kvstore,etcd", type=lambda text: text.split(","), help="default kvstore,etcd")
    parser.add_argument("--dir", default=".", help="a directory on a real disk for the data, which is removed afterwards")
    options = parser.parse_args()
    # A member's store and its log, and each of two snapshot files, can each take twice the size of the values.
    needed = max(8 * max(options.mib), 16 * options.mib[0]) * MIB + RESERVE_BYTES
    if (free := shutil.disk_usage(options.dir).free) < needed:
        sys.exit(f"the run may need {needed // MIB} MiB, but {options.dir} has {free // MIB} MiB free; use less --mib or another --dir")
    with tempfile.TemporaryDirectory(prefix="backup-bench.", dir=options.dir) as directory:
        path = pathlib.Path(directory, "snapshot.db")
        for mib in options.mib:
            for system in options.systems:
                report_size(system, mib, path, options)
                path.unlink()
        is_stable = {system: report_saves_under_load(system, options.mib[0], path, options) for system in options.systems}
    return 0 if is_stable.get("kvstore", True) else 1


if __name__ == "__main__":
    sys.exit(main())

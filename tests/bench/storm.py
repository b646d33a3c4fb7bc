"""A service registry during a storm of lists, and the memory of members that have a limit."""
import argparse
import contextlib
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from bench_cluster import MIB, MeasuredCluster, fresh_cluster

KEYS = 200_000


def storm(cluster: MeasuredCluster, listed: int, seconds: float) -> dict[str, float]:
    endpoints = cluster.endpoints()
    with ThreadPoolExecutor() as pool:
        registry = pool.submit(cluster.send_with_go, f"--op registry --clients 50 --seconds {seconds + 1}", endpoints)
        time.sleep(1)  # It gets its leases first.
        lists = cluster.send_with_go(f"--op list --clients 40 --keys {KEYS} --listed {listed} --seconds {seconds}", endpoints)
    return {**registry.result(), "lists/s": lists["/s"], "failed lists": lists["failed"]}


def measurements(cluster: MeasuredCluster, _group: str, options: argparse.Namespace) -> Iterator[tuple[str, dict[str, float]]]:
    cluster.send_with_go(f"--op fill --keys {KEYS}")
    for listed in (500, 10_000, KEYS):
        cluster.come_to_rest()
        yield f"registry beside 40 clients that list {listed} keys", storm(cluster, listed, options.seconds)
    cluster.kill_all()


def report_peak(cluster: MeasuredCluster, name: str, work: Callable[[], object]) -> None:
    """The kernel can take back all but the anonymous memory."""
    samples, is_over = [0.0], threading.Event()

    def sample() -> None:
        while not is_over.wait(0.005):
            with contextlib.suppress(OSError, TypeError, ValueError):  # A member is down.
                samples.append(cluster.memory_mib("RssAnon"))

    threading.Thread(target=sample, daemon=True).start()
    outcome = work()
    cluster.wait_until_quiet()
    is_over.set()
    print(f"{max(samples):5.0f} MiB  {name}" + (f": {outcome}" if outcome else ""), flush=True)


def report_memory(system: str, port: int, options: argparse.Namespace) -> None:
    with fresh_cluster(system, port, options, flags=[f"--memory-limit-bytes={options.memory * MIB}"]) as cluster:
        etcdctl = ["etcdctl", f"--endpoints={cluster.client(0)}", "--command-timeout=600s"]

        def ask(*words: str) -> str:
            done = subprocess.run([*etcdctl, *words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
            return done.stderr.splitlines()[-1] if done.returncode else ""

        def delete_in_parts() -> str:
            with subprocess.Popen([*etcdctl, "watch", "--prefix", "--prev-kv", "/objects/"], stdout=subprocess.DEVNULL) as watcher:
                with ThreadPoolExecutor(10) as pool:
                    errors = set(pool.map(lambda part: ask("del", "--prefix", "--prev-kv", f"/objects/{part:05}"), range(KEYS // 1000)))
                watcher.kill()
            return " ".join(errors)

        def restart() -> None:
            cluster.kill_all()
            cluster.start_timed(cluster.members)

        away = max(set(cluster.members) - {cluster.leader()})
        others = [cluster.client(member) for member in cluster.members if member != away]
        cluster.kill(away)
        report_peak(cluster, "1 GiB of puts", lambda: cluster.send_with_go(f"--op fill --keys {KEYS} --bytes {1024 * MIB // KEYS}", others))
        report_peak(cluster, "a member catches up", lambda: f"{cluster.start_timed([away]):.0f} s")
        for listed in (250, 5000):
            report_peak(cluster, f"40 clients list {listed} keys", lambda listed=listed: storm(cluster, listed, options.seconds))
        report_peak(cluster, "one list of all keys", lambda: ask("get", "--prefix", "/objects/"))
        report_peak(cluster, "a backup", lambda: ask("snapshot", "save", f"{cluster.directory}/backup.db"))
        report_peak(cluster, "a restart", restart)
        report_peak(cluster, "one deletion of all keys, with their values", lambda: ask("del", "--prefix", "--prev-kv", "/objects/"))
        report_peak(cluster, "the same in parts of 1,000 keys, with a watcher", delete_in_parts)

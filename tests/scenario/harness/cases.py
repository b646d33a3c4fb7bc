"""The runner of scenario scripts: each case is a function that gets a cluster of its own."""
import argparse
import concurrent.futures
import os
import queue
import shutil
import time

from harness.members import Cluster

NOT_INSTALLED = 77


class Failed(Exception):
    """A case does not hold."""


class Skipped(Exception):
    """The case cannot run here."""


def expect(text, *wanted):
    for each in wanted:
        if each not in text:
            raise Failed(f"'{each}' is missing in:\n" + "\n".join(text.splitlines()[-12:]))


def title(case):
    return case.__name__.replace("_", " ")


def holds(options, ports, number, case):
    """Runs one case on a cluster of its own, and prints what came of it."""
    directory = os.path.abspath(f"{options.directory}/{number}")
    port = ports.get()
    cluster = Cluster(os.path.abspath(options.kvstore), directory, port)
    cluster.inspect = os.path.abspath(options.inspect)
    started = time.monotonic()
    try:
        case(cluster)
        verdict = "ok"
    except Skipped as reason:
        verdict = f"SKIPPED: {reason}"
    except (Failed, RuntimeError) as reason:
        verdict = f"FAILED: {reason}"
        cluster.show_logs()
    finally:
        cluster.stop()
        ports.put(port)
    if verdict == "ok":
        shutil.rmtree(directory)  # all of them together are several GiB
    print(f"{title(case)}: {verdict} ({time.monotonic() - started:.1f} s)", flush=True)
    return not verdict.startswith("FAILED")


def run(cases, description, directory, *needed, parents=()):
    """Runs the cases that the command line selects, prints each result, and returns the exit status. `needed` names the
    options for programs other than the server. `parents` are parsers with further options."""
    parser = argparse.ArgumentParser(description=description.splitlines()[0], parents=parents)
    parser.add_argument("--kvstore", required=True, help="the program")
    parser.set_defaults(inspect="")
    for name in needed:
        parser.add_argument(f"--{name}", required=True, help=f"the program raftkit-{name}")
    parser.add_argument("--directory", default=directory, help="for data and logs of the cases that fail; removed first")
    parser.add_argument("--port", type=int, default=24300, help="the first of eight per job on 127.0.0.1")
    parser.add_argument("--jobs", type=int, default=1, help="cases at a time; they wait more than they work")
    parser.add_argument("--case", default="", help="only those whose title contains this")
    options = parser.parse_args()
    if shutil.which("etcdctl") is None:
        print("SKIPPED: etcdctl is not installed (Debian package etcd-client)")
        return NOT_INSTALLED
    chosen = [case for case in cases if options.case in title(case)]
    ports = queue.SimpleQueue()
    for job in range(options.jobs):
        ports.put(options.port + 8 * job)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        failures = sum(pool.map(lambda numbered: not holds(options, ports, *numbered), enumerate(chosen)))
    print(f"{len(chosen)} cases, {failures} failed")
    return 1 if failures or not chosen else 0

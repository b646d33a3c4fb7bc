"""The faults of hosts on machines of their own, and the frame of a scenario that injects them."""
import argparse
import pathlib
import shutil
import signal
import subprocess
import sys

from harness.cases import NOT_INSTALLED, Failed
from harness.containers import NAMESPACES
from harness.host_machines import STEP_SECONDS, Unavailable
from harness.seeds import SEED


# Each fault is a generator. It yields whether the other hosts have a quorum in every group, and then ends the fault.

def kill(cluster, host):
    cluster.kill(host)
    yield True
    cluster.start(host)


def terminate(cluster, host):
    process = cluster.processes[host]
    process.terminate()
    if process.wait(STEP_SECONDS) != 0:
        raise Failed(f"host {host} has ended with status {process.returncode} after SIGTERM")
    del cluster.processes[host]
    yield True
    cluster.start(host)


def freeze(cluster, host):
    cluster.processes[host].send_signal(signal.SIGSTOP)
    yield True
    cluster.processes[host].send_signal(signal.SIGCONT)


def partition(cluster, side, has_quorum):
    for host in cluster.hosts:
        cluster.drop_packets(host, [other for other in cluster.hosts if (other in side) != (host in side)])
    yield has_quorum
    for host in cluster.hosts:
        cluster.drop_packets(host, [])


def isolate(cluster, host):
    yield from partition(cluster, {host}, True)


def split_in_halves(cluster, host):
    yield from partition(cluster, {host, (host + 1) % len(cluster.hosts)}, False)


def cut_one_link(cluster, host):
    cluster.drop_packets(host, [(host + 1) % len(cluster.hosts)])
    yield False
    cluster.drop_packets(host, [])


def refuse_calls(cluster, host):
    """The host's own connections still work."""
    cluster.drop_packets(host, [other for other in cluster.hosts if other != host], "tcp dport 7101")
    yield False
    cluster.drop_packets(host, [])


def cut_power(cluster, host):
    cluster.cut_power([host])
    yield True
    cluster.start(host)


def cut_all_power(cluster, _host):
    cluster.cut_power(cluster.hosts)
    for host in cluster.hosts:
        cluster.start(host)
    yield False


FAULTS = [kill, terminate, freeze, isolate, split_in_halves, cut_one_link, refuse_calls, cut_power, cut_all_power]


def run_in_namespaces(directory):
    """Runs this program again with --inside. All mounts, devices and processes end with the namespaces."""
    if subprocess.run([*NAMESPACES, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("SKIPPED: the test cannot create namespaces; run it as root")
        return NOT_INSTALLED
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    status = subprocess.run(["setpriv", "--pdeathsig=KILL", *NAMESPACES, sys.executable, *sys.argv, "--inside"],
                            check=False).returncode
    if status in (0, NOT_INSTALLED):
        shutil.rmtree(directory)
    return status


def judge(cluster, scenario):
    """Returns the exit status."""
    try:
        scenario()
    except Unavailable as reason:
        print(f"SKIPPED: {reason}")
        return NOT_INSTALLED
    except (Failed, RuntimeError, subprocess.SubprocessError) as reason:
        print(f"FAILED: {reason}")
        cluster.show_logs()
        return 1
    finally:
        cluster.close()
    return 0


def parse_flags(parser):
    """Adds the flags of all such scenarios. Outside the namespaces, it runs the script again inside them, and exits."""
    parser.epilog, parser.allow_abbrev = "Other flags are passed to the hosts.", False
    parser.add_argument("--program", required=True, help="of the hosts")
    parser.add_argument("--directory", type=pathlib.Path, default=f"{pathlib.Path(sys.argv[0]).stem}.data",
                        help="for disks, logs and the history; removed first, and after success")
    parser.add_argument("--rounds", type=int, default=3, help="each has every fault once (default: 3)")
    parser.add_argument("--seed", type=int, default=SEED, help="of the faults and the requests")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options, flags = parser.parse_known_args()
    if not options.inside:
        sys.exit(run_in_namespaces(options.directory))
    print(f"seed {options.seed}", flush=True)
    return options, flags

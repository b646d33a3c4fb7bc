"""Steps that save a cluster to a snapshot file, and that replace it with a cluster that is restored from one."""
import shutil
import subprocess

from harness.cases import Failed
from harness.members import NAMES, STEP_SECONDS, Cluster, environment
from harness.steps import must


def etcd_tool() -> str:
    """Returns the program of etcd that restores snapshots. etcd 3.4 has no etcdutl."""
    return "etcdutl" if shutil.which("etcdutl") else "etcdctl"


def snapshot_command(tool: str, *arguments: str) -> subprocess.CompletedProcess:
    """Runs `TOOL snapshot ARGUMENT...`. The result's stdout includes the error output."""
    return subprocess.run([tool, "snapshot", *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", env=environment(), timeout=STEP_SECONDS,
                          check=False)


def succeeded(done: subprocess.CompletedProcess) -> str:
    if done.returncode != 0:
        raise Failed(f"{' '.join(done.args)} ended with status {done.returncode}:\n{done.stdout[-2000:]}")
    return done.stdout


def save(cluster: Cluster, name: str, *options: str, member: int = 0) -> str:
    """Returns the path of the file, which has passed bbolt's consistency check."""
    path = f"{cluster.directory}/{name}.db"
    must([*options, "snapshot", "save", path], cluster.client(member))
    succeeded(snapshot_command(etcd_tool(), "status", path))
    return path


def replace(cluster: Cluster, program: str, members: int) -> None:
    """Stops all members and deletes their data. The cluster then has `members` members of `program`, which do not run yet."""
    for member, process in enumerate(cluster.processes):
        if process is not None:
            cluster.kill(member)
        shutil.rmtree(cluster.data(member), ignore_errors=True)
    cluster.program, cluster.names, cluster.processes = program, NAMES[:members], [None] * members


def restore_member(cluster: Cluster, member: int, tool: str, path: str, *options: str) -> subprocess.CompletedProcess:
    names = ("name", "data-dir", "initial-cluster", "initial-cluster-token", "initial-advertise-peer-urls")
    return snapshot_command(tool, "restore", path, *(f"--{name}={cluster.options(member)[name]}" for name in names), *options)

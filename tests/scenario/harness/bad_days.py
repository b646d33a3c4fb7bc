"""What the scenarios of full disks, damaged files and memory caps share: JSON calls, small file systems and remedies."""
import base64
import contextlib
import functools
import http.client
import json
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator

from harness.calls import Message
from harness.cases import Failed, Skipped
from harness.members import START_SECONDS, STEP_SECONDS, Cluster, etcdctl, wait_until

from harness.namespaces import MOUNT_NAMESPACE, run_again_inside
MIB = 1 << 20
VALUE_FILES_LEVEL = 4
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
PRIVATE_MOUNTS = "RAFTKIT_PRIVATE_MOUNTS"
Case = Callable[[Cluster], None]


def enter_mount_namespace() -> None:
    """If it can, runs this program again so that its mounts end with it."""
    run_again_inside(MOUNT_NAMESPACE, PRIVATE_MOUNTS)


def with_members(*counts: int) -> Callable[..., list[Case]]:
    """Returns a function that makes one case of each of its arguments for each size of cluster."""
    def variant(case: Case, count: int) -> Case:
        def run(cluster: Cluster) -> None:
            del cluster.names[count:], cluster.processes[count:]
            case(cluster)
        run.__name__ = f"{case.__name__} ({count})"
        return run
    return lambda *cases: [variant(case, count) for case in cases for count in counts]


def members_of(cluster: Cluster) -> range:
    return range(len(cluster.names))


@contextlib.contextmanager
def small_disks(cluster: Cluster, mib: int, members: list[int] | None = None, *, is_ext4: bool = False) -> Iterator[None]:
    if PRIVATE_MOUNTS not in os.environ:
        raise Skipped("a small file system needs root")
    with contextlib.ExitStack() as cleanup:
        for data in map(cluster.data, members or members_of(cluster)):
            os.mkdir(data)
            source = ["-t", "tmpfs", "-o", f"size={mib}m,mode=700", "tmpfs"]
            if is_ext4:
                subprocess.run(["mkfs.ext4", "-q", f"{data}.img", f"{mib}M"], check=True, capture_output=True)
                source = ["-o", "loop", f"{data}.img"]
            if subprocess.run(["mount", *source, data], check=False).returncode != 0:
                raise Skipped("a small file system cannot be mounted")
            cleanup.callback(subprocess.run, ["umount", "--lazy", data], check=True)
        cleanup.callback(cluster.stop)
        yield


def fill_disk(cluster: Cluster, member: int, left_mib: int = 0) -> pathlib.Path:
    """Does what another program on the same disk might do. Returns the file that takes the space."""
    filler = pathlib.Path(cluster.data(member), "filler")
    with open(filler, "ab") as file:
        os.posix_fallocate(file.fileno(), file.tell(), shutil.disk_usage(cluster.data(member)).free - left_mib * MIB)
    return filler


def as_json(request: Message) -> str:
    return json.dumps(request, default=lambda raw: base64.b64encode(raw).decode())


class Member:
    """Calls one member by JSON. Values of the type bytes are sent in base64."""

    def __init__(self, cluster: Cluster, number: int = 0, token: str = "") -> None:
        self.cluster, self.number, self.token = cluster, number, token

    def page(self, path: str, body: str | None = None) -> tuple[int, str]:
        """The status is 0 if no response came."""
        with contextlib.closing(http.client.HTTPConnection(self.cluster.client(self.number), timeout=START_SECONDS)) as connection:
            try:
                connection.request("POST" if body else "GET", path, body, {"Authorization": self.token} if self.token else {})
                response = connection.getresponse()
                return response.status, response.read().decode()
            except (OSError, http.client.HTTPException) as error:
                return 0, str(error)

    def post(self, path: str, **request) -> tuple[int, str]:
        return self.page(f"/v3/{path}", as_json(request))

    @contextlib.contextmanager
    def watch(self, **request) -> Iterator[Iterator[bytes]]:
        """Yields the lines that follow the watcher's creation."""
        with contextlib.closing(http.client.HTTPConnection(self.cluster.client(self.number), timeout=START_SECONDS)) as connection:
            connection.request("POST", "/v3/watch", as_json({"create_request": request}))
            lines = connection.getresponse()
            next(lines)
            yield lines

    def must(self, path: str, **request) -> Message:
        status, text = self.post(path, **request)
        if status != 200:
            raise Failed(f"{path} at member {self.number}: {status} {text}")
        return json.loads(text)

    def soon(self, path: str, **request) -> None:
        wait_until(f"{path} succeeds at member {self.number}", lambda: self.post(path, **request)[0] == 200)

    def values(self, **options) -> dict[bytes, bytes]:
        found = self.must("kv/range", **EVERYTHING, **options).get("kvs", [])
        return {base64.b64decode(kv["key"]): base64.b64decode(kv.get("value", "")) for kv in found}

    def header(self) -> Message:
        return self.must("maintenance/status")["header"]

    def compact(self) -> None:
        request = {"revision": self.header()["revision"], "physical": True}
        wait_until("a compaction succeeds", lambda: bool(re.search("header|has been compacted", self.post("kv/compaction", **request)[1])))

    def metric(self, pattern: str) -> float:
        found = re.search(rf"^{pattern} (\S+)$", self.page("/metrics")[1], re.MULTILINE)
        if not found:
            raise Failed(f"/metrics lacks {pattern}")
        return float(found[1])

    def wait_for_log(self, text: str) -> None:
        wait_until(f"member {self.number} logs {text}", lambda: text in self.cluster.log(self.number))

    def wait_for_page(self, path: str, status: int) -> None:
        wait_until(f"{path} of member {self.number} has the status {status}", lambda: self.page(path)[0] == status)

    def login(self, name: str = "root", password: str = "secret") -> "Member":
        return Member(self.cluster, self.number, self.must("auth/authenticate", name=name, password=password)["token"])

    def enable_auth(self) -> "Member":
        self.must("auth/user/add", name="root", password="secret")
        self.must("auth/user/grant", user="root", role="root")
        self.must("auth/enable")
        return self.login()


def start(cluster: Cluster, *flags: str) -> Member:
    """Starts all members, and waits until they use value files. Returns the first."""
    cluster.flags += ["--bcrypt-cost=4", *flags]
    for number in members_of(cluster):
        cluster.start_member(number)
    for member in map(functools.partial(Member, cluster), members_of(cluster)):
        member.wait_for_page("/readyz/linearizable_read", 200)
        wait_until("the feature level is raised", lambda: member.metric("kvstore_feature_level") >= VALUE_FILES_LEVEL)
    return Member(cluster)


def ctl(cluster: Cluster, member: int, *words: str) -> str:
    done = etcdctl([f"--command-timeout={STEP_SECONDS - 5}s", *words], cluster.client(member))
    if done.returncode != 0:
        raise Failed(f"etcdctl {' '.join(words)}: {done.stderr.decode()}")
    return done.stdout.decode()


def snapshot_command(cluster: Cluster, *words: str, status: int = 0) -> str:
    done = subprocess.run([cluster.program, "snapshot", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != status:
        raise Failed(f"kvstore snapshot {' '.join(words)} has the status {done.returncode}: {done.stdout}")
    return done.stdout


def restore_without_starting(cluster: Cluster, file: str, *flags: str) -> None:
    cluster.stop()
    for member in members_of(cluster):
        shutil.rmtree(cluster.data(member), ignore_errors=True)
        own = ("name", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token")
        snapshot_command(cluster, "restore", file, *(f"--{name}={cluster.options(member)[name]}" for name in own), *flags)


def restore(cluster: Cluster, file: str, *flags: str) -> Member:
    """Replaces the cluster by a new one with the data of `file`."""
    restore_without_starting(cluster, file, *flags)
    return start(cluster)


def exit_status(cluster: Cluster, member: int) -> int:
    wait_until(f"member {member} exits", lambda: cluster.processes[member].poll() is not None)
    process, cluster.processes[member] = cluster.processes[member], None
    return process.returncode


def add_again(cluster: Cluster, member: int, through: Member) -> Member:
    """Adds a member that was removed, with an empty data directory."""
    shutil.rmtree(cluster.data(member), ignore_errors=True)
    through.soon("cluster/member/add", peerURLs=[cluster.peer(member)])
    cluster.start_member(member, initial_cluster_state="existing")
    Member(cluster, member).wait_for_page("/readyz", 200)
    return Member(cluster, member, through.token)


def flip_bit(cluster: Cluster, member: int, pattern: str, inside: bytes) -> None:
    """Changes one bit in the newest file whose name matches `pattern`, and which has the bytes `inside`.

    An older file may hold a copy that the store has moved, and will delete without reading it again.
    """
    for path in sorted(pathlib.Path(cluster.data(member)).rglob(pattern), reverse=True):
        if (offset := path.read_bytes().find(inside)) >= 0:
            with open(path, "r+b") as file:
                file.seek(offset)
                file.write(bytes([inside[0] ^ 1]))
            return
    raise Failed(f"no file {pattern} has the bytes that were to be damaged")

"""Two data members and a witness in network namespaces, with meters for the bytes that each sends, receives and stores.

The caller must be root, in mount and network namespaces of its own.
"""
import collections
import os
import pathlib
import re
import socket
import struct
from typing import NamedTuple

from harness.cases import Failed
from harness.containers import must
from harness.http_calls import text_of
from harness.members import NAMES, STEP_SECONDS, Cluster

WITNESS = 2
DATA_MEMBERS = (0, 1)
# From Linux's headers; Python's socket module lacks them.
ETH_P_ALL, SO_RCVBUFFORCE, SOL_PACKET, PACKET_STATISTICS = 3, 33, 263, 6
CAPTURE_BYTES = 512 << 20  # a limit, which the kernel does not allocate
ETHERNET_BYTES = 14


class Usage(NamedTuple):
    wire: int  # Ethernet frames in both directions, with all headers
    written: int  # what the process has made the kernel write to disk, in whole pages
    stored: int  # the disk space of the data directory


class Capture:
    """Records the frames that pass one port of the test's bridge."""

    def __init__(self, port: str) -> None:
        self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
        self._socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, CAPTURE_BYTES)
        self._socket.bind((port, ETH_P_ALL))
        self._socket.setblocking(False)
        self.bytes = 0
        self.streams = collections.defaultdict(bytearray)  # TCP payloads, by addresses and ports

    def update(self) -> None:
        try:
            while True:
                self._add(self._socket.recv(1 << 17))
        except BlockingIOError:
            pass
        _, dropped = struct.unpack("II", self._socket.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
        if dropped:
            raise Failed(f"the capture has lost {dropped} frames")

    def _add(self, frame: bytes) -> None:
        self.bytes += len(frame)
        packet = frame[ETHERNET_BYTES:]
        if frame[12:14] == b"\x08\x00" and packet[9] == socket.IPPROTO_TCP:
            segment = packet[4 * (packet[0] & 15):]
            self.streams[packet[12:20] + segment[:4]] += segment[4 * (segment[12] >> 4):]


class MeteredCluster(Cluster):
    """The last member is the witness."""

    def __init__(self, program: str, directory: str, flags: list[str]) -> None:
        super().__init__(program, directory, 2379, flags)
        self.heartbeat_ms = 100
        self.has_new_witness = False
        self._written_before = [0] * len(NAMES)  # by each member's earlier processes
        must("mount", "-t", "tmpfs", "tmpfs", "/run")  # `ip netns` keeps its names there.
        must("ip", "link", "add", "name", "switch", "up", "type", "bridge")
        must("ip", "address", "add", "10.0.0.254/24", "dev", "switch")
        for member, name in enumerate(NAMES):
            must("ip", "netns", "add", name)
            must("ip", "link", "add", name, "master", "switch", "up", "type", "veth", "peer", "eth0", "netns", name)
            must("ip", "-n", name, "address", "add", f"10.0.0.{member + 1}/24", "dev", "eth0")
            must("ip", "-n", name, "link", "set", "eth0", "up")
            must("ip", "-n", name, "link", "set", "lo", "up")
        self.captures = [Capture(name) for name in NAMES]

    def client_url(self, member):
        return f"http://10.0.0.{member + 1}:2379"

    def peer(self, member):
        return f"http://10.0.0.{member + 1}:2380"

    def all_clients(self):
        return ",".join(self.client(member) for member in DATA_MEMBERS)

    def command(self, member):
        return ["nsenter", f"--net=/run/netns/{NAMES[member]}", self.program, *(["--witness"] if member == WITNESS else [])]

    def options(self, member):
        options = super().options(member) | {"heartbeat-interval": self.heartbeat_ms, "election-timeout": 10 * self.heartbeat_ms}
        if member == WITNESS and self.has_new_witness:
            return options | {"initial-cluster-state": "existing"}
        return options | {"initial-witnesses": NAMES[WITNESS]}

    def kill(self, member):
        self._written_before[member] = self._written(member)
        super().kill(member)

    def metric(self, member: int, name: str) -> float | None:
        """Returns None if the member does not answer."""
        try:
            page = text_of(f"{self.client_url(member)}/metrics")
        except OSError:
            return None
        found = re.search(rf"^{name} (\S+)$", page, re.MULTILINE)
        if not found:
            raise Failed(f"/metrics of {NAMES[member]} lacks {name}")
        return float(found[1])

    def usage(self, member: int) -> Usage:
        """Returns the totals since the start of the test."""
        self.captures[member].update()
        return Usage(self.captures[member].bytes, self._written(member),
                     sum(self._of_files(member, lambda path: 512 * path.stat().st_blocks)))

    def drop_page_cache(self, member: int) -> None:
        """Linux caches a file that was read in large folios, and then counts a whole folio for each small write. That would
        inflate a data member's bytes after a restart or a search."""
        def drop(path: pathlib.Path) -> None:
            with open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

        list(self._of_files(member, drop))

    def count_in_files(self, member: int, marker: bytes) -> int:
        """Searches the data directory and the member's output."""
        return (sum(self._of_files(member, lambda path: path.read_bytes().count(marker)))
                + self.log(member).count(marker.decode()))

    def count_on_wire(self, member: int, marker: bytes) -> int:
        self.captures[member].update()
        return sum(stream.count(marker) for stream in self.captures[member].streams.values())

    def _of_files(self, member, measure):
        for path in pathlib.Path(self.data(member)).rglob("*"):
            try:
                if path.is_file():
                    yield measure(path)
            except FileNotFoundError:  # The member has just removed it.
                pass

    def _written(self, member: int) -> int:
        process = self.processes[member]
        counters = pathlib.Path(f"/proc/{process.pid}/io").read_text(encoding="ascii") if process else "write_bytes: 0"
        return self._written_before[member] + int(re.search(r"^write_bytes: (\d+)", counters, re.MULTILINE)[1])

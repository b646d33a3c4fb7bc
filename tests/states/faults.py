"""Faults of one member's process, network and disk. Each lasts until the testbed is closed."""
import os
import pathlib
import shutil
import signal
import subprocess
import time

from harness.members import wait_until
from harness.namespaces import NAMESPACES, run_again_inside
from testbed import FIRST_GROUP, NEWCOMER, Testbed, encoded

MIB = 1 << 20
SMALL_DISK_MIB = 256
LEFT_FREE_MIB = 6  # less than kvstore's log leaves free
INSIDE = "RAFTKIT_STATES_IN_NAMESPACES"


def enter_namespaces() -> None:
    """If it can, runs this program again in namespaces of its own, so that its firewall rules, mounts and processes
    end with it."""
    if INSIDE in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    elif os.geteuid() == 0:
        run_again_inside(NAMESPACES, INSIDE)


def why_unavailable(tool: str) -> str | None:
    """Why the faults that use the program `tool` cannot be caused here."""
    if INSIDE not in os.environ:
        return "it needs root, and namespaces"
    return None if shutil.which(tool) else f"it needs the program {tool}"


def freeze(bed: Testbed, member: int) -> None:
    bed.processes[member].send_signal(signal.SIGSTOP)


def thaw(bed: Testbed, member: int) -> None:
    bed.processes[member].send_signal(signal.SIGCONT)


def cut_off(bed: Testbed, member: int) -> None:
    """Drops all packets between the member and its peers; clients still reach it. Needs Testbed.has_groups."""
    ports = [bed.peer(each).rpartition(":")[2] for each in range(NEWCOMER + 2)]  # the last one may be a witness
    rules = f"""table ip cut_{bed.host.replace(".", "_")} {{
      chain leaving {{
        type filter hook output priority 0
        ip daddr {bed.host} tcp dport {{ {", ".join(ports)} }} meta skgid {FIRST_GROUP + member} ct mark set 1
      }}
      chain arriving {{
        type filter hook input priority 0
        ct mark 1 drop
        ip daddr {bed.host} tcp dport {ports[member]} drop
        ip saddr {bed.host} tcp sport {ports[member]} drop
      }}
    }}"""
    subprocess.run(["nft", "--file", "-"], input=rules, text=True, check=True)


def hang_disk(bed: Testbed, member: int) -> None:
    """No sync of the member returns any more. A preloaded library would not do: Go calls the kernel directly."""
    pid = bed.processes[member].pid
    tracer = subprocess.Popen(["strace", "--follow-forks", "--quiet=all", f"--output={os.devnull}", f"--attach={pid}",
                               "--trace=fsync,fdatasync", "--inject=fsync,fdatasync:delay_enter=600s"])
    bed.cleanup.callback(tracer.wait)
    bed.cleanup.callback(tracer.kill)
    wait_until("strace has attached", lambda: all(f"TracerPid:\t{tracer.pid}\n" in status.read_text()
                                                  for status in pathlib.Path(f"/proc/{pid}/task").glob("*/status")))
    bed.send(0, "KV/Put", {"key": encoded("meets the disk")})


def give_small_disk(bed: Testbed, member: int) -> None:
    """Call it before the member's first start."""
    if os.path.ismount(bed.data(member)):
        return
    os.mkdir(bed.data(member))
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK_MIB}m,mode=700", "tmpfs", bed.data(member)], check=True)
    bed.cleanup.callback(subprocess.run, ["umount", "--lazy", bed.data(member)], check=True)


def fill_disk(bed: Testbed, member: int, through: int) -> None:
    """Takes most of the small disk away, and writes at the member `through` until `member` is full.
    etcd ends then, and kvstore logs it."""
    with open(f"{bed.data(member)}/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(bed.data(member)).free - LEFT_FREE_MIB * MIB)
    request = {"key": encoded("large"), "value": encoded("x" * MIB)}

    def is_full_for_good() -> bool:
        """kvstore first frees its reserve and its log, and tries the log again later."""
        deadline = time.monotonic() + 20
        while bed.log(member).rfind("log_full") > bed.log(member).rfind("log_has_room"):
            if time.monotonic() > deadline:
                return True
            time.sleep(0.1)
        return False

    def is_full() -> bool:
        bed.attempt(through, "/v3/kv/put", request)
        return bed.processes[member].poll() is not None or is_full_for_good()

    wait_until(f"the disk of {bed.names[member]} is full", is_full, 240)
    if bed.processes[member].poll() is None:  # Otherwise, the little space that a Defragment frees would end the state.
        with open(f"{bed.data(member)}/more filler", "wb") as filler:
            os.posix_fallocate(filler.fileno(), 0, 8 * MIB)

#!/usr/bin/env python3
"""Fails when the library or kvstore uses something that only Linux has outside a file named *_posix.* or *_linux.*,
or when such a file is large or missing from the table in docs/ARCHITECTURE.md.

usage: check_platform.py ROOT
"""
import pathlib
import re
import sys

FOLDERS = ("src", "include", "examples/kvstore")
MAX_LINES = 100
# Linux, glibc and systemd; and the parts of POSIX that macOS lacks or implements with weaker guarantees.
NAMES = (
    # files
    r"(posix_)?fallocate|posix_fadvise|sync_file_range|fdatasync|syncfs|renameat2|copy_file_range|sendfile|statx|statfs",
    r"p(read|write)v2|memfd_create|inotify_\w+|io_uring_\w+|st_[acm]tim|O_(DIRECT|TMPFILE|PATH|NOATIME)|F_OFD_\w+",
    # clocks, signals, threads and processes
    r"CLOCK_(BOOTTIME|\w+_COARSE|MONOTONIC_RAW)|getauxval|timerfd_\w+|sigtimedwait|sigwaitinfo|signalfd|pthread_\w+_np",
    r"sched_[gs]etaffinity|sched_getcpu|gettid|prctl|syscall|environ|secure_getenv|program_invocation_\w+|RUSAGE_THREAD",
    # sockets
    r"SOCK_(CLOEXEC|NONBLOCK)|accept4|pipe2|dup3|ppoll|eventfd|epoll_\w+|POLLRDHUP|MSG_MORE|SO_PEERCRED|SIOC[A-Z]+",
    r"TCP_(?!NODELAY)[A-Z_]+|tcp_info",
    # the C library, systemd, and branches for one system
    r"malloc_(trim|usable_size)|mallopt|mallinfo2?|getrandom|memrchr|hto[bl]e\d+|[bl]e\d+toh|bswap_\d+|sd_[a-z_]+",
    r"__linux__|__GLIBC__|__APPLE__|__FreeBSD__|_WIN32",
)
HEADERS = r"<((linux|asm|systemd)/.*|(endian|byteswap|malloc|sys/(epoll|eventfd|inotify|prctl|syscall|sysinfo|vfs))\.h)>"
LINUX_ONLY = re.compile(rf"\b({'|'.join(NAMES)})\b|{HEADERS}|\"/(proc|sys)[/\"]")
STRING_OR_COMMENT = re.compile(r'''("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])')|//.*''')


def problems(root):
    page = (root / "docs/ARCHITECTURE.md").read_text()
    unseen = set(re.findall(r"`([\w/]+_(?:linux|posix)\.[ch]pp)`", page))
    for file in sorted(file for folder in FOLDERS for file in (root / folder).rglob("*.[ch]pp")):
        name = file.relative_to(root).as_posix()
        lines = file.read_text().splitlines()
        if file.stem.endswith(("_linux", "_posix")):
            if name not in unseen:
                yield f"{name}: add this file to the table in docs/ARCHITECTURE.md"
            unseen.discard(name)
            if len(lines) > MAX_LINES:
                yield f"{name}: has more than {MAX_LINES} lines; keep only the system calls in it"
            continue
        for number, line in enumerate(lines, 1):
            if found := LINUX_ONLY.search(STRING_OR_COMMENT.sub(r"\1", line)):
                yield f"{name}:{number}: {found[0]} is not portable; move it into a *_posix.cpp file, beside a portable version"
    for name in sorted(unseen):
        yield f"docs/ARCHITECTURE.md: {name} does not exist"


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    found = list(problems(pathlib.Path(sys.argv[1])))
    print("\n".join(found) or "only the *_posix and *_linux files use what only Linux has")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())

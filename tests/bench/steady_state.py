"""A report of a store's disk space, CPU time and memory while all its values are overwritten with compaction."""
import os
import shutil
import sys
import time

from bench_cluster import MIB, RESERVE_BYTES, fresh_cluster

VALUE_BYTES = 4 << 10
KEY_BYTES = 13
# The policy does not depend on the amount of data, so that the costs of different amounts can be compared.
COMPACT_EVERY = 10_000
OVERWRITES_PER_KEY = 2
ROWS = 10
COMMON = f"--op put --value-bytes {VALUE_BYTES} --seconds 3600"


def retained_bytes(keys, overwrites):
    """Returns the bytes of the keys and values that clients can still read. An empty store has revision 1."""
    revision = 1 + keys + overwrites
    compacted = (revision // COMPACT_EVERY - 1) * COMPACT_EVERY
    return (keys + min(overwrites, revision - compacted)) * (KEY_BYTES + VALUE_BYTES)


class Progress:
    """Prints the rows of the report. Each row has the largest sizes that sample() saw since the previous row."""

    def __init__(self, cluster, keys):
        self._cluster = cluster
        self._keys = keys
        self._begin = time.monotonic()
        self._largest_store = 0
        self.largest_heap_mib = 0
        print("  seconds  overwrites       /s   us p99  retained MiB  store MiB  store/retained  largest store MiB  with log MiB")

    def sample(self):
        self._largest_store = max(self._largest_store, self._cluster.store_bytes())
        self.largest_heap_mib = max(self.largest_heap_mib, self._cluster.memory_mib("RssAnon"))

    def show(self, overwrites, figures=None):
        self.sample()
        retained, store = retained_bytes(self._keys, overwrites), self._cluster.store_bytes()
        speed = f"{figures['/s']:8.0f} {figures['us p99']:8.0f}" if figures else f"{'quiet':>17}"
        print(f"  {time.monotonic() - self._begin:7.0f} {overwrites:11} {speed} {retained / MIB:13.0f} {store / MIB:10.0f}",
              f"{store / retained:15.2f} {max(store, self._largest_store) / MIB:18.0f} {self._cluster.data_bytes() / MIB:13.0f}",
              flush=True)
        self._largest_store = 0


def overwrite_store(cluster, keys, scale):
    """Returns the CPU time of an overwrite in the second half of the run, when the store has to reclaim space."""
    step = max(1, round(keys * OVERWRITES_PER_KEY * scale / ROWS))
    progress = Progress(cluster, keys)
    before = cluster.use()
    progress.show(0, cluster.send(f"{COMMON} --fill {keys}", progress.sample))
    costs = {"fill": cluster.cost_since(before, keys)}
    for half, rows in (("first", range(1, ROWS // 2 + 1)), ("second", range(ROWS // 2 + 1, ROWS + 1))):
        before = cluster.use()
        for row in rows:
            arguments = f"{COMMON} --keys {keys} --requests {step} --compact-every {COMPACT_EVERY} --seed {row}"
            progress.show(row * step, cluster.send(arguments, progress.sample))
        costs[f"{half} half of the overwrites"] = cost = cluster.cost_since(before, step * len(rows))
    progress.show(ROWS * step)
    for name, each in costs.items():
        print(f"  {name}: {each['us cpu']:.0f} us cpu and {each['B written']:.0f} B written per put")
    print(f"  peak resident memory of a member: {cluster.memory_mib('VmHWM'):.0f} MiB "
          f"({progress.largest_heap_mib:.0f} MiB without mapped files)")
    return cost["us cpu"]


def report_steady_state(system, port, options):
    """Measures each amount of data in a new cluster, and compares its CPU time with that of the first amount."""
    # A member gets room for three times its data, and for its log.
    needed = options.members * (3 * max(options.steady_state) + 1024) * MIB + RESERVE_BYTES
    if (free := shutil.disk_usage(options.dir).free) < needed:
        sys.exit(f"the run may need {needed // MIB} MiB, but {options.dir} has {free // MIB} MiB free; "
                 "use --members 1, less data or another --dir")
    cpu_times = []
    for mib in options.steady_state:
        print(f"{system}: {mib} MiB of 4 KiB values, a compaction every {COMPACT_EVERY} revisions, --members {options.members}")
        with fresh_cluster(system, port, options, quota=(8 * mib + 8192) * MIB) as cluster:
            cpu_times.append(overwrite_store(cluster, mib * MIB // VALUE_BYTES, options.scale))
        if len(cpu_times) > 1:
            print(f"  an overwrite takes {cpu_times[-1] / cpu_times[0]:.2f} times the CPU time that it takes "
                  f"with {options.steady_state[0]} MiB")


def report_soak(system: str, port: int, options) -> None:
    """Prints for each minute the most that any member has used."""
    print(f"{system}: 100 clients overwrite 10000 values of 256 bytes, with a compaction every {COMPACT_EVERY} revisions")
    print(*(f"{title:>12}" for title in ("minute", "/s", "us p99.9", "us cpu", "failed", "heap MiB", "resident MiB", "disk MiB", "descriptors")))
    samples: list[tuple[float, ...]] = []
    with fresh_cluster(system, port, options) as cluster:
        def sample() -> None:
            samples.append((cluster.memory_mib("RssAnon"), cluster.memory_mib("VmRSS"), cluster.data_bytes() / MIB,
                            max(len(os.listdir(f"/proc/{pid}/fd")) for pid in cluster.pids())))

        for minute in range(1, options.soak + 1):
            figures = cluster.send(f"--op put --seconds 60 --compact-every {COMPACT_EVERY} --seed {minute}", sample)
            row = minute, *(figures[unit] for unit in ("/s", "us p99.9", "us cpu", "failed")), *map(max, zip(*samples))
            print(*(f"{value:12.0f}" for value in row), flush=True)
            samples.clear()

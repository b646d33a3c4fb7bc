"""Loads that resemble the use of a store by Kubernetes: puts, overwrites with compaction, lists and watches of one value size.

The writing loads send a fixed number of requests. Every system therefore does the same work, and the disk use of a run is bounded.
"""
import dataclasses
import itertools
import re
import sys

from bench_cluster import MIB

KEYS = 2000  # that are overwritten, listed and watched
WATCHERS = 10
# The store's size is steady when a period between two compactions adds less than this share.
STEADY_GROWTH = 0.03
MOST_WARM_UP_PERIODS = 12


@dataclasses.dataclass(frozen=True)
class Size:
    value_bytes: int
    clients: int
    puts: int  # in one measurement
    compact_every: int  # revisions; a compaction keeps as many


SIZES = {"256B": Size(256, 100, 12_000, 2000), "4KiB": Size(4 << 10, 100, 8000, 2000), "64KiB": Size(64 << 10, 16, 2000, 500)}
NAMES = {"put": "put of new keys", "overwrite": f"overwrite of {KEYS} keys", "list": "list of 500",
         "watch": f"event for one of {WATCHERS} watchers"}


def wanted(group, options):
    """Returns the names of the figures that --only selects, by the kind of their load."""
    names = {kind: f"{group}: {name}" for kind, name in NAMES.items()}
    return {kind: name for kind, name in names.items() if re.search(options.only, name)}


def warm_up(cluster, overwrite, size):
    """Overwrites until the store stops growing. `overwrite` returns kv-bench's arguments for a number of puts."""
    # The first compaction that frees an overwritten value comes after two periods.
    cluster.send(overwrite(2 * size.compact_every))
    for _ in range(MOST_WARM_UP_PERIODS):
        before = cluster.store_bytes()
        cluster.send(overwrite(size.compact_every))
        if cluster.store_bytes() < (1 + STEADY_GROWTH) * before:
            break
    else:
        print(f"the store still grows after {MOST_WARM_UP_PERIODS} compactions: {cluster.store_bytes() // MIB} MiB", file=sys.stderr)
    cluster.come_to_rest()


def measurements(cluster, group, options):
    """Yields (name, figures by unit). The earlier loads also run if only a later one is wanted, so that it finds the same store."""
    size, names, seeds = SIZES[group], wanted(group, options), itertools.count(1)
    # Every measurement of overwrites contains the same number of compactions.
    puts = size.compact_every * max(1, round(size.puts * options.scale / size.compact_every))
    common = f"--value-bytes {size.value_bytes} --clients {size.clients} --seconds 600"

    def overwrite(count):
        return f"--op put {common} --keys {KEYS} --requests {count} --compact-every {size.compact_every} --seed {next(seeds)}"

    def turns(kind, arguments):
        for _ in range(options.turns if kind in names else 0):
            yield names[kind], {**cluster.load(arguments()), "MiB store": cluster.store_bytes() / MIB}

    # The keys are new only once in a cluster, so this load has one turn.
    figures = cluster.load(f"--op put {common} --fill {max(KEYS, puts)}")
    if "put" in names:
        yield names["put"], {**figures, "MiB store": cluster.store_bytes() / MIB}
    if names.keys() == {"put"}:
        return
    warm_up(cluster, overwrite, size)
    if "overwrite" not in names:
        cluster.load(overwrite(puts))
    yield from turns("overwrite", lambda: overwrite(puts))
    yield from turns("list", lambda: f"--op range --keys {KEYS} --range-keys 500 --clients 4 --seconds {max(1, options.seconds // 2)}")
    yield from turns("watch", lambda: f"--op watch {common} --clients 10 --watchers {WATCHERS} --keys {KEYS} --requests {puts // 4}")

"""The columns of the table: the ordinary states of a cluster.

Unless a state begins otherwise, members 0, 1 and 2 vote, member 0 leads, and member 3 is a learner. The testbed is in
that condition, with the rows' data, when the state's function is called.
"""
import dataclasses
import itertools
import time
from collections.abc import Callable

import faults
from harness.members import wait_until
from testbed import FOUNDERS, NEWCOMER, STEADY_SECONDS, Testbed, encoded

BALLAST_PARTS = 4  # one for the rows that are asked together, and one for each place's turn
PART_REVISIONS = 32
TXN_PUTS = 128


@dataclasses.dataclass(frozen=True)
class Scene:
    """The members that are asked, by the name of their place."""
    working: dict[str, int]  # those that can commit; rows that change the cluster are asked in turn there
    stuck: dict[str, int] = dataclasses.field(default_factory=dict)  # all rows are asked at once there, and fail
    voters: tuple[int, ...] = FOUNDERS  # the voters that work, the leader first
    # Starts work that soon ends. It is called before the rows that are asked together, and before each place's turn.
    stir: Callable[[], object] = lambda: None
    is_brief: bool = False  # whether the state ends by itself, so that all clients must ask at the same time
    release: Callable[[], object] = lambda: None  # is called when they have sent their requests


def roles(bed: Testbed, *voters: int, **stuck: int) -> Scene:
    """The first of `voters` leads, or is made to."""
    bed.make_leader(voters[0], voters)
    learner = {"learner": NEWCOMER} if NEWCOMER in bed.running() else {}
    return Scene({**learner, "follower": voters[1], "leader": voters[0]}, stuck, voters)


def others(member: int) -> list[int]:
    return [voter for voter in FOUNDERS if voter != member]


# How a cluster begins.

def with_learner(bed: Testbed) -> None:
    bed.found()
    bed.add_newcomer(is_learner=True)
    bed.start_newcomer()


def with_groups(bed: Testbed) -> None:
    bed.has_groups = True
    with_learner(bed)


def with_small_disk(bed: Testbed, member: int) -> None:
    faults.give_small_disk(bed, member)
    with_learner(bed)


def with_older_program(bed: Testbed) -> None:
    bed.program = bed.programs.older
    with_learner(bed)
    bed.program = bed.programs.server


def with_ballast(bed: Testbed, *, overwrites: bool = False) -> None:
    """Writes parts of 4,096 puts and more than 1 MiB each. Their revisions are older than those of the rows' data."""
    with_learner(bed)
    value = encoded("x" * 300)
    for part, txn in itertools.product(range(BALLAST_PARTS), range(PART_REVISIONS)):
        prefix = "ballast" if overwrites else f"ballast/{part}/{txn}"
        puts = [{"request_put": {"key": encoded(f"{prefix}/{put}"), "value": value}} for put in range(TXN_PUTS)]
        bed.must(0, "/v3/kv/txn", {"success": puts})


# What happens to it.

def healthy(bed: Testbed) -> Scene:
    return roles(bed, *FOUNDERS)


def added(bed: Testbed, *, is_learner: bool) -> Scene:
    bed.add_newcomer(is_learner=is_learner)
    return healthy(bed)


def gone(bed: Testbed, member: int, fault: Callable[[Testbed, int], None]) -> Scene:
    """The member answers no client either."""
    fault(bed, member)
    time.sleep(STEADY_SECONDS)
    return roles(bed, *others(member))


def afflicted(bed: Testbed, member: int, fault: Callable[[Testbed, int], None]) -> Scene:
    fault(bed, member)
    time.sleep(STEADY_SECONDS)
    return roles(bed, *others(member), afflicted=member)


def fill(bed: Testbed, member: int) -> None:
    faults.fill_disk(bed, member, through=1)


def leader_just_died(bed: Testbed) -> Scene:
    """The places have the names of the roles that the members get afterwards, for the rows that are asked in turn."""
    bed.kill(0)
    return Scene({"learner": NEWCOMER, "follower": 2, "leader": 1}, voters=(1, 2), is_brief=True)


def election(bed: Testbed) -> Scene:
    """Member 1 campaigns. The vote that it needs comes half a second after the requests."""
    def vote() -> None:
        bed.status(1)  # goes over the same connection, behind them
        time.sleep(0.5)
        faults.thaw(bed, 2)

    faults.freeze(bed, 2)
    bed.kill(0)
    bed.wait_until_leaderless(1)
    return Scene({"learner": NEWCOMER, "follower": 2, "leader": 1}, voters=(1, 2), is_brief=True, release=vote)


def no_majority(bed: Testbed) -> Scene:
    bed.kill(1)
    bed.kill(2)
    bed.wait_until_leaderless(0)
    time.sleep(STEADY_SECONDS)
    return Scene({}, {"survivor": 0, "learner": NEWCOMER}, voters=())


def started_alone(bed: Testbed) -> Scene:
    for member in bed.running():
        bed.kill(member)
    bed.start_member(0)
    time.sleep(STEADY_SECONDS)
    return Scene({}, {"survivor": 0}, voters=())


def alarm(bed: Testbed, kind: str) -> Scene:
    """The alarm names member 2."""
    bed.must(0, "Maintenance/Alarm", {"action": "ACTIVATE", "alarm": kind, "memberID": bed.ids[2]})
    for member in bed.running():
        wait_until(f"{bed.names[member]} knows the alarm", lambda: "errors" in bed.status(member))
    scene = healthy(bed)
    return dataclasses.replace(scene, working={**scene.working, "afflicted": 2})


def restarted(bed: Testbed, members: list[int], voters: list[int]) -> Scene:
    """Only members that were restarted are asked: after an upgrade the others are not the program under test."""
    for member in members:
        bed.restart(member)
    time.sleep(STEADY_SECONDS)
    scene = roles(bed, *voters)
    return dataclasses.replace(scene, working={place: each for place, each in scene.working.items() if each in members})


def housekeeping(bed: Testbed, stir: Callable[[], object]) -> Scene:
    return dataclasses.replace(healthy(bed), stir=stir, is_brief=True)


def compaction(bed: Testbed) -> Scene:
    """A compaction is answered before it is carried out."""
    return housekeeping(bed, lambda: bed.must(0, "KV/Compact", {"revision": bed.next_compaction(PART_REVISIONS)}))


def defragmentation(bed: Testbed) -> Scene:
    return housekeeping(bed, lambda: [bed.send(member, "Maintenance/Defragment", {}) for member in (0, 1)])


def deletion(bed: Testbed) -> Scene:
    parts = ({"key": encoded(f"ballast/{part}/"), "range_end": encoded(f"ballast/{part}0")} for part in range(BALLAST_PARTS))
    return housekeeping(bed, lambda: bed.send(0, "KV/DeleteRange", next(parts)))


@dataclasses.dataclass(frozen=True)
class State:
    name: str
    enter: Callable[[Testbed], Scene]
    begin: Callable[[Testbed], None] = with_learner
    tool: str | None = None  # a program that it runs as root


HEALTHY = State("healthy", healthy)
STATES = [
    HEALTHY,
    State("founder-late", lambda bed: roles(bed, 0, 1), lambda bed: bed.found((0, 1))),
    State("voter-not-started", lambda bed: added(bed, is_learner=False), Testbed.found),
    State("learner-not-started", lambda bed: added(bed, is_learner=True), Testbed.found),
    State("follower-down", lambda bed: gone(bed, 2, Testbed.kill)),
    State("leader-down", lambda bed: gone(bed, 0, Testbed.kill)),
    State("follower-frozen", lambda bed: gone(bed, 2, faults.freeze)),
    State("leader-frozen", lambda bed: gone(bed, 0, faults.freeze)),
    State("follower-cut-off", lambda bed: afflicted(bed, 2, faults.cut_off), with_groups, "nft"),
    State("leader-cut-off", lambda bed: afflicted(bed, 0, faults.cut_off), with_groups, "nft"),
    State("follower-full", lambda bed: afflicted(bed, 2, fill), lambda bed: with_small_disk(bed, 2), "mount"),
    State("leader-full", lambda bed: afflicted(bed, 0, fill), lambda bed: with_small_disk(bed, 0), "mount"),
    State("follower-disk-hangs", lambda bed: afflicted(bed, 2, faults.hang_disk), tool="strace"),
    State("leader-disk-hangs", lambda bed: afflicted(bed, 0, faults.hang_disk), tool="strace"),
    State("leader-just-died", leader_just_died),
    State("election", election),
    State("no-majority", no_majority),
    State("started-alone", started_alone),
    State("alarm-nospace", lambda bed: alarm(bed, "NOSPACE")),
    State("alarm-corrupt", lambda bed: alarm(bed, "CORRUPT")),
    State("rolling-restart", lambda bed: restarted(bed, [NEWCOMER, 1, 0], [0, 1, 2])),
    State("upgrade-older-leader", lambda bed: restarted(bed, [NEWCOMER, 1], [0, 1, 2]), with_older_program),
    State("upgrade-newer-leader", lambda bed: restarted(bed, [NEWCOMER, 1, 0], [0, 1, 2]), with_older_program),
    State("compaction", compaction, lambda bed: with_ballast(bed, overwrites=True)),
    State("defragmentation", defragmentation, with_ballast),
    State("large-deletion", deletion, with_ballast),
]

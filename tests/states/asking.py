"""Puts one cluster into one state, and asks every row at every place by every protocol."""
import time
from typing import NamedTuple

from answers import answer
from methods import CLUSTER, PROTOCOLS, ROWS, Client, Row, When, prepare
from states import Scene, State
from testbed import NEWCOMER, SETUP_SECONDS, Testbed, encoded

# /health, and etcd's checks before it looks at a lease, give up after one second. On a slow machine the other rows can
# take that long, so that such a row is asked once more by itself.
CROWDED_OUT = ("HTTP 503 false", "Unavailable: etcdserver: request timed out, waiting for the applied index took too long")


class Cell(NamedTuple):
    state: str
    row: str
    place: str
    protocol: str


Answers = dict[Cell, str]
Calls = dict[tuple[Client, Row], int]


def rows_of(client: Client, when: When) -> list[Row]:
    return [row for row in ROWS if row.when is when and row.is_asked_by(client.protocol) and row.name not in client.bed.skipped_rows]


def start(client: Client, row: Row) -> int:
    target = {"method": row.method} if client.protocol == "gRPC" else {"path": row.path}
    return client.bed.caller.start(endpoint=client.bed.client(client.member), require_leader=row.requires_leader,
                                   requests=[row.request(client)] if row.request else [], **target)


def start_all(clients: list[Client], when: When) -> Calls:
    return {(client, row): start(client, row) for client in clients for row in rows_of(client, when)}


class Survey:
    """The answers of one testbed in one state."""

    def __init__(self, bed: Testbed, state: State, patience_seconds: float) -> None:
        self.bed = bed
        self.state = state
        self.patience_seconds = patience_seconds
        self.places: dict[int, str] = {}
        self.answers: Answers = {}

    def take(self) -> Answers:
        """Raises RuntimeError if the cluster does not get into the state, or does not stay in it."""
        bed = self.bed
        self.state.begin(bed)
        clients = [Client(bed, member, protocol) for member in bed.running() for protocol in PROTOCOLS]
        prepare(bed, clients)
        streams = start_all(clients, When.BEFORE)
        for call in streams.values():
            bed.caller.wait(call, time.monotonic() + SETUP_SECONDS, messages=1)

        scene = self.state.enter(bed)
        self.places = {member: place for place, member in (scene.working | scene.stuck).items()}
        working, stuck = ([client for member in places.values() for client in clients if client.member == member]
                          for places in (scene.working, scene.stuck))
        waiting = start_all(stuck, When.TOGETHER)
        scene.stir()
        # One client after the other where the state lasts, so that a slow machine does not make the calls time out.
        for group in ([working] if scene.is_brief else [[client] for client in working]):
            calls = start_all(group, When.TOGETHER)
            scene.release()
            self._collect(calls, group)
        self._repeat_crowded_out(working)
        # A stuck member may still pass a change on, which must not reach the working ones before they have answered.
        self._collect(streams | waiting | start_all(stuck, When.IN_TURN), working + stuck)
        self._ask_in_turn(scene, working)
        return self.answers

    def _cell(self, client: Client, row: Row) -> Cell:
        return Cell(self.state.name, row.name, self.places[client.member], client.protocol)

    def _ask(self, client: Client, row: Row) -> None:
        self._collect({(client, row): start(client, row)}, [client])

    def _repeat_crowded_out(self, clients: list[Client]) -> None:
        for client in clients:
            for row in rows_of(client, When.TOGETHER):
                if self.answers[self._cell(client, row)] in CROWDED_OUT:
                    self._ask(client, row)

    def _collect(self, calls: Calls, clients: list[Client]) -> None:
        deadline = time.monotonic() + self.patience_seconds
        for (client, row), call in calls.items():
            if client not in clients:
                continue
            outcome = self.bed.caller.finish(call, deadline, row.messages)
            self.answers[self._cell(client, row)] = answer(row, client, outcome)
            if outcome.messages and "member" in outcome.messages[0]:
                client.added = outcome.messages[0]["member"]["ID"]

    def _ask_in_turn(self, scene: Scene, clients: list[Client]) -> None:
        """The learner's clients come first. It is removed after them, since etcd takes only one learner at a time."""
        bed = self.bed
        if clients:
            self._settle(scene)
        for client in clients:
            if client.member != NEWCOMER and NEWCOMER in bed.running():
                bed.must(scene.voters[0], "Cluster/MemberRemove", {"ID": bed.ids[NEWCOMER]})
                bed.kill(NEWCOMER)
                self._settle(scene)
            client.successor = bed.ids[scene.voters[1]]
            if client.protocol == PROTOCOLS[0]:
                scene.stir()
            for row in rows_of(client, When.IN_TURN):
                self._ask(client, row)
                if row.method.startswith(CLUSTER) or row.name == "MoveLeader":
                    self._settle(scene)

    def _settle(self, scene: Scene) -> None:
        """Gives the leadership back if it has moved, and waits until the voters have applied the last change. Until then
        etcd would drop the next change of the members."""
        self.bed.make_leader(scene.voters[0], scene.voters)
        reads = [self.bed.send(member, "KV/Range", {"key": encoded("any")}) for member in scene.voters]
        for read in reads:
            self.bed.caller.finish(read, time.monotonic() + self.patience_seconds)

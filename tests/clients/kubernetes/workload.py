"""Writes to ConfigMaps, a watch of them, and the checks that compare both with what kube-apiserver lists."""
import contextlib
import itertools
import threading
from typing import NamedTuple

from apiserver import ApiServer, Object, Refused
from harness.members import wait_until

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
EVENTS = "/api/v1/namespaces/default/events"
WRITERS = 2
PAUSE_SECONDS = 0.1
PROGRESS_WRITES = 10
PROGRESS_SECONDS = 60


class Change(NamedTuple):
    version: int  # the resource version, which is the store's revision
    name: str
    content: str | None  # None for a deletion


def change_of(config_map: Object) -> Change:
    metadata = config_map["metadata"]
    return Change(int(metadata["resourceVersion"]), metadata["name"], config_map["data"]["content"])


class Workload:
    """Runs until `stop`. Its threads only add to collections and assign, so that it needs no mutex."""

    def __init__(self, server: ApiServer) -> None:
        self.server = server
        self.written: list[Change] = []  # acknowledged creations and updates
        self.deleted: list[str] = []  # names whose deletion was acknowledged
        self.doomed: set[str] = set()  # names whose deletion was asked for
        self.refusals: list[str] = []
        self.watched: list[Change] = []
        self.watch_end: str | None = None
        self._stopping = threading.Event()
        version = server.request("GET", CONFIG_MAPS)["metadata"]["resourceVersion"]
        threading.Thread(target=self._watch, args=(version,), daemon=True).start()
        self._writers = [threading.Thread(target=self._write, args=(number,), daemon=True) for number in range(WRITERS)]
        for writer in self._writers:
            writer.start()

    def stop(self) -> None:
        self._stopping.set()
        for writer in self._writers:
            writer.join()

    def wait_for_writes(self) -> None:
        goal = len(self.written) + PROGRESS_WRITES
        wait_until("writes are acknowledged", lambda: len(self.written) >= goal, PROGRESS_SECONDS)

    def _write(self, writer: int) -> None:
        """Creates and updates one object after the other, and deletes every second. It leaves an object alone after a
        refusal, whose outcome it does not know."""
        for number in itertools.count():
            name = f"writer{writer}-{number}"
            try:
                for verb, path in (("POST", CONFIG_MAPS), ("PUT", f"{CONFIG_MAPS}/{name}")):
                    body = {"metadata": {"name": name}, "data": {"content": f"{verb} {number}"}}
                    self.written.append(change_of(self.server.request(verb, path, body)))
                if number % 2:
                    self.doomed.add(name)
                    self.server.request("DELETE", f"{CONFIG_MAPS}/{name}")
                    self.deleted.append(name)
            except Refused as refusal:
                self.refusals.append(str(refusal))
            if self._stopping.wait(PAUSE_SECONDS):
                return

    def _watch(self, version: str) -> None:
        try:
            for event in self.server.watch(f"{CONFIG_MAPS}?watch=true&resourceVersion={version}", seconds=None):
                if event["type"] == "ERROR":
                    raise Refused(event["object"]["message"])
                change = change_of(event["object"])
                self.watched.append(change._replace(content=None) if event["type"] == "DELETED" else change)
            self.watch_end = "kube-apiserver has closed it"
        except Refused as refusal:
            self.watch_end = str(refusal)

    def _watched_until(self, version: int) -> set[Change]:
        """The objects that exist at the version, by what the watch has told."""
        latest = {change.name: change for change in list(self.watched) if change.version <= version}
        return {change for change in latest.values() if change.content is not None}

    def _compare_with_watch(self, listed: set[Change], version: int) -> list[str]:
        if self.watch_end is not None:  # which is reported by itself
            return []
        with contextlib.suppress(RuntimeError):  # the watch may be behind the list
            wait_until("the watch agrees", lambda: self._watched_until(version) == listed)
        return [f"at version {version} only the {'list' if change in listed else 'watch'} has {change}"
                for change in sorted(listed ^ self._watched_until(version))]

    def check_streaming_list(self) -> list[str]:
        """Faults of a list that comes as a watch. It must be as new as the last write before it."""
        newest = max(change.version for change in list(self.written))
        query = "watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
        listed = set()
        try:
            for event in self.server.watch(f"{CONFIG_MAPS}?{query}"):
                if event["type"] == "ADDED":
                    listed.add(change_of(event["object"]))
                elif event["type"] == "BOOKMARK" and "k8s.io/initial-events-end" in event["object"]["metadata"].get("annotations", {}):
                    version = int(event["object"]["metadata"]["resourceVersion"])
                    stale = [f"it has version {version} after a write of version {newest}"] if version < newest else []
                    return stale + self._compare_with_watch(listed, version)
                else:
                    return [f"it brings {event['type']}: {event['object'].get('message', event['object'])}"]
        except Refused as refusal:
            return [str(refusal)]
        return ["it ends without the bookmark"]

    def check_event(self) -> list[str]:
        """Faults of recording an Event, which the store keeps under a lease."""
        event = {"metadata": {"generateName": "judge-"}, "involvedObject": {"kind": "ConfigMap", "namespace": "default"}}
        refusals = []
        for _ in range(3):  # the first may meet the connection to a member that has just gone
            try:
                self.server.request("POST", EVENTS, event)
                return []
            except Refused as refusal:
                refusals.append(str(refusal))
        return refusals[-1:]

    def check_history(self, stored: dict[str, int]) -> list[str]:
        """After `stop`: what is lost, doubled or out of order. `stored` has each object's revision in the store."""
        answer = self.server.request("GET", CONFIG_MAPS)
        listed = {change_of(item) for item in answer["items"]}
        faults = self._compare_with_watch(listed, int(answer["metadata"]["resourceVersion"]))
        faults += [f"kube-apiserver and the store differ in {name}"
                   for name, _ in {(change.name, change.version) for change in listed} ^ stored.items()]
        faults += [f"{name} is back after its deletion" for name in self.deleted if name in stored]
        gone = self.doomed - stored.keys()
        faults += [f"{change} is lost" for change in self.written
                   if stored.get(change.name, 0) < change.version and change.name not in gone]
        if self.watch_end is None:
            faults += [f"the watch missed {change}" for change in sorted(set(self.written) - set(self.watched))]
        return faults + [f"the watch told {later} after {earlier}" for earlier, later in itertools.pairwise(self.watched)
                         if later.version <= earlier.version]

"""Turns the outcome of a call into one line that is the same wherever and whenever a server does the same."""
import base64
import json
import re
from typing import Any

from harness.calls import Ending, Message, Outcome
from methods import LEASE, OTHER_LEASE, TTL, Client, Row

# gRPC's status codes in their order, each with the HTTP status that the gateway gives it.
CODES = [("OK", 200), ("Canceled", 408), ("Unknown", 500), ("InvalidArgument", 400), ("DeadlineExceeded", 504),
         ("NotFound", 404), ("AlreadyExists", 409), ("PermissionDenied", 403), ("ResourceExhausted", 429),
         ("FailedPrecondition", 412), ("Aborted", 409), ("OutOfRange", 400), ("Unimplemented", 501), ("Internal", 500),
         ("Unavailable", 503), ("DataLoss", 500), ("Unauthenticated", 401)]
NO_ANSWER = "no answer in time"
NO_CONNECTION = "no connection"
BROKEN = re.compile(r"connection error|connection closed|transport is closing|error reading from server")
# Fields of which only the presence counts; protobuf leaves out a field that is 0.
PRESENT = {"create_revision", "mod_revision", "rev", "hash", "dbSize", "dbSizeInUse", "raftIndex", "raftTerm",
           "raftAppliedIndex", "blob", "hash_revision", "compact_revision"}
# Whether more follows the first piece of a snapshot depends on the size of the file.
# The others are fields of etcd 3.6, which tests/scenario/current_etcd.py checks.
OMITTED = {"header", "remaining_bytes", "dbSizeQuota", "storageVersion", "downgradeInfo"}
BYTES = {"key", "range_end", "value", "name"}
GAUGES = ("etcd_server_has_leader", "etcd_server_is_learner")


def answer(row: Row, client: Client, outcome: Outcome) -> str:
    """`OK` and the content for each message, and then how the call failed or that it is still open."""
    parts = [f"OK {content(message, client)}".strip() for message in outcome.messages[:row.messages]]
    if row.messages is not None and len(parts) == row.messages:
        return ", then ".join(parts)
    if outcome.ending is None:
        parts.append(NO_ANSWER)
    elif outcome.ending.code != 0:
        parts.append(failure(outcome.ending, client.bed.programs.statuses, has_begun=bool(parts)))
    elif row.request is None or not parts and outcome.ending.text:
        parts.append(f"HTTP {outcome.ending.http} {page(row.path, outcome.ending.text)}")
    elif row.messages is not None:
        parts.append("the stream ends")
    return ", then ".join(parts)


def failure(ending: Ending, statuses: dict[str, int], *, has_begun: bool) -> str:
    if BROKEN.match(ending.text):
        return NO_CONNECTION
    name, http = CODES[ending.code]
    is_usual = ending.http in (0, 200 if has_begun else statuses.get(name, http))
    return f"{name}: {ending.text}" + ("" if is_usual else f" (HTTP {ending.http})")


def page(path: str, body: str) -> str:
    if path == "/metrics":
        return " ".join(line for line in sorted(body.splitlines()) if line.partition(" ")[0] in GAUGES)
    if path == "/health":
        return json.loads(body)["health"]
    if path == "/readyz":  # etcd lists its checks in a random order.
        body = " ".join(sorted(body.splitlines(), key=lambda check: check.lstrip("[+-]")))
    return " ".join(body.split())


def content(message: Message, client: Client) -> str:
    """The fields in the order of their names, without what differs by chance."""
    header = message.get("header", {})
    fields = [field(name, value, client) for name, value in sorted(message.items()) if name not in OMITTED]
    if header.get("member_id", client.bed.ids[client.member]) != client.bed.ids[client.member]:
        fields.append("from another member")
    return " ".join(fields)


def field(name: str, value: Any, client: Client) -> str:
    if name in PRESENT or value is True:
        return name
    if name == "leases":  # others come and go meanwhile
        return f"leases={sorted(lease['ID'] for lease in value if lease['ID'] in (LEASE, OTHER_LEASE))}"
    if name in ("users", "roles"):  # a stuck member may have passed on those of its own clients
        return f"{name}={['own'] if client.account in value else []}"
    if name in ("member", "members"):
        return f"{name}=[{', '.join(sorted(map(member, value if name == 'members' else [value])))}]"
    if isinstance(value, list):
        return f"{name}=[{', '.join(sorted(text(name, each, client) for each in value))}]"
    return f"{name}={text(name, value, client)}"


def member(listed: Message) -> str:
    return (listed.get("name", "unstarted") + (" learner" if listed.get("isLearner") else "")
            + (" without client URLs" if "name" in listed and "clientURLs" not in listed else ""))


def text(name: str, value: Any, client: Client) -> str:
    if isinstance(value, dict):
        return f"({content(value, client)})"
    if name in BYTES:
        return base64.b64decode(value).decode(errors="replace").removeprefix(client.prefix)
    if name == "TTL" and TTL - 300 < int(value) <= TTL + 5:  # a new leader adds an election timeout
        return "most"
    if name in ("ID", "lease") and value in (client.new_lease, client.old_lease):
        return "own"
    if name == "leader" and value in client.bed.ids.values():
        return "known"
    if name == "version" and "." in value:  # the row /version has it
        return "given"
    for number, member_id in client.bed.ids.items():
        value = str(value).replace(member_id, "itself" if number == client.member else client.bed.names[number])
    return value.strip()

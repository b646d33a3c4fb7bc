#!/usr/bin/python3
"""A client for any typed machine, which shows the protocol of raftkit's client port and its rule for retries.

It needs the packages protobuf and msgpack, and the module that this command writes:

    protoc --proto_path=src/client --python_out=examples/python client.proto

As a program, it books a seat at examples/booking: raftkit_client.py URLS SEAT CUSTOMER
"""
import dataclasses
import http.client
import itertools
import ssl
import sys
import time
import urllib.parse

import client_pb2 as pb
import msgpack  # type: ignore

HOST_SECONDS = 3  # for which a host tries by default
RETRY_SECONDS = 30


class Failed(Exception):
    """The call has had no effect."""


class OutcomeUnknown(Exception):
    """The command may have been applied, or may still be."""


@dataclasses.dataclass
class Session:
    secret: int
    sequence: int = 0
    used_at: float = dataclasses.field(default_factory=time.monotonic)


class Client:
    """It makes one call at a time, so give each thread its own."""

    def __init__(self, urls: list[str], tls: ssl.SSLContext | None = None) -> None:
        self._given, self._advertised, self._tls = urls, list[str](), tls
        self._cluster = 0
        self._turn = 0
        self._connections: dict[str, http.client.HTTPConnection] = {}
        self._sessions: dict[int, Session] = {}

    def query(self, number: int, body: bytes) -> bytes:
        return self._result_of(self._repeat(pb.Call(kind=pb.Call.QUERY, requests=[pb.Request(number=number, body=body)])))

    def command(self, number: int, body: bytes) -> bytes:
        """Applies the command once."""
        call = pb.Call(kind=pb.Call.COMMAND, requests=[pb.Request(number=number, body=body)])
        answer = self._repeat(call)  # Without a session, the host only names the group.
        for _ in range(2):
            if answer.error != pb.SESSION_EXPIRED:
                break
            session = self._session_of(answer.group)
            session.sequence, session.used_at = session.sequence + 1, time.monotonic()
            call.group, call.session, call.sequence = answer.group, session.secret, session.sequence
            answer = self._repeat(call)
            if answer.error == pb.SESSION_EXPIRED:
                del self._sessions[call.group]
        return self._result_of(answer)

    def _session_of(self, group: int) -> Session:
        # A session that expired under a command would leave its outcome unknown.
        if group not in self._sessions or time.monotonic() > self._sessions[group].used_at + 30:
            opened = self._repeat(pb.Call(kind=pb.Call.OPEN, group=group))
            if opened.error:
                raise Failed(opened.message)
            self._sessions[group] = Session(opened.session)
        return self._sessions[group]

    @staticmethod
    def _result_of(answer: pb.Answer) -> bytes:
        if answer.error:
            raise Failed(answer.message)
        return bytes(answer.results[0])

    def _repeat(self, call: pb.Call) -> pb.Answer:
        """Sends the same call to one host after the other. A doubt outlasts all later errors."""
        give_up_at, is_in_doubt = time.monotonic() + RETRY_SECONDS, False
        for attempt in itertools.count():
            answer = self._send(call)
            is_in_doubt |= bool(call.session) and answer.error == pb.COMMIT_UNKNOWN
            if not answer.may_retry or time.monotonic() > give_up_at:
                break
            self._turn += 1
            time.sleep(min(0.01 * 2**attempt, 0.5))
        if answer.error and is_in_doubt:
            raise OutcomeUnknown(answer.message)
        return answer

    def _send(self, call: pb.Call) -> pb.Answer:
        urls = sorted({*self._given, *self._advertised})
        url = urls[self._turn % len(urls)]
        request = pb.Calls(cluster=self._cluster, calls=[call], wants_hosts=True).SerializeToString()
        try:
            connection = self._connection_to(url)
            connection.request("POST", "/raftkit/v1/calls", request, {"Content-Type": "application/x-protobuf"})
            response = connection.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as failure:
            self._connections.pop(url).close()
            return pb.Answer(error=pb.COMMIT_UNKNOWN, message=f"{url}: {failure}", may_retry=True)
        if response.status != 200:
            error = pb.INVALID_ARGUMENT if response.status // 100 == 4 else pb.COMMIT_UNKNOWN
            return pb.Answer(error=error, message=f"{url}: {body[:200]!r}", may_retry=response.status not in (400, 413))
        answers = pb.Answers.FromString(body)
        self._cluster = self._cluster or answers.cluster
        self._advertised = [each for each in answers.hosts if each.startswith("https:") or not self._tls] or self._advertised
        answer: pb.Answer = answers.answers[0]
        return answer

    def _connection_to(self, url: str) -> http.client.HTTPConnection:
        if url not in self._connections:
            place, seconds = urllib.parse.urlsplit(url).netloc, HOST_SECONDS + 2
            self._connections[url] = (http.client.HTTPSConnection(place, timeout=seconds, context=self._tls) if url.startswith("https:")
                                      else http.client.HTTPConnection(place, timeout=seconds))
        return self._connections[url]


def book(urls: str, seat: str, customer: str) -> str:
    """A struct is the array of its fields. In a std::expected, the byte 0 precedes a value, and 1 an error."""
    client = Client(urls.split(","))
    if client.command(1, msgpack.packb([seat, customer, 60]))[0] == 1:
        return "taken"
    ticket = client.command(2, msgpack.packb([seat, customer]))
    return f"ticket {msgpack.unpackb(ticket[1:])}" if ticket[0] == 0 else "not held"


if __name__ == "__main__":
    print(book(*sys.argv[1:]))

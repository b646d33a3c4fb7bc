"""Calls by gRPC and HTTP, made by the program go-calls (tests/clients/go/calls)."""
import base64
import dataclasses
import itertools
import json
import subprocess
import threading
import time
from typing import Any

Message = dict[str, Any]

# Both servers give a request up after 7 s. A client that waits longer sees what they answer then.
PATIENCE_SECONDS = 12


@dataclasses.dataclass(frozen=True)
class Ending:
    code: int  # gRPC's status code
    text: str  # the error's text, or the body of a page
    http: int  # 0 unless an HTTP answer came


@dataclasses.dataclass(frozen=True)
class Outcome:
    messages: list[Message]
    ending: Ending | None  # None if the call was still open when the client gave it up

    def __str__(self) -> str:
        return self.ending.text if self.ending and self.ending.text else str(self.messages or "no answer in time")


class Caller:
    """One process of go-calls. A call is known by the number that `start` returns. Thread-safe."""

    def __init__(self, program: str) -> None:
        self._process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.defaults: Message = {}  # fields for every order, such as its certificates
        self._numbers = itertools.count()
        self._writing = threading.Lock()  # guards the process's input
        self._changed = threading.Condition()  # guards _calls
        self._calls: dict[int, Outcome] = {}
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def start(self, **order: Any) -> int:
        """`order` has the fields of `order` in main.go. Values of the type bytes are sent in base64."""
        with self._changed:
            call = next(self._numbers)
            self._calls[call] = Outcome([], None)
        self._write({"id": call, **self.defaults, **order})
        return call

    def wait(self, call: int, deadline: float, messages: int | None = None) -> Outcome:
        """Waits until the call has ended or has brought so many messages, at most until `deadline` (time.monotonic)."""
        def is_done() -> bool:
            outcome = self._calls[call]
            return outcome.ending is not None or (messages is not None and len(outcome.messages) >= messages)

        with self._changed:
            self._changed.wait_for(is_done, max(0.0, deadline - time.monotonic()))
            return self._calls[call]

    def finish(self, call: int, deadline: float, messages: int | None = None) -> Outcome:
        """Like `wait`, and then cancels the call if it is still open."""
        outcome = self.wait(call, deadline, messages)
        if outcome.ending is None:
            self._write({"id": call, "cancel": True})
        return outcome

    def send_more(self, call: int, request: Message) -> None:
        """Sends another request on an open gRPC stream."""
        self._write({"id": call, "more": True, "requests": [request]})

    def close(self) -> None:
        self._process.stdin.close()
        self._process.wait()
        self._reader.join()

    def _write(self, order: Message) -> None:
        with self._writing:
            self._process.stdin.write(json.dumps(order, default=lambda raw: base64.b64encode(raw).decode()) + "\n")
            self._process.stdin.flush()

    def _read(self) -> None:
        for line in self._process.stdout:
            report = json.loads(line)
            with self._changed:
                messages = self._calls[report["id"]].messages
                self._calls[report["id"]] = (Outcome(messages, Ending(**report["ended"])) if "ended" in report
                                             else Outcome([*messages, report["message"]], None))
                self._changed.notify_all()

"""Clients over gRPC, JSON and WebSocket that read at a pace of their own. All return messages as JSON would have them."""
import base64
import json
import socket
import threading
import time
from collections.abc import Iterator
from typing import Any

from harness.bad_days import as_json
from harness.calls import Message
from harness.cases import Failed
from harness.http2_frames import END_HEADERS, GREETING, HEADERS, RST_STREAM, frame, grpc_headers

DATA, SETTINGS, PING, WINDOW_UPDATE = 0, 4, 6, 8
END_STREAM = ACK = 1
# The fields that the clients use, by message: each with its number, and with its type if it is a message.
Schema = dict[str, tuple[int, Any]]
KEY_VALUE: Schema = {"key": (1, None), "value": (5, None)}
RANGE: Schema = {"key": (1, None), "range_end": (2, None), "limit": (3, None), "revision": (4, None), "sort_order": (5, None)}
KEYS: Schema = {"kvs": (2, [KEY_VALUE])}
WATCH: Schema = {"key": (1, None), "range_end": (2, None), "start_revision": (3, None), "prev_kv": (6, None), "fragment": (8, None)}
# By the path of the JSON gateway: the gRPC method, its request and its response.
METHODS: dict[str, tuple[str, Schema, Schema]] = {
    "kv/range": ("KV/Range", RANGE, KEYS),
    "kv/rangestream": ("KV/RangeStream", RANGE, {"range_response": (1, KEYS)}),
    "kv/put": ("KV/Put", {"key": (1, None), "value": (2, None), "prev_kv": (4, None)}, {"prev_kv": (2, KEY_VALUE)}),
    "kv/deleterange": ("KV/DeleteRange", {"key": (1, None), "range_end": (2, None), "prev_kv": (3, None)}, {"prev_kvs": (3, [KEY_VALUE])}),
    "kv/txn": ("KV/Txn", {"success": (2, [{"request_range": (1, RANGE)}])}, {"responses": (3, [{"response_range": (1, KEYS)}])}),
    "watch": ("Watch/Watch", {"create_request": (1, WATCH)}, {"events": (11, [{"kv": (2, KEY_VALUE), "prev_kv": (3, KEY_VALUE)}])}),
}


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(message: Message, schema: Schema) -> bytes:
    encoded = b""
    for name, value in message.items():
        number, kind = schema[name]
        for each in value if isinstance(kind, list) else [value]:
            if isinstance(each, int):
                encoded += varint(number << 3) + varint(each)
            else:
                contents = each if kind is None else encode(each, kind[0] if isinstance(kind, list) else kind)
                encoded += varint(number << 3 | 2) + varint(len(contents)) + contents
    return encoded


def decode(encoded: memoryview, schema: Schema) -> Message:
    message: Message = {}
    known = {number: (name, kind) for name, (number, kind) in schema.items()}
    position = 0

    def take_number() -> int:
        nonlocal position
        value = shift = 0
        while True:
            byte = encoded[position]
            value, shift, position = value | (byte & 127) << shift, shift + 7, position + 1
            if byte < 128:
                return value

    while position < len(encoded):
        tag, length = take_number(), take_number()
        if tag & 7 != 2:
            continue
        contents, position = encoded[position:position + length], position + length
        name, kind = known.get(tag >> 3, ("", None))
        if isinstance(kind, list):
            message.setdefault(name, []).append(decode(contents, kind[0]))
        elif name:
            message[name] = base64.b64encode(contents).decode() if kind is None else decode(contents, kind)
    return message


class Link:
    """A connection that reads `bytes_per_second`, or at once if that is 0. After its first 100 kB it waits for `resumed`."""

    def __init__(self, place: str, bytes_per_second: int, resumed: threading.Event) -> None:
        host, port = place.rsplit(":", 1)
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        self.socket.settimeout(120)
        self.socket.connect((host, int(port)))
        self.input = self.socket.makefile("rb")
        self.bytes_per_second, self.resumed, self.received = bytes_per_second, resumed, 0

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def read(self, count: int) -> bytes:
        if self.received > 100_000:
            self.resumed.wait()
        data = self.input.read(count)
        if len(data) < count:
            raise Failed("the member has closed a connection")
        self.received += count
        if self.bytes_per_second and count > 100:
            time.sleep(count / self.bytes_per_second)
        return data

    def read_head(self) -> bytes:
        head = b"".join(iter(self.input.readline, b"\r\n"))
        if head.split()[1] not in (b"101", b"200"):
            raise Failed(head.decode())
        return head.lower()


def over_grpc(link: Link, path: str, request: Message) -> Iterator[Message]:
    method, request_schema, response_schema = METHODS[path]
    largest = (2**31 - 2**17).to_bytes(4, "big")
    link.socket.sendall(GREETING + frame(SETTINGS, 0, 0, b"\0\4" + largest) + frame(WINDOW_UPDATE, 0, 0, largest)
                        + frame(HEADERS, END_HEADERS, 1, grpc_headers(f"/etcdserverpb.{method}".encode())))
    message = encode(request, request_schema)
    unsent, window, received = memoryview(b"\0" + len(message).to_bytes(4, "big") + message), 65535, bytearray()
    while True:
        while size := min(len(unsent), window, 16384):
            link.socket.sendall(frame(DATA, END_STREAM if size == len(unsent) else 0, 1, bytes(unsent[:size])))
            unsent, window = unsent[size:], window - size
        head = link.read(9)
        kind, flags, contents = head[3], head[4], link.read(int.from_bytes(head[:3], "big"))
        if kind == DATA:
            received += contents
        elif kind == WINDOW_UPDATE and head[8] == 1:
            window += int.from_bytes(contents, "big")
        elif kind in (SETTINGS, PING) and not flags & ACK:
            link.socket.sendall(frame(kind, ACK, 0, contents if kind == PING else b""))
        elif kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM):
            return
        while len(received) >= 5 and len(received) >= (end := 5 + int.from_bytes(received[1:5], "big")):
            yield decode(memoryview(bytes(received[5:end])), response_schema)
            del received[:end]


def result_of(text: bytes) -> Message:
    message = json.loads(text)
    return message.get("result", message)


def over_json(link: Link, path: str, request: Message) -> Iterator[Message]:
    body = as_json(request).encode()
    link.socket.sendall(f"POST /v3/{path} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
    head = link.read_head()
    if b"chunked" not in head:
        yield result_of(link.read(int(head.split(b"content-length:")[1].split()[0])))
        return
    text = bytearray()
    while size := int(link.input.readline(), 16):
        text += link.read(size + 2)[:-2]
        if text.endswith(b"\n"):
            yield result_of(bytes(text))
            text.clear()
    yield result_of(bytes(text))


def over_websocket(link: Link, path: str, request: Message) -> Iterator[Message]:
    link.socket.sendall(f"GET /v3/{path} HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                        "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode())
    link.read_head()
    body = as_json(request).encode().ljust(126)
    length = b"\xfe" + len(body).to_bytes(2, "big") if len(body) < 65536 else b"\xff" + len(body).to_bytes(8, "big")
    link.socket.sendall(b"\x81" + length + bytes(4) + body)  # A mask of zeros leaves the text as it is.
    text = bytearray()
    while (head := link.read(2))[0] != 0x88:
        size = head[1] if head[1] < 126 else int.from_bytes(link.read(2 if head[1] == 126 else 8), "big")
        text += link.read(size)
        if head[0] & 0x80:
            yield result_of(bytes(text))
            text.clear()

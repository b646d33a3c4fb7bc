"""Raw HTTP/2 frames, for test clients that connect and then do not read."""
import socket
import time

GREETING = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
HEADERS, RST_STREAM, CONTINUATION = 1, 3, 9
END_HEADERS = 4


def frame(kind, flags, stream, content):
    return len(content).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + content


def grpc_headers(path):
    """Returns the header block of a call of the method at `path`."""
    return (b"\x83\x86" + b"\x04" + bytes([len(path)]) + path + b"\x01\x01a" +
            b"\x0f\x10\x10application/grpc" + b"\x00\x02te\x08trailers")


def is_closed_within(connection, deadline):
    """Discards what arrives until the server closes the connection or `deadline` (time.monotonic) passes."""
    try:
        while True:
            connection.settimeout(max(0.01, deadline - time.monotonic()))
            if not connection.recv(1 << 16):
                return True
    except ConnectionError:
        return True
    except TimeoutError:
        return False


def request_everything(place):
    """A connection on which all keys have been asked for and not read."""
    headers = grpc_headers(b"/etcdserverpb.KV/Range")
    message = b"\x0a\x01\x00\x12\x01\x00"  # from the zero byte on
    connection = socket.create_connection(place.split(":"))
    connection.sendall(GREETING + frame(1, 4, 1, headers) +
                       frame(0, 1, 1, b"\0" + len(message).to_bytes(4, "big") + message))
    return connection

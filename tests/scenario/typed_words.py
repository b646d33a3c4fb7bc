"""typed_words.py URLS: does what the client of typed_words.cpp does, with the sample client in Python."""
import sys

import msgpack
import raftkit_client

client = raftkit_client.Client(sys.argv[1].split(","))
for line in sys.stdin:
    body = msgpack.packb([line.strip().lstrip("?")])
    try:
        print(msgpack.unpackb(client.query(2, body) if line.startswith("?") else client.command(1, body)), flush=True)
    except (raftkit_client.Failed, raftkit_client.OutcomeUnknown) as failure:
        print(f"error: {failure!r}", flush=True)

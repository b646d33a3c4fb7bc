#!/usr/bin/env bash
# Calls the booking service with the sample client in Python, and with the command of docs/reference/client-protocol.md.
# usage: other_languages.sh BOOKING PORT
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
if ! /usr/bin/python3 -c 'import google.protobuf, msgpack' 2>/dev/null; then
  echo "SKIPPED: the Debian packages python3-protobuf and python3-msgpack are not installed"
  exit 77
fi
scratch=$(mktemp -d)
peer=http://127.0.0.1:$2 url=http://127.0.0.1:$(($2 + 1))
"$1" --data-dir "$scratch/data" --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" \
  --listen-client-urls "$url" --log-level warn &
host=$!
trap 'kill $host; wait; rm -r "$scratch"' EXIT
protoc --proto_path=src/client --python_out="$scratch" client.proto
for customer in ann bob; do PYTHONPATH=$scratch examples/python/raftkit_client.py "$url" 1A $customer; done | diff - <(printf 'ticket 1\ntaken\n')
sed -n "/^echo 'calls/,/--decode/{s|http://localhost:2379|$url|;p}" docs/reference/client-protocol.md | bash -o pipefail | grep 'results: .*ann'

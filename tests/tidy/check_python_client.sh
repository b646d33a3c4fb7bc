#!/usr/bin/env bash
# Checks the types of the sample client in Python against the messages of client.proto.
# usage: check_python_client.sh ROOT
set -euo pipefail
if ! /usr/bin/python3 -c 'import mypy' 2>/dev/null; then
  echo "SKIPPED: mypy is not installed (Debian package mypy)"
  exit 77
fi
stubs=$(mktemp -d)
trap 'rm -r "$stubs"' EXIT
protoc --proto_path="$1/src/client" --pyi_out="$stubs" client.proto
printf '[mypy]\n[mypy-client_pb2]\nignore_errors = True\n' >"$stubs/mypy.ini" # Debian has no stubs for protobuf itself.
MYPYPATH=$stubs /usr/bin/python3 -m mypy --strict --config-file="$stubs/mypy.ini" --cache-dir=/dev/null "$1/examples/python/raftkit_client.py"

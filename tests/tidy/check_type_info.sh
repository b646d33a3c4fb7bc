#!/usr/bin/env bash
# Fails if a program could not be linked with a LevelDB that has no RTTI.
# usage: check_type_info.sh PROGRAM
set -euo pipefail
if nm -DuC "$1" | grep 'typeinfo for leveldb::'; then
  echo "add these classes to src/storage/leveldb/leveldb_type_info.cpp"
  exit 1
fi
nm -C --defined-only "$1" | grep 'typeinfo for leveldb::Env$'

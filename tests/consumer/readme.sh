#!/usr/bin/env bash
# Builds the README's example in a new directory, and runs it as three members.
# usage: readme.sh DIRECTORY PORT [CMAKE-ARGUMENT...]
set -euo pipefail
page=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../README.md")
port=$2
mkdir "$1"
cd "$1"

block() { awk -v start="\`\`\`$1" '/^```/ && inside { exit } inside; $0 == start { inside = 1 }' "$page"; }
block cpp >example.cpp
{
  printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(example CXX)' 'add_executable(example example.cpp)'
  block cmake
} >CMakeLists.txt
cmake -G Ninja -B build "${@:3}"
cmake --build build --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"
if nm -C build/example | grep prometheus::; then
  echo "the example needs prometheus-cpp at run time, although it does not use raftkit::prometheus"
  exit 1
fi

url() { echo "http://127.0.0.1:$((port + $1))"; }
members=()
trap 'kill -KILL "${members[@]}"; cat m?.out m?.log' EXIT
for n in 1 2 3; do
  touch "m$n.out"
  build/example --name "m$n" --listen-peer-urls "$(url "$n")" --initial-advertise-peer-urls "$(url "$n")" \
    --initial-cluster "m1=$(url 1),m2=$(url 2),m3=$(url 3)" >"m$n.out" 2>"m$n.log" &
  members+=($!)
done
# The member prints its answer before it begins to handle SIGTERM, whose bit is 0x4000. The shell that starts it handles
# SIGTERM too, so the bit counts only after the answer.
is_waiting() {
  (("0x$(awk '/^SigCgt/ { print $2 }' "/proc/$1/status")" & 0x4000))
}
for n in 1 2 3; do
  for _ in {1..600}; do
    if [ -s "m$n.out" ] && is_waiting "${members[n - 1]}"; then break; fi
    sleep 0.1
  done
done
[[ $(sort m?.out | xargs) =~ ^[123]\ [23]\ 3$ ]] # Each member adds 1, and then reads.
kill -TERM "${members[@]}"
for member in "${members[@]}"; do wait "$member"; done
trap - EXIT
echo "the README's example has run as three members"

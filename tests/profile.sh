#!/usr/bin/env bash
# Shows where the processor time of a command goes, and of all that it starts: by thread, by library, and by function with
# and without what it calls.
#
# usage: tests/profile.sh [COMMAND...]     default: node-bench with one client
# example: tests/profile.sh tests/bench/compare_etcd.sh --systems kvstore --only 'put, 100 clients' --rounds 1
#   PROFILE_STACKS=dwarf   follows calls through the programs, too, not only through the kernel; slower
# The samples stay in build/perf.data, for `perf report` and viewers of flame graphs.
# shellcheck disable=SC1091 # debian_packages.sh
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
. "$root/src/cmake/debian_packages.sh"

case "${1:-}" in
  -h | --help)
    sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"
    exit 0
    ;;
  "")
    cmake --build "$root/build/release" --target node-bench || fail "cannot build node-bench; run tests/run.sh first"
    set -- "$root/build/release/bin/node-bench" --clients 1 --in-flight 0 --floor 0 --bytes 256 --peer 0 --rounds 1 --seconds 5
    ;;
esac
ensure_packages linux-perf
data=$root/build/perf.data
# The clock, since few virtual machines count cycles.
perf record --quiet --no-buildid --event cpu-clock --freq 1999 --call-graph "${PROFILE_STACKS:-fp}" --output "$data" -- "$@"

# show TITLE LINES PERF-ARGUMENT...
show() {
  printf '\n%s\n' "$1"
  perf report --input "$data" --stdio --quiet --call-graph none --no-inline "${@:3}" 2>/dev/null |
    awk -v lines="$2" 'NF && !/\] (0x|0000)/ && ++count <= lines { sub(/[ -]+$/, ""); print substr($0, 1, 140) }'
}
show "threads" 10 --no-children --sort comm
show "libraries" 8 --no-children --sort dso
show "functions with what they call, and alone" 40 --children --sort symbol
show "functions alone" 30 --no-children --sort symbol

#!/usr/bin/env bash
# Builds programs that were written for a released version against today's installed library, and runs them.
#
# usage: released.sh BUILD-DIRECTORY SCRATCH-DIRECTORY PORT examples COMMIT
#        released.sh BUILD-DIRECTORY SCRATCH-DIRECTORY PORT queue|sqlite|ledger|metastore|respkv|workq|seats|catalog SOURCE-DIRECTORY
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
rm -rf "$2" && mkdir -p "$2"
cmake --install "$1" --prefix "$2/installed" >/dev/null
cd "$2"
port=$3
export CMAKE_GENERATOR=Ninja CMAKE_PREFIX_PATH=$PWD/installed${CMAKE_PREFIX_PATH:+:$CMAKE_PREFIX_PATH}
export CXXFLAGS="${CXXFLAGS:-} -Og" LDFLAGS="${LDFLAGS:-} -Wl,--strip-debug"
! command -v ccache >/dev/null || export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1

build() { cmake -S "$1" -B build && cmake --build build --parallel 1 "${@:2}"; }
scenario() { python3 "$root/tests/scenario/$1.py" --program "$2" --directory "$PWD/data" --port "$port" "${@:3}"; }

# Today's fault scenarios. One of them looks for its program beside the path of --kvstore.
run_faults() {
  local scripts=$root/tests/scenario place=(--directory "$PWD/data" --port "$port")
  scenario jobs_backup build/jobs/jobs --inspect installed/bin/raftkit-inspect
  scenario sqlite_service build/sqlite/replicated_sql --repairs
  python3 "$scripts/grpc_members.py" --kvstore build/grpc/kvstore "${place[@]}"
  python3 "$scripts/word_count.py" build/rocksdb/word-count "$port"
}

case $4 in
  examples)
    if ! git -C "$root" cat-file -e "$5^{commit}" 2>/dev/null; then
      echo "SKIPPED: this clone does not have commit $5; a shallow one needs: git fetch --unshallow"
      exit 77
    fi
    git -C "$root" archive "$5" examples | tar --extract
    cp "$root/tests/consumer/released_examples.cmake" examples/CMakeLists.txt
    build examples
    build/raw_node/raw_node | diff examples/raw_node/expected.txt -
    build/simulated/simulated
    peer=http://127.0.0.1:$port
    printf '2\n3\n' | build/counter/counter --data-dir=counter "--listen-peer-urls=$peer" "--initial-advertise-peer-urls=$peer" \
      "--initial-cluster=default=$peer" | grep -x 5
    scenario jobs build/jobs/jobs
    python3 examples/shards/demo.py --program build/shards/shards --port "$port" --groups 48
    run_faults
    ;;
  queue)
    build "$5" --target jobq
    scenario jobs build/jobq
    ;;
  sqlite)
    build "$5"
    ctest --test-dir build --output-on-failure
    ;;
  catalog) # with the changelog's upgrade step: the number of groups in the options stays
    cp -r "$5" catalog && chmod -R u+w catalog && sed -i 's/^roll(1, 16)$/roll(1, 8)/' catalog/scenario.py
    catalog/run.sh "$PWD/installed" "$PWD/build"
    ;;
  ledger | metastore | respkv | workq | seats) "$5/run.sh" "$PWD/installed" "$PWD/build" ;;
  *) echo "released.sh: unknown program '$4'" >&2 && exit 2 ;;
esac
rm -r "$PWD"

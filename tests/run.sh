#!/usr/bin/env bash
# Installs what is missing (Debian 12 or 13, as root) and says what, builds what the chosen tests need, and runs them.
# It needs GCC 16 and CMake 4.4.
#
# usage: tests/run.sh                              the quick lane, as release -L quick
#        tests/run.sh PRESET [CTEST-ARGUMENT...]   the chosen tests, or all but the long ones
#   PRESET  release (shares its build with the quickstart), dev (compiles the library fastest), debug, asan or tsan
# examples: tests/run.sh release -R unit/core
#           tests/run.sh asan -L unit
# environment: RAFTKIT_SEED        the seed of all generated cases (default: derived from the version number)
#              RAFTKIT_SHARED_DIR  sets the CMake variable that names optional test data; see docs/testing.md
# shellcheck disable=SC1091,SC2154 # what debian_packages.sh defines
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
. src/cmake/debian_packages.sh

case "${1:-}" in
  -h | --help)
    sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//p}' tests/run.sh
    exit 0
    ;;
esac
[ $# -gt 0 ] || set -- release -L quick
preset=$1
shift
[[ $preset =~ ^(release|dev|debug|asan|tsan)$ ]] || fail "unknown preset '$preset'; one of: release, dev, debug, asan, tsan"
require_toolchain
try_packages "${build_packages[@]}" "${kvstore_packages[@]}" "${quick_test_packages[@]}"
require_programs "${build_programs[@]}" python3 git patch setsid "etcdctl|curl"
RAFTKIT_SEED=$(python3 tests/runner/selection.py seed)
export RAFTKIT_SEED

lock_build "$preset"
configure() {
  configure_build "$preset" -DRAFTKIT_BUILD_TESTS=ON -DRAFTKIT_BUILD_EXAMPLES=ON \
    ${RAFTKIT_SHARED_DIR+"-DRAFTKIT_SHARED_DIR=$RAFTKIT_SHARED_DIR"}
}
configure
# Unit tests and the quick lane need no further tools.
places=$(python3 tests/runner/selection.py places "$preset" "$@")
if [ "$preset" != dev ] && grep -qvE '^unit/| quick$' <<<"$places"; then
  ensure_packages "${test_packages[@]}"
  ensure_etcd
  configure # CMake looks for some of these tools.
fi
targets=$(python3 tests/runner/selection.py targets "$preset" "$@")
[ $# -gt 0 ] || targets+=" all"
echo "building (progress in brackets; the first time takes minutes)"
xargs --no-run-if-empty cmake --build --preset "$preset" --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" --target <<<"$targets" ||
  fail "building failed; see the messages above"
unlock_build

echo "testing with RAFTKIT_SEED=$RAFTKIT_SEED"
status=0
ctest --preset "$preset" --parallel $((2 * $(nproc) + 1)) "$@" || status=$?
python3 tests/runner/selection.py skips "$preset" "$@"
exit "$status"

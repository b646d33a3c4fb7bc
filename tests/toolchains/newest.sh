#!/usr/bin/env bash
# Builds the library and kvstore with today's g++, CMake, Boost and protobuf from conda-forge. Each file is compiled alone
# and without precompiled headers, so that a missing #include or a removed interface shows.
#
# usage: tests/toolchains/newest.sh [MINUTES]
# With an empty compiler cache, all files take about 25 minutes on two cores. MINUTES limits the time for files that no
# change affects, and the next run continues with them.
# Exit status: 0 it builds without a warning, 1 not, 77 micromamba is not installed.
# shellcheck disable=SC1091 # they are checked by themselves
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. src/cmake/debian_packages.sh
. tests/toolchains/conda_forge.sh

minutes=${1:-inf}
[[ $minutes =~ ^([0-9]+|inf)$ ]] || fail "MINUTES must be a whole number, not '$minutes'; usage: tests/toolchains/newest.sh [MINUTES]"
if ! command -v micromamba >/dev/null; then
  echo "SKIPPED: micromamba is not on the PATH, so the newest toolchain cannot be installed"
  exit 77
fi
use_conda_forge "${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/conda-forge"
lock_build newest
configure_build newest
grep 'compiler identification\|raftkit: using' build/configure-newest.log || true
status=0
python3 tests/toolchains/changed_first.py . newest "$minutes" || status=$?
case $status in
  0) build/newest/bin/kvstore --version ;;
  3) echo "kvstore was not linked; run tests/toolchains/newest.sh without a time limit to finish the build" ;;
  *) fail "building with the newest toolchain failed; see the messages above" ;;
esac

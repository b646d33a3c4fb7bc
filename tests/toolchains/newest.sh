#!/usr/bin/env bash
# Builds the library and kvstore with today's g++, CMake, Boost and protobuf from conda-forge. Each file is compiled alone
# and without precompiled headers, so that a missing #include or a removed interface shows.
#
# usage: tests/toolchains/newest.sh
# Exit status: 0 it builds without a warning, 1 not, 77 micromamba is not installed.
# shellcheck disable=SC1091 # they are checked by themselves
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. src/cmake/debian_packages.sh
. tests/toolchains/conda_forge.sh

if ! command -v micromamba >/dev/null; then
  echo "SKIPPED: micromamba is not on the PATH, so the newest toolchain cannot be installed"
  exit 77
fi
use_conda_forge "${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/conda-forge"
lock_build newest
configure_build newest
grep 'compiler identification\|raftkit: using' build/configure-newest.log || true
cmake --build --preset newest --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" -- -k 0 ||
  fail "building with the newest toolchain failed; see the messages above"
build/newest/bin/kvstore --version

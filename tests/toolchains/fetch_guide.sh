#!/usr/bin/env bash
# Follows the guide of docs/building/program.md with raftkit fetched from this repository's HEAD by FetchContent.
# usage: tests/toolchains/fetch_guide.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
mkdir -p build
rm -rf build/fetch_guide
export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$PWD CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
tests/consumer/guide.sh build/fetch_guide 24680 "file://$PWD" "$(git rev-parse HEAD)"
echo "the guide works with fetched sources"

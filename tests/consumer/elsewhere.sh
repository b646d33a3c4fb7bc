#!/usr/bin/env bash
# Builds and installs the library alone, and runs the README's example on it. It is for systems other than Debian, and installs no package.
# usage: elsewhere.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=$PWD/build/elsewhere
rm -rf "$build/example"
cmake -G Ninja -B "$build" -DRAFTKIT_BUILD_TESTS=OFF -DRAFTKIT_BUILD_EXAMPLES=OFF -DRAFTKIT_DOXYGEN=OFF
cmake --build "$build" --parallel "$(getconf _NPROCESSORS_ONLN)"
cmake --install "$build" --prefix "$build/installed" >/dev/null
"$build/installed/bin/raftkit-ctl" --version
tests/consumer/readme.sh "$build/example" 24790 -DCMAKE_PREFIX_PATH="$build/installed"

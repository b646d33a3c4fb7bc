#!/usr/bin/env bash
# For a Debian with the cross compiler, qemu-user and the libraries for arm64, as run.sh makes it: builds kvstore and the
# tests of core and storage for aarch64, and runs those tests.
# usage: tests/toolchains/aarch64.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export PKG_CONFIG=aarch64-linux-gnu-pkg-config
cross=(--preset release -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64
  -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64)

# Separately, since kvstore's tests would need gRPC and Go for aarch64.
cmake "${cross[@]}" -DRAFTKIT_BUILD_TESTS=OFF -DRAFTKIT_BUILD_EXAMPLES=ON
cmake --build --preset release --target kvstore
cmake "${cross[@]}" -DRAFTKIT_BUILD_TESTS=ON -DRAFTKIT_BUILD_EXAMPLES=OFF -DRAFTKIT_CATCH_MAIN=OFF # the system's is for x86-64
cmake --build --preset release --target unit_core unit_driver unit_storage raftkit-sim
ctest --preset release --parallel 2 --tests-regex '^unit/(base|core|driver|wire|storage)$'

#!/usr/bin/env bash
# Compiles every source of the library and of kvstore against musl's headers, and runs the core as a static program.
# Nothing else can be linked, because the dependencies are built for glibc. It needs conda-forge's libraries and zig.
# usage: tests/toolchains/musl.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=$PWD/build/musl
# zig prefers musl's crypt.h to libxcrypt's, and does not let a function's target attribute enable the CRC32 instruction.
# A libxcrypt that was built for glibc uses some of its macros.
install -D "$(pkg-config --variable=includedir libxcrypt)/crypt.h" "$build/libxcrypt/crypt.h"
sed -i -E '/sys.cdefs/d; s/__(BEGIN|END)_DECLS|__THROW|__nonnull \(\(.*\)\)//g' "$build/libxcrypt/crypt.h"
printf '#!/bin/sh\nexec zig c++ -target x86_64-linux-musl -mcpu=baseline+crc32 -I%q "$@"\n' "$build/libxcrypt" >"$build/c++"
chmod +x "$build/c++"
cmake --preset debug -B "$build" -DCMAKE_CXX_COMPILER="$build/c++" -DCMAKE_UNITY_BUILD=ON -DCMAKE_CXX_SCAN_FOR_MODULES=OFF \
  -DCMAKE_LINK_DEPENDS_USE_LINKER=OFF -DCMAKE_CXX_FLAGS_DEBUG='-O0 -g0 -fno-sanitize=all' -DRAFTKIT_BUILD_TESTS=OFF
ninja -C "$build" -t targets all | grep -oP '^(src|examples/kvstore)/\S+\.o(?=:)' | xargs ninja -C "$build" -j "$(nproc)" -k 0 raw_node
"$build/bin/raw_node" | diff examples/raw_node/expected.txt -

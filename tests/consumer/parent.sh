#!/usr/bin/env bash
# Builds and runs the project in parent/: with raftkit's sources in three ways, and with an installed raftkit.
# usage: parent.sh BUILD-DIRECTORY SCRATCH-DIRECTORY
set -euo pipefail
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
sources=$(sed -n 's/^raftkit_SOURCE_DIR:STATIC=//p' "$1/CMakeCache.txt")
rm -rf "$2" && mkdir -p "$2"
cmake --install "$1" --prefix "$2/installed" >/dev/null
cd "$2"
export CMAKE_GENERATOR=Ninja
! command -v ccache >/dev/null || export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1

# try NUMBER-OF-RAFTKIT'S-SHARED-LIBRARIES CMAKE-ARGUMENT...
try() {
  echo "--- ${*:2}"
  rm -rf build
  cmake -S "$here/parent" -B build "${@:2}"
  cmake --build build
  build/program
  diff <(echo "$1") <(find build -name 'libraftkit_*.so' | wc -l)
}
try 0 -DSOURCES="$sources"
try 0 -DSOURCES="$sources" -DRAFTKIT_INSTALL=ON
try 2 -DSOURCES="$sources" -DRAFTKIT_SHARED_LIBS=ON
try 0 -DCMAKE_PREFIX_PATH="$PWD/installed"

echo "--- another release of RocksDB"
mkdir -p other/rocksdb
printf '%s\n' '#include_next <rocksdb/version.h>' '#undef ROCKSDB_MAJOR' '#define ROCKSDB_MAJOR 999' >other/rocksdb/version.h
layer=(cmake -S "$here/layer" -B layer -DLAYER=rocksdb -DCMAKE_PREFIX_PATH="$PWD/installed")
"${layer[@]}" -DCMAKE_CXX_FLAGS="-I$PWD/other" -DHEADER=raftkit/rocksdb.hpp
(! cmake --build layer) | grep 'build_raftkit_with_this_rocksdb_release<999,'
(! "${layer[@]}" -DRocksDB_DIR="$here/others" 2>&1) | tr -s ' \n' ' ' | grep 'does not work with the RocksDB 999.1 '
rm -r "$PWD"

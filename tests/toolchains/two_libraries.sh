#!/usr/bin/env bash
# For a system that has Boost, OpenSSL and nlohmann-json, and none of raftkit's other libraries: a program with Node, TCP and the
# write-ahead log builds against an installation and by FetchContent, and what is missing is refused with its name.
# usage: tests/toolchains/two_libraries.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export CMAKE_GENERATOR=Ninja CMAKE_PREFIX_PATH=$PWD/build/installed

# refused WORDS CMAKE-ARGUMENT...
refused() {
  rm -rf build/refused
  if cmake -B build/refused "${@:2}" >build/refused.log 2>&1 || ! tr -s ' \n' ' ' <build/refused.log | grep -qF "$1"; then
    cat build/refused.log
    echo "wanted a refusal with: $1"
    exit 1
  fi
}

# counts DIRECTORY: the program in it keeps its count over a restart.
counts() {
  [ "$("$1/consumer" "$1/data" 24680)" = 1 ]
  [ "$("$1/consumer" "$1/data" 24680)" = 2 ]
}

mkdir -p build
refused 'apt install libleveldb-dev libspdlog-dev libyaml-cpp-dev prometheus-cpp-dev libmsgpack-cxx-dev' -S .
cmake -B build/library -DRAFTKIT_BUILD_EXAMPLES=OFF -DRAFTKIT_BUILD_TESTS=OFF
cmake --build build/library
cmake --install build/library --prefix build/installed >/dev/null
cmake -S tests/consumer/node -B build/found -DCMAKE_DISABLE_FIND_PACKAGE_nlohmann_json=ON
cmake --build build/found
counts build/found
refused 'no component storage, because it was built without leveldb' -S tests/consumer/layer -DLAYER=storage
refused 'raftkit::was_built_without_spdlog_and_yaml-cpp' -S tests/consumer/full

cmake -S tests/consumer/node -B build/fetched -DREPOSITORY="file://$PWD" -DCOMMIT="$(git rev-parse HEAD)" \
  -DCMAKE_PROJECT_TOP_LEVEL_INCLUDES="$PWD/tests/consumer/fetch.cmake"
cmake --build build/fetched
counts build/fetched
echo "Boost and OpenSSL are enough, with nlohmann-json to build raftkit"

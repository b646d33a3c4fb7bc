#!/usr/bin/env bash
# Gets raftkit in one of the ways that need a build of their own, and runs the README's example as three members.
# usage: ways.sh BUILD-DIRECTORY SCRATCH-DIRECTORY PORT WAY
#   shared  shared libraries and the tests of their storage and transport
#   parent  inside a project that has its own targets for the dependencies
#   conan   through the recipe, without LevelDB
#   vcpkg   through the overlay port, without LevelDB
# The dependencies are the system's, because the recipes in the registries download their sources. The last two ways take
# their tool from conda-forge unless it is on the PATH. Nothing is optimised, which would take twice the time.
set -euo pipefail
rm -rf "$2" && mkdir -p "$2"
scratch=$(realpath "$2")
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
port=$3
jobs=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
cd "$scratch"
! command -v ccache >/dev/null || export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1

run_example() { "$root/tests/consumer/readme.sh" example "$port" "$@"; }

# ensure_tool NAME: sets `tool` to its path. Its conda environment must not be on the PATH, or CMake finds the libraries in there.
ensure_tool() {
  local folder=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/$1
  tool=$(command -v "$1" || echo "$folder/bin/$1")
  [ -x "$tool" ] || micromamba create -y -p "$folder" --override-channels -c conda-forge "$1"
  [ ! -d "${tool%/*}/../conda-meta" ] || PATH=$(tr : '\n' <<<"$PATH" | grep -vxF "${tool%/*}" | paste -sd :)
}

try_shared() {
  cmake -G Ninja -S "$root" -B build -DBUILD_SHARED_LIBS=ON -DRAFTKIT_DOXYGEN=OFF \
    -DRAFTKIT_BUILD_EXAMPLES=OFF -DCMAKE_SHARED_LINKER_FLAGS=-Wl,--no-undefined
  cmake --build build --parallel "$jobs" --target src/all unit_storage unit_transport unit_config
  cmake --install build --prefix installed >install.log
  mv installed moved
  moved/bin/raftkit-inspect --version
  moved/bin/raftkit-ctl --version
  run_example -DCMAKE_PREFIX_PATH="$scratch/moved"
  readelf --dynamic example/build/example | grep -E 'NEEDED.*libraftkit_assembly\.so(\.[0-9]+){3}\]'
  ctest --test-dir build --output-on-failure --parallel 2 -R '^unit/(storage|wire|transport|tls|logging)$'
}

try_parent() { run_example -DCMAKE_PROJECT_example_INCLUDE="$root/tests/consumer/own_targets.cmake"; }

try_conan() {
  ensure_tool conan
  export CONAN_HOME=$scratch/conan
  "$tool" profile detect
  printf '%s\n' '[platform_requires]' boost/1.74.0 msgpack-cxx/4.1.3 nlohmann_json/3.11.2 openssl/3.0.0 spdlog/1.10.0 yaml-cpp/0.7.0 \
    '[platform_tool_requires]' cmake/4.4.0 '[conf]' "tools.build:jobs=$jobs" \
    'tools.cmake.cmaketoolchain:extra_variables={"CMAKE_CXX_FLAGS_RELEASE": {"value": "-O0", "cache": True, "type": "STRING"}}' \
    >>conan/profiles/default
  "$tool" create "$root/src/cmake/conan" --no-remote -s compiler.cppstd=23 -c "tools.cmake.cmake_layout:test_folder=$scratch/test"
  "$tool" install --requires='raftkit/[*]' --no-remote -s compiler.cppstd=23 -g CMakeToolchain -g CMakeDeps -of generated
  run_example -DCMAKE_TOOLCHAIN_FILE="$scratch/generated/conan_toolchain.cmake" -DCMAKE_BUILD_TYPE=Release
  (example/build/example --log-storage leveldb --listen-peer-urls "http://127.0.0.1:$port" 2>&1 || true) | grep 'built without LevelDB'
}

try_vcpkg() {
  ensure_tool vcpkg
  VCPKG_ROOT=${VCPKG_ROOT:-$(realpath "${tool%/*}/../share/vcpkg")}
  export VCPKG_ROOT VCPKG_FORCE_SYSTEM_BINARIES=1 VCPKG_DISABLE_METRICS=1 VCPKG_BINARY_SOURCES=clear VCPKG_MAX_CONCURRENCY=$jobs
  local name version
  for name in boost-asio boost-beast boost-crc boost-nowide boost-system msgpack nlohmann-json openssl spdlog yaml-cpp; do
    mkdir -p "system/$name"
    echo "{\"name\": \"$name\", \"version\": \"1\"}" >"system/$name/vcpkg.json"
    echo 'set(VCPKG_POLICY_EMPTY_PACKAGE enabled)' >"system/$name/portfile.cmake"
  done
  mkdir triplets
  cat "$VCPKG_ROOT/triplets/x64-linux.cmake" - >triplets/x64-linux.cmake \
    <<<'set(VCPKG_CMAKE_CONFIGURE_OPTIONS -DCMAKE_CXX_FLAGS_RELEASE=-O0 -DCMAKE_CXX_FLAGS_DEBUG=-O0)'
  "$tool" install raftkit --overlay-ports="$root/src/cmake/vcpkg" --overlay-ports=system --enforce-port-checks \
    --overlay-triplets=triplets --x-install-root=installed --x-buildtrees-root=trees --x-packages-root=packages
  run_example -DCMAKE_TOOLCHAIN_FILE="$VCPKG_ROOT/scripts/buildsystems/vcpkg.cmake" -DVCPKG_INSTALLED_DIR="$scratch/installed"
  version=$(example/build/example --version)
  grep "\"version\": \"${version#raftkit }\"" "$root/src/cmake/vcpkg/raftkit/vcpkg.json"
}

"try_$4"
rm -r "$scratch"

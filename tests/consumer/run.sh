#!/usr/bin/env bash
# Installs raftkit, moves the installation, and builds and runs small projects against it: by find_package and by pkg-config.
# Then one that fetches the sources instead.
# usage: run.sh BUILD-DIRECTORY SCRATCH-DIRECTORY [PORT]
#        run.sh --installed SCRATCH-DIRECTORY [PORT]   with the package libraftkit-dev
set -euo pipefail
rm -rf "$2" && mkdir -p "$2"
scratch=$(realpath "$2")
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
root=$(realpath "$here/../..")
port=${3:-24680}

export LDFLAGS="${LDFLAGS:-} -Wl,--strip-debug" # the libraries' line numbers are most of a link
compiler=("${CXX:-g++}")
if command -v ccache >/dev/null; then
  export CMAKE_CXX_COMPILER_LAUNCHER=ccache
  compiler=(ccache "${compiler[@]}")
  # So that what was compiled elsewhere is found.
  export CCACHE_BASEDIR=$scratch CCACHE_NOHASHDIR=1
fi
# configure NAME SOURCE [CMAKE-ARGUMENT...]: not optimised, which would take twice the time.
configure() {
  cmake -G Ninja -S "$2" -B "$scratch/$1" "${@:3}" >"$scratch/$1.log" 2>&1 || {
    cat "$scratch/$1.log"
    exit 1
  }
}

if [ "$1" != --installed ]; then
  build=$(realpath "$1")
  cmake --install "$build" --prefix "$scratch/installed" >"$scratch/install.log"
  installed=$scratch/moved
  mv "$scratch/installed" "$installed"
  if grep -rlE "$build|$scratch/installed" "$installed" --include='*.cmake' --include='*.pc'; then
    echo "the package names the directory it was built or installed in"
    exit 1
  fi
  if find "$installed/include" -name '*.pb.h' | grep .; then
    echo "generated headers were installed"
    exit 1
  fi
  export CMAKE_PREFIX_PATH=$installed${CMAKE_PREFIX_PATH:+:$CMAKE_PREFIX_PATH}
  PKG_CONFIG_PATH=$(dirname "$(find "$installed" -name raftkit.pc)")${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}
  export PKG_CONFIG_PATH
fi

echo "--- find_package"
for project in core node full raw_node; do
  source=$here/$project
  [ -d "$source" ] || source=$root/examples/$project
  configure "$project" "$source"
  cmake --build "$scratch/$project"
done
"$scratch/core/consumer"
"$scratch/node/consumer" "$scratch/node_data" "$port"
"$scratch/full/consumer" "$scratch/data" "$port"
"$scratch/raw_node/raw_node" | diff "$root/examples/raw_node/expected.txt" -

"$here/readme.sh" "$scratch/readme" "$port"

echo "--- the guide, step by step"
"$here/guide.sh" "$scratch/guide" "$port"

# Each layer asks for no more than it needs.
for layer in "driver Threads;Protobuf;PkgConfig;leveldb;spdlog;yaml-cpp;OpenSSL" "storage spdlog;yaml-cpp;OpenSSL" \
  "wal leveldb;spdlog;yaml-cpp;OpenSSL;PkgConfig" "transport leveldb;spdlog;yaml-cpp" \
  "config Protobuf;leveldb;spdlog" "testing spdlog;yaml-cpp"; do
  name=layer_${layer%% *}
  configure "$name" "$here/layer" -DLAYER="${layer%% *}" -DABSENT="${layer#* }"
  cmake --build "$scratch/$name"
done

echo "--- what the package refuses"
# refused SENTENCE CMAKE-ARGUMENT...: configuring fails with these words.
refused() {
  rm -rf "$scratch/refused"
  if cmake -G Ninja -S "$here/layer" -B "$scratch/refused" "${@:2}" >"$scratch/refused.log" 2>&1 ||
    ! tr -s ' \n' ' ' <"$scratch/refused.log" | grep -qE "$1"; then
    cat "$scratch/refused.log"
    echo "wanted a refusal with: $1"
    exit 1
  fi
}
refused 'built with Boost 1\.[0-9]+, and does not work with the Boost 1\.999 ' -DLAYER=core -DBoost_DIR="$here/others"
refused 'did not find leveldb; on Debian run: apt install libleveldb-dev' -DLAYER=storage -DABSENT=leveldb
refused 'raftkit has no component stroage\. It has: base, core' -DLAYER=stroage
configure other_protobuf "$here/layer" -DLAYER=wal -DProtobuf_DIR="$here/others"

echo "--- protobuf"
if grep libprotobuf "$scratch/full/build.ninja" || pkg-config --libs --static raftkit | grep protobuf; then exit 1; fi

echo "--- pkg-config"
# compile PROGRAM MODULE SOURCE: as a Makefile would.
compile() {
  local flags libraries
  read -ra flags <<<"$(pkg-config --cflags "$2")"
  read -ra libraries <<<"$(pkg-config --libs "$2")"
  "${compiler[@]}" -c -o "$scratch/$1.o" "${flags[@]}" "$3"
  read -ra flags <<<"$LDFLAGS"
  "${CXX:-g++}" "${flags[@]}" -o "$scratch/$1" "$scratch/$1.o" "${libraries[@]}"
}
compile by_pkg_config raftkit "$here/full/main.cpp"
rm -r "$scratch/data"
"$scratch/by_pkg_config" "$scratch/data" "$port"
compile node_by_pkg_config raftkit-node "$here/node/main.cpp"
"$scratch/node_by_pkg_config" "$scratch/node_data" "$port" # as a restart
compile core_by_pkg_config raftkit-core "$here/core/main.cpp"
"$scratch/core_by_pkg_config"
compile simulated_by_pkg_config raftkit-testing "$root/examples/simulated/main.cpp"

echo "--- FetchContent"
mkdir "$scratch/repository"
(cd "$root" && tar --create --exclude=./build --exclude=./.git .) | tar --extract --directory="$scratch/repository"
git=(git -C "$scratch/repository" -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false)
"${git[@]}" init --quiet --initial-branch=main
"${git[@]}" add --all
"${git[@]}" commit --quiet --message="what is tested"
batches=()
[ "$1" != --installed ] || batches=(-DCMAKE_UNITY_BUILD=OFF) # The trial of the packages compiles each file alone.
configure fetched "$here/core" "${batches[@]}" -DCMAKE_PROJECT_TOP_LEVEL_INCLUDES="$here/fetch.cmake" \
  -DREPOSITORY="file://$scratch/repository" -DCOMMIT=main -DRAFTKIT_CORE_ONLY=ON
cmake --build "$scratch/fetched"
cmake --install "$scratch/fetched" --prefix "$scratch/program" >"$scratch/install.log"
"$scratch/program/bin/consumer"
if find "$scratch/program" -type f ! -name consumer | grep .; then
  echo "raftkit is installed with the program that contains it"
  exit 1
fi

rm -r "$scratch"
echo "all consumers work: from an installation, and with fetched sources"

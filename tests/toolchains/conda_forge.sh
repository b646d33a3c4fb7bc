# Defines use_conda_forge, which installs and selects the newest toolchain. Source this file after debian_packages.sh.
# shellcheck shell=bash

conda_packages=(
  gxx cmake ninja pkg-config libboost-devel libprotobuf openssl nlohmann_json msgpack-cxx leveldb spdlog yaml-cpp prometheus-cpp libnghttp2 snappy zlib
  libxcrypt libsqlite rocksdb
)

# use_conda_forge PREFIX [PACKAGE...]: installs today's conda_packages and these in PREFIX, and makes this shell build with
# them. An installation is kept for a week.
use_conda_forge() {
  local prefix=$1 wanted=("${conda_packages[@]}" "${@:2}")
  local stamp=$prefix/raftkit-packages
  if [ "$(cat "$stamp" 2>/dev/null)" != "${wanted[*]}" ] || [ -n "$(find "$stamp" -mtime +6)" ]; then
    echo "installing from conda-forge in $prefix: ${wanted[*]}"
    mkdir -p "${prefix%/*}"
    rm -rf "$prefix"
    if ! micromamba create --yes --prefix "$prefix" --override-channels --channel conda-forge "${wanted[@]}" \
      >"$prefix.log" 2>&1; then
      tail -n 20 "$prefix.log" >&2
      fail "micromamba failed, see above; is there a network?"
    fi
    echo "${wanted[*]}" >"$stamp"
  fi
  export PATH=$prefix/bin:$PATH CXX=g++ CMAKE_PREFIX_PATH=$prefix PKG_CONFIG_LIBDIR=$prefix/lib/pkgconfig
}

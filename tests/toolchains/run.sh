#!/usr/bin/env bash
# Builds and tests raftkit on each supported system. Every step starts from a clean clone of HEAD, and those on Debian
# from a bare system. Needs root, a network and micromamba. On two cores all steps take about four hours the first time.
#
# usage: tests/toolchains/run.sh [STEP...]     (default: all but readme, in this order)
#   readme                the README's two commands on Debian 13
#   debian-12, debian-13  the README's two commands, the other default tests, and the guide by FetchContent
#   two-libraries         a program with Node, TCP and the write-ahead log, on a Debian 13 that has only their libraries
#   conda-forge           today's g++ and libraries: all is built; the unit tests, the package and the guide are run
#   aarch64               kvstore and the tests of core and storage, cross-compiled and run under qemu-user
#   together              what the steps before have built forms one cluster, and simulates alike
#
# Systems, clones, logs and compiler caches stay in $RAFTKIT_TOOLCHAINS (default: ~/.cache/raftkit/toolchains).
# shellcheck disable=SC1091 # they are checked by themselves
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. src/cmake/debian_packages.sh
. tests/toolchains/conda_forge.sh
. tests/toolchains/tree.sh

root=$PWD
home=${RAFTKIT_TOOLCHAINS:-${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/toolchains}
all_steps=(debian-12 debian-13 two-libraries conda-forge aarch64 together)
simulated_seeds=20

# clone STEP: sets $checkout.
clone() {
  checkout=$home/$1/raftkit
  rm -rf "$checkout"
  git clone --quiet "$root" "$checkout"
}

# bare_debian STEP SUITE [MMDEBSTRAP-ARGUMENT...]: sets $tree and $checkout. Only the compiler cache is kept from before.
bare_debian() {
  tree=$home/$1/system
  clone "$1"
  install_debian "$@"
}

install_debian() {
  if [ -d "$tree/root/.cache/ccache" ]; then
    rm -rf "$home/$1/ccache"
    mv "$tree/root/.cache/ccache" "$home/$1/ccache"
  fi
  rm -rf --one-file-system "$tree"
  mmdebstrap --quiet --variant=apt "${@:3}" "$2" "$tree"
  echo '127.0.0.1 localhost' >"$tree/etc/hosts" # An installer or a container engine would write it.
  src/cmake/install_toolchain.sh "$tree/opt/toolchain"
  mkdir -p "$tree/root/.cache" "$home/$1/ccache"
  mv "$home/$1/ccache" "$tree/root/.cache/ccache"
}

inside() { in_tree "$tree" "$checkout" "$@"; }

# offer STEP DIRECTORY [LOADER-ARGUMENT...]: makes the programs in DIRECTORY callable from this system, for `together`.
offer() {
  local program
  mkdir -p "$home/programs/$1"
  for program in kvstore raftkit-sim; do
    printf '#!/bin/sh\nexec %s"$@"\n' "$(printf '%q ' "${@:3}" "$2/$program")" >"$home/programs/$1/$program"
    chmod +x "$home/programs/$1/$program"
  done
}

try_readme() { # STEP SUITE
  bare_debian "$1" "$2"
  inside examples/kvstore/quickstart.sh --once
  inside tests/run.sh
}

try_debian() { # STEP SUITE
  try_readme "$1" "$2"
  inside tests/run.sh release
  inside tests/toolchains/fetch_guide.sh
  local libraries=$tree/usr/lib/x86_64-linux-gnu
  offer "$1" "$checkout/build/release/bin" "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries"
}

try_two_libraries() {
  bare_debian two-libraries trixie \
    --include=libc6-dev,binutils,ninja-build,ccache,git,libboost-dev,libssl-dev,nlohmann-json3-dev
  inside tests/toolchains/two_libraries.sh
}

try_conda_forge() {
  clone conda-forge
  use_conda_forge "$home/conda" catch2 rapidcheck libgrpc
  cd "$checkout"
  cmake --preset release "-DRAFTKIT_SHARED_DIR=${RAFTKIT_SHARED_DIR:-}"
  cmake --build --preset release -- -k 0
  ctest --preset release --parallel 2 --label-regex '^(unit|conformance)$'
  ctest --preset release --tests-regex '^package/consumer$'
  tests/toolchains/fetch_guide.sh
  offer conda-forge "$checkout/build/release/bin"
}

try_aarch64() {
  local library packages=g++-aarch64-linux-gnu,qemu-user,ninja-build,ccache,patch,python3,protobuf-compiler,catch2,nlohmann-json3-dev,libmsgpack-cxx-dev
  for library in pkgconf libboost-dev libprotobuf-dev libssl-dev libleveldb-dev libspdlog-dev libyaml-cpp-dev \
    prometheus-cpp-dev libcrypt-dev libnghttp2-dev libsnappy-dev zlib1g-dev librapidcheck-dev libsqlite3-dev; do
    packages+=,$library:arm64
  done
  bare_debian aarch64 sid --architectures=amd64,arm64 --include="$packages" # No other Debian has this compiler.
  inside tests/toolchains/aarch64.sh
  offer aarch64 "$checkout/build/release/bin" "$tree/usr/bin/qemu-aarch64" -L "$tree"
}

try_together() {
  local step trace first='' servers=()
  for step in debian-12 conda-forge aarch64 debian-13; do
    [ -x "$home/programs/$step/kvstore" ] || fail "the step $step has not passed yet; run it first"
    servers+=("$home/programs/$step/kvstore")
    trace=$("$home/programs/$step/raftkit-sim" --seeds "$simulated_seeds" --jobs 2 | sed -n 's/^traces //p')
    echo "$step: traces $trace"
    [ -n "$trace" ] || fail "the simulator of $step did not print its traces"
    [ "$trace" = "${first:=$trace}" ] || fail "the traces differ; compare 'raftkit-sim --seed S --verbose' seed by seed"
  done
  python3 tests/toolchains/one_cluster.py --directory "$home/together/data" "${servers[@]}"
}

try() {
  rm -rf "${home:?}/programs/$1"
  case $1 in
    readme) try_readme "$1" trixie ;;
    debian-12) try_debian "$1" bookworm ;;
    debian-13) try_debian "$1" trixie ;;
    two-libraries) try_two_libraries ;;
    conda-forge) try_conda_forge ;;
    aarch64) try_aarch64 ;;
    together) try_together ;;
  esac
}

[ $# -gt 0 ] || set -- "${all_steps[@]}"
for step in "$@"; do
  if [[ " readme ${all_steps[*]} " != *" $step "* ]]; then
    sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//p}' tests/toolchains/run.sh
    [[ $step = -h || $step = --help ]] || fail "unknown step '$step'"
    exit 0
  fi
done
[ "$(id -u)" -eq 0 ] || fail "making and entering Debian systems needs root"
has micromamba || fail "micromamba is not on the PATH, and each step gets its toolchain with it"
ensure_packages mmdebstrap git python3 etcd-client curl ccache make

failed=()
for step in "$@"; do
  mkdir -p "$home/$step"
  echo "$step: running; the log is $home/$step/log"
  SECONDS=0
  # In the background, since a subshell in a condition would go on after an error.
  try "$step" >"$home/$step/log" 2>&1 &
  if wait $! && ! grep -E -A 5 'warning:|CMake (Deprecation )?Warning' "$home/$step/log"; then
    echo "$step: passed in $SECONDS s"
  else
    tail -n 30 "$home/$step/log"
    failed+=("$step")
  fi
done
[ ${#failed[@]} -eq 0 ] || fail "failed: ${failed[*]}"

# Sourced by the scripts that set a machine up and build: what the parts of raftkit need, and
# require_toolchain, ensure_packages, lock_build, configure_build. All of them say in one line why they fail.
# shellcheck shell=bash disable=SC2034 # the lists are for those who source this

# To build the library. The compiler and CMake do not come from Debian.
build_packages=(
  libc6-dev binutils ninja-build ccache pkg-config
  libboost-dev libleveldb-dev libspdlog-dev libyaml-cpp-dev libssl-dev
  nlohmann-json3-dev libmsgpack-cxx-dev prometheus-cpp-dev
)
# examples/kvstore, and etcd's client to talk to it.
kvstore_packages=(libprotobuf-dev protobuf-compiler libcrypt-dev libnghttp2-dev libsnappy-dev zlib1g-dev etcd-client)
# The quick lane of the tests. gRPC's own client judges kvstore's server.
quick_test_packages=(catch2 librapidcheck-dev libprotobuf-dev libgrpc++-dev protobuf-compiler-grpc libsqlite3-dev librocksdb-dev
  python3 git patch curl)
# All tests.
test_packages=(
  "${quick_test_packages[@]}" golang-go golang-etcd-server-dev python3-etcd3gw
  python3-protobuf python3-msgpack mypy # for examples/python
  clang-format-22 systemd systemd-container jq shellcheck e2fsprogs iproute2
  faketime nftables strace make file dpkg-dev mount openssl doxygen
  spin gcc # for tests/model
  chromium-driver fonts-dejavu-core # for the status page
  libisal-dev # for the releases that tests/scenario/released.sh builds
)

fail() {
  printf '%s: %s\n' "${0##*/}" "$1" >&2
  exit 1
}

has() { command -v "$1" >/dev/null; }
has_apt() { has dpkg-query && has apt-get; }

# require_toolchain: fails unless the compiler and CMake are new enough, and makes CMake use the compiler that it has checked.
require_toolchain() {
  export CXX=${CXX:-g++}
  local compiler cmake wrong=
  compiler=$($CXX -dumpversion 2>/dev/null) || true
  cmake=$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p') || true
  printf '%s\n' 16 "$compiler" | sort --version-sort --check=quiet || wrong="$CXX is ${compiler:+version }${compiler:-missing}"
  printf '%s\n' 4.4 "$cmake" | sort --version-sort --check=quiet || wrong+="${wrong:+ and }cmake is ${cmake:+version }${cmake:-missing}"
  [ -z "$wrong" ] || fail "raftkit needs GCC 16 and CMake 4.4, but $wrong; get both from conda-forge with 'src/cmake/install_toolchain.sh DIR', and put DIR/bin first on the PATH"
}

# missing_packages PACKAGE...: prints those that are not installed, one on each line.
missing_packages() {
  local package installed
  installed=$(dpkg-query -W -f '${db:Status-Status} ${Package}\n' "$@" 2>/dev/null || true)
  for package in "$@"; do
    [[ $'\n'$installed$'\n' = *$'\n'"installed $package"$'\n'* ]] || echo "$package"
  done
}

# try_packages PACKAGE...: installs what is missing if that is possible. Otherwise the software may have come from elsewhere, so
# require_programs and configure_build look for it, and name these packages if they fail.
install_hint=
try_packages() {
  has_apt || return 0
  if [ "$(id -u)" -eq 0 ]; then
    ensure_packages "$@"
  else
    install_hint=$(missing_packages "$@" | xargs)
    install_hint=${install_hint:+; to install all that is needed, run: sudo apt-get install --no-install-recommends $install_hint}
  fi
}

# require_programs PROGRAM...: fails with the names of all that are not on the PATH. "a|b" asks for one of the two.
build_programs=(ninja "pkg-config|pkgconf" flock)
require_programs() {
  local wanted program missing=
  for wanted in "$@"; do
    for program in ${wanted//|/ }; do has "$program" && continue 2; done
    missing+="${missing:+, }${wanted//|/ or }"
  done
  [ -z "$missing" ] || fail "these programs are not on the PATH: $missing${install_hint:-; docs/expert/packaging.md lists what to install}"
}

# ensure_packages PACKAGE...: installs what is missing, saying what.
ensure_packages() {
  if ! has_apt; then
    echo "this system has no apt, so it needs its own equivalents of these Debian packages: $*"
    return
  fi
  local missing
  mapfile -t missing < <(missing_packages "$@")
  [ ${#missing[@]} -gt 0 ] || return 0
  [ "$(id -u)" -eq 0 ] ||
    fail "cannot install packages without root; run: sudo apt-get install --no-install-recommends ${missing[*]}"
  echo "installing Debian packages: ${missing[*]}"
  local log
  log=$(mktemp)
  # Without an answer from the package sources, what is in the cache or was listed before may do.
  echo "apt-get update" >"$log"
  DEBIAN_FRONTEND=noninteractive apt-get -o Acquire::Retries=2 update >>"$log" 2>&1 || true
  if ! DEBIAN_FRONTEND=noninteractive apt-get -o Acquire::Retries=2 install -y --no-install-recommends \
    "${missing[@]}" >>"$log" 2>&1 </dev/null; then
    tail -n 20 "$log" >&2
    rm -f "$log"
    fail "apt-get failed, see above; is there a network, and are package sources configured?"
  fi
  rm -f "$log"
}

# ensure_etcd: puts the etcd that kvstore is compared with on the PATH, together with its etcdctl and etcdutl. It is the newest
# 3.5 of Debian's that runs here, or else 3.4. RAFTKIT_ETCD_SUITE names one suite instead, such as bookworm for 3.4.
# Installing the package would start a server, so it is only unpacked.
ensure_etcd() {
  command -v apt-get >/dev/null || return 0
  local suite folder version
  for suite in ${RAFTKIT_ETCD_SUITE:-sid trixie bookworm}; do
    folder=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/etcd-$suite
    if [ ! -e "$folder/unpacked" ]; then
      echo "unpacking etcd of Debian $suite in $folder"
      mkdir -p "$folder"
      if ! (cd "$folder" && unpack_from_debian "$suite" etcd-server etcd-client && touch unpacked) >"$folder/log" 2>&1; then
        echo "that failed, see $folder/log"
        continue
      fi
    fi
    if version=$("$folder/usr/bin/etcd" --version 2>&1) && [[ $version =~ ^etcd\ Version:\ (3\.[45]\.[0-9]+) ]]; then
      echo "the tests compare kvstore with etcd ${BASH_REMATCH[1]}"
      PATH=$folder/usr/bin:$PATH
      return 0
    fi
  done
  echo "no etcd 3.4 or 3.5 could be unpacked; the tests that need etcd use the one on the PATH, or are skipped"
}

# ensure_promtool: puts promtool, which checks the alert rules, on the PATH. Debian 13 has a package of that name. Debian 12
# ships it in the package prometheus, whose installation would start a server, so the package is only unpacked.
ensure_promtool() {
  ! command -v promtool >/dev/null || return 0
  local folder=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/promtool package=promtool
  if [ ! -x "$folder/usr/bin/promtool" ]; then
    mkdir -p "$folder"
    apt-cache show prometheus >/dev/null 2>&1 || apt-get update >"$folder/log" 2>&1 || true
    apt-cache show promtool 2>/dev/null | grep '^Package: promtool$' >/dev/null || package=prometheus
    echo "unpacking the Debian package $package in $folder"
    (cd "$folder" && apt-get download "$package" && dpkg --extract "$package"_*.deb . && rm "$package"_*.deb) \
      >>"$folder/log" 2>&1 || fail "cannot get promtool; see $folder/log"
  fi
  PATH=$PATH:$folder/usr/bin
}

# unpack_from_debian SUITE PACKAGE...: unpacks packages in the working directory. They come from the machine's Debian mirror,
# through package lists of their own, so that the machine's sources and lists stay as they are.
unpack_from_debian() {
  local suite=$1 mirror package apt=$PWD/apt
  shift
  # shellcheck disable=SC2016 # apt expands it
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | sed -n 1p)
  if [ -z "$mirror" ]; then
    echo "apt knows no Debian mirror; run apt-get update"
    return 1
  fi
  mkdir -p "$apt/lists/partial"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" \
    >"$apt/sources.list"
  local options=(-o "Dir::Etc::SourceList=$apt/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$apt/lists"
    -o "Dir::Cache=$apt" -o Acquire::Languages=none -o Acquire::Retries=2)
  apt-get "${options[@]}" update && (cd "$apt" && apt-get "${options[@]}" download "$@") || return
  for package in "$@"; do dpkg --extract "$apt/$package"_*.deb . || return; done
  rm -r "$apt"
}

# ensure_clang PACKAGE...: installs these parts of clang 22, and sets the option without which clang would take the system's
# libstdc++ and not that of GCC 16. The presets for clang and the lint pass it on.
ensure_clang() {
  ensure_packages "$@"
  RAFTKIT_CLANG_OPTION=--gcc-install-dir=$(dirname "$(realpath "$(${CXX:-g++} -print-libgcc-file-name)")")
  export RAFTKIT_CLANG_OPTION
}

# lock_build PRESET: two builds in one directory would spoil each other; the second one waits.
lock_build() {
  if ! mkdir -p build 2>/dev/null || [ ! -w build ]; then fail "cannot write to $PWD/build"; fi
  exec 9>"build/$1.lock"
  flock -n 9 && return
  echo "another script builds in build/$1; waiting for it"
  flock 9
}
unlock_build() { exec 9>&-; }

# configure_build PRESET [CMAKE-ARGUMENT...]
configure_build() {
  local log=build/configure-$1.log
  echo "configuring build/$1"
  # An active conda environment has its libraries where CMake would not look.
  if ! CMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH:-}${CONDA_PREFIX:+:$CONDA_PREFIX} cmake --preset "$@" >"$log" 2>&1; then
    tail -n 30 "$log" >&2
    fail "configuring failed, see above; everything it said is in $log$install_hint"
  fi
}

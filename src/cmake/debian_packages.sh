# Sourced by the scripts that set a machine up and build: what the parts of raftkit need, and
# ensure_packages, lock_build, configure_build. All of them say in one line why they fail.
# shellcheck shell=bash disable=SC2034 # the lists are for those who source this

# To build raftkit and its examples.
build_packages=(
  g++ cmake ninja-build ccache pkg-config
  libboost-dev libprotobuf-dev protobuf-compiler libleveldb-dev libspdlog-dev libyaml-cpp-dev libssl-dev
  prometheus-cpp-dev
)
# examples/kvstore, and etcd's client to talk to it.
kvstore_packages=(libcrypt-dev libnghttp2-dev zlib1g-dev etcd-client)
# The tests. gRPC's own client and etcd's judge kvstore's server.
test_packages=(
  libgrpc++-dev protobuf-compiler-grpc golang-go golang-etcd-server-dev
  catch2 librapidcheck-dev clang-format clang-tidy python3 systemd systemd-container git curl jq shellcheck e2fsprogs iproute2
  faketime nftables strace patch make file dpkg-dev mount openssl
  spin # for tests/model
  libsqlite3-dev # for examples/sqlite
  libisal-dev # for the last release, which tests/scenario/released.sh builds
)

fail() {
  printf '%s: %s\n' "${0##*/}" "$1" >&2
  exit 1
}

# ensure_packages PACKAGE...: installs what is missing, saying what.
ensure_packages() {
  if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
    echo "no apt-get here: going on in the hope that the equivalents of these are installed: $*"
    return
  fi
  local package missing=()
  for package in "$@"; do
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] ||
      missing+=("$package")
  done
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

# ensure_etcd: real etcd, to compare kvstore with. Its package would also start a server, so that it is only unpacked.
ensure_etcd() {
  ! command -v etcd >/dev/null || return 0
  local folder=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/etcd-server
  if [ ! -x "$folder/usr/bin/etcd" ] && command -v apt-get >/dev/null; then
    echo "unpacking the Debian package etcd-server in $folder"
    mkdir -p "$folder"
    (cd "$folder" && apt-get download etcd-server && dpkg --extract etcd-server_*.deb . && rm etcd-server_*.deb) \
      >"$folder/log" 2>&1 || echo "that failed, see $folder/log; what compares kvstore with etcd is skipped"
  fi
  PATH=$PATH:$folder/usr/bin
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

# ensure_clang_format: clang-format 14, because each version formats a little differently. Debian 13 does not have it, so
# Debian 12's packages are unpacked where tests/tidy/check_format.sh looks for them.
ensure_clang_format() {
  local folder=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/clang-format-14
  if command -v clang-format-14 >/dev/null || [ -x "$folder/clang-format-14" ] || ! command -v apt-get >/dev/null; then
    return 0
  fi
  echo "unpacking clang-format 14 of Debian 12 in $folder"
  mkdir -p "$folder"
  if ! (cd "$folder" && unpack_from_debian_12 clang-format-14 libclang-cpp14 libllvm14) >"$folder/log" 2>&1; then
    echo "that failed, see $folder/log; the test tidy/format will fail"
    return 0
  fi
  cat >"$folder/clang-format-14" <<'END'
#!/bin/sh
usr=$(dirname "$0")/usr
LD_LIBRARY_PATH=$(echo "$usr"/lib/*-linux-*) exec "$usr/bin/clang-format-14" "$@"
END
  chmod +x "$folder/clang-format-14"
}

# unpack_from_debian_12 PACKAGE...: unpacks packages in the working directory. They come from the machine's Debian mirror,
# through package lists of their own, so that the machine's sources and lists stay as they are.
unpack_from_debian_12() {
  local mirror package apt=$PWD/apt
  # shellcheck disable=SC2016 # apt expands it
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Identifier: Packages' | sed -n 1p)
  if [ -z "$mirror" ]; then
    echo "apt knows no Debian mirror; run apt-get update"
    return 1
  fi
  mkdir -p "$apt/lists/partial"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main" \
    >"$apt/sources.list"
  local options=(-o "Dir::Etc::SourceList=$apt/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$apt/lists"
    -o "Dir::Cache=$apt" -o Acquire::Languages=none -o Acquire::Retries=2)
  apt-get "${options[@]}" update && (cd "$apt" && apt-get "${options[@]}" download "$@") || return
  for package in "$@"; do dpkg --extract "$apt/$package"_*.deb . || return; done
  rm -r "$apt"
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
  if ! cmake --preset "$@" >"$log" 2>&1; then
    tail -n 30 "$log" >&2
    fail "configuring failed, see above; everything it said is in $log"
  fi
}

#!/usr/bin/env bash
# Checks that a macro which changes the layout of Asio's classes fails the link, and that another macro does not.
# A libstdc++ from the other side of release 16 fails it too.
# usage: asio_macros.sh COMPILER BASE-LIBRARY INCLUDE-OPTION...
set -euo pipefail
compiler=("$1" -std=c++20 "${@:3}")
library=$2
program=$(mktemp)
trap 'rm -f "$program"' EXIT

link() {
  echo 'int main() {}' | "${compiler[@]}" "-DBOOST_ASIO_$1" -include raftkit/detail/asio_check.hpp -x c++ - -x none "$library" -o "$program" 2>&1
}
for macro in NO_DEPRECATED HAS_IO_URING DISABLE_KQUEUE STRAND_IMPLEMENTATIONS=7; do link "$macro"; done
for macro in ENABLE_HANDLER_TRACKING DISABLE_THREADS DISABLE_EPOLL USE_TS_EXECUTOR_AS_DEFAULT; do
  (! link "$macro") | grep build_raftkit_with_this_boost_release_and_these_asio_macros
done
# link_with_libstdcxx RELEASE
link_with_libstdcxx() {
  printf '%s\n' '#include <version>' '#undef _GLIBCXX_RELEASE' "#define _GLIBCXX_RELEASE $1" '#include "raftkit/detail/asio_check.hpp"' 'int main() {}' |
    "${compiler[@]}" -x c++ - -x none "$library" -o "$program" 2>&1
}
[ "$(for release in 15 16; do link_with_libstdcxx "$release" | grep -m 1 build_raftkit_with_this_compiler || true; done | wc -l)" -eq 1 ]
for header in service node; do
  "${compiler[@]}" -M -include "raftkit/$header.hpp" -x c++ /dev/null | grep asio_check.hpp
done
if "${compiler[@]}" -M -include raftkit/service.hpp -x c++ /dev/null | grep boost/asio; then
  echo "service.hpp must not include Asio"
  exit 1
fi

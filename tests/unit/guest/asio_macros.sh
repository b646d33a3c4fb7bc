#!/usr/bin/env bash
# Checks that a macro which changes the layout of Asio's classes fails the link, and that another macro does not.
# An older libstdc++ or standard fails the compilation, with a message that names the cause.
# usage: asio_macros.sh COMPILER BASE-LIBRARY INCLUDE-OPTION...
set -euo pipefail
compiler=("$1" -std=c++23 "${@:3}")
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
# first_error LINE [OPTION...]: of a program that has this line before raftkit's header.
first_error() {
  printf '%s\n' '#include <version>' "$1" '#include "raftkit/service.hpp"' |
    { "${compiler[@]}" "${@:2}" -fsyntax-only -Wfatal-errors -x c++ - 2>&1 || true; } | sed -n '/error:/p'
}
first_error $'#undef _GLIBCXX_RELEASE\n#define _GLIBCXX_RELEASE 15' | grep 'raftkit needs GCC 16'
first_error '' -std=c++20 | grep 'raftkit needs C++23'
for header in service node; do
  "${compiler[@]}" -M -include "raftkit/$header.hpp" -x c++ /dev/null | grep asio_check.hpp
done
if "${compiler[@]}" -M -include raftkit/service.hpp -x c++ /dev/null | grep boost/asio; then
  echo "service.hpp must not include Asio"
  exit 1
fi

#!/usr/bin/env bash
# Checks that likely mistakes in a call of Service fail to compile, with one error that names the cause.
# usage: mistakes.sh COMPILER INCLUDE-OPTION...
set -euo pipefail

errors=$("$1" -std=c++23 "${@:2}" -fsyntax-only -x c++ - 2>&1 << 'END' | grep ': error:' || true
#include "raftkit/service.hpp"
#include <boost/asio/use_future.hpp>
struct Tally : raftkit::StateMachine {};
void mistakes(const raftkit::Replica& replica) {
  replica.propose({}, {}, boost::asio::use_future);
  replica.propose({}, {}, [](int) {});
  replica.read<Tally>([](Tally&) {});
}
END
)
echo "$errors"
[ "$(wc -l <<< "$errors")" -eq 3 ]
for cause in "takes no use_future" "callback must take one argument" "as const Machine&"; do
  grep -q "$cause" <<< "$errors"
done

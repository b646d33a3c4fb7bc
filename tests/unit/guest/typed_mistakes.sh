#!/usr/bin/env bash
# Checks that each likely mistake in a typed machine fails to compile, with one error that names the cause.
# usage: typed_mistakes.sh COMPILER INCLUDE-OPTION...
set -euo pipefail

source='#include "raftkit/typed.hpp"
using raftkit::Context, raftkit::Database;
template <int Number = 1, class Field = int>
struct Add { static constexpr int kNumber = Number; using Answer = long; Field amount; };
struct Other { static constexpr int kNumber = 1; using Answer = long; };
struct Timer { static constexpr int kNumber = 2; };
struct Unordered { raftkit::Since<1, int> newer; int older; };
template <class Machine, class Request = Add<>>
void use() { static_cast<void>(raftkit::Service::start<Machine>(raftkit::LaunchOptions())->call(Request{})); }
'
causes=()
# mistake CAUSE MEMBERS [REQUEST]
mistake() {
  causes+=("$1")
  source+="struct M${#causes[@]} { $2 }; template void use<M${#causes[@]}, ${3:-Add<>}>();"$'\n'
}
one='using Requests = std::variant<Add<>>;'
mistake 'no public function apply() or answer()' "$one"
mistake 'the same kNumber' 'using Requests = std::variant<Add<>, Other>; long apply(const auto&);'
mistake 'exactly the request' "$one int apply(const Add<>&);"
mistake 'has no codec' 'using Requests = std::variant<Add<1, const char*>>; long apply(const auto&);' 'Add<1, const char*>'
mistake 'must be const' "$one long answer(const Add<>&);"
mistake 'and not both' "$one long apply(const Add<>&); long answer(const Add<>&) const;"
mistake 'from 1 on' 'using Requests = std::variant<Add<0>>; long apply(const auto&);' 'Add<0>'
mistake 'has no fields' "$one long apply(const Add<>&, Database&); int cache;"
mistake 'needs .using Requests' 'long apply(const Add<>&);'
mistake 'lack this type' "$one long apply(const Add<>&);" Other
mistake 'no caller can send' 'using Requests = std::variant<Timer>; void apply(const Timer&);' Timer
mistake 'follow all older fields' "$one long apply(const Add<>&); Unordered state;"

errors=$("$1" -std=c++23 "${@:2}" -fsyntax-only -x c++ - <<<"$source" 2>&1 | grep ': error:' || true)
echo "$errors"
[ "$(wc -l <<<"$errors")" -eq ${#causes[@]} ]
for cause in "${causes[@]}"; do grep -q "$cause" <<<"$errors"; done

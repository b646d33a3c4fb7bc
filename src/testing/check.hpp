// How a checker says that something is wrong.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

#include "raftkit/types.hpp"

namespace raftkit::testing {

/// What a world that is checked must never show. The text begins with the name of the property.
class CheckFailed : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// Nothing wrong has happened, but the cluster does not recover or answer.
class NoConvergence : public CheckFailed {
 public:
  using CheckFailed::CheckFailed;
};

template <class... Parts>
[[nodiscard]] std::string message_from(const Parts&... parts) {
  std::string message;
  const auto add = [&](const auto& part) {
    using std::to_string;
    if constexpr (requires { to_string(part); }) {
      message += to_string(part);
    } else {
      message += part;
    }
  };
  (add(parts), ...);
  return message;
}

[[noreturn]] inline void fail(const std::string& message) {
  throw CheckFailed(message);
}

/// A check of safety. Throws unless `condition` holds, with all of `parts` in the message.
template <class... Parts>
void require(bool condition, const Parts&... parts) {
  if (!condition) fail(message_from(parts...));
}

/// The same for a check of convergence.
template <class... Parts>
void require_convergence(bool condition, const Parts&... parts) {
  if (!condition) throw NoConvergence(message_from(parts...));
}

/// Returns whether missed budgets fail a run of many seeds.
[[nodiscard]] constexpr bool are_too_many_misses(std::uint64_t seeds, std::uint64_t with_misses) {
  return seeds >= 400 && 100 * with_misses > seeds;
}

}  // namespace raftkit::testing

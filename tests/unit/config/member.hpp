// A test fixture that parses flags and environment variables into a member's options.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/config_member.hpp"

namespace raftkit::config::test {

/// Must not be moved, because the table refers to the options.
struct Member {
  MemberOptions options;
  OptionTable table{{"server", "server Version: 1.0\n"}};

  Member() { add_member_options(table, options); }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;
  Member(Member&&) = delete;
  Member& operator=(Member&&) = delete;
  ~Member() = default;

  [[nodiscard]] Run run(const std::vector<std::string>& arguments) const {
    auto outcome = parse(table, arguments, {});
    if (const auto* stop = std::get_if<Stop>(&outcome)) FAIL("stopped: " << stop->reason);
    return std::get<Run>(std::move(outcome));
  }
};

/// The reason why a member refuses to start with these settings, or nothing if it starts.
inline std::optional<Stop> stop_of(const std::vector<std::string>& arguments,
                                   const Environment& environment = {}) {
  const Member member;
  auto outcome = parse(member.table, arguments, environment);
  if (auto* stop = std::get_if<Stop>(&outcome)) return std::move(*stop);
  return std::nullopt;
}

}  // namespace raftkit::config::test

// What raftkit-ctl and a member tell each other. A connection carries one request and its replies.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit::control {

inline constexpr std::size_t kMaxRequestBytes = std::size_t{16} << 10;
inline constexpr std::size_t kMaxReplyBytes = std::size_t{256} << 20;

struct Request {
  std::vector<std::string> words;  ///< the verb and its arguments
  std::optional<GroupId> group = {};
  bool is_json = false;
  bool is_confirmed = false;
  std::string origin = {};  ///< The member that takes the request from the tool sets it.

  static auto fields(auto& self) {
    return std::tie(self.words, self.group, self.is_json, self.is_confirmed, self.origin);
  }
};

struct Reply {
  /// On the wire: never reuse a value. Each kind but `progress` is the last reply.
  enum class Kind : std::uint8_t { done = 0, failed = 1, unwell = 2, question = 3, progress = 4 };

  Kind kind = Kind::done;
  std::string text;

  static auto fields(auto& self) { return std::tie(self.kind, self.text); }
};

/// Puts the record's size in front of it, in four little-endian bytes.
[[nodiscard]] std::string frame_of(const Bytes& record);
/// Removes the first frame from `buffer` if it is complete, and returns its record. Errors:
/// message_too_large.
[[nodiscard]] Result<std::optional<Bytes>> take_frame(std::string& buffer, std::size_t max_bytes);

struct Verb {
  enum class Scope : std::uint8_t {
    view,       ///< It changes nothing.
    group,      ///< Any working replica can do it. Only these verbs may come from another member.
    member,     ///< It concerns the member or host that is asked.
    placement,  ///< It needs PlacementOptions.
  };

  Scope scope;
  std::string_view name;
  std::string_view arguments;  ///< `[A]` is optional, and `A...` may be repeated.
  std::string_view help;
};

[[nodiscard]] std::span<const Verb> verbs();
/// Errors: invalid_argument, for an unknown verb or a wrong number of arguments.
[[nodiscard]] Result<Verb> verb_of(const Request& request);
[[nodiscard]] std::optional<std::uint64_t> parse_decimal(std::string_view word);

}  // namespace raftkit::control

// A member's stored finding that it must not take part, and its encoding as a vote.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raftkit/types.hpp"

namespace raftkit::base {

/// It takes the place of HardState::voted_for, which every LogStorage can keep.
/// docs/protocol.md has the rules H3 and H4, and docs/storage-format.md the encoding.
struct Verdict {
  /// On disk: never reuse a value.
  enum class Reason : std::uint8_t {
    lost_entries = 1,
    other_directory = 2,
    only_copy = 3,
    duplicate = 4,
    outdated = 5,
    other_history = 6,
  };

  Verdict(Reason why, NodeId by) : reason(why), accuser(static_cast<std::uint32_t>(by.value)) {}
  /// Returns nothing for an ordinary vote.
  [[nodiscard]] static std::optional<Verdict> in_vote(std::optional<NodeId> vote);

  [[nodiscard]] NodeId as_vote() const;
  [[nodiscard]] bool has_accuser() const { return accuser != 0; }
  [[nodiscard]] bool is_by(NodeId member) const {
    return has_accuser() && static_cast<std::uint32_t>(member.value) == accuser;
  }
  /// Returns the reason and the accuser in words.
  [[nodiscard]] std::string describe() const;

  Reason reason;
  std::uint32_t accuser;  ///< the lower half of its ID; 0 in a record of 0.5.0 or earlier
};

/// The verdict of 0.4.0 and 0.5.0 for a member that ran with another store ID than its log names.
inline constexpr NodeId kMistypedStore{~std::uint64_t{1}};
/// What remains of a lifted verdict. The member may have voted in that term, so it votes no more.
inline constexpr NodeId kUnknownVote{0xffff'ff00'0000'0000};

}  // namespace raftkit::base

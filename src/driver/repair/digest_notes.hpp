// The log entries with which a group compares its replicas' digests.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "raftkit/entry.hpp"
#include "raftkit/health.hpp"
#include "raftkit/membership.hpp"

namespace raftkit::driver {

/// It is stored as the member_update of member 0, which all releases ignore.
struct DigestNote {
  /// In the log: never reuse a value. The values 4 to 6 stand for these with `is_of_results`.
  enum class Kind : std::uint8_t { question = 1, answer = 2, verdict = 3 };

  Kind kind = Kind::question;
  std::uint64_t round = 0;
  // These are set in an answer.
  NodeId member = {};
  std::uint32_t version = 0;  ///< 0: the member has no digest
  std::uint64_t digest = 0;
  NodeId origin = {};  ///< the member of whose state this is an unconfirmed copy, or 0
  DigestComparison verdict = {};
  /// The round compares the results of commands, and not the states. 0.8.0 ignores its notes.
  bool is_of_results = false;
  /// In a question or a verdict about results: as in ResultReport. A verdict has 0 if the results
  /// must be compared again.
  Index since = {};

  [[nodiscard]] Proposal to_proposal() const;
  /// Returns nothing if `entry` is no note that this release knows.
  [[nodiscard]] static std::optional<DigestNote> of(const Entry& entry);
};

/// One member's answer.
struct GivenDigest {
  std::uint64_t digest = 0;
  NodeId origin = {};  ///< as in DigestNote
};

/// Learners are judged, but do not count for the majority. Against another digest, a copy and its
/// origin have one vote together (R8).
[[nodiscard]] DigestComparison judge_digests(const std::map<NodeId, GivenDigest>& digests,
                                             const Membership& members,
                                             Index index);

}  // namespace raftkit::driver

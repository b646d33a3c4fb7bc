// The encoding of a session's fields other than its answers: protobuf fields 2 to 4 and 6 to 9.
#pragma once

#include <cstdint>

#include "sessions/encoding.hpp"
#include "sessions/table.hpp"

namespace raftkit::sessions {

struct SessionFields {
  std::uint64_t last_used = 0;
  std::uint64_t last_used_time = 0;
  std::uint64_t first_unanswered = 0;
  OptionFields options = {};

  [[nodiscard]] static SessionFields of(const SessionTable::Session& session);
  /// Stores the value of a field. Returns false if the field is not one of these.
  [[nodiscard]] bool take(std::uint32_t field, std::uint64_t value);
  void write(base::ProtoWriter& writer) const;
  /// Returns the session without its answers. Errors: corrupt_data if its options are invalid.
  [[nodiscard]] Result<SessionTable::Session> session() const;
};

/// Returns a corrupt_data error that describes damage to stored sessions.
[[nodiscard]] Error damaged(const std::string& what);

}  // namespace raftkit::sessions

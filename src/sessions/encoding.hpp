// What requests, answers and snapshots of sessions are written with.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "raftkit/sessions.hpp"

#include "base/protobuf_wire.hpp"
#include "base/random.hpp"

namespace raftkit::sessions {

/// That a session may be granted.
inline constexpr std::chrono::milliseconds kLongestTimeout = std::chrono::hours(24 * 30);

inline constexpr std::uint32_t kMostSessions = 100'000;
/// The limit in the opening of a client outside the cluster. The rest is for the hosts' own
/// sessions.
inline constexpr std::uint32_t kMostClientSessions = 90'000;

/// A drawn ID lies from here to twice this, so that clients can keep it in a double.
inline constexpr std::uint64_t kFirstDrawnId = std::uint64_t{1} << 52;
[[nodiscard]] constexpr bool is_drawn(SessionId id) {
  return id.value / kFirstDrawnId == 1;
}

/// SessionOptions as fields 6 to 9 of a message.
struct OptionFields {
  std::uint64_t timeout_milliseconds = 0;
  std::uint64_t max_unanswered = 0;
  std::uint64_t max_answer_bytes = 0;
  std::uint64_t max_sessions = 0;

  friend bool operator==(const OptionFields&, const OptionFields&) = default;

  [[nodiscard]] static OptionFields of(const SessionOptions& options);
  /// False: the field is none of these.
  [[nodiscard]] bool take(std::uint32_t field, std::uint64_t value);
  void write(base::ProtoWriter& writer) const;
  /// Errors: invalid_option.
  [[nodiscard]] Result<SessionOptions> options() const;
};

/// As decode_session_request(), of an entry that is committed: nothing if every release takes it
/// for malformed. Throws std::runtime_error if a later release may know it: to answer something
/// would be to answer something else than members of that release.
[[nodiscard]] std::optional<StampedSessionRequest> decode_committed_request(const Bytes& payload);

/// Answers are kept, and go into snapshots, as they are encoded here: other bytes need another
/// version of requests, so that members who would keep something else stop.
[[nodiscard]] Bytes encode_answer(const SessionAnswer& answer);

/// Returns the cluster time in an encoded request, or nothing if `payload` does not begin like one.
[[nodiscard]] std::optional<std::uint64_t> stamp_of(const Bytes& payload);
/// Returns the request with another cluster time. It must have a stamp_of().
[[nodiscard]] Bytes with_stamp(const Bytes& request, std::uint64_t cluster_time);
/// Returns whether a client port has made this opening. It keeps its ID, and evicts no session.
[[nodiscard]] inline bool is_for_client(const OpenSession& open) {
  return is_drawn(open.id) && open.options.max_sessions == kMostClientSessions;
}

/// If `request` opens a session, gives that a random ID, and the limit kMostSessions. Otherwise one
/// caller's lower limit would evict the sessions of all others.
void complete_opening(Bytes& request, base::Random& random, bool has_client_port = false);

[[nodiscard]] Bytes concatenate(std::initializer_list<std::string_view> parts);

}  // namespace raftkit::sessions

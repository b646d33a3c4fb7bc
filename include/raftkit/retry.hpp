// Predicates that tell a caller whether to retry a failed operation.
#pragma once

#include <cstdint>

#include "raftkit/error.hpp"
#include "raftkit/sessions.hpp"

namespace raftkit {

/// Whether it is harmless to carry out an operation twice. That is true of a read, and of a command
/// that is proposed again with the same session and sequence number.
enum class Idempotent : std::uint8_t { no, yes };

/// Returns true if repeating the operation that failed with `code` is safe, and may succeed later
/// or on another member. Returns false for success, and for codes that are not raftkit's.
///
/// Node::async_request() may have been carried out whatever its error is, so retry only requests
/// that are idempotent. Session::async_propose() takes a new sequence number for each call, so it
/// is not idempotent. Threads: any.
[[nodiscard]] inline bool may_retry(error_code code, Idempotent idempotent = Idempotent::no) {
  const bool has_unknown_outcome =
      code == Errc::commit_unknown || code == Errc::timed_out || code == Errc::peer_unreachable;
  if (has_unknown_outcome) return idempotent == Idempotent::yes;
  return code == Errc::not_leader || code == Errc::no_leader || code == Errc::proposal_dropped ||
         code == Errc::overloaded || code == Errc::out_of_space || code == Errc::not_caught_up ||
         code == Errc::transfer_aborted || code == Errc::stopped || code == Errc::removed;
}

/// Returns true if the client should propose the same request again, with the same session and
/// sequence number. After `expired`, a retry in a new session could apply the command twice.
/// Threads: any.
[[nodiscard]] constexpr bool may_retry(SessionStatus status) {
  return status == SessionStatus::refused;
}

}  // namespace raftkit

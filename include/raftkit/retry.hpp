// Predicates that tell a caller whether to retry a failed operation.
//
// Tier: start.
#pragma once

#include <cstdint>

#include "raftkit/error.hpp"
#include "raftkit/sessions.hpp"

namespace raftkit {

/// Whether it is harmless to carry out an operation twice. That is true of a read, and of a command
/// that is proposed again with the same session and sequence number.
enum class Idempotent : std::uint8_t {
  no,   ///< The operation must not be carried out twice.
  yes,  ///< The operation may be carried out twice.
};

/// Returns true if repeating the operation that failed with `code` is safe, and may succeed later
/// or on another member. Returns false for success, and for codes that are not raftkit's.
///
///     auto done = replica.propose(Bytes::copy_of("add 2"));
///     if (!done && may_retry(done.error().code()))
///       done = replica.propose(Bytes::copy_of("add 2"));
///
/// Node::async_request() may have been carried out whatever its error is, so retry only requests
/// that are idempotent. Session::async_propose() takes a new sequence number for each call, so it
/// is not idempotent. docs/reference/errors.md lists all calls and errors. Threads: any.
[[nodiscard]] inline bool may_retry(error_code code, Idempotent idempotent = Idempotent::no) {
  if (code.category() != error_category()) return false;
  switch (static_cast<Errc>(code.value())) {
    case Errc::commit_unknown:
    case Errc::timed_out:
    case Errc::peer_unreachable:
      return idempotent == Idempotent::yes;
    case Errc::not_leader:
    case Errc::no_leader:
    case Errc::proposal_dropped:
    case Errc::overloaded:
    case Errc::out_of_space:
    case Errc::not_caught_up:
    case Errc::transfer_aborted:
    case Errc::stopped:
    case Errc::removed:
    case Errc::damaged:
    case Errc::is_witness:
    case Errc::store_mismatch:
      return true;
    case Errc::command_too_large:
    case Errc::level_too_low:
    case Errc::query_refused:
    case Errc::permission_denied:
    case Errc::peer_not_found:
    case Errc::invalid_argument:
    case Errc::not_supported:
    case Errc::session_expired:
    case Errc::storage_failed:
    case Errc::state_machine_failed:
    case Errc::invariant_violated:
    case Errc::corrupt_data:
    case Errc::already_locked:
    case Errc::io_error:
    case Errc::not_found:
    case Errc::already_exists:
    case Errc::invalid_option:
    case Errc::address_unavailable:
    case Errc::compacted:
    case Errc::unavailable:
    case Errc::cluster_mismatch:
    case Errc::member_mismatch:
    case Errc::protocol_mismatch:
    case Errc::malformed:
    case Errc::message_too_large:
    case Errc::history_mismatch:
    case Errc::duplicate_member:
      return false;
  }
  return false;
}

/// Returns true if the client should propose the same request again, with the same session and
/// sequence number. After `expired`, a retry in a new session could apply the command twice.
/// Threads: any.
[[nodiscard]] constexpr bool may_retry(SessionStatus status) {
  return status == SessionStatus::refused;
}

}  // namespace raftkit

// Raft's messages in their second meanings. An older release would refuse a new kind of message,
// but it drops a message of a past term as stale.
#pragma once

#include <optional>
#include <utility>
#include <variant>

#include "raftkit/message.hpp"

namespace raftkit::driver {

/// Snapshots and entries for a repair are sent in this term. They claim no leadership, and never
/// reach the core.
inline constexpr Term kRepairTerm{0};

/// A message with the term that gives it its meaning.
struct SideMessage {
  Term term;
  Message message;

  [[nodiscard]] Envelope between(NodeId from, NodeId to) && {
    return {{}, from, to, term, std::move(message)};
  }
};

/// Asks for a state that includes `least`. No leader has the first term.
[[nodiscard]] inline SideMessage state_request(Index least) {
  return {Term{1}, HeartbeatResponse{0, least}};
}
[[nodiscard]] inline std::optional<Index> as_state_request(const Envelope& envelope) {
  const auto* request = std::get_if<HeartbeatResponse>(&envelope.message);
  if (request == nullptr || request->wants_state == Index{0}) return std::nullopt;
  return request->wants_state;
}

/// Answers state_request().
[[nodiscard]] inline SideMessage state_offer(SnapshotMeta state) {
  return {kRepairTerm, SnapshotRequest{std::move(state)}};
}
[[nodiscard]] inline const SnapshotRequest* as_state_offer(const Envelope& envelope) {
  return envelope.term == kRepairTerm ? std::get_if<SnapshotRequest>(&envelope.message) : nullptr;
}

/// The entries that a damaged log has lost. With zeros, the request only asks how far the source
/// is.
struct WantedEntries {
  EntryId first;
  Index last;
};
[[nodiscard]] inline SideMessage entries_request(WantedEntries wanted) {
  return {kRepairTerm, AppendResponse{wanted.last, AppendResponse::Rejection{wanted.first}}};
}
[[nodiscard]] inline std::optional<WantedEntries> as_entries_request(const Envelope& envelope) {
  const auto* request = std::get_if<AppendResponse>(&envelope.message);
  if (envelope.term != kRepairTerm || request == nullptr || !request->rejection)
    return std::nullopt;
  return WantedEntries{request->rejection->hint, request->index};
}

/// Answers entries_request(). Without entries, `previous` is the last entry of the sender's state.
[[nodiscard]] inline SideMessage entries_answer(AppendRequest entries) {
  return {kRepairTerm, std::move(entries)};
}
[[nodiscard]] inline const AppendRequest* as_entries_answer(const Envelope& envelope) {
  return envelope.term == kRepairTerm ? std::get_if<AppendRequest>(&envelope.message) : nullptr;
}

/// Says nothing itself, and only carries Envelope::report.
[[nodiscard]] inline SideMessage bare_report() {
  return {Term{0}, HeartbeatResponse{}};
}

/// A pre-vote request of the term before `current`. Every release refuses it once its pending
/// writes are durable, and the refusal carries its commit index.
[[nodiscard]] inline SideMessage progress_question(Term current) {
  return {Term{current.value - 1}, VoteRequest{VoteKind::pre_vote, {}, 0}};
}

}  // namespace raftkit::driver

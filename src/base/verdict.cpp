#include "base/verdict.hpp"

#include <array>

namespace raftkit::base {

namespace {

constexpr unsigned kReasonShift = 32;

const char* words_for(Verdict::Reason reason) {
  using Reason = Verdict::Reason;
  switch (reason) {
    case Reason::lost_entries:
      return "acknowledged entries were lost from its log";
    case Reason::other_directory:
      return "it is registered with another data directory";
    case Reason::only_copy:
      return "other members have lost committed entries, of which it may hold the only copy";
    case Reason::duplicate:
      return "another process runs as this member";
    case Reason::outdated:
      return "its side of the cluster lacks a membership change in which it has taken part";
    case Reason::other_history:
      return "its side has met another history of its cluster, after a recovery, a restore or a "
             "fork";
  }
  return "";
}

}  // namespace

std::optional<Verdict> Verdict::in_vote(std::optional<NodeId> vote) {
  // The records of 0.4.0 and 0.5.0, from the highest ID downwards.
  constexpr std::array older = {Reason::lost_entries,
                                Reason::other_directory,
                                Reason::other_directory,
                                Reason::only_copy,
                                Reason::duplicate};
  if (vote < kUnknownVote) return std::nullopt;
  if (~vote->value < older.size()) return Verdict(older.at(~vote->value), {});
  const auto why = static_cast<Reason>(vote->value >> kReasonShift & 0xffU);
  if (why < Reason::lost_entries || why > Reason::other_history) return std::nullopt;
  return Verdict(why, *vote);
}

NodeId Verdict::as_vote() const {
  return NodeId{kUnknownVote.value | static_cast<std::uint64_t>(reason) << kReasonShift | accuser};
}

std::string Verdict::describe() const {
  const std::string words = words_for(reason);
  return has_accuser() ? words + ", according to the member whose ID ends in " + to_hex(accuser)
                       : words;
}

}  // namespace raftkit::base

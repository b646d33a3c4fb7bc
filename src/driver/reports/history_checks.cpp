#include "driver/reports/history_checks.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/founders.hpp"
#include "base/random.hpp"
#include "driver/driver_calls.hpp"
#include "driver/peers/era.hpp"
#include "driver/repair/repairs.hpp"

namespace raftkit::driver {

namespace {

std::uint64_t digest_of_roles(const Membership& members) {
  std::uint64_t digest = 0;
  for (const auto* list : {&members.voters, &members.voters_outgoing, &members.learners}) {
    for (const NodeId member : *list)
      digest = base::Random(digest ^ member.value).next();
    digest = base::Random(digest).next() | 1U;
  }
  return digest;
}

}  // namespace

/// During the repair of a log, the core holds only what precedes the damage. But the entries after
/// it must not be mixed with those of another history, or give way to its state.
core::History HistoryChecks::history() const {
  if (repairs_.lacks_entries()) return {repairs_.lost().lineage, since_, repairs_.lost().settled};
  return {node_.lineage(), since_, node_.status().commit};
}

MembersDigest HistoryChecks::members() const {
  const Membership& all = *state_.membership();
  MembersDigest own{0, state_.members_since(), state_.dispatched().last.index};
  if (all.contains(state_.options().self.id)) own.digest = digest_of_roles(all);
  return own;
}

std::optional<std::string> HistoryChecks::compare_histories(const MemberReport& report) const {
  if (report.lacks_entries && report.term == state_.term())
    return "it has committed more entries than the leader's log holds, so some members have lost "
           "acknowledged entries";
  if (!report.history) return std::nullopt;
  constexpr Index whole_log{std::numeric_limits<std::uint64_t>::max()};
  core::History own = history();
  core::History other = *report.history;
  // A leader holds all that was committed up to its term. [thesis §3.6.3]
  if (state_.leads() && state_.term() >= report.term) own.settled = whole_log;
  if (report.leads && report.term >= state_.term()) other.settled = whole_log;
  const auto mark = core::find_difference(own, other);
  if (!mark) return std::nullopt;
  return "only one of the two logs has the entry with which a leader began term " +
         to_string(mark->entry.term) + " at index " + to_string(mark->entry.index) +
         ", so some members have lost acknowledged entries, e.g. by a restore from older images";
}

std::optional<std::string> HistoryChecks::compare_members(const MemberReport& report) const {
  const MembersDigest own = members();
  const MembersDigest& other = report.members;
  const Index common = std::max(own.from, other.from);
  if (own.digest == 0 || other.digest == 0 || own.digest == other.digest ||
      common > std::min(own.to, other.to))
    return std::nullopt;
  return "the two count different members at index " + to_string(common) +
         ", because one was started with a `bootstrap` that does not list the group's initial "
         "members";
}

bool HistoryChecks::has_joined_with_other_founders(const MemberReport& report) const {
  const Membership& members = *state_.membership();
  return members.founding_digest != 0 && members.founding_digest != report.founding_digest &&
         !base::is_founder(members, state_.options().self.id);
}

/// Node 3 returns to an image in which its log ends with the entries of a deposed leader. The
/// heartbeat relies on the later acknowledgements of node 3, and would commit those entries.
bool HistoryChecks::finds_own_loss(NodeId peer, const MemberReport& report, Index commit) {
  if (!report.history || report.term < state_.term()) return false;
  core::History own = history();
  if (!state_.membership()->contains(peer) && core::find_difference(own, *report.history))
    return false;
  if (commit <= own.settled || commit > node_.status().last)
    return false;  // The core sees the latter.
  own.settled = commit;
  if (!core::find_difference(own, *report.history)) return false;
  failures_.stop_with_verdict(
      {Errc::corrupt_data,
       "this member has acknowledged index " + to_string(commit) +
           " to the leader, but its log has other entries: acknowledged entries were lost, e.g. by "
           "restoring the data directory" +
           kAfterLostEntries + state_.options().remedies->replace},
      {base::Verdict::Reason::lost_entries, peer});
  return true;
}

/// A group grows from node 1 to three voters, and node 1 returns to an image from before. It is a
/// quorum by itself, so it goes on. But only node 1 can have made that change, so it has forgotten
/// it. Several members prove less: copies of a quorum of them may have made the change.
bool HistoryChecks::is_outdated(NodeId member,
                                const MembersDigest& stale,
                                const MembersDigest& moved,
                                const MemberReport& report) const {
  Membership alone;
  alone.voters = {member};
  if (stale.digest != digest_of_roles(alone)) return false;
  const auto fork = report.history ? core::find_fork(history(), *report.history) : std::nullopt;
  return fork && stale.digest != moved.digest && stale.from < *fork && *fork <= moved.from &&
         report.founding_digest == state_.membership()->founding_digest;
}

bool HistoryChecks::is_rival(NodeId peer, const MemberReport& report) const {
  return report.has_leader && report.members.digest != members().digest &&
         !is_outdated(peer, report.members, members(), report);
}

/// A follower may not have applied a change that its side has made too.
bool HistoryChecks::is_current() const {
  return state_.leads() && state_.has_dispatched_this_term() &&
         state_.dispatched().last.index >= node_.status().commit;
}

/// A group with other founders is no fork, but a mistaken `bootstrap`, and a later era is a
/// recovery with a rule of its own. A follower's report may be too old to show that a sole member
/// is outdated.
bool HistoryChecks::proves_fork(const MemberReport& report) const {
  const Membership& own = *state_.membership();
  return is_current() && report.history && core::has_settled_mark(*report.history, report.term) &&
         report.founding_digest == own.founding_digest &&
         era_of(report.term) == era_of(state_.term()) && (report.leads || own.members.size() > 1);
}

std::optional<std::string> HistoryChecks::judge(NodeId peer, const MemberReport& report) {
  if (report.leads && report.founding_digest != 0 && has_joined_with_other_founders(report) &&
      !std::exchange(has_other_founders_, true) && needs_snapshot())
    ports_.own().observe_health({HealthReport::Kind::other_founders, {}, peer});

  const auto in_history = compare_histories(report);
  auto difference = in_history ? in_history : compare_members(report);
  if (!difference) return difference;
  const Membership& own = *state_.membership();
  if (is_current() && is_outdated(state_.options().self.id, members(), report.members, report)) {
    failures_.stop_with_verdict(
        {Errc::corrupt_data,
         "member " + to_string(peer) +
             " has committed a membership change that this side of the cluster has forgotten, or "
             "that copies of its data directories have made: " +
             *difference +
             ". Keep this data directory, which holds the writes of this side. If it is an older "
             "copy, put the newest one back, or " +
             state_.options().remedies->replace},
        {base::Verdict::Reason::outdated, peer});
    return difference;
  }
  const bool is_left_behind = own.contains(peer) && report.leads && report.history &&
                              core::has_settled_mark(*report.history, report.term) &&
                              state_.soft_state().leader.value_or(peer) == peer;
  // The rest of a replay may force a new cluster, and so make the sender a stranger.
  if (!is_left_behind || state_.dispatched().last.index < node_.status().commit) return difference;
  const std::string what =
      "this member differs from the leader " + to_string(peer) + ": " + *difference;
  // With other members, the leader's quorum need not be one here.
  if (report.members.digest == members().digest) {
    failures_.stop_with_verdict(
        {Errc::corrupt_data, what + ". The others lack what was committed here" + kKeepOnlyCopy},
        {base::Verdict::Reason::only_copy, peer});
  } else if (!in_history && has_joined_with_other_founders(report) && base::is_founder(own, peer)) {
    failures_.fail({Errc::cluster_mismatch,
                    what + ". It cannot continue: " + state_.options().remedies->replace});
  }
  return difference;
}

}  // namespace raftkit::driver

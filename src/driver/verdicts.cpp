// What a driver does when its peers doubt it: the rules H3 to H5 of docs/protocol.md.
#include <utility>

#include "base/heritage.hpp"
#include "driver/driver.hpp"

namespace raftkit::driver {

// --- refusals

void Driver::on_rejected(const PeerReport& report) {
  // A host that only calls itself this member says nothing about the member's own connection.
  if (report.by != PeerReport::By::peer) return;
  if (report.error == Errc::store_mismatch) return on_other_directory(report);
  if (report.error == Errc::history_mismatch && !options_.is_hosted)
    return contest(report.peer, report.error.message());
  if (!membership()->contains(report.peer)) return;
  if (report.error == Errc::duplicate_member &&
      contacts_.is_duplicate(report.peer, options_.self, *membership())) {
    return stop_with_verdict({report.error.code(), report.error.message() + kStopDuplicate},
                             {base::Verdict::Reason::duplicate, report.peer});
  }
  if (report.error != Errc::peer_not_found) return;
  if (contacts_.dismissed(report.peer, *membership())) {
    is_dismissed_ = true;
    return maybe_stop_as_removed();
  }
  // Node 1 returns to an image from before the group grew, and writes more than the others have.
  // It takes them for removed members, and the two sides would never compare their histories.
  if (!leads()) return;
  read_index([this](error_code failed, Index) {
    if (!failed)
      contacts_.wrongly_dismissed(
          now_, now_ + kTimeoutsBetweenCalls * options_.raft.election_timeout_ticks);
  });
}

void Driver::maybe_stop_as_removed() {
  if (proposals_.awaits_result_up_to(status().commit)) return;
  fail({Errc::removed, "member " + to_string(options_.raft.id) + options_.remedies->removed});
}

/// All members start once on empty directories, and then get their own back one after the other.
/// Each side knows the other by different directories, so neither refusal proves anything.
void Driver::on_other_directory(const PeerReport& report) {
  const Member* self = membership()->find(options_.raft.id);
  const Member* peer = membership()->find(report.peer);
  // A stranger counts only against a sole member, which has founded again what has grown since.
  const bool is_registered = self != nullptr && self->store == options_.self.store;
  if (peer != nullptr ? is_registered && peer->store != StoreId{0}
                      : membership()->members.size() > 1) {
    return reports_.ignore(report.peer,
                           "the cluster was founded twice, e.g. before its volumes were mounted: " +
                               report.error.message());
  }
  stop_with_verdict(
      {Errc::store_mismatch,
       report.error.message() +
           ". If that member runs on another host, give this one a name, addresses and a data "
           "directory of its own. Otherwise start it with its original data directory. If that "
           "is lost, " +
           options_.remedies->re_add},
      {base::Verdict::Reason::other_directory, report.peer});
}

void Driver::on_older_copy(NodeId accuser) {
  stop_with_verdict({Errc::duplicate_member,
                     "another process has run as member " + to_string(options_.raft.id) +
                         " and has applied entries that this data directory lacks. Start the "
                         "member with that process's data directory"},
                    {base::Verdict::Reason::duplicate, accuser});
}

/// The peers hear of it only this once. A member that repeated it would undo their withdrawals.
void Driver::contest(NodeId accuser, const std::string& why) {
  if (life_.is_over()) return;
  if (!probation_.verdict()) reports_.send_contest();
  stop_with_verdict({Errc::history_mismatch, why + base::kChooseSide},
                    {base::Verdict::Reason::other_history, accuser});
}

// --- storing a verdict

void Driver::stop_with_verdict(Error error, base::Verdict verdict) {
  constexpr std::uint64_t timeouts_for_the_disk = 5;
  if (life_.is_over()) return;
  // The repair of a log writes the vote that it has read at the start.
  if (options_.waits_with_verdict && !repairs_.lacks_entries())
    return wait_with_verdict(error, verdict);
  reports_.send_last_report(error);
  const bool names_remedy = verdict.reason == base::Verdict::Reason::other_history;
  life_.fail({error.code(), error.message() + (names_remedy ? "" : kWithdrawVerdict)});
  life_.hide_failure(now_ + timeouts_for_the_disk * options_.raft.election_timeout_ticks);
  writes_.drop_withheld();
  write_vote(kLossRecord, verdict.as_vote());
}

void Driver::wait_with_verdict(const Error& error, base::Verdict verdict) {
  const bool is_news = probation_.impose(verdict);
  if (soft_state().role != Role::follower || soft_state().leader) node_.step_down();
  reports_.renew();
  if (!is_news) return;
  write_vote(kLossRecord, verdict.as_vote());
  metrics_.set(GaugeMetric::has_verdict, 1);
  ports_.own().observe_health({HealthReport::Kind::verdict_stored, error.message()});
  ports_.own().status_changed();
}

void Driver::write_vote(PersistId id, std::optional<NodeId> vote) {
  PersistBatch batch;
  batch.id = id;
  batch.hard_state = HardState{written_.term, vote, written_.commit};
  batch.sync_hard_state = true;
  ports_.write(std::move(batch));
}

void Driver::reveal_failure() {
  if (life_.reveal_failure()) ports_.own().failed(*life_.failure());
}

// --- lifting it

void Driver::start_probation() {
  using Kind = HealthReport::Kind;
  metrics_.set(GaugeMetric::has_verdict, 1);
  ports_.own().observe_health(
      {probation_.is_waiting() ? Kind::verdict_stands : Kind::verdict_withdrawn,
       probation_.verdict()->describe()});
}

/// Every release answers this question, and the answer carries its report.
void Driver::tick_probation() {
  for (const NodeId peer : contacts_.connected()) {
    reports_.ask(peer);
    reports_.send(peer, progress_question(Term{kBootstrap.term.value + 1}));
  }
}

void Driver::maybe_lift_verdict() {
  if (life_.is_over() || repairs_.lacks_entries() || !probation_.maybe_lift()) return;
  write_vote(kVerdictLifted, written_.voted_for);
  reports_.renew();
  metrics_.set(GaugeMetric::has_verdict, 0);
  ports_.own().observe_health({HealthReport::Kind::verdict_lifted});
}

// --- elections

/// Nodes 1 and 2 return to older images while node 3 runs. They are a quorum, but must not elect
/// one of themselves. Where no member has lost data, such a candidate cannot win anyway.
bool Driver::counts_vote(const VoteResponse& vote) {
  constexpr std::uint32_t votes_until_report = 5;
  const auto ahead = vote.granted ? reports_.member_ahead() : std::nullopt;
  if (!ahead) return true;
  node_.report_committed(vote.commit);
  if (++seen_.uncounted_votes == votes_until_report)
    ports_.own().observe_health({HealthReport::Kind::member_ahead, {}, *ahead});
  return false;
}

}  // namespace raftkit::driver

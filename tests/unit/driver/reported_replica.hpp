// A lone replica to which the test sends reports of its own making.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/verdict.hpp"
#include "lone_replica.hpp"

namespace raftkit::test {

/// Member 1 of three. Its log has a mark at index 2, and commands up to index 4, all in term 2.
struct ReportedReplica : LoneReplica {
  using Reason = base::Verdict::Reason;
  static constexpr std::uint64_t kFoundingDigest = 7;

  explicit ReportedReplica(MembershipPtr first = founders(3)) : LoneReplica(std::move(first)) {
    options.self.store = StoreId{1};
  }

  static MembershipPtr founders(std::size_t count) {
    Membership all = *voters(count);
    all.founding_digest = kFoundingDigest;
    return std::make_shared<const Membership>(std::move(all));
  }
  static Proposal mark() { return core::make_mark(1, Term{2}); }
  static Proposal command() { return {EntryType::normal, Bytes::copy_of("command")}; }

  void begin(std::uint64_t commit = 4) { store({mark(), command(), command()}, commit).start(); }
  /// Makes this member the leader of term 3, with its mark at index 5.
  void win_election() {
    while (node->soft_state().role == Role::follower)
      tick();
    for (const VoteKind kind : {VoteKind::pre_vote, VoteKind::election})
      hear(2, VoteResponse{kind, true}, Term{3});
  }
  void acknowledge_all() { hear(2, AppendResponse{node->status().last, {}}, node->term()); }

  /// Returns the report that this member would send to `peer` now.
  driver::MemberReport own_report(std::uint64_t peer) {
    node->reports().renew();
    node->reports().send(NodeId{peer}, driver::bare_report());
    return driver::decode_report(ports.sent.back().report).value();
  }
  /// Returns the answer of a peer in term 2 without a leader, which has the same history and has
  /// committed up to `settled`.
  driver::MemberReport answer_of(std::uint64_t peer, std::uint64_t settled = 4) {
    const driver::MemberReport own = own_report(peer);
    driver::MemberReport report;
    report.stamp = ++stamps;
    report.echo = own.stamp;
    report.term = Term{2};
    report.founding_digest = kFoundingDigest;
    report.members = own.members;
    const Entry first{at(2, 2), mark().type, mark().payload};
    report.history = {
        core::extend_lineage({}, core::mark_of(first).value()), Index{2}, Index{settled}};
    return report;
  }
  /// Returns the report of the leader of term 9, which has overwritten index 4.
  driver::MemberReport fork_of(std::uint64_t peer) {
    driver::MemberReport report = answer_of(peer, 50);
    report.term = Term{9};
    report.leads = report.has_leader = true;
    report.history->lineage = core::extend_lineage(report.history->lineage, {at(9, 4), 1});
    return report;
  }
  void tell(std::uint64_t from,
            const driver::MemberReport& report,
            driver::SideMessage carrier = driver::bare_report()) {
    Envelope envelope = std::move(carrier).between(NodeId{from}, NodeId{1});
    envelope.report = encode(report);
    node->receive(std::move(envelope));
    settle();
  }
  void refuse(std::uint64_t peer, Errc why, PeerReport::By by = PeerReport::By::peer) {
    node->on_peer({NodeId{peer}, PeerState::rejected, Error(why), by});
    settle();
  }

  [[nodiscard]] std::optional<base::Verdict> stored_verdict() const {
    return base::Verdict::in_vote(log->load({}).value().value().hard_state.voted_for);
  }
  [[nodiscard]] bool has_stopped_for(Reason reason, std::uint64_t accuser) const {
    const auto verdict = stored_verdict();
    return ports.failures.size() == 1 && verdict && verdict->reason == reason &&
           verdict->is_by(NodeId{accuser});
  }
  [[nodiscard]] bool ignores(std::uint64_t peer) const {
    return node->reports().is_ignored(NodeId{peer});
  }

  std::uint64_t stamps = 0;
};

}  // namespace raftkit::test

// The rounds of the host that leads the list of hosts.
#pragma once

#include "placement/local_host.hpp"

namespace raftkit::placement {

/// A round confirms the leadership, polls all hosts, makes a plan and commits its change of the
/// list. The plan's orders travel with the next poll. It lives for one term. Owner: the engine's
/// strand.
class Coordinator : public std::enable_shared_from_this<Coordinator> {
 public:
  Coordinator(LocalHost& local_host, Term term) : local_host_(local_host), term_(term) {}

  void tick();
  [[nodiscard]] Term term() const { return term_; }
  /// Returns what the last round would have found after the retirements of `change`, without a
  /// pause or a limit of moves. Errors: no_leader, before the first round.
  [[nodiscard]] Result<Overview> forecast(const ListChange& change) const;

 private:
  void poll();
  void decide();
  void commit(const ListChange& change);
  void log_news(const Plan& next) const;

  LocalHost& local_host_;
  const Term term_;
  // A proposal that has timed out may still be committed, so a second one must be the same.
  const std::uint64_t new_origin_ = local_host_.draw_number() | 1U;
  Survey survey_;
  HostListPtr surveyed_;  // the list that survey_ belongs to
  Plan plan_;
  HostListPtr planned_for_;
  Survey::Round round_;
  std::size_t open_polls_ = 0;
  std::optional<std::uint64_t> next_round_ = 0;  // empty during a round
};

}  // namespace raftkit::placement

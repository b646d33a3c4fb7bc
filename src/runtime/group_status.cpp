#include "runtime/group_status.hpp"

#include <algorithm>
#include <utility>

#include "runtime/group.hpp"

namespace raftkit::runtime {

namespace {

/// A turn changes few fields, so it writes them in place.
void update_status(NodeStatus& status, const driver::Driver& driver, const RaftStatus& raft) {
  status.id = raft.id;
  if (driver.life().failure()) status.failure = driver.life().revealed_failure();
  const bool runs = !driver.life().has_ended() && !status.failure;
  status.role = runs ? raft.role : Role::follower;
  status.term = raft.term;
  status.leader = runs ? raft.leader : std::nullopt;
  status.first = raft.first;
  status.last = raft.last;
  status.last_term = raft.last_term;
  status.commit = raft.commit;
  status.applied = driver.applied_index();
  status.membership = driver.membership();
  status.log_full = driver.lacks_room();
  status.published = driver.is_published() && driver.is_sound();
  status.stalled = driver.handover().is_stalled();
  status.relies_on_witness = runs && raft.relies_on_witness;
  status.leader_commit = std::max(raft.commit, driver.heard_commit());
  status.health = driver.repairs().health();
  status.comparison = driver.comparisons().latest();
  status.leader_blocked = driver.reports().knows_blocked_leader();
  status.has_verdict = driver.probation().verdict().has_value();
  status.differing_peers = driver.differing_peers();
  status.history_contested = status.differing_peers > 0 && driver.reports().has_rival();
  status.lacks_room_for_snapshot = driver.reports().lacks_room_for_snapshot();
  status.followers.clear();
  for (const ProgressStatus& each : raft.progress) {
    if (!runs || each.node == raft.id) continue;
    const driver::MemberHealth health = driver.reports().health_of(each.node);
    status.followers.push_back({each.node,
                                each.match,
                                each.state,
                                driver.is_connected(each.node),
                                health.applied,
                                health.works() ? error_code() : make_error_code(health.error)});
  }
}

}  // namespace

std::uint64_t GroupStatus::now() const {
  return group_.engine().hub().links().now();
}

void GroupStatus::note_change() {
  const Condition seen(status_.leader.has_value(),
                       status_.log_full,
                       status_.stalled,
                       status_.has_verdict,
                       status_.differing_peers > 0,
                       status_.relies_on_witness,
                       status_.health,
                       status_.membership->voters.size());
  if (std::exchange(condition_, seen) != seen) changed_at_ = now();
}

void GroupStatus::publish() {
  const driver::Driver& driver = group_.replica().driver();
  RaftStatus& raft = group_.engine().scratch_status();
  driver.read_status(raft);
  const bool relied_on_witness = status_.relies_on_witness;
  const std::uint32_t level = driver.membership()->level;
  if (auto* const told = group_.level_of_typed(); told != nullptr && *told != level) *told = level;
  if (status_.membership != nullptr && level > status_.membership->level) {
    group_.log().log(LogLevel::info,
                     "level_raised",
                     "the group now uses a newer version of the application's commands",
                     {{"level", std::to_string(level)}});
  }
  group_.transfers().follow(driver.repairs());
  {
    const std::lock_guard lock(mutex_);
    status_.cluster = group_.engine().options().identity.cluster;
    status_.group = group_.id();
    update_status(status_, driver, raft);
  }
  if (status_.relies_on_witness != relied_on_witness) group_.log().write_reliance(status_);
  if (!std::exchange(has_news_, false)) return;
  note_change();
  observers_.notify(status_);
  if (EngineListener* host = group_.engine().listener()) host->on_status(status_);
}

}  // namespace raftkit::runtime

#include "runtime/group_status.hpp"

#include <algorithm>
#include <utility>

#include "runtime/group.hpp"

namespace raftkit::runtime {

void GroupStatus::publish() {
  const driver::Driver& driver = group_.replica().driver();
  const RaftStatus raft = driver.status();
  NodeStatus now{.id = raft.id,
                 .cluster = group_.engine().options().identity.cluster,
                 .role = raft.role,
                 .term = raft.term,
                 .leader = raft.leader,
                 .first = raft.first,
                 .last = raft.last,
                 .commit = raft.commit,
                 .applied = driver.applied_index(),
                 .membership = driver.membership(),
                 .log_full = driver.is_log_full(),
                 .published = driver.is_published() && driver.is_sound(),
                 .failure = driver.life().revealed_failure(),
                 .stalled = driver.handover().is_stalled(),
                 .group = group_.id(),
                 .relies_on_witness = raft.relies_on_witness,
                 .leader_commit = std::max(raft.commit, driver.heard_commit()),
                 .health = driver.repairs().health(),
                 .comparison = driver.comparisons().latest(),
                 .leader_blocked = driver.reports().knows_blocked_leader()};
  group_.transfers().follow(driver.repairs());
  if (driver.life().has_ended() || now.failure) {
    now.role = Role::follower;
    now.leader.reset();
    now.relies_on_witness = false;
  }
  if (now.relies_on_witness != status_.relies_on_witness) group_.log().write_reliance(now);
  if (status_.membership != nullptr && now.membership->level > status_.membership->level) {
    group_.log().log(LogLevel::info,
                     "level_raised",
                     "the group now uses a newer version of the application's commands",
                     {{"level", std::to_string(now.membership->level)}});
  }
  now.followers.reserve(raft.progress.size());
  for (const ProgressStatus& each : raft.progress) {
    if (now.role != Role::leader || each.node == raft.id) continue;
    const driver::MemberHealth health = driver.reports().health_of(each.node);
    now.followers.push_back({each.node,
                             each.match,
                             each.state,
                             driver.is_connected(each.node),
                             health.applied,
                             health.works() ? error_code() : make_error_code(health.error)});
  }
  {
    const std::lock_guard lock(mutex_);
    std::swap(status_, now);
  }
  if (!std::exchange(has_news_, false)) return;
  observers_.notify(status_);
  if (EngineListener* host = group_.engine().listener()) host->on_status(status_);
}

}  // namespace raftkit::runtime

// The hub's side of the shared log: creating and erasing groups, and the disk's reports.
#include <algorithm>
#include <string>
#include <utility>

#include "raftkit/host_types.hpp"

#include "base/origin.hpp"
#include "hub/hub.hpp"

namespace raftkit::hub {

namespace {

bool has_group(const std::vector<GroupId>& groups, GroupId group) {
  return std::ranges::contains(groups, group);
}

}  // namespace

void Hub::create_log(NewReplica replica, LogHandler done) {
  if (failure_) return done(*failure_);
  if (const auto& full = context_.log.full()) return done(*full);
  const ReplicaId id{replica.first.group, replica.member};
  if (const auto allowed = catalog_.creating(id); !allowed) return done(allowed);
  context_.log.begin(std::move(replica),
                     [this, id, done = std::move(done)](const Result<void>& outcome) mutable {
                       outcome ? catalog_.created(id) : catalog_.not_created();
                       done(outcome);
                     });
}

void Hub::record_departure(GroupId group, NodeId departure) {
  if (failure_) return;
  context_.log.erase({group, departure}, [this, group, departure](const Result<void>& outcome) {
    if (outcome) catalog_.erased({group, departure});
  });
}

void Hub::store_origin(std::uint64_t origin) {
  context_.links.set_origin(origin);
  record_departure(base::kOriginGroup, NodeId{origin});
}

void Hub::erase_log(GroupId group, LogHandler done, const std::vector<NodeId>& departures) {
  if (failure_) return done(*failure_);
  const auto member = catalog_.member_of(group);
  if (!member) {
    return done(Error(Errc::not_found,
                      "group " + std::to_string(group.value) + " is not stored on this host"));
  }
  for (const NodeId departure : departures)
    record_departure(group, departure);
  const ReplicaId id{group, *member};
  context_.log.erase(id, [this, id, done = std::move(done)](const Result<void>& outcome) mutable {
    if (outcome) catalog_.erased(id);
    early_callers_.erase(id.group);
    keeper_.hurry();
    done(outcome);
  });
}

void Hub::tick_log() {
  context_.log.tick();
  if (!context_.options.is_hosted) return;
  keeper_.tick();
  const bool cannot_write = context_.log.cannot_write();
  context_.links.set_cannot_write(cannot_write);
  if (std::exchange(could_not_write_, cannot_write) && !cannot_write)
    for_each_hosted([](HostedReplica& replica) { replica.sleep().catch_up(); });
  const bool is_hung = context_.log.is_hung();
  if (!std::exchange(is_hung_, is_hung) && is_hung)
    context_.ports.observe({HostEvent::Kind::disk_hung});
  const bool is_unfit = context_.log.is_unfit_to_lead();
  if (!std::exchange(was_unfit_, is_unfit) && is_unfit)
    for_each_hosted([](HostedReplica& replica) { replica.sleep().review(); });
  if (has_reserve_ &&
      (has_shortage_ || cannot_write || context_.links.knows_one_that_cannot_write()))
    share_room();
}

/// All three disks of a group are full, and the operator adds a host. No replica could move there
/// unless two of the full ones stored the change of the members.
void Hub::share_room() {
  using driver::Shortage;
  const std::optional<Error>& full = context_.log.full();
  std::set<GroupId> users;
  has_shortage_ = false;
  for_each_replica([&](Replica& replica) {
    const bool is_list = replica.group() == kHostListGroup;
    HostedReplica* const hosted = has_reserve_ ? replica.hosted() : nullptr;
    const bool is_short = hosted != nullptr && !is_list && hosted->needs_full_voter();
    const bool uses_reserve = hosted != nullptr && full && (is_list || is_short);
    if (uses_reserve) users.insert(replica.group());
    has_shortage_ = has_shortage_ || is_short;
    const Shortage where = full ? Shortage::here : Shortage::elsewhere;
    const Shortage shortage = is_short ? where : Shortage::none;
    if (replica.driver().shortage() != shortage) replica.input().set_shortage(shortage);
    if (replica.driver().is_log_full() == (full && !uses_reserve)) return;
    full && !uses_reserve ? replica.input().log_is_full(*full) : replica.input().log_has_room();
    if (uses_reserve) hosted->sleep().catch_up();
  });
  if (users != reserve_users_) context_.ports.use_reserve(reserve_users_ = std::move(users));
}

void Hub::written(const WriteReport& report) {
  context_.log.on_written(report.batches.size());
  for (const auto& [group, id, is_awaited] : report.batches) {
    Replica& replica = *replicas_.at(group);
    --replica.pending_writes_;
    if (!report.outcome) continue;
    if (has_group(report.skipped, group)) {
      replica.input().fail({Errc::invariant_violated,
                            "write " + std::to_string(id.value) + " does not continue the log"});
    }
    (is_awaited ? replica.input() : *replica.driver_).persisted(id, {});
  }
  if (!report.outcome) return fail(report.outcome.error());
  keeper_.earn(context_.log.take_written_bytes());
  keeper_.set_state(report.log_bytes, context_.log.full().has_value());
}

void Hub::maintained(const MaintenanceReport& report) {
  for (const Result<void>* part :
       {&report.erased, &report.compacted, &report.moved, &report.begun}) {
    if (!*part && part->error() == Errc::storage_failed) fail(part->error());
  }
  end_compactions(context_.log.on_maintained(report), report);
  keeper_.set_state(report.log_bytes, context_.log.full().has_value());
  if (report.oldest) free_log(*report.oldest, report.moved);
}

void Hub::end_compactions(const std::vector<LogCompaction>& compactions,
                          const MaintenanceReport& report) {
  for (const LogCompaction& compaction : compactions) {
    keeper_.hurry();
    Replica* replica = find(compaction.group);
    if (replica == nullptr) continue;
    Result<void> outcome = report.compacted;
    if (!outcome && outcome.error() == Errc::out_of_space) outcome = {};  // A later one is held.
    if (has_group(report.not_compacted, compaction.group)) {
      outcome = Error(Errc::invariant_violated,
                      "the log cannot be compacted at " + to_string(compaction.snapshot.last));
    }
    replica->input().compacted(compaction.keep_from, outcome);
  }
}

/// After a move has failed, the groups are asked for snapshots instead.
void Hub::free_log(const std::vector<LogHolder>& oldest, const Result<void>& moved) {
  const LogKeeper::Plan plan =
      keeper_.plan(oldest, catalog_.size(), moved.has_value(), [this](GroupId group) {
        return find(group) != nullptr;
      });
  context_.log.move(plan.move);
  for (const GroupId group : plan.shrink) {
    const Index keep_from =
        std::ranges::lower_bound(oldest, group, {}, &LogHolder::group)->keep_from;
    // On a full disk, room is more urgent than the followers.
    replicas_.at(group)->input().retention().drop_before(context_.log.full() ? Index{0}
                                                                             : keep_from);
  }
  if (plan.has_new_holders) {
    context_.ports.observe(
        {HostEvent::Kind::log_held, {}, moved ? std::string() : moved.error().message()});
  }
}

void Hub::log_is_full(const Error& error) {
  const bool is_news = !context_.log.full();
  context_.log.set_full(error);
  if (!is_news) return;
  keeper_.set_state(keeper_.log_bytes(), true);
  keeper_.hurry();
  context_.ports.observe({HostEvent::Kind::log_full, {}, error.message()});
  share_room();
}

void Hub::log_has_room() {
  context_.log.set_full(std::nullopt);
  keeper_.set_state(keeper_.log_bytes(), false);
  context_.ports.observe({HostEvent::Kind::log_has_room});
  share_room();
}

void Hub::fail(const Error& error) {
  if (failure_) return;
  failure_ = error;
  context_.ports.failed(error);
  for_each_replica([&error](Replica& replica) { replica.input().fail(error); });
}

}  // namespace raftkit::hub

#include "testing/simulation/hosts/sim_owner.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "testing/simulation/endings/sim_returns.hpp"
#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

SimOwner::SimOwner(SimWorld& world, SimHost& host, runtime::GroupManager& manager)
    : world_(world), host_(host), manager_(manager) {
  HostParts parts;
  parts.tune_group = [this](GroupId group, NodeOptions& options) { tune(group, options); };
  parts.state_machine = [this](GroupId group, bool is_first_start) {
    world_.guarded([&] {
      require(is_first_start != host_.log().member_of(group).has_value(),
              "ownership: the factory on host ",
              host_.id(),
              " is told wrongly whether this is the first start");
    });
    return host_.current(group)->lend_state_machine();
  };
  manager.own_replicas(parts);
}

// --- what the application orders

void SimOwner::look_after(const SimGroup& group) {
  SimReplica* replica = host_.current(group.id);
  // A witness has no state machine whose end would show that the host has let go of it.
  if (replica != nullptr && replica->is_witness() && replica->has_stopped()) replica->release();
  if (!host_.log().member_of(group.id)) {
    // A program can make the same call at each start, also after the replica was moved away.
    const bool is_founder = hub::member_on(*group.bootstrap, host_.id()) != nullptr;
    const bool was_erased = host_.engine().hub().catalog().has_erased(group.id);
    if (is_founder && !world_.options.placed && (!was_erased || chance(world_.random, 5)))
      order_start(group.id,
                  {group.bootstrap->members,
                   host_.founder_of(group).seed(),
                   0,
                   false,
                   world_.settings.founding_level});
    return;
  }
  const std::vector<FailedReplica> failed = manager_.status().failed;
  const auto failure = std::ranges::find(failed, group.id, &FailedReplica::group);
  const bool could_not_start = failure != failed.end() && failure->index == Index{0};
  if (could_not_start && failure->error != Errc::out_of_space)
    host_.require_disk_fault(failure->error, SimHost::Stage::starting);
  const bool has_stopped = started_.contains(replica) && !replica->is_in_use() &&
                           !replica->is_dismissed() && replica->faults.down == 0;
  if (could_not_start || has_stopped) order_start(group.id, {});
}

void SimOwner::order_start(GroupId group, ReplicaOptions options) {
  if (!ordered_.insert(group).second) return;
  const auto done = [this, group](const Result<void>& outcome) {
    ordered_.erase(group);
    world_.marks.hit_if(!outcome && outcome.error() == Errc::removed,
                        "host: erased replica refused");
  };
  manager_.order(group, {std::move(options), {done, manager_.executor()}});
}

void SimOwner::force(GroupId group) {
  forced_.insert(group);
  manager_.order(group, {ReplicaOptions{.force_new_group = true}});
}

// --- what the host does

SimReplica& SimOwner::replica_for(GroupId id, const NodeOptions& options) const {
  const SimGroup& group = host_.group(id);
  const auto stored = host_.log().member_of(id);
  if (world_.returns != nullptr) {
    SimReplica& replica = host_.replica_of(host_.group(id), stored.value_or(options.self.id));
    if (!stored) replica.stored_state() = {};
    return replica;
  }
  if (!stored && !options.join) return host_.founder_of(group);
  const NodeId member = stored.value_or(options.self.id);
  const SimGroup& real = world_.groups.at(id);
  world_.guarded([&] {
    const bool has_published =
        real.checks.oracle().store_at(real.checks.oracle().last_chosen(), member).has_value();
    require(stored || !has_published,
            "ownership: host ",
            host_.id(),
            " starts member ",
            member,
            " without the data that it had");
  });
  // An impostor has no checks for a new member, so the exception fails that start.
  return *group.replicas.at(member);
}

/// The options stay as the host has chosen them where they concern the member's identity.
void SimOwner::tune(GroupId group, NodeOptions& options) {
  if (world_.options.placed && world_.returns == nullptr && options.bootstrap != nullptr) {
    const auto list = host_.placement().list();
    const auto listed = list->groups.find(group);
    const std::uint32_t level = listed == list->groups.end() ? 0 : listed->second.level;
    world_.guarded([&] { world_.found(world_.group(group), options.bootstrap, level); });
  }
  SimReplica& replica = replica_for(group, options);
  if (host_.is_impostor() && &replica.host() != &host_)
    throw std::runtime_error("this clone does not simulate that group");
  world_.guarded([&] {
    require(options.self.is_witness == replica.is_witness() && &replica.host() == &host_,
            "ownership: member ",
            replica.id(),
            " starts in another role, or on another host");
  });
  world_.marks.hit_if(options.join, "owner: invited replica started");
  started_.insert(&replica);
  host_.replace_current(replica);
  if (forced_.erase(group) > 0) replica.force(host_.branch_off(replica.group()));
  NodeOptions tuned = replica.prepare().node;
  tuned.self = options.self;
  tuned.join = options.join;
  tuned.bootstrap = options.bootstrap;
  options = std::move(tuned);
}

void SimOwner::check_erasure(const ReplicaId& replica) const {
  if (host_.log().member_of(replica.group) != replica.member) return;
  if (world_.returns != nullptr) return world_.returns->check_erasure(host_, replica);
  const SimGroup& group =
      host_.is_impostor() ? world_.group(replica.group) : host_.group(replica.group);
  require(!group.membership().contains(replica.member),
          "ownership: host ",
          host_.id(),
          " erases member ",
          replica.member,
          ", which its group still needs");
  world_.marks.hit(group.replicas.at(replica.member)->is_dismissed()
                       ? SimMarks::Mark("owner: replica erased after its removal")
                       : SimMarks::Mark("owner: replica erased after an inquiry"));
}

}  // namespace raftkit::testing

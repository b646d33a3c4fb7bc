#include "testing/simulation/sim_world.hpp"

#include <algorithm>

#include "base/founders.hpp"
#include "base/level.hpp"
#include "base/records.hpp"
#include "driver/recovery.hpp"
#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/operator/sim_backup.hpp"

namespace raftkit::testing {

// --- a group

std::vector<SimReplica*> SimGroup::members() const {
  std::vector<SimReplica*> found;
  for (const Member& member : membership().members) {
    SimReplica* replica = replicas.at(member.id);
    if (!replica->host().faults.is_lost && !replica->host().faults.is_forsaken)
      found.push_back(replica);
  }
  return found;
}

std::vector<SimReplica*> SimGroup::serving() const {
  auto found = members();
  std::erase_if(found, [](const SimReplica* each) { return !each->is_up() || each->is_witness(); });
  return found;
}

SimReplica* SimGroup::leader() const {
  SimReplica* found = nullptr;
  for (const auto& [member, each] : replicas) {
    if (each->leads() && (found == nullptr || each->driver().term() > found->driver().term()))
      found = each;
  }
  return found;
}

SimReplica* SimGroup::settled_leader() const {
  SimReplica* found = leader();
  const auto follows = [found](const SimReplica* each) {
    return each->is_up() && each->driver().soft_state().leader == found->id() &&
           each->driver().term() == found->driver().term();
  };
  return found != nullptr && std::ranges::all_of(members(), follows) ? found : nullptr;
}

bool SimGroup::is_membership_settled() const {
  const auto remembers = [this](const Member& each) {
    return checks.remembers_newest_members(each.id);
  };
  return !membership().is_joint() && !checks.has_pending_change() &&
         std::ranges::all_of(membership().members, remembers);
}

bool SimGroup::has_single_node() const {
  return std::ranges::any_of(membership().members, [this](const Member& each) {
    return replicas.at(each.id)->host().is_node();
  });
}

bool SimGroup::may_have_open_order() const {
  constexpr SimTime longest_order = seconds(15);
  return open_orders.use_count() > 1 || checks.has_pending_change() ||
         (unconfirmed_orders > 0 && clock.now() < last_order + longest_order);
}

void SimGroup::check_member_ids() {
  const ClusterOracle& oracle = checks.oracle();
  for (; checked_ids < oracle.last_chosen(); checked_ids = checked_ids + 1) {
    const Membership& after = *oracle.members_at(checked_ids + 1);
    for (const Member& member : after.members)
      require(!former_members.contains(member.id), "member IDs: ", member.id, " returns");
    for (const Member& member : oracle.members_at(checked_ids)->members) {
      if (!after.contains(member.id)) former_members.insert(member.id);
    }
  }
}

// --- the beginning

/// A restored cluster has the settings of the first one, but new timings.
SimWorld::SimWorld(const SimulationOptions& given, const SimBackup* backup)
    : options(given),
      origin(backup),
      settings(choose_settings(given)),
      random(given.seed ^ (backup != nullptr ? 0x5eed : 0x71e5)),
      next_spare_(std::uint64_t{backup != nullptr ? 2U : 1U} << 40U) {
  network.set_distance(settings.distance);
  network.set_span(settings.span);
  if (origin != nullptr) {
    clock.count_from(origin->events);
    next_operation = origin->next_operation;
  }

  // IDs break ties, so the witness's ID varies.
  const std::size_t witness =
      options.witness ? random.below(static_cast<std::uint32_t>(options.nodes)) : options.nodes;
  for (std::size_t place = 0; place < options.nodes; ++place) {
    const bool is_first = place - (place > witness ? 1 : 0) < options.nodes / 2;
    add_host(place == witness ? Site::third : (is_first ? Site::first : Site::second));
  }
  // It has yet to be upgraded to a host.
  if (has_hosts() && !options.witness && !options.owned && origin == nullptr && options.nodes > 1 &&
      settings.founding_level == 0 && chance(random, 15))
    hosts.rbegin()->second->set_node(true);

  const std::size_t count = origin != nullptr ? 1 : std::max<std::size_t>(options.groups, 1);
  for (GroupId id; id.value < count; ++id.value)
    add_group(id);
  if (options.placed) add_group(kHostListGroup);
}

SimWorld::~SimWorld() = default;

SimHost& SimWorld::add_host(Site site) {
  // A restored cluster has new IDs, so that a factory that keeps files by ID starts with none.
  const NodeId id{(origin != nullptr ? 101 : 1) + hosts.size()};
  return *hosts.emplace(id, std::make_unique<SimHost>(*this, id, site, SimHost::Kind::genuine))
              .first->second;
}

MembershipPtr SimWorld::choose_founders(GroupId id) {
  std::vector<Member> founders;
  for (const auto& [each, host] : hosts) {
    // A group that starts from a backup cannot have a witness among its founders.
    const bool comes_later = host->runs_witnesses() && (origin != nullptr || chance(random, 30));
    if (!comes_later && (id == GroupId{0} || !host->is_node()))
      founders.push_back(host->describe(each));
  }
  if (has_hosts() && !options.witness) {
    const std::size_t voters = chance(random, 75) ? 3 : 1 + random.below(5);
    while (founders.size() > voters) {
      const auto left_out =
          founders.begin() + random.below(static_cast<std::uint32_t>(founders.size()));
      if (!hosts.at(left_out->id)->is_node()) founders.erase(left_out);
    }
  }

  return founding_membership(founders);
}

void SimWorld::add_group(GroupId id) {
  const auto nobody = std::make_shared<const Membership>();
  SimGroup& group = groups.try_emplace(id, clock, id, SnapshotMeta{{}, nobody}).first->second;
  group.bootstrap = nobody;
  if (id != kHostListGroup) {
    group.is_on_disk = settings.is_on_disk == (id.value % 3 != 1);
    group.has_sessions = options.sessions || (settings.has_sessions && !group.is_on_disk);
  }
  if (!options.placed) found(group, choose_founders(id), settings.founding_level);
}

void SimWorld::found(SimGroup& group, const MembershipPtr& bootstrap, std::uint32_t level) {
  if (!group.bootstrap->members.empty())
    return require(*group.bootstrap == *bootstrap, "founding: a group gets other founders");
  const bool is_list = group.id == kHostListGroup;
  const bool is_restored = origin != nullptr && !is_list;
  const EntryId last = is_restored ? origin->meta.last : driver::kBootstrap;
  const std::string digest = is_restored && has_hosts() ? to_string(last) + "/" : "";
  const MembershipPtr founders = base::with_founders(*hub::derive_founders(bootstrap, 0, digest));
  const MembershipPtr first =
      is_restored ? base::at_level(*founders, origin->meta.membership->level)
                  : base::founded_at_level(*founders, is_list ? placement::kHostListLevel : level);
  group.bootstrap = bootstrap;
  group.first = {last, first};
  group.checks = SimChecks(group.first);
  group.checked_ids = last.index;

  using Workload = SimChecks::Workload;
  if (group.has_sessions) group.checks.expect(Workload::lists_in_sessions);
  if (options.command || is_list)
    group.checks.expect(group.has_sessions ? Workload::embedders_in_sessions : Workload::embedders);
  if (options.command && !is_list && (options.read || compares_states(options)))
    group.checks.keep_commands();
  if (options.witness) group.checks.expect_witnesses();
  if (is_restored) group.checks.start_from_backup(origin->lists);
  for (const Member& member : first->members)
    hosts.at(member.host_id())->add_replica(group, member.id);
  for (const auto& [each, host] : hosts) {
    if (!has_hosts() && !first->contains(each)) host->add_replica(group, each);  // a late witness
  }
}

// --- time

void SimWorld::run_until(SimTime end) {
  while (!is_cut_short() && clock.run_next(end)) {
  }
}

void SimWorld::await(SimTime budget,
                     const char* otherwise,
                     const std::function<bool()>& is_done,
                     SimTime bound) {
  const auto complaint = [&](SimTime limit) {
    return message_from(
        "liveness: ", otherwise, " within ", limit / milliseconds(1), " ms", describe());
  };
  bool is_late = false;
  for (const SimTime began = now(); !is_cut_short() && !is_done(); run_for(milliseconds(50))) {
    if (now() >= began + bound) throw NoConvergence(complaint(bound));
    if (now() >= began + budget && !std::exchange(is_late, true)) miss_budget(complaint(budget));
  }
}

void SimWorld::miss_budget(const std::string& message) {
  const std::string property = message.substr(0, message.find(':') + 1);
  if (std::ranges::none_of(missed_budgets,
                           [&](const auto& each) { return each.starts_with(property); }))
    missed_budgets.push_back(
        message_from(message, "\n  at event ", clock.events(), " in group ", last_group.value));
}

void SimWorld::guarded(const std::function<void()>& check) {
  try {
    check();
  } catch (const std::exception&) {
    clock.after(SimTime(0),
                [thrown = std::current_exception()] { std::rethrow_exception(thrown); });
  }
}

// --- queries

Bytes SimWorld::spare_command(const SimReplica& through, std::size_t padding) {
  return through.as_proposed(bare_spare_command(through, padding));
}

Bytes SimWorld::bare_spare_command(const SimReplica& through, std::size_t padding) {
  const GroupId group = through.group().id;
  if (group == kHostListGroup)
    return base::encode_record(placement::ListChange{.forgotten = {NodeId{next_spare_++}}});
  if (!options.command) return ListCommand{kSpareList, next_spare_++}.encode(padding);
  // The checks of progress need a command that the group's level allows.
  const CommandVersions versions = through.state_machine().command_versions();
  for (int attempts = 100;; --attempts) {
    Bytes command = make_command({next_spare_++, group});
    if (!versions.of || attempts == 0 ||
        versions.of(through.as_proposed(command)) <= through.driver().membership()->level)
      return command;
  }
}

SimReplica* SimWorld::find(NodeId host, GroupId group) const {
  const auto found = hosts.find(host);
  return found == hosts.end() ? nullptr : found->second->find(group);
}

/// A transfer that a fault has interrupted holds its place for ten seconds.
bool SimWorld::are_tickets_reliable() const {
  return were_paths_whole_for(seconds(12)) && now() >= tickets_disturbed + seconds(12) &&
         std::ranges::none_of(hosts, [](const auto& each) {
           return each.second->is_node() || each.second->faults.paused > 0;
         });
}

std::string SimWorld::describe() const {
  std::string text = "\n  " + settings.describe();
  for (const auto& [id, group] : groups) {
    if (has_hosts()) text += "\n  group " + std::to_string(id.value);
    for (const auto& [member, replica] : group.replicas) {
      if (replica->is_up() || group.membership().contains(member))
        text += "\n    " + replica->describe();
    }
  }
  return text;
}

}  // namespace raftkit::testing

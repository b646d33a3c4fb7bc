#include "testing/simulation/endings/sim_lasting_faults.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

namespace {

constexpr SimTime kEpisode = seconds(30);
constexpr SimTime kStep = milliseconds(100);

}  // namespace

// --- the episodes

void SimLastingFaults::run() {
  if (world_.is_cut_short()) return;
  world_.lasting = this;
  for (const auto& [id, host] : world_.hosts) {
    if (host->faults.is_lost) continue;
    host->log().files().set_size(host->disk_share = SimDisks::kLargeShare);
    if (!world_.placement->is_retired(id)) hosts_.push_back(host.get());
  }
  for (auto& [id, group] : world_.groups) {
    ++group.faults;
    group.disturb();
  }
  world_.placement->settle();
  slow_down_disks("one slow disk", {any_of(world_.random, hosts_)});
  slow_down_disks("equally slow disks", hosts_);
  overload();
  // With less room for unapplied entries, the log of a learner that stays behind cannot keep up.
  const NodeOptions& node = world_.settings.node;
  if (node.max_uncommitted_bytes == NodeOptions().max_uncommitted_bytes && !node.apply_on_strand &&
      world_.settings.has_ample_memory() && chance(world_.random, 50))
    move_busy_group();
}

void SimLastingFaults::slow_down_disks(const char* episode, const std::vector<SimHost*>& hosts) {
  for (const SimHost* each : hosts) {
    const auto place = std::distance(world_.hosts.begin(), world_.hosts.find(each->id()));
    faults_.apply({{},
                   SimFault::crawling_disk,
                   static_cast<std::uint32_t>(place),
                   0,
                   std::chrono::duration_cast<milliseconds>(kEpisode)});
  }
  std::vector<GroupId> groups;
  for (GroupId id; id.value < world_.client_groups(); ++id.value)
    groups.push_back(id);
  endure(episode, groups, 1, [this, end = world_.now() + kEpisode] { return world_.now() >= end; });
}

/// The backlog lasts for some election timeouts.
void SimLastingFaults::overload() {
  is_at_limit_ = true;
  endure("a state machine at its limit",
         {GroupId{0}},
         60 / hosts_.size(),
         [this, end = world_.now() + kEpisode] { return world_.now() >= end; });
}

void SimLastingFaults::move_busy_group() {
  if (world_.is_cut_short()) return;
  const SimGroup& group = world_.group({});
  SimHost& leaving = group.replicas.at(any_of(world_.random, group.membership().voters))->host();
  world_.placement->add_host(leaving.zone);
  world_.placement->retire(leaving);
  std::erase(hosts_, &leaving);
  if (hosts_.empty()) hosts_.push_back(&leaving);
  is_at_limit_ = are_snapshots_slow_ = true;
  endure("a slow snapshot", {GroupId{0}}, 4, [&, end = world_.now() + 2 * kConvergence] {
    if (world_.now() >= end)
      throw NoConvergence("placement: a busy group does not move" + world_.describe());
    return hub::member_on(group.membership(), leaving.id()) == nullptr;
  });
  world_.marks.hit("lasting: a busy group has moved");
}

SimTime SimLastingFaults::time_per_command(GroupId group) const {
  // On the strand, a command takes no simulated time.
  const NodeOptions& node = world_.settings.node;
  const bool is_slow = is_at_limit_ && group == GroupId{0} && !node.apply_on_strand;
  return is_slow ? SimTime(node.election_timeout) / 20 : SimTime(0);
}

// --- callers and budgets

void SimLastingFaults::endure(const char* episode,
                              const std::vector<GroupId>& groups,
                              std::size_t calls,
                              const std::function<bool()>& is_over) {
  world_.trace.note(episode, {});
  costs_.clear();
  for (const GroupId id : groups)
    costs_[id].leaders_before = world_.groups.at(id).checks.oracle().leaders();
  for (; !world_.is_cut_short() && !is_over(); world_.run_for(kStep)) {
    for (auto& [id, costs] : costs_) {
      for (SimHost* host : hosts_) {
        for (std::size_t open = open_calls_[{host->id(), id}]; open < calls; ++open)
          call(*host, id);
      }
      const SimReplica* leader = world_.groups.at(id).leader();
      if (leader != nullptr && leader->driver().status().transfer_target) costs.held += kStep;
    }
  }
  check_costs(episode);
  is_at_limit_ = are_snapshots_slow_ = false;
  // Only further writes show the leaders that the disks are quick again.
  for (int each = 0; each < 8; ++each) {
    for (const GroupId id : groups)
      call(*hosts_.front(), id);
    world_.run_for(seconds(1));
  }
  world_.placement->settle();
}

void SimLastingFaults::call(SimHost& host, GroupId group) {
  if (!host.is_responsive()) return;
  std::size_t& open = open_calls_[{host.id(), group}];
  ++open;
  host.placement().calls().propose(
      group,
      ListCommand{kSpareList, world_.next_operation++}.encode(0),
      {world_.settings.session},
      {[&open](error_code, const ProposeResult&) { --open; }, host.placement().executor()});
}

void SimLastingFaults::on_applied(GroupId group, const driver::ApplyBatch& batch) {
  const auto costs = costs_.find(group);
  if (costs == costs_.end() || !world_.groups.at(group).has_sessions) return;
  for (const Command& each : batch.commands) {
    const auto decoded = decode_session_request(each.payload);
    const auto* command = decoded ? std::get_if<SessionCommand>(&decoded->request) : nullptr;
    if (command == nullptr) continue;
    costs->second.commands.emplace(command->session, command->sequence);
    costs->second.entries.insert(each.id.index);
  }
}

/// A leader may leave a slow disk or a retired host, and the balance may then move it once more.
void SimLastingFaults::check_costs(const char* episode) {
  const SimTime timeout = world_.settings.node.election_timeout;
  for (const auto& [id, costs] : costs_) {
    const auto expect = [&, group = id](bool holds, const char* property, auto count, auto unit) {
      world_.expect(holds, property, episode, " costs group ", group.value, " ", count, unit);
    };
    const std::size_t elections =
        world_.groups.at(id).checks.oracle().leaders() - costs.leaders_before;
    expect(elections <= 2, "lasting elections: ", elections, " elections");
    expect(costs.held <= 2 * timeout, "lasting transfers: ", costs.held / milliseconds(1), " ms");
    // The members refuse some commands of a session that may keep only a few answers.
    if (world_.settings.session.max_answer_bytes < SessionOptions().max_answer_bytes) continue;
    const std::size_t copies = costs.entries.size() - costs.commands.size();
    expect(copies <= 2 + costs.commands.size() / 10, "lasting copies: ", copies, " copies");
  }
}

}  // namespace raftkit::testing

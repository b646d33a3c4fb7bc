#include "testing/hosts/site_loss.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <vector>

namespace raftkit::testing {

namespace {

constexpr SimNetwork::Fault kLastingFault = std::numeric_limits<SimNetwork::Fault>::max();

}  // namespace

void SiteLoss::run() {
  spread_sites();
  clients_.start();
  await_calm();
  const auto manner = static_cast<Manner>(world_.random.below(3));
  lost_ = chance(world_.random, 15) ? Site::third : static_cast<Site>(world_.random.below(2));
  measure_gaps(manner);
  if (lost_ != Site::third && chance(world_.random, 40)) restart_survivors();
  clients_.stop();
  if (chance(world_.random, 50)) run_for(seconds(1));  // Groups on hosts fall asleep meanwhile.
}

void SiteLoss::run_for(SimTime time) {
  const SimTime end = world_.clock.now() + time;
  while (world_.clock.run_next(end)) {
  }
}

// --- before the loss

/// The bound assumes accurate clocks, and round trips that are shorter than a tick.
void SiteLoss::spread_sites() {
  const SimTime longest = milliseconds(10 * world_.random.below(4));
  for (const auto& [from, host] : fleet_.hosts) {
    host->set_clock_rate(100);
    for (const auto& [to, site] : world_.sites) {
      if (site != world_.sites.at(from)) world_.network.slow(from, to, longest, kLastingFault);
    }
  }
}

void SiteLoss::await_calm() {
  const SimTime deadline = world_.clock.now() + seconds(30);
  const auto is_ready = [this](const auto& each) { return is_in_step(each.first); };
  do {
    require(world_.clock.now() < deadline, "liveness: a group is not in step on a calm network");
    run_for(between(world_.random, kHostTick, 8 * kHostTick));
  } while (!std::ranges::all_of(world_.groups, is_ready));
}

/// The network counts as calm only when the connections that earlier faults broke are open again.
bool SiteLoss::is_in_step(GroupId group) const {
  const SimGroup& its = world_.group(group);
  for (const NodeId from : its.wanted) {
    for (const NodeId to : its.wanted) {
      if (from == to) continue;
      if (!fleet_.hosts.at(from)->is_connected(to)) return false;
      if (!fleet_.hosts.at(to)->transport().is_called_by(from)) return false;
    }
  }
  const SimReplica* leader = fleet_.leader(group);
  if (leader == nullptr || leader->driver().relies_on_witness()) return false;
  const ClusterOracle& oracle = its.checks.oracle();
  return oracle.meta_at(oracle.last_chosen()).last.term == leader->driver().term();
}

// --- the loss

void SiteLoss::lose(Site site, Manner manner) {
  for (auto& [id, group] : world_.groups)
    group.disturb(world_.clock.now() + seconds(3));
  if (manner == Manner::cut_off) world_.paths_faulty_until = SimTime::max();
  for (const auto& [id, host] : fleet_.hosts) {
    if (world_.sites.at(id) != site) continue;
    if (manner != Manner::cut_off) {
      host->crash(manner == Manner::kill ? SimNetwork::Farewell::close
                                         : SimNetwork::Farewell::silent);
      fleet_.down_until[id] = site == lost_ ? SimTime::max() : world_.clock.now();
      continue;
    }
    for (const auto& [other, its_site] : world_.sites) {
      if (its_site == site) continue;
      world_.network.cut(id, other, kLastingFault);
      world_.network.cut(other, id, kLastingFault);
    }
  }
}

void SiteLoss::measure_gaps(Manner manner) {
  constexpr std::array<const char*, 3> manners = {" loses power", " is killed", " is cut off"};
  std::map<GroupId, std::string> kinds;
  for (const auto& [id, group] : world_.groups) {
    const bool has_leader = world_.sites.at(fleet_.leader(id)->host().id()) == lost_;
    const char* data_site = has_leader ? "the leader's site" : "the other site";
    kinds[id] = lost_ == Site::third ? "the witness" : data_site;
    kinds[id] += manners.at(static_cast<std::size_t>(manner));
  }
  world_.note(
      "LOSS", {}, {}, static_cast<std::uint64_t>(lost_), static_cast<std::uint64_t>(manner));
  lose(lost_, manner);
  const bool is_in_time =
      await_writes(3 * world_.settings.driver.raft.election_timeout_ticks * kHostTick);
  for (const auto& [id, kind] : kinds) {
    require(is_in_time || waited_.contains(id),
            "write gap: group ",
            id.value,
            " acknowledges no write for three election timeouts after ",
            kind);
    world_.gaps[kind].push_back(static_cast<std::uint64_t>(waited_.at(id) / milliseconds(1)));
  }
}

void SiteLoss::restart_survivors() {
  run_for(between(world_.random, SimTime(0), 3 * kHostTick));
  world_.mark("last site restarts and must serve", {});
  lose(lost_ == Site::first ? Site::second : Site::first, Manner::power_cut);
  require(await_writes(seconds(30)), "liveness: the last site does not serve after its restart");
}

// --- writes

bool SiteLoss::await_writes(SimTime limit) {
  writing_since_ = world_.clock.now();
  waited_.clear();
  while (waited_.size() < world_.groups.size()) {
    if (world_.clock.now() >= writing_since_ + limit) return false;
    for (const auto& [id, group] : world_.groups) {
      if (!waited_.contains(id)) write(id);
    }
    run_for(kHostTick);
  }
  return true;
}

/// GroupClients checks that the write's result includes all writes that were acknowledged before.
void SiteLoss::write(GroupId group) {
  std::vector<SimReplica*> survivors = fleet_.replicas(group);
  std::erase_if(survivors, [this](const SimReplica* replica) {
    return replica->is_witness() || world_.sites.at(replica->host().id()) == lost_;
  });
  if (survivors.empty()) return;
  clients_.append_through(
      *base::any_of(world_.random, survivors), [this, group, since = writing_since_] {
        if (since != writing_since_) return;
        waited_.emplace(group, world_.clock.now() - since);
        if (const SimReplica* leader = fleet_.leader(group))
          leader->check_state(world_.group(group).checks.applied_index(leader->member()));
      });
}

}  // namespace raftkit::testing

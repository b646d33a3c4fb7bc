#include "testing/hosts/host_simulation.hpp"

#include <algorithm>
#include <exception>
#include <ostream>
#include <sstream>

#include "testing/hosts/host_faults.hpp"
#include "testing/hosts/host_goals.hpp"
#include "testing/hosts/host_settings.hpp"
#include "testing/hosts/site_loss.hpp"

namespace raftkit::testing {

namespace {

/// One run. Owner: the thread that runs it.
class HostRun {
 public:
  HostRun(HostWorld::Layout layout, std::uint64_t seed, std::ostream* trace)
      : world_(layout, base::Random(seed).next(), trace) {
    world_.settings = world_.has_sites() ? choose_site_settings(world_.random)
                                         : choose_host_settings(world_.random);
    fleet_.hooks = {
        .find = [this](NodeId host, GroupId group) { return fleet_.find(host, group); },
        .on_ended = [this](NodeId host, GroupId group) { clients_.on_ended(host, group); },
        .on_down = [this](NodeId host) { clients_.on_down(host); }};
    if (trace != nullptr) *trace << describe_settings() << '\n';
  }

  [[nodiscard]] HostSimulationReport run() {
    try {
      world_.has_sites() ? run_sites() : run_groups();
      clients_.check_histories();
    } catch (const std::exception& failure) {
      return report(failure.what());
    }
    return report(std::nullopt);
  }

 private:
  void run_faults(SimTime end) {
    placement_.start();
    clients_.start();
    faults_.start();
    while (world_.clock.run_next(end)) {
    }
    clients_.stop();
  }

  void run_sites() {
    populate_sites(world_, fleet_);
    run_faults(seconds(10));
    faults_.heal();
    faults_.restore_layouts();
    goals_.reach();
    site_loss_.run();
    faults_.heal();
    goals_.reach();
  }

  void run_groups() {
    populate(world_, fleet_);
    run_faults(seconds(12));
    const bool stays_dead = choose_dead_host();
    faults_.heal();
    goals_.reach();
    if (stays_dead) {
      fleet_.dead.reset();
      for (auto& [id, group] : world_.groups)
        group.disturb(world_.clock.now());
      goals_.reach();
    } else if (chance(world_.random, 40)) {
      faults_.kill_for_good(*base::any_of(world_.random, fleet_.responsive()));
      goals_.reach();
    }
  }

  [[nodiscard]] HostSimulationReport report(std::optional<std::string> failure) const {
    const auto now = static_cast<std::uint64_t>(world_.clock.now() / milliseconds(1));
    if (failure) {
      *failure += "\n  at " + std::to_string(now) + " ms; the last group checked was " +
                  std::to_string(world_.last_group.value) + "\n  " + describe_settings() +
                  describe_groups();
    }
    return {std::move(failure),
            world_.clock.events(),
            now,
            world_.trace_hash(),
            world_.counts,
            world_.gaps};
  }

  /// A host that is down stays dead, unless a membership change may need it.
  [[nodiscard]] bool choose_dead_host() {
    const auto is_settled = [this](const auto& each) {
      return placement_.is_placed(each.first) && placement_.is_remembered(each.first);
    };
    const auto is_down = [](const auto& each) { return !each.second->is_up(); };
    const auto down = std::ranges::find_if(fleet_.hosts, is_down);
    if (down == fleet_.hosts.end() || !std::ranges::all_of(world_.groups, is_settled)) return false;
    world_.mark("host stays dead", down->first);
    fleet_.dead = down->first;
    return true;
  }

  [[nodiscard]] std::string describe_settings() const {
    const HostSettings& settings = world_.settings;
    const RaftOptions& raft = settings.driver.raft;
    std::ostringstream text;
    text << std::boolalpha << "pre-vote " << raft.pre_vote << ", check-quorum " << raft.check_quorum
         << ", leases " << (raft.lease_reads != LeaseReads::off) << ", balancing "
         << settings.hub.balance_leaders << ", promotion " << settings.driver.promote_learners
         << ", little memory " << (settings.hub.max_held_bytes != hub::HubOptions{}.max_held_bytes)
         << ", send window " << settings.hub.send_window_bytes;
    for (const auto& [host, site] : world_.sites)
      text << ", h" << host.value << " in site " << static_cast<int>(site);
    return text.str();
  }

  [[nodiscard]] std::string describe_groups() const {
    std::ostringstream text;
    for (const auto& [id, group] : world_.groups) {
      text << "\n  g" << id.value << ", members";
      for (const Member& member : group.members().members) {
        text << ' ' << member.id.value << "@h" << member.host_id().value
             << (group.members().is_voter(member.id) ? "" : " (learner)")
             << (member.is_witness ? " (witness)" : "");
      }
      for (const auto& [host, its] : fleet_.hosts) {
        if (const SimReplica* replica = its->find(id)) describe(text, *replica);
      }
    }
    return text.str();
  }

  static void describe(std::ostream& text, const SimReplica& replica) {
    const RaftStatus status = replica.driver().status();
    text << "\n    g" << replica.group().value << ' ' << status.id.value << "@h"
         << replica.host().id().value << (replica.host().is_old() ? " (old) " : " ")
         << state_name(replica.state()) << ' ' << to_string(status.role) << " of "
         << status.leader.value_or(NodeId{}).value << " in term " << status.term.value << ", log "
         << status.first.value << " to " << status.last.value << ", commit " << status.commit.value
         << ", applied " << replica.driver().applied_index().value
         << (replica.driver().is_idle() ? "" : ", busy")
         << (replica.driver().is_published() ? "" : ", not published")
         << (status.relies_on_witness ? ", relies on a witness" : "");
  }

  HostWorld world_;
  HostFleet fleet_;
  GroupClients clients_{world_, fleet_};
  Placement placement_{world_, fleet_};
  HostFaults faults_{world_, fleet_, placement_};
  HostGoals goals_{world_, fleet_, placement_, clients_};
  SiteLoss site_loss_{world_, fleet_, clients_};
};

}  // namespace

HostSimulationReport simulate_hosts(std::uint64_t seed, std::ostream* trace) {
  return HostRun(HostWorld::Layout::groups, seed, trace).run();
}

HostSimulationReport simulate_sites(std::uint64_t seed, std::ostream* trace) {
  return HostRun(HostWorld::Layout::sites, seed, trace).run();
}

}  // namespace raftkit::testing

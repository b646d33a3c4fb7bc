#include "testing/simulation/checks/sim_progress.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "core/quorum.hpp"
#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

using Replicas = std::vector<SimReplica*>;

bool is_quorum_of(const Membership& membership, const Replicas& replicas) {
  return !membership.voters.empty() && core::is_quorum(membership, [&](NodeId voter) {
    return std::ranges::contains(replicas, voter, &SimReplica::id);
  });
}

/// Watches one group. Owner: require_progress().
class ProgressWatch {
 public:
  ProgressWatch(SimWorld& world, SimGroup& group) : world_(world), group_(group) {}

  /// Sends another write if the group still owes one. Returns for how long it has.
  std::optional<SimTime> step() {
    Replicas quorum = took_->has_value() ? Replicas() : find_quorum();
    if (quorum.empty() || is_excused()) {
      since_ = world_.now();
      return std::nullopt;
    }
    if (world_.marks.excuses(is_slowed() && group_.checks.oracle().last_chosen() > chosen_,
                             "excuse: any commit counts beside a slow member"))
      *took_ = world_.now() - since_;

    // The leader may have found another quorum.
    if (SimReplica* leader = group_.leader(); leader != nullptr && is_healthy(*leader))
      write(*leader);
    std::erase_if(quorum, [](const SimReplica* each) { return each->is_witness(); });
    write(*any_of(world_.random, quorum));
    return world_.now() - since_;
  }

  [[nodiscard]] const std::optional<SimTime>& took() const { return *took_; }

 private:
  /// Only a write that is acknowledged within an election timeout counts.
  void write(SimReplica& through) {
    const SimTime deadline = world_.now() + world_.settings.node.election_timeout;
    through.propose(world_.spare_command(through),
                    [&world = world_, took = took_, since = since_, deadline](
                        error_code code, const ProposeResult&) {
                      if (!code && !*took && world.now() <= deadline) *took = world.now() - since;
                    });
  }

  [[nodiscard]] bool is_healthy(const SimReplica& replica) const {
    SimHost& host = replica.host();
    // A pool of one thread has no spare, so each state machine can block all others.
    const auto blocks = [&](const auto& group) {
      const bool is_blocked = std::ranges::any_of(group.second.replicas, [&](const auto& each) {
        return &each.second->host() == &host && each.second->faults.blocked > 0;
      });
      return is_blocked && (group.first == group_.id ||
                            world_.marks.excuses(world_.settings.host.apply_threads == 1,
                                                 "excuse: the only apply thread is blocked"));
    };
    return replica.is_up() && replica.driver().takes_requests() && replica.driver().is_sound() &&
           host.is_responsive() && has_healthy_disk(host) &&
           !world_.marks.excuses(replica.waits_for_large_entry(),
                                 "excuse: an entry exceeds a member's limit") &&
           std::ranges::none_of(world_.groups, blocks);
  }

  template <class Holds>
  [[nodiscard]] static bool any_path(const Replicas& replicas, const Holds& holds) {
    return std::ranges::any_of(replicas, [&](const SimReplica* from) {
      return std::ranges::any_of(replicas, [&](const SimReplica* to) {
        return from != to && holds(from->host().id(), to->host().id());
      });
    });
  }

  /// Returns healthy voters that reach each other, are a quorum by what each of them knows, and
  /// have a member that could lead.
  [[nodiscard]] Replicas find_quorum() const {
    Replicas healthy = group_.members();
    std::erase_if(healthy, [this](const SimReplica* each) {
      return !is_healthy(*each) || !group_.membership().is_voter(each->id());
    });
    for (std::uint32_t choice = (1U << healthy.size()) - 1; choice > 0; --choice) {
      Replicas some;
      for (std::size_t place = 0; place < healthy.size(); ++place) {
        if ((choice >> place & 1U) != 0) some.push_back(healthy[place]);
      }
      const auto is_faulty = [this](NodeId from, NodeId to) {
        return world_.network.is_cut(from, to) || world_.network.is_slow(from, to);
      };
      const auto agrees = [&](const SimReplica* each) {
        return is_quorum_of(*each->driver().membership(), some);
      };
      const auto could_lead = [&](const SimReplica* each) { return can_lead(*each, some); };
      if (is_quorum_of(group_.membership(), some) && !any_path(some, is_faulty) &&
          std::ranges::all_of(some, agrees) && std::ranges::any_of(some, could_lead))
        return some;
    }
    return {};
  }

  /// It must hold all committed entries. A leader that relied on a witness may have given it
  /// further ones, for which the witness refuses its vote. One fault alone must not lead to that.
  [[nodiscard]] bool can_lead(const SimReplica& candidate, const Replicas& voters) const {
    const SimChecks& checks = group_.checks;
    const LogImage& log = checks.written_log(candidate.id());
    const auto is_ahead = [&](const SimReplica* each) {
      const LogImage& its = checks.written_log(each->id());
      return each->is_witness() && its.id_at(its.last()) > log.id_at(log.last());
    };
    const auto is_new_witness = [&](const SimReplica* each) {
      return each->is_witness() && each->driver().term() == driver::kBootstrap.term &&
             log.last() > driver::kBootstrap.index;
    };
    return !candidate.is_witness() &&
           !world_.marks.excuses(std::ranges::any_of(voters, is_new_witness),
                                 "excuse: a witness has never taken part") &&
           log.covers(checks.oracle().meta_at(checks.oracle().last_chosen()).last) &&
           (group_.was_in_step || !world_.marks.excuses(std::ranges::any_of(voters, is_ahead),
                                                        "excuse: the witness is ahead"));
  }

  /// A member that is slow, but still answers in time, may lead. Then any commit counts.
  [[nodiscard]] bool is_slowed() const {
    // With tiny appends, each read from a crawling disk brings a follower only a few entries. So
    // does each round trip to a distant follower, if few appends may be on their way.
    const SimReplica* leader = group_.leader();
    const auto is_starved = [&](const ProgressStatus& each) {
      return (each.fetching && leader->host().faults.crawling_disk > 0) ||
             (each.inflight_full && world_.options.unequal && each.inflight_messages <= 3);
    };
    if (leader != nullptr && leader->driver().options().raft.max_append_bytes < 1024 &&
        std::ranges::any_of(leader->driver().status().progress, is_starved))
      return true;
    const Replicas members = group_.members();
    return any_path(members,
                    [this](NodeId from, NodeId to) { return world_.network.is_slow(from, to); }) ||
           std::ranges::any_of(
               members, [](const SimReplica* each) { return each->host().faults.slow_disk > 0; });
  }

  /// The limits of raftkit, and the options with which Raft promises nothing.
  [[nodiscard]] bool is_excused() const {
    const SimReplica* leader = group_.leader();
    return (leader != nullptr && is_leader_excused(*leader)) ||
           (world_.path_faults > 0 && is_excused_by_path(leader));
  }

  [[nodiscard]] bool is_leader_excused(const SimReplica& leader) const {
    // A change that removes the last copy of the data holds up the log until there is another. (W7)
    const bool awaits_site =
        leader.driver().relies_on_witness() && group_.checks.has_pending_change();
    // A state machine that blocks is not stalled while it has nothing to apply. In a joint
    // membership, nothing may commit before a voter gets that leader's snapshot.
    const bool blocks_unseen = leader.faults.blocked > 0 &&
                               leader.driver().membership()->is_joint() &&
                               leader.applied() >= group_.checks.oracle().last_chosen();
    // A slow leader takes writes only as long as its memory can hold what it has not applied.
    const SimHost::Faults& faults = leader.host().faults;
    const bool has_little_memory =
        !world_.settings.has_ample_memory() ||
        world_.settings.node.max_uncommitted_bytes < NodeOptions{}.max_uncommitted_bytes;
    const bool is_full = faults.crawling_disk + faults.slow_disk > 0 && has_little_memory &&
                         leader.refused_forward_at > began_;
    return world_.marks.excuses(awaits_site, "excuse: a change waits for the other site") ||
           world_.marks.excuses(blocks_unseen, "excuse: a blocked leader in a joint phase") ||
           world_.marks.excuses(is_full, "excuse: a slow leader at its memory limit");
  }

  [[nodiscard]] bool is_excused_by_path(const SimReplica* leader) const {
    const NodeOptions& node = world_.settings.node;
    // Without check-quorum, a leader that hears nobody leads for ever.
    if (world_.marks.excuses(!node.check_quorum, "excuse: no check-quorum")) return true;
    // Without pre-vote, a member with a short timeout that cannot win outruns the terms of others.
    if (world_.marks.excuses(world_.options.unequal && !node.pre_vote, "excuse: no pre-vote"))
      return true;
    // With check-quorum, a leader stays that hears a quorum, even if only with members that cannot
    // keep up.
    if (leader == nullptr) return false;
    Replicas heard = group_.members();
    std::erase_if(heard, [&](const SimReplica* each) {
      return !each->is_up() || !each->host().is_responsive() ||
             world_.network.is_cut(leader->host().id(), each->host().id()) ||
             world_.network.is_cut(each->host().id(), leader->host().id());
    });
    // But it is replaced if too many of them cannot write, which only a write shows. (C5)
    std::erase_if(heard, [&](const SimReplica* each) {
      return world_.settings.node.pre_vote && each->host().faults.hung_disk > 0 &&
             !leader->driver().is_idle();
    });
    if (!is_quorum_of(*leader->driver().membership(), heard)) return false;
    std::erase_if(heard, [this](const SimReplica* each) { return !is_healthy(*each); });
    return world_.marks.excuses(!is_quorum_of(*leader->driver().membership(), heard),
                                "excuse: the leader's quorum has a failing member");
  }

  SimWorld& world_;
  SimGroup& group_;
  const SimTime began_ = world_.now();
  SimTime since_ = began_;
  Index chosen_ = group_.checks.oracle().last_chosen();
  // An answer may come when this object is gone.
  std::shared_ptr<std::optional<SimTime>> took_ = std::make_shared<std::optional<SimTime>>();
};

}  // namespace

bool has_healthy_disk(SimHost& host) {
  const SimHost::Faults& faults = host.faults;
  // One write may need more than the room that has_outgrown_disk() leaves a small disk.
  if (host.disk_share > 0 && host.is_up() &&
      host.log().files().room() < 16 * SimFiles::kSegmentBytes &&
      host.engine().hub().status().log_full)
    return false;
  return faults.hung_disk + faults.slow_disk + faults.crawling_disk + faults.failed_restore == 0 &&
         !host.log().is_full() && !host.log().is_failing() && !host.log().is_damaged() &&
         !host.has_outgrown_disk();
}

bool is_in_step(const SimWorld& world, const SimGroup& group) {
  const SimReplica* leader = group.settled_leader();
  if (leader == nullptr || !group.keeps_quiet || !world.is_calm_for({}) ||
      leader->driver().relies_on_witness())
    return false;
  const Replicas members = group.members();
  for (const SimReplica* from : members) {
    if (!has_healthy_disk(from->host())) return false;
    for (const SimReplica* to : members) {
      const bool is_open = from->host().traffic().is_connected(to->host().id()) &&
                           to->host().transport().is_called_by(from->host().id());
      if (from != to && !is_open) return false;
    }
  }
  const ClusterOracle& oracle = group.checks.oracle();
  return oracle.meta_at(oracle.last_chosen()).last.term == leader->driver().term();
}

std::vector<milliseconds> require_progress(SimWorld& world, SimTime budget, const char* property) {
  world.trace.note("check_progress", {});
  std::map<GroupId, ProgressWatch> watches;
  for (auto& [id, group] : world.groups)
    watches.try_emplace(id, world, group);

  for (bool is_waiting = true; is_waiting && !world.is_cut_short();) {
    is_waiting = false;
    for (auto& [id, watch] : watches) {
      const std::optional<SimTime> waited = watch.step();
      is_waiting = is_waiting || waited;
      if (waited < std::min(budget, kLongestCall)) continue;
      world.last_group = id;
      const std::string complaint =
          message_from(property,
                       ": a connected quorum of healthy members does not commit within ",
                       waited.value_or(budget) / milliseconds(1),
                       " ms while the faults last",
                       world.describe());
      require_convergence(waited < kLongestCall, complaint);
      world.miss_budget(complaint);
    }
    if (is_waiting) world.run_for(milliseconds(100));
  }

  std::vector<milliseconds> times;
  for (const auto& [id, watch] : watches) {
    if (watch.took()) times.push_back(std::chrono::duration_cast<milliseconds>(*watch.took()));
  }
  return times;
}

}  // namespace raftkit::testing

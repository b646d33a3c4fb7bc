// The end of a simulation in which disks return to older images, are wiped or are cloned.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/lineage.hpp"
#include "testing/simulation/operator/sim_operator.hpp"
#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

/// Raft promises nothing here, so all other checks are off. Instead, these must hold:
/// - I1: The members that serve in the end have the same state. A sole voter that has forgotten
///   its growth stops.
/// - I2: No snapshot replaces a state by one that does not continue it.
/// - I3: Wiped founders that have been told of their loss do not serve again.
/// - I4: A clone stops, no member listens to it, and its original goes on.
/// - I5: A leader ignores a member that has acknowledged more than its log holds. Some runs drop
///   all reports, as older releases send none. I5 then takes the place of I1 and I2.
/// - I6: A quorum of members that have lost nothing gets no verdict, and serves without the others.
///   Only if the others have served too, it needs a withdrawal for that.
/// - I7: When every member has its own disk back, every member serves. If the members have changed
///   meanwhile, that may need a withdrawal.
///
/// The checks look at the spare list of each group. Owner: the simulation.
class SimImages {
 public:
  SimImages(SimWorld& world, SimFaults& faults, SimOperator& staff)
      : world_(world), faults_(faults), operator_(staff) {}

  void run();
  void switch_checks_off();

  [[nodiscard]] static bool is_verdict(const Error& error);
  void on_verdict(const SimReplica& replica, const Error& error);
  void on_started(const SimReplica& replica);
  void on_applied(const SimReplica& replica, const driver::ApplyBatch& batch);
  void on_restored(const SimReplica& replica);
  void on_message(const SimHost& receiver, Envelope& envelope) const;

 private:
  void write_for(SimTime time);
  /// Leaves the host down.
  [[nodiscard]] static SimHost::Image take_image(SimHost& host);
  void restore(SimHost& host, const SimHost::Image& image);
  void roll_back();
  void split_voters(const std::vector<SimHost::Image>& images);
  void wipe();
  void clone();
  void forget_growth();
  /// Returns whether the first group has gained voters until it has `count`.
  [[nodiscard]] bool grow_to(std::size_t count);
  void mount_late(bool begins_empty);
  /// Returns what a linearizable read gives on each member that answers one.
  [[nodiscard]] std::map<NodeId, ListValue> read_everywhere(SimGroup& group);
  void require_service(SimGroup& group, const char* otherwise);
  [[nodiscard]] bool have_intact_members_forked(const SimGroup& group) const;
  void choose_intact_side();
  void note_roles(const SimReplica& replica);
  void check_intact_quorums();
  /// Lets the hosts start, and the last of them only after the others have written.
  void restart(const std::vector<SimHost*>& hosts);
  void compare_those_that_serve(SimGroup& group);
  void check_proof(const SimReplica& leader, const Envelope& envelope) const;

  SimWorld& world_;
  SimFaults& faults_;
  SimOperator& operator_;
  std::set<const SimHost*> restored_;
  std::vector<SimHost*> hosts_;  // that have a member
  std::map<GroupId, Index> began_at_;
  std::map<const SimReplica*, core::History> judged_;  // as of the verdict
  std::map<const SimReplica*, ListValue> values_;      // as last seen in this run of the process
  std::map<std::uint64_t, ListValue> predecessors_;    // by the hash of a value
  const SimHost* clone_ = nullptr;
  std::set<GroupId> contested_;
  /// Two sides can each have a leader only if they count different voters or learners.
  std::map<GroupId, std::set<std::array<std::vector<NodeId>, 2>>> roles_;
  bool is_decidable_ = false;  // A sole voter has forgotten its growth.
  bool drops_reports_ = false;
};

}  // namespace raftkit::testing

// The safety checks of groups with a witness.
#pragma once

#include <cstddef>
#include <span>

#include "raftkit/snapshot.hpp"

#include "hub/replica.hpp"
#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Checks one replica against the rules for witnesses in docs/protocol.md. Throws CheckFailed.
/// Owner: that replica.
class WitnessChecks {
 public:
  WitnessChecks(SimGroup& group, NodeId member, bool is_witness)
      : group_(&group), member_(member), is_witness_(is_witness) {}

  void stores(const PersistBatch& batch) const;
  /// `envelope` is addressed to a member, and `known` is the sender's membership.
  void sends(const Envelope& envelope, const Membership& known) const;
  void sends_snapshot_to_witness(SnapshotSource& source) const;
  void takes_role(Role role) const;
  /// Call it at the end of each of the replica's turns.
  void flushed(const driver::Driver& driver, hub::Replica::State state);

 private:
  /// What a leader showed at the end of its previous turn.
  struct Seen {
    Term term;
    Index commit;
    MembershipPtr members;
    bool relies = false;
    bool sleeps = false;
  };

  void count_changes(const Seen& before) const;
  void check_in_step(const Seen& before) const;
  void check_committed_memberships();
  void check_membership_at(Index index) const;
  [[nodiscard]] bool has_copy(const Membership& members, NodeId member, EntryId entry) const;
  [[nodiscard]] bool is_on_data_quorum(const Membership& members, EntryId entry) const;
  [[nodiscard]] const SimChecks& checks() const { return group_->checks; }

  SimGroup* group_;
  NodeId member_;
  bool is_witness_;
  Seen seen_;
  Index checked_ = group_->first.last.index;  // the memberships up to this index
};

}  // namespace raftkit::testing

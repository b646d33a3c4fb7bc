// One move of a replica, as an operator carries it out with Node::async_move_replica().
#pragma once

#include <memory>
#include <set>

#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

/// Repeats the call on any data member until one succeeds, sometimes on several at once, and checks
/// what the move leaves. No other change of the group may be under way. Owner: the operator.
class SimMove {
 public:
  /// `from` is null if the group only gains a replica.
  SimMove(SimWorld& world, SimGroup& group, const SimHost* from, const SimHost& to);

  /// The operator will remove the move's learner as soon as there is one.
  void plan_to_call_off() { is_to_be_called_off_ = true; }
  void look_after();
  /// Returns whether all calls have failed, and have left a learner on the target.
  [[nodiscard]] bool is_stuck() const;
  /// The operator chooses another target.
  void redirect(const SimHost& to);
  /// Returns whether the move has ended, and no call of it is left.
  [[nodiscard]] bool is_over() const { return stage_ == Stage::over; }

 private:
  enum class Stage : std::uint8_t { moving, finished, called_off, over };

  void call(SimReplica& by);
  void check_voters() const;

  SimWorld& world_;
  SimGroup& group_;
  NodeId from_;
  const SimHost* to_;
  std::set<NodeId> abandoned_;  // earlier targets
  Membership before_;
  Stage stage_ = Stage::moving;
  bool is_to_be_called_off_ = false;
  /// Each call holds a copy until it is answered, or its process has ended.
  std::shared_ptr<char> calls_ = std::make_shared<char>();
};

}  // namespace raftkit::testing

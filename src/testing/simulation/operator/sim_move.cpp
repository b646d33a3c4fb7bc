#include "testing/simulation/operator/sim_move.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace raftkit::testing {

SimMove::SimMove(SimWorld& world, SimGroup& group, const SimHost* from, const SimHost& to)
    : world_(world),
      group_(group),
      from_(from == nullptr ? NodeId{} : from->id()),
      to_(&to),
      before_(group.membership()) {
  world_.trace.note("move", from_, to.id().value, 0, group.id);
}

void SimMove::look_after() {
  group_.disturb();
  const bool has_calls = calls_.use_count() > 1;
  if (stage_ != Stage::moving) {
    if (has_calls || group_.membership().is_joint() || group_.may_have_open_order()) return;
    if (stage_ == Stage::finished) check_voters();
    stage_ = Stage::over;
    return;
  }
  const std::vector<SimReplica*> serving = group_.serving();
  if (serving.empty()) return;
  SimReplica& by = *any_of(world_.random, serving);
  const Member* target = hub::member_on(group_.membership(), to_->id());
  const bool is_learning = target != nullptr && group_.membership().is_learner(target->id);
  if (is_learning && (is_to_be_called_off_ || to_->faults.is_lost)) {
    world_.marks.hit("move: called off");
    stage_ = Stage::called_off;
    return by.change_membership({.steps = {{MemberOperation::remove, Member{target->id}, true}}});
  }
  if (!has_calls || chance(world_.random, 10)) call(by);
}

bool SimMove::is_stuck() const {
  const Member* target = hub::member_on(group_.membership(), to_->id());
  return stage_ == Stage::moving && from_ != NodeId{0} && calls_.use_count() == 1 &&
         !group_.may_have_open_order() && target != nullptr &&
         group_.membership().is_learner(target->id);
}

void SimMove::redirect(const SimHost& to) {
  world_.marks.hit("move: redirected");
  world_.trace.note("move", from_, to.id().value, 0, group_.id);
  abandoned_.insert(std::exchange(to_, &to)->id());
  abandoned_.erase(to.id());
}

void SimMove::call(SimReplica& by) {
  world_.marks.hit_if(calls_.use_count() > 1, "move: asked of two members at once");
  const auto done = [this, open = calls_](error_code code) {
    world_.trace.note("moved", to_->id(), static_cast<std::uint64_t>(code.value()), 0, group_.id);
    world_.marks.hit_if(code && stage_ == Stage::moving, "move: interrupted");
    // The move may have reached its first target while the operator was choosing another.
    const bool is_too_late = code == Errc::peer_not_found && !abandoned_.empty() &&
                             hub::member_on(group_.membership(), from_) == nullptr &&
                             hub::member_on(group_.membership(), to_->id()) == nullptr;
    if (is_too_late && stage_ == Stage::moving) stage_ = Stage::called_off;
    if (code || stage_ == Stage::called_off) return;
    world_.marks.hit(to_->runs_witnesses() ? SimMarks::Mark("move: of a witness")
                                           : SimMarks::Mark("move: of a data member"));
    check_voters();
    stage_ = Stage::finished;
  };
  by.move_replica(from_, to_->describe(to_->id()), done);
}

/// The leader may promote other learners meanwhile, and the move removes one that it replaces.
void SimMove::check_voters() const {
  const Membership& members = group_.membership();
  std::set<NodeId> asked{to_->id()};
  std::set<NodeId> found;
  for (const NodeId voter : before_.voters)
    asked.insert(before_.find(voter)->host_id());
  asked.erase(from_);
  for (const NodeId voter : members.voters) {
    if (abandoned_.contains(members.find(voter)->host_id())) return;  // The leader was faster.
    if (!before_.is_learner(voter)) found.insert(members.find(voter)->host_id());
  }
  const Member* target = hub::member_on(members, to_->id());
  world_.last_group = group_.id;
  require(found == asked && target->is_witness == to_->runs_witnesses() &&
              members.members.size() <=
                  before_.members.size() + (from_ == NodeId{0} || members.is_joint() ? 1 : 0),
          "moves: the move from host ",
          from_,
          " to host ",
          to_->id(),
          " has succeeded, but does not leave the members that were asked for",
          world_.describe());
}

}  // namespace raftkit::testing

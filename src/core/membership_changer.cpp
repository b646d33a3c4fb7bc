#include "core/membership_changer.hpp"

#include <algorithm>
#include <functional>
#include <iterator>

#include "base/level.hpp"
#include "base/session_use.hpp"
#include "core/lineage.hpp"
#include "core/quorum.hpp"

namespace raftkit::core {

namespace {

using Nodes = std::vector<NodeId>;

bool has(const Nodes& nodes, NodeId node) {
  return std::binary_search(nodes.begin(), nodes.end(), node);
}

void insert(Nodes& nodes, NodeId node) {
  const auto place = std::lower_bound(nodes.begin(), nodes.end(), node);
  if (place == nodes.end() || *place != node) nodes.insert(place, node);
}

void erase(Nodes& nodes, NodeId node) {
  const auto place = std::lower_bound(nodes.begin(), nodes.end(), node);
  if (place != nodes.end() && *place == node) nodes.erase(place);
}

std::size_t differences(const Nodes& left, const Nodes& right) {
  Nodes apart;
  std::set_symmetric_difference(
      left.begin(), left.end(), right.begin(), right.end(), std::back_inserter(apart));
  return apart.size();
}

Error refused(const char* why) {
  return {Errc::invalid_argument, why};
}

/// Returns whether every quorum contains a voter that stores the commands.
bool has_copy_in_every_quorum(const Membership& membership) {
  const auto fits = [&](const Nodes& half) {
    const auto witnesses = std::count_if(
        half.begin(), half.end(), [&](NodeId voter) { return membership.is_witness(voter); });
    return static_cast<std::size_t>(witnesses) < majority(half.size());
  };
  return fits(membership.voters) && fits(membership.voters_outgoing);
}

constexpr const char* kTooManyWitnesses =
    "the witnesses must be fewer than a majority of the voters";

/// The log of a witness must not become that of a data member, nor the other way round.
Result<void> check_role(const Membership& membership, const MemberStep& step) {
  const Member* known = membership.find(step.member.id);
  if (known == nullptr) return {};
  if (known->is_witness && step.operation == MemberOperation::make_learner)
    return refused("a witness cannot become a learner");
  if (!known->is_witness && known->store != StoreId{0} &&
      step.operation == MemberOperation::make_witness)
    return refused("a member that has run as a data member cannot become a witness");
  return {};
}

/// Carries out steps on a copy.
class Changer {
 public:
  explicit Changer(const Membership& before) { changed_.membership = before; }

  Result<ChangedMembership> apply(std::span<const MemberStep> steps) && {
    for (const MemberStep& step : steps) {
      const NodeId node = step.member.id;
      if (node == NodeId{0}) continue;
      if (step.must_be_member && !now().contains(node))
        return Error(Errc::invalid_argument, "node " + to_string(node) + " is not a member");
      if (auto fits = check_role(now(), step); !fits) return std::move(fits).error();
      apply(step);
    }
    if (now().voters.empty()) return refused("removed all voters");
    if (!has_copy_in_every_quorum(now())) return refused(kTooManyWitnesses);
    describe();
    return std::move(changed_);
  }

 private:
  Membership& now() { return changed_.membership; }

  void apply(const MemberStep& step) {
    const NodeId node = step.member.id;
    const bool was_member = now().contains(node);
    switch (step.operation) {
      case MemberOperation::make_voter:
      case MemberOperation::make_witness:
        erase(now().learners, node);
        erase(now().learners_next, node);
        insert(now().voters, node);
        break;
      case MemberOperation::make_learner:
        make_learner(node);
        break;
      case MemberOperation::remove:
        remove(node);
        break;
      case MemberOperation::update:
        if (was_member) set_peer_urls(step.member);
        return;
    }
    if (was_member && !now().contains(node)) removed_.push_back(node);
    if (!was_member && now().contains(node)) {
      if (std::ranges::contains(removed_, node)) changed_.renewed.push_back(node);
      set_peer_urls(step.member);
    }
    if (step.operation == MemberOperation::make_witness) description(step.member).is_witness = true;
  }

  void make_learner(NodeId node) {
    if (now().is_learner(node)) return;
    remove(node);
    // An outgoing voter still decides, and becomes a learner when it does no more.
    insert(has(now().voters_outgoing, node) ? now().learners_next : now().learners, node);
  }

  void remove(NodeId node) {
    erase(now().voters, node);
    erase(now().learners, node);
    erase(now().learners_next, node);
  }

  void set_peer_urls(const Member& from) { description(from).peer_urls = from.peer_urls; }

  /// Adds the description if there is none.
  Member& description(const Member& of) {
    auto& members = now().members;
    const auto place = std::lower_bound(
        members.begin(), members.end(), of.id, [](const Member& member, NodeId id) {
          return member.id < id;
        });
    if (place != members.end() && place->id == of.id) return *place;
    return *members.insert(place, Member{.id = of.id, .host = of.host});
  }

  /// Descriptions of those who have gone go, too.
  void describe() {
    std::erase_if(now().members,
                  [this](const Member& member) { return !now().contains(member.id); });
  }

  ChangedMembership changed_;
  Nodes removed_;
};

/// What a member publishes about itself.
MembershipPtr after_update(const MembershipPtr& before, const Entry& entry) {
  if (const auto mark = mark_of(entry)) {
    auto after = std::make_shared<Membership>(*before);
    after->lineage = extend_lineage(before->lineage, *mark);
    return after;
  }
  const auto update = decode_member(entry.payload);
  const Member* known = update ? before->find(update->id) : nullptr;
  if (known == nullptr) return before;
  // Another directory under the same ID has forgotten what this member promised: it must not pass
  // for it.
  if (known->store != StoreId{0} && known->store != update->store) return before;
  // The node was started with the wrong role. Its directory must not be bound to the ID, because
  // the operator has to start it again with an empty one.
  if (known->is_witness != update->is_witness) return before;
  auto after = std::make_shared<Membership>(*before);
  Member& member = after->members[static_cast<std::size_t>(known - before->members.data())];
  member.name = update->name;
  member.store = update->store;
  member.settings = update->settings;
  // A newcomer publishes itself before it has seen the group's data, so the group's word counts.
  if (const auto usual = base::published_sessions(*before, member.id);
      usual && member.settings.has_sessions && known->store == StoreId{0}) {
    member.settings.has_sessions = usual;
    member.settings.is_typed = base::published_typed(*before, member.id).value_or(false);
  }
  member.attributes = update->attributes;  // its peer URLs change only through a membership change
  base::raise_level(*after);
  return after;
}

}  // namespace

Result<ChangedMembership> change_simply(const Membership& before,
                                        std::span<const MemberStep> steps) {
  if (before.is_joint()) return refused("can't apply simple config change in joint config");
  auto changed = Changer(before).apply(steps);
  if (changed && differences(before.voters, changed->membership.voters) > 1)
    return refused("more than one voter changed without entering joint config");
  return changed;
}

Result<ChangedMembership> enter_joint(const Membership& before,
                                      std::span<const MemberStep> steps,
                                      bool auto_leave) {
  if (before.is_joint()) return refused("config is already joint");
  if (before.voters.empty()) return refused("can't make a zero-voter config joint");
  Membership joint = before;
  joint.voters_outgoing = joint.voters;
  joint.auto_leave = auto_leave;
  return Changer(joint).apply(steps);
}

Result<ChangedMembership> leave_joint(const Membership& before) {
  if (!before.is_joint()) return refused("can't leave a non-joint config");
  Membership after = before;
  for (const NodeId node : after.learners_next)
    insert(after.learners, node);
  after.learners_next.clear();
  after.voters_outgoing.clear();
  after.auto_leave = false;
  return Changer(after).apply(std::span<const MemberStep>());
}

Result<ChangedMembership> change_membership(const Membership& before,
                                            const MembershipChange& change) {
  const bool is_automatic = change.transition == Transition::automatic;
  if (is_automatic && change.steps.empty()) return leave_joint(before);
  if (is_automatic && change.steps.size() == 1) return change_simply(before, change.steps);
  return enter_joint(before, change.steps, change.transition != Transition::joint_explicit);
}

Result<void> check(const Membership& membership) {
  const auto wrong = [](const char* what) { return Error(Errc::malformed, what); };
  for (const Nodes* nodes : {&membership.voters,
                             &membership.voters_outgoing,
                             &membership.learners,
                             &membership.learners_next}) {
    // Everything that looks a member up relies on it.
    if (std::adjacent_find(nodes->begin(), nodes->end(), std::greater_equal<>()) != nodes->end())
      return wrong("a list of members is not ascending");
  }
  for (const NodeId node : membership.learners) {
    if (membership.is_voter(node)) return wrong("a member is both voter and learner");
  }
  for (const NodeId node : membership.learners_next) {
    if (!has(membership.voters_outgoing, node) || has(membership.voters, node))
      return wrong(
          "a voter that is being demoted to learner must be an outgoing voter and not an incoming "
          "one");
  }
  if (!membership.is_joint() && membership.auto_leave)
    return wrong("auto_leave is set in a membership that is not joint");
  if (membership.is_joint() && membership.voters.empty())
    return wrong("a joint membership has no incoming voters");
  for (const Member& member : membership.members) {
    if (member.is_witness &&
        (!membership.is_voter(member.id) || has(membership.learners_next, member.id)))
      return wrong("a witness is not a voter");
  }
  if (!has_copy_in_every_quorum(membership)) return wrong(kTooManyWitnesses);
  return {};
}

Result<void> check_growth(const Membership& before, const Membership& after) {
  // The lineage grows without this check, so its room is set aside.
  const auto bytes_of = [](const Membership& each) {
    return encode(each).size() - each.lineage.size() +
           (each.lineage.empty() ? 0 : kMaxLineageBytes);
  };
  const std::size_t bytes = bytes_of(after);
  if (bytes <= kMaxMembershipBytes || bytes <= bytes_of(before)) return {};
  return Error(Errc::command_too_large,
               "the encoded membership would have " + std::to_string(bytes) +
                   " bytes, but the limit is " + std::to_string(kMaxMembershipBytes));
}

Result<void> check_known(const Entry& entry) {
  if (entry.type == EntryType::normal || entry.type == EntryType::member_update) return {};
  if (entry.type == EntryType::hollow) return {};
  if (entry.type == EntryType::lost) {
    return Error(Errc::corrupt_data,
                 "log entry " + to_string(entry.id.index) +
                     " was damaged on disk, and no other member has sent it again");
  }
  if (entry.type == EntryType::membership && decode_membership_change(entry.payload)) return {};
  return Error(
      Errc::not_supported,
      "log entry " + to_string(entry.id.index) +
          " has a type that this version does not know: it was written by a newer version");
}

bool decides_votes(const Membership& now, const Entry& entry) {
  if (entry.type != EntryType::member_update) return entry.type == EntryType::membership;
  const auto update = decode_member(entry.payload);
  const Member* known = update ? now.find(update->id) : nullptr;
  return known != nullptr && known->store == StoreId{0};
}

Result<MembershipPtr> after_entry(const MembershipPtr& before,
                                  const Entry& entry,
                                  std::vector<NodeId>* renewed) {
  if (auto known = check_known(entry); !known) return std::move(known).error();
  if (entry.type == EntryType::hollow) return before;
  if (entry.type != EntryType::membership) return after_update(before, entry);
  auto changed = change_membership(*before, *decode_membership_change(entry.payload));
  if (!changed) return before;
  base::raise_level(changed->membership);
  if (renewed != nullptr) *renewed = std::move(changed->renewed);
  return std::make_shared<const Membership>(std::move(changed->membership));
}

}  // namespace raftkit::core

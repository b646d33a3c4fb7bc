#include "hub/catalog.hpp"

#include <algorithm>
#include <memory>
#include <string>

#include "base/origin.hpp"
#include "base/random.hpp"

namespace raftkit::hub {

Catalog::Catalog(NodeId host, std::size_t max_groups, const LogCatalog& found)
    : max_groups_(max_groups), erased_(found.erased.begin(), found.erased.end()) {
  // A single Node's log does not record its member, whose ID the host has taken over.
  for (const auto& [group, member] : found.stored)
    stored_.emplace(group, member == NodeId{0} ? host : member);
}

Result<void> Catalog::reserve(GroupId group) {
  if (reserved_.insert(group).second) return {};
  return Error(Errc::already_exists,
               "group " + std::to_string(group.value) +
                   " is running on this host, or is being started, stopped or erased");
}

Result<void> Catalog::creating(const ReplicaId& replica) {
  const std::string group = "group " + std::to_string(replica.group.value);
  if (erased_.contains(replica)) {
    return Error(Errc::removed,
                 "member " + to_string(replica.member) + " of " + group +
                     " was erased on this host and cannot start again. Add the host to the group "
                     "as a new member, or found the group again with a new generation");
  }
  if (stored_.size() + creating_ >= max_groups_) {
    return Error(Errc::overloaded,
                 "cannot create " + group + ": this host stores max_groups = " +
                     std::to_string(max_groups_) + " groups already");
  }
  ++creating_;
  return {};
}

void Catalog::created(const ReplicaId& replica) {
  --creating_;
  stored_.emplace(replica.group, replica.member);
}

void Catalog::erased(const ReplicaId& replica) {
  if (member_of(replica.group) == replica.member) stored_.erase(replica.group);
  erased_.insert(replica);
}

std::optional<NodeId> Catalog::member_of(GroupId group) const {
  const auto at = stored_.find(group);
  return at == stored_.end() ? std::nullopt : std::optional(at->second);
}

bool Catalog::has_erased(GroupId group) const {
  const auto at = erased_.lower_bound({group, NodeId{0}});
  return at != erased_.end() && at->group == group;
}

std::uint64_t Catalog::origin() const {
  return has_erased(base::kOriginGroup)
             ? erased_.lower_bound({base::kOriginGroup, NodeId{0}})->member.value
             : 0;
}

std::vector<GroupId> Catalog::groups() const {
  std::vector<GroupId> groups;
  groups.reserve(stored_.size());
  for (const auto& [group, member] : stored_)
    groups.push_back(group);
  return groups;
}

NodeId departure_of(std::uint64_t generation) {
  return NodeId{~generation};
}

/// All hosts must compute the same IDs, so this function must never change.
MembershipPtr derive_founders(const MembershipPtr& founders,
                              std::uint64_t generation,
                              std::string_view digest) {
  if (generation == 0 && digest.empty()) return founders;
  std::uint64_t salt = base::Random(generation).next();
  for (const char byte : digest)
    salt = base::Random(salt ^ static_cast<unsigned char>(byte)).next();
  const auto derive = [salt](NodeId member) {
    return NodeId{base::Random(salt ^ member.value).next() | 1U};
  };
  Membership derived = *founders;
  for (Member& member : derived.members) {
    member.host = member.host_id();
    member.id = derive(member.id);
  }
  std::ranges::sort(derived.members, {}, &Member::id);
  for (std::vector<NodeId>* list :
       {&derived.voters, &derived.voters_outgoing, &derived.learners, &derived.learners_next}) {
    std::transform(list->begin(), list->end(), list->begin(), derive);
    std::sort(list->begin(), list->end());
  }
  return std::make_shared<const Membership>(std::move(derived));
}

const Member* member_on(const Membership& membership, NodeId host) {
  const auto at = std::find_if(membership.members.begin(),
                               membership.members.end(),
                               [host](const Member& member) { return member.host_id() == host; });
  return at == membership.members.end() ? nullptr : &*at;
}

}  // namespace raftkit::hub

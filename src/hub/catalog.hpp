// The replicas that a host stores, and those that it has erased.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"
#include "raftkit/shared_log.hpp"

namespace raftkit::hub {

/// A copy of the log's catalog, and the rules for which replica may start.
///
/// An erased replica never starts again, and a new one gets a new member ID. Host H is removed,
/// erased and added again, while host B is away and still counts the old member as a voter. Under
/// the old ID, H's empty log would grant B its vote, and B would lead without committed entries.
///
/// Owner: hub.
class Catalog {
 public:
  Catalog(NodeId host, std::size_t max_groups, const LogCatalog& found);

  /// Claims a group for starting and running it, or for erasing it. Errors: already_exists.
  [[nodiscard]] Result<void> reserve(GroupId group);
  void unreserve(GroupId group) { reserved_.erase(group); }

  /// Checks a new replica, which then counts against the limit until created() or not_created().
  /// Errors: removed (it was erased) · overloaded.
  [[nodiscard]] Result<void> creating(const ReplicaId& replica);
  void created(const ReplicaId& replica);
  void not_created() { --creating_; }
  void erased(const ReplicaId& replica);

  /// Returns the member ID of the group's stored replica.
  [[nodiscard]] std::optional<NodeId> member_of(GroupId group) const;
  /// Returns whether any replica of the group was erased here.
  [[nodiscard]] bool has_erased(GroupId group) const;
  [[nodiscard]] bool is_erased(const ReplicaId& replica) const { return erased_.contains(replica); }
  /// Returns the origin that the log has stored, or 0.
  [[nodiscard]] std::uint64_t origin() const;
  [[nodiscard]] std::size_t size() const { return stored_.size(); }
  [[nodiscard]] std::vector<GroupId> groups() const;

 private:
  std::size_t max_groups_;
  std::map<GroupId, NodeId> stored_;
  std::set<ReplicaId> erased_;
  std::set<GroupId> reserved_;
  std::size_t creating_ = 0;
};

/// A tombstone with this member ID records that the group has removed this host's replica, and so
/// lives elsewhere. A seed must not found that `generation` here again.
[[nodiscard]] NodeId departure_of(std::uint64_t generation);

/// Returns the founders of a group with member IDs that depend on `generation` and on the `digest`
/// of their data. Founders that differ in either take each other for absent. With neither, the IDs
/// stay as they are.
[[nodiscard]] MembershipPtr derive_founders(const MembershipPtr& founders,
                                            std::uint64_t generation,
                                            std::string_view digest);

/// Returns the member that runs on `host`, or null.
[[nodiscard]] const Member* member_on(const Membership& membership, NodeId host);

}  // namespace raftkit::hub

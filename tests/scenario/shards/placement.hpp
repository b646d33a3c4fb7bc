// The placement, which says where each group's replicas are. It is stored in the Map of group 0.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raftkit/crc32c.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/node.hpp"

#include "map.hpp"

namespace shards {

using raftkit::GroupId;
using raftkit::NodeId;

/// Its members are the list of hosts. The keys of clients are in the groups from 1 on.
inline constexpr GroupId kPlacementGroup{0};

/// Returns the member of group 0 that runs on `host`, with the host's URLs and attributes.
inline std::optional<raftkit::Member> describe(const raftkit::Node& group_zero, NodeId host) {
  const raftkit::MembershipPtr hosts = group_zero.status().membership;
  const auto found = std::ranges::find(hosts->members, host, &raftkit::Member::host_id);
  return found == hosts->members.end() ? std::nullopt : std::optional(*found);
}

/// The placement of one group.
struct Record {
  std::uint64_t version = 0;         ///< 0 until the first move
  std::set<NodeId> wanted;           ///< the hosts that should have a replica
  std::map<NodeId, NodeId> members;  ///< host to member ID, as the group's leader has reported

  [[nodiscard]] bool is_moving() const {
    return !std::ranges::equal(wanted, members, {}, {}, [](auto& each) { return each.first; });
  }

  /// Returns the value in the Map: VERSION/HOST,HOST,/HOST:MEMBER,HOST:MEMBER,
  [[nodiscard]] std::string text() const {
    if (version == 0) return "-";
    std::string text = std::to_string(version) + '/';
    for (const NodeId host : wanted)
      text += to_string(host) + ',';
    text += '/';
    for (const auto& [host, member] : members)
      text += to_string(host) + ':' + to_string(member) + ',';
    return text;
  }
};

/// Returns the command that sets the number of groups and their first hosts. Only the first such
/// command has an effect.
inline raftkit::Bytes founding_command(std::uint64_t groups,
                                       const std::vector<raftkit::Member>& hosts) {
  std::string command = "cas founding - " + std::to_string(groups) + '/';
  for (const raftkit::Member& host : hosts)
    command += to_string(host.id) + ',';
  return raftkit::Bytes::copy_of(command);
}

/// Returns the command that replaces a record. It has no effect if `old` is outdated.
inline raftkit::Bytes update_command(GroupId group, const Record& old, Record changed) {
  changed.version = old.version + 1;
  return raftkit::Bytes::copy_of("cas " + std::to_string(group.value) + ' ' + old.text() + ' ' +
                                 changed.text());
}

/// This host's copy of the placement. It may lag, but reading it does not wake group 0.
/// Owner: the main thread.
class Placement {
 public:
  /// Takes over a key that was set in the Map of group 0.
  void note(const std::string& key, const std::string& value) {
    if (key.starts_with("leaving/")) {
      leaving_.insert(raftkit::parse_node_id(split(key, "/").at(1)).value());
      return;
    }
    const Words parts = split(value, "/");
    Record& record = key == "founding" ? founding_ : records_[GroupId{std::stoull(key)}];
    record = {};
    for (const std::string& host : split(parts.at(1), ","))
      record.wanted.insert(raftkit::parse_node_id(host).value());
    if (key == "founding") {
      groups_ = std::stoull(parts[0]);
      for (const NodeId host : record.wanted)
        record.members[host] = host;  // A founder's member ID is the ID of its host.
      return;
    }
    record.version = std::stoull(parts[0]);
    const Words ids = split(parts.at(2), ":,");
    for (std::size_t i = 0; i < ids.size(); i += 2)
      record.members[raftkit::parse_node_id(ids[i]).value()] =
          raftkit::parse_node_id(ids.at(i + 1)).value();
  }

  /// Returns the number of groups beside group 0, or 0 if it is not known yet.
  [[nodiscard]] std::uint64_t groups() const { return groups_; }

  /// Requires that groups() is not 0.
  [[nodiscard]] GroupId group_of(const std::string& key) const {
    return GroupId{1 + raftkit::crc32c(std::as_bytes(std::span(key))) % groups_};
  }

  [[nodiscard]] const Record& of(GroupId group) const {
    const auto found = records_.find(group);
    return found == records_.end() ? founding_ : found->second;
  }

  [[nodiscard]] bool is_leaving(NodeId host) const { return leaving_.contains(host); }

  [[nodiscard]] std::size_t moves() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(records_, [](auto& each) { return each.second.is_moving(); }));
  }

 private:
  std::uint64_t groups_ = 0;
  Record founding_;
  std::map<GroupId, Record> records_;
  std::set<NodeId> leaving_;
};

}  // namespace shards

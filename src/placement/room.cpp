#include "placement/room.hpp"

#include <algorithm>

#include "raftkit/host_types.hpp"

namespace raftkit::placement {

namespace {

std::uint64_t bytes_of(const std::map<NodeId, std::uint64_t>& sums, NodeId host) {
  return sums.contains(host) ? sums.at(host) : 0;
}

}  // namespace

Room::Room(const Survey& survey) : survey_(survey) {
  // A move that has just ended may not show in its target's free space yet. Without these moves,
  // the plan would promise the same space twice.
  for (const auto& [place, move] : survey.moves)
    count(place.first, move.from, place.second);
  // The hosts are about to erase these replicas. One that a recovery has left behind is kept.
  for (const auto& [id, group] : survey.groups) {
    if (group.leader == NodeId{0} || group.led.history.value_or(History()).era > 0) continue;
    for (const NodeId host : group.stored_on) {
      if (!std::ranges::contains(group.led.members, host, &SeenMember::host))
        count_departure(id, host);
    }
  }
}

/// The part of a replica that has arrived counts twice, which only delays the next move.
void Room::count(GroupId group, NodeId from, NodeId to) {
  if (arriving_.emplace(group, to).second) arriving_bytes_[to] += survey_.groups.at(group).bytes;
  count_departure(group, from);
}

void Room::count_departure(GroupId group, NodeId host) {
  if (leaving_.emplace(group, host).second) leaving_bytes_[host] += survey_.groups.at(group).bytes;
}

const DiskUse* Room::disk_of(NodeId host) const {
  const std::optional<HostReport>& report = survey_.hosts.at(host).report;
  return report && report->disk ? &*report->disk : nullptr;
}

/// The list of hosts always fits, because it is small and everything else depends on its quorum.
bool Room::fits(GroupId group, NodeId host, Purpose purpose) const {
  const DiskUse* disk = disk_of(host);
  if (disk == nullptr || group == kHostListGroup) return true;
  const std::uint64_t own = arriving_.contains({group, host}) ? 0 : survey_.groups.at(group).bytes;
  const std::uint64_t arriving = bytes_of(arriving_bytes_, host) + own;
  // A host keeps more space free as its data grow, so the new replicas raise the limit too.
  const std::uint64_t kept = std::min(disk->most_kept_bytes, disk->kept_bytes + arriving);
  // Without a margin, a little growth would take the target above its limit, and the replica would
  // move back. Healing needs no margin, because a missing replica is worse than another move.
  const std::uint64_t margin = purpose == Purpose::healing ? 0 : kept / 3;
  return disk->free_bytes >= kept + margin + arriving;
}

bool Room::is_above_limit(NodeId host) const {
  const DiskUse* disk = disk_of(host);
  return disk != nullptr && disk->free_bytes < disk->kept_bytes;
}

std::uint64_t Room::excess_of(NodeId host) const {
  if (!is_above_limit(host)) return 0;
  const DiskUse* disk = disk_of(host);
  const std::uint64_t lacking = disk->kept_bytes - disk->free_bytes;
  // Leaving replicas free their space only when they are erased. If they did not count, the host
  // would give up further replicas in each round until then.
  return lacking - std::min(lacking, bytes_of(leaving_bytes_, host));
}

}  // namespace raftkit::placement

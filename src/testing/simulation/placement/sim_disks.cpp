#include "testing/simulation/placement/sim_disks.hpp"

#include <algorithm>
#include <numeric>

namespace raftkit::testing {

std::uint64_t SimDisks::draw_share(SimWorld& world) {
  const std::vector<std::uint64_t>& groups = world.settings.group_bytes;
  return std::reduce(groups.begin(), groups.end()) / 6 * (2 + world.random.below(11));
}

/// The groups grow during the first half minute.
std::uint64_t SimDisks::bytes_of(GroupId group, SimTime at) const {
  constexpr std::int64_t steps = 30;
  const std::vector<std::uint64_t>& groups = world_.settings.group_bytes;
  if (group.value >= groups.size() || world_.returns != nullptr) return 0;
  const std::int64_t step = std::clamp<std::int64_t>(at / seconds(1), 0, steps);
  return groups[group.value] / steps * static_cast<std::uint64_t>(step);
}

std::uint64_t SimDisks::bytes_on(SimHost& host, GroupId group) const {
  const bool has_state =
      host.log().member_of(group) && host.log().written_log(group).last > Index{0};
  return has_state ? bytes_of(group, world_.now()) : 0;
}

std::uint64_t SimDisks::bytes_on(SimHost& host) const {
  std::uint64_t bytes = 0;
  for (const auto& [id, group] : world_.groups)
    bytes += bytes_on(host, id);
  return bytes;
}

void SimDisks::update() {
  if (!world_.settings.disk_bytes) return;
  for (const auto& [id, group] : world_.groups) {
    if (!group.membership().members.empty()) founded_at_.try_emplace(id, world_.now());
  }
  for (const auto& [id, host] : world_.hosts) {
    const std::uint64_t left = host->disk_share - std::min(host->disk_share, bytes_on(*host));
    if (!host->log().is_full()) host->log().files().set_size(*world_.settings.disk_bytes + left);
  }
}

placement::DiskSpace SimDisks::measure(SimHost& host, const std::vector<GroupId>& groups) const {
  placement::DiskSpace space{host.log().files().room(), 0, 2 * SimFiles::kSegmentBytes};
  for (const GroupId group : groups)
    space.sizes.push_back(bytes_on(host, group));
  if (!world_.settings.disk_bytes) return space;
  const std::uint64_t lacking = std::max(bytes_on(host), host.disk_share) - host.disk_share;
  const std::uint64_t size = *world_.settings.disk_bytes + host.disk_share;
  space.free_bytes = std::min(size, space.free_bytes - std::min(space.free_bytes, lacking));
  space.used_bytes = size - space.free_bytes;
  return space;
}

/// The coordinator knows the sizes as they were a few seconds ago, when a new group had none.
void SimDisks::check_move(const SimGroup& group, SimHost& target) const {
  const SimTime measured = world_.now() - seconds(6);
  if (!world_.settings.disk_bytes || bytes_of(group.id, measured) == 0) return;
  std::uint64_t bytes = 0;
  for (const auto& [id, each] : world_.groups) {
    if (!founded_at_.contains(id) || founded_at_.at(id) > measured) continue;
    if (id == group.id || hub::member_on(each.membership(), target.id()) != nullptr)
      bytes += bytes_of(id, measured);
  }
  world_.marks.hit("placement: a move to a small disk is checked");
  world_.expect(bytes <= *world_.settings.disk_bytes + target.disk_share,
                "room: the move of group ",
                group.id.value,
                " would fill the disk of host ",
                target.id());
}

}  // namespace raftkit::testing

#include "placement/disk_watch.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <utility>

#include "raftkit/storage.hpp"

#include "base/no_throw.hpp"

namespace raftkit::placement {

DiskSpace space_of(storage::Disk& disk, const std::string& directory) {
  DiskSpace space{.reserve_bytes = storage::WalLogOptions().reserve_bytes};
  if (const auto free = disk.free_bytes(directory)) space.free_bytes = *free;
  std::error_code failed;
  const std::filesystem::space_info system = std::filesystem::space(directory, failed);
  if (!failed) space.used_bytes = system.capacity - system.free;
  return space;
}

/// The host's own data cap the share that it keeps free. Otherwise a small cluster could never heal
/// on a large shared disk that is 90 % full, although 50 GB are free.
std::uint64_t bytes_to_keep(const DiskSpace& space,
                            std::uint64_t own_bytes,
                            std::uint32_t max_disk_use) {
  constexpr std::uint64_t ample_bytes = std::uint64_t{1} << 30;
  const std::uint64_t percent = space.free_bytes / 100 + space.used_bytes / 100;
  const std::uint64_t share =
      std::min(percent * (100 - max_disk_use), std::max(own_bytes, ample_bytes));
  // The log takes no commands below its reserve, so the limit lies above that for any max_disk_use.
  return std::max(share, space.reserve_bytes + space.reserve_bytes / 2);
}

std::vector<GroupId> DiskWatch::next_groups() {
  constexpr std::size_t most_at_once = 16;
  std::vector<GroupId> groups = local_host_.catalog().groups();
  std::erase_if(sizes_,
                [&](const auto& each) { return !std::ranges::binary_search(groups, each.first); });
  std::rotate(groups.begin(), std::ranges::upper_bound(groups, last_), groups.end());
  groups.resize(std::min(groups.size(), most_at_once));
  if (!groups.empty()) last_ = groups.back();
  return groups;
}

/// What a replica has applied since its last snapshot may still be in memory, and a move writes it.
void DiskWatch::tick() {
  if (local_host_.now() < next_tick_ || std::exchange(is_measuring_, true)) return;
  const std::vector<GroupId> groups = next_groups();
  std::vector<std::uint64_t> unsaved;
  for (const GroupId id : groups) {
    const auto group = local_host_.find(id);
    unsaved.push_back(group == nullptr
                          ? 0
                          : group->replica().driver().retention().schedule().bytes_since_attempt());
  }
  local_host_.with_files([this, groups, unsaved] {
    const auto measured = base::no_throw(
        Errc::io_error, [&]() -> Result<DiskSpace> { return local_host_.setup().measure(groups); });
    local_host_.in_strand([this, groups, unsaved, measured] {
      is_measuring_ = false;
      next_tick_ = local_host_.now() + local_host_.timeout_ticks();
      space_ = measured ? *measured : DiskSpace();
      for (std::size_t each = 0; each < space_.sizes.size(); ++each)
        sizes_[groups.at(each)] = space_.sizes[each] + unsaved.at(each);
    });
  });
}

/// A replica that has not had its turn counts as an average one.
DiskUse DiskWatch::use_of(const std::vector<GroupId>& stored) const {
  std::uint64_t measured_bytes = 0;
  for (const auto& [group, bytes] : sizes_)
    measured_bytes += bytes;
  const std::uint64_t mean = measured_bytes / std::max<std::size_t>(sizes_.size(), 1);
  const std::uint32_t limit = local_host_.setup().options.max_disk_use;
  DiskUse use{space_.free_bytes,
              bytes_to_keep(space_, mean * stored.size() + local_host_.log_bytes(), limit),
              bytes_to_keep(space_, std::numeric_limits<std::uint64_t>::max(), limit)};
  use.set_aside_bytes = space_.set_aside_bytes;
  for (const GroupId group : stored)
    use.sizes.push_back(sizes_.contains(group) ? sizes_.at(group) : mean);
  return use;
}

bool DiskWatch::can_copy(GroupId group) const {
  return space_.free_bytes >= space_.reserve_bytes + use_of({group}).sizes.front();
}

}  // namespace raftkit::placement

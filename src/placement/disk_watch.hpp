// Measures the free disk space of this host, and the sizes of its replicas.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "raftkit/disk.hpp"

#include "placement/local_host.hpp"

namespace raftkit::placement {

/// Measures the disk that holds `directory`. It may block.
[[nodiscard]] DiskSpace space_of(storage::Disk& disk, const std::string& directory);

/// Returns the free space below which a host with `own_bytes` of data is above its limit.
[[nodiscard]] std::uint64_t bytes_to_keep(const DiskSpace& space,
                                          std::uint64_t own_bytes,
                                          std::uint32_t max_disk_use);

/// Once in an election timeout it measures the free space, and a few replicas in turn. Owner: the
/// engine's strand.
class DiskWatch {
 public:
  explicit DiskWatch(LocalHost& local_host) : local_host_(local_host) {}

  void tick();
  [[nodiscard]] DiskUse use_of(const std::vector<GroupId>& stored) const;
  [[nodiscard]] bool has_measured() const { return next_tick_ > 0; }
  /// Returns whether a copy of the group's replica would leave the log its reserve.
  [[nodiscard]] bool can_copy(GroupId group) const;

 private:
  [[nodiscard]] std::vector<GroupId> next_groups();

  LocalHost& local_host_;
  DiskSpace space_{.free_bytes = 0};
  std::map<GroupId, std::uint64_t> sizes_;
  GroupId last_;  // that was measured
  std::uint64_t next_tick_ = 0;
  bool is_measuring_ = false;
};

}  // namespace raftkit::placement

// The backup of all groups of a cluster: one backup file for each, and a manifest.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <stop_token>
#include <string>

#include "raftkit/backup.hpp"

#include "base/backup_stamp.hpp"
#include "placement/host_list.hpp"

namespace raftkit::placement {

/// The clock of the stamps of backups.
[[nodiscard]] std::uint64_t unix_seconds_now();

class Placement;

inline constexpr const char* kManifestName = "/MANIFEST";

/// docs/storage-format.md specifies its text.
struct Manifest {
  using Taken = base::BackupStamp;

  /// Errors: corrupt_data · not_supported.
  [[nodiscard]] static Result<Manifest> parse(const std::string& given);
  [[nodiscard]] static Result<Manifest> read(storage::Disk& disk, const std::string& path);
  [[nodiscard]] std::string text() const;

  [[nodiscard]] std::string file_of(GroupId group) const;
  /// Checks that `directory` has the group's own file, undamaged. Errors: not_found · corrupt_data.
  [[nodiscard]] Result<void> verify(storage::Disk& disk,
                                    const std::string& directory,
                                    GroupId group) const;

  std::map<GroupId, std::string> hashes;  ///< of the files
  std::set<GroupId> removed = {};
  std::optional<GroupRange> range = {};
  std::optional<Taken> taken =
      {};  ///< It is written only beside `range`, which release 0.7.0 lacks too.
};

/// Returns the hash by which a manifest names the file. Errors: those of Disk.
[[nodiscard]] Result<std::string> hash_of_file(
    storage::Disk& disk, const std::string& path, const std::function<void()>& on_read = [] {});

/// Errors: those of Disk.
[[nodiscard]] Result<void> write_saved_hosts(storage::Disk& disk,
                                             const std::string& directory,
                                             const Placement& cluster);
/// Returns the hosts and the origin of the cluster that a backup was taken from. A backup of 0.8.0
/// or earlier has neither. Errors: corrupt_data · those of Disk.
[[nodiscard]] Result<HostList> read_saved_hosts(storage::Disk& disk, const std::string& directory);

/// Who has said which groups a backup needs.
enum class ListedBy : std::uint8_t { quorum, this_host };
inline constexpr const char* kUnconfirmedList =
    "the list of hosts has no quorum, so the backup lacks any group that was added after this host "
    "last heard from it";

/// Implements Service::backup_cluster(). Blocks.
[[nodiscard]] Result<ListedBy> back_up_cluster(Placement& cluster,
                                               const std::string& directory,
                                               const BackupOptions& options,
                                               const std::stop_token& stop = {});

}  // namespace raftkit::placement

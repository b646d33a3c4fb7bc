#include "migration/restore.hpp"

#include <filesystem>

#include "migration/staging.hpp"

namespace kvstore::migration {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using raftkit::storage::Disk;

namespace {

Error not_empty(const std::string& data_dir, const std::string& name) {
  return {Errc::already_exists,
          "--data-dir " + data_dir + " is not empty (it holds " + name +
              "): move it away, or choose another --data-dir"};
}

Result<void> check_empty(Disk& disk, const std::string& data_dir, const std::string& wal_dir) {
  if (!disk.exists(data_dir)) return {};
  const auto names = disk.list(data_dir);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    std::error_code ignored;
    const bool is_wal_dir =
        std::filesystem::equivalent(std::filesystem::path(data_dir) / name, wal_dir, ignored);
    if (name != kStagingName && name != "lost+found" && !is_wal_dir)
      return not_empty(data_dir, name);
  }
  return {};
}

Result<backup::ImportSummary> restore_through_staging(const raftkit::config::MemberOptions& member,
                                                      const backup::ImportOptions& import) {
  auto staging = Staging::open(*import.disk, member.data_dir, member.wal_dir);
  if (!staging) {
    return Error(staging.error().code(),
                 "--data-dir " + member.data_dir + ": " + staging.error().message());
  }
  if (staging->is_committed()) return not_empty(member.data_dir, "an interrupted conversion");
  auto summary = staging->build(member, std::nullopt, import);
  const auto done = summary ? staging->finish() : Result<void>(summary.error());
  if (done) return summary;
  (void)staging->discard();  // the next attempt tries again
  return done.error();
}

}  // namespace

Result<backup::ImportSummary> restore_snapshot(const raftkit::config::MemberOptions& member,
                                               const backup::ImportOptions& import) {
  Disk& disk = *import.disk;
  if (auto empty = check_empty(disk, member.data_dir, member.wal_dir); !empty) return empty.error();
  std::vector<std::string> created;
  for (const std::string& directory : {member.wal_dir, member.data_dir}) {
    if (!directory.empty() && !disk.exists(directory)) created.push_back(directory);
  }
  auto summary = restore_through_staging(member, import);
  if (summary) return summary;
  for (const std::string& directory : created) {
    if (const auto names = disk.list(directory); names && names->empty())
      (void)disk.remove_tree(directory);
  }
  return summary;
}

}  // namespace kvstore::migration

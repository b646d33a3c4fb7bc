// The directory DATA-DIR/kvstore-staging.tmp, in which a member is built before it replaces
// `member`.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"
#include "raftkit/seed.hpp"

#include "backup/import.hpp"

namespace kvstore::migration {

/// Its content is deleted without asking, so it has a name that no operator would choose.
inline constexpr const char* kStagingName = "kvstore-staging.tmp";

/// What becomes of etcd's files when the new member takes their place.
enum class EtcdFiles : std::uint8_t {
  kept,    ///< They become the data directory member/etcd.
  removed  ///< They pass through member/restored.
};

/// Returns whether two `identity` files exist and describe the same data directory. The library
/// keeps a copy of the member's identity in --wal-dir.
[[nodiscard]] bool are_same_store(raftkit::storage::Disk& disk,
                                  const std::string& identity,
                                  const std::string& other);

/// A process that is killed at any step leaves a state from which the next one can continue:
///
/// 1. build() creates kvstore-staging.tmp/member. etcd's files are untouched, and the result is
/// discarded
///    after a kill, because etcd may have run since.
/// 2. commit() moves etcd's `member` into the new one, with one rename. The result is kept from now
///    on.
/// 3. finish() renames the new member to `member`, and removes kvstore-staging.tmp last.
///
/// Errors of all methods: io_error · out_of_space. Owner: one thread at a time.
class Staging {
 public:
  /// Creates the directory if necessary, and locks it. Errors: already_locked.
  [[nodiscard]] static raftkit::Result<Staging> open(raftkit::storage::Disk& disk,
                                                     const std::string& data_dir,
                                                     const std::string& wal_dir);

  [[nodiscard]] bool is_committed() const;

  /// Builds a member from the file that `import` names, in place of any earlier attempt. Errors: as
  /// import_etcd_file() · already_exists: --wal-dir holds a log.
  [[nodiscard]] raftkit::Result<backup::ImportSummary> build(
      raftkit::config::MemberOptions member,
      const std::optional<raftkit::Founding>& founding,
      const backup::ImportOptions& import);
  [[nodiscard]] raftkit::Result<void> commit(EtcdFiles fate);
  /// May follow build() directly if there is no `member`.
  [[nodiscard]] raftkit::Result<void> finish();
  /// Removes the directory and all that build() made. Does nothing after commit().
  [[nodiscard]] raftkit::Result<void> discard();

 private:
  Staging(raftkit::storage::Disk& disk, std::string data_dir, const std::string& wal_dir);

  [[nodiscard]] std::string root() const { return data_dir_ + "/" + kStagingName; }
  [[nodiscard]] std::string staged() const { return root() + "/member"; }
  [[nodiscard]] std::string staged_log() const { return outer_wal_dir_ + "/kvstore-log.tmp"; }

  [[nodiscard]] raftkit::Result<void> clear();
  [[nodiscard]] raftkit::Result<void> check_wal_dir() const;
  [[nodiscard]] raftkit::Result<void> place_log();
  [[nodiscard]] raftkit::Result<void> remove_restored_files();
  [[nodiscard]] raftkit::Result<void> move(const std::string& from, const std::string& to);
  [[nodiscard]] raftkit::Result<void> remove(const std::string& directory, const std::string& name);

  raftkit::storage::Disk* disk_;
  std::string data_dir_;
  // At most one of these is set. A --wal-dir inside `member` moves with it.
  std::string outer_wal_dir_;
  std::string inner_wal_dir_;  // relative to `member`
  std::unique_ptr<raftkit::storage::FileLock> lock_;
};

}  // namespace kvstore::migration

#include "migration/staging.hpp"

#include <array>
#include <filesystem>

#include "raftkit/launch.hpp"

#include "migration/etcd_wal.hpp"

namespace kvstore::migration {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
using raftkit::storage::Disk;

namespace {

// What the library creates in --wal-dir. The identity proves whose the others are, so it arrives
// first and leaves last.
constexpr std::array kLogParts = {"identity", "wal", "log"};

std::string store_line(Disk& disk, const std::string& identity) {
  const auto text = raftkit::storage::read_file(disk, identity, 4096);
  const std::size_t begin = text ? text->find("\nstore=") : std::string::npos;
  if (begin == std::string::npos) return {};
  return text->substr(begin, text->find('\n', begin + 1) - begin);
}

std::filesystem::path resolved(const std::string& path) {
  std::error_code ignored;  // an unusable path fails when it is used
  return std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored);
}

Result<std::unique_ptr<raftkit::StateMachine>> open_staged_store(
    const raftkit::StateMachineHome& home, const std::shared_ptr<raftkit::LogSink>& log) {
  mvcc::StoreOptions options;
  options.directory = home.directory;
  options.disk = home.disk;
  options.log = log;
  auto opened = KvStateMachine::open(options);
  if (!opened) return std::move(opened).error();
  return std::unique_ptr<raftkit::StateMachine>(*std::move(opened));
}

}  // namespace

bool are_same_store(Disk& disk, const std::string& identity, const std::string& other) {
  const std::string line = store_line(disk, identity);
  return !line.empty() && line == store_line(disk, other);
}

Staging::Staging(Disk& disk, std::string data_dir, const std::string& wal_dir)
    : disk_(&disk), data_dir_(std::move(data_dir)) {
  if (wal_dir.empty()) return;
  const auto relative = resolved(wal_dir).lexically_relative(resolved(data_dir_ + "/member"));
  if (relative.empty() || *relative.begin() == "..") {
    outer_wal_dir_ = wal_dir;
  } else {
    inner_wal_dir_ = relative.string();
  }
}

Result<Staging> Staging::open(Disk& disk, const std::string& data_dir, const std::string& wal_dir) {
  Staging staging(disk, data_dir, wal_dir);
  if (auto made = disk.create_directories(staging.root()); !made) return made.error();
  auto lock = disk.lock(staging.root() + "/lock");
  if (!lock && lock.error() == Errc::already_locked) {
    return Error(Errc::already_locked,
                 "another process is restoring or converting it: wait for that process to end");
  }
  if (!lock) return std::move(lock).error();
  staging.lock_ = *std::move(lock);
  return staging;
}

bool Staging::is_committed() const {
  return disk_->exists(staged() + "/etcd/member") || disk_->exists(staged() + "/restored/member");
}

Result<backup::ImportSummary> Staging::build(raftkit::config::MemberOptions member,
                                             const std::optional<raftkit::Founding>& founding,
                                             const backup::ImportOptions& import) {
  if (auto cleared = clear(); !cleared) return cleared.error();
  if (auto usable = check_wal_dir(); !usable) return usable.error();
  member.data_dir = root();
  member.wal_dir = outer_wal_dir_.empty() ? "" : staged_log();
  if (!inner_wal_dir_.empty()) member.wal_dir = staged() + "/" + inner_wal_dir_;

  backup::ImportSummary summary;
  std::optional<Error> import_error;
  raftkit::Seed seed;
  seed.founding = founding;
  seed.install = [&](raftkit::StateMachine& machine,
                     const raftkit::SnapshotMeta& meta) -> Result<std::string> {
    auto imported = backup::import_etcd_file(
        dynamic_cast<KvStateMachine&>(machine), meta.last.index.value, import);
    if (!imported) {
      import_error = imported.error();
      return imported.error();
    }
    summary = *std::move(imported);
    return summary.digest;
  };
  raftkit::LaunchOptions launch;
  launch.member = std::move(member);
  launch.disk = disk_;
  launch.seed = [&]() -> Result<raftkit::Seed> { return seed; };
  launch.state_machine = [&](const auto& home) { return open_staged_store(home, import.log); };
  // The library's advice for damaged data is about members that have run, so it would mislead.
  if (auto made = raftkit::initialise(std::move(launch)); !made)
    return import_error.value_or(made.error());
  if (auto placed = place_log(); !placed) return placed.error();
  return summary;
}

Result<void> Staging::commit(EtcdFiles fate) {
  const std::string home = staged() + (fate == EtcdFiles::kept ? "/etcd" : "/restored");
  if (auto made = disk_->create_directories(home); !made) return made;
  return move(data_dir_ + "/member", home + "/member");
}

Result<void> Staging::finish() {
  if (disk_->exists(staged())) {
    if (auto moved = move(staged(), data_dir_ + "/member"); !moved) return moved;
  }
  if (auto removed = remove_restored_files(); !removed) return removed;
  return remove(data_dir_, kStagingName);
}

Result<void> Staging::discard() {
  if (is_committed()) return {};
  if (auto cleared = clear(); !cleared) return cleared;
  return remove(data_dir_, kStagingName);
}

Result<void> Staging::clear() {
  if (!outer_wal_dir_.empty()) {
    if (auto removed = remove(outer_wal_dir_, "kvstore-log.tmp"); !removed) return removed;
    const bool is_ours =
        are_same_store(*disk_, outer_wal_dir_ + "/identity", staged() + "/identity");
    for (auto part = kLogParts.rbegin(); is_ours && part != kLogParts.rend(); ++part) {
      if (auto removed = remove(outer_wal_dir_, *part); !removed) return removed;
    }
  }
  return remove(root(), "member");
}

Result<void> Staging::check_wal_dir() const {
  for (const char* const part : kLogParts) {
    if (outer_wal_dir_.empty() || !disk_->exists(outer_wal_dir_ + "/" + part)) continue;
    return Error(Errc::already_exists,
                 "--wal-dir " + outer_wal_dir_ + " holds the log of another data directory (" +
                     part + " exists): move that log away, or choose another --wal-dir");
  }
  return {};
}

Result<void> Staging::place_log() {
  if (outer_wal_dir_.empty()) return {};
  for (const char* const part : kLogParts) {
    const std::string from = staged_log() + "/" + part;
    if (!disk_->exists(from)) continue;
    if (auto moved = move(from, outer_wal_dir_ + "/" + part); !moved) return moved;
  }
  return remove(outer_wal_dir_, "kvstore-log.tmp");
}

Result<void> Staging::remove_restored_files() {
  const std::string member = data_dir_ + "/member";
  if (!disk_->exists(member + "/restored")) return {};
  if (!outer_wal_dir_.empty() &&
      are_same_store(*disk_, outer_wal_dir_ + "/identity", member + "/identity")) {
    const auto names = list_etcd_wal(*disk_, outer_wal_dir_);
    if (!names) return names.error();
    for (const std::string& name : *names) {
      if (auto removed = remove(outer_wal_dir_, name); !removed) return removed;
    }
  }
  return remove(member, "restored");
}

Result<void> Staging::move(const std::string& from, const std::string& to) {
  const auto parent = [](const std::string& path) { return path.substr(0, path.rfind('/')); };
  if (auto renamed = disk_->rename(from, to); !renamed) return renamed;
  if (auto synced = disk_->sync_directory(parent(to)); !synced) return synced;
  return disk_->sync_directory(parent(from));
}

Result<void> Staging::remove(const std::string& directory, const std::string& name) {
  if (!disk_->exists(directory + "/" + name)) return {};
  if (auto removed = disk_->remove_tree(directory + "/" + name); !removed) return removed;
  return disk_->sync_directory(directory);
}

}  // namespace kvstore::migration

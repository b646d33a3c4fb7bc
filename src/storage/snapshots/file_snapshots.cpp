#include <optional>

#include "raftkit/file_snapshot.hpp"

#include "base/no_throw.hpp"
#include "storage/disk/path.hpp"
#include "storage/snapshots/archive_source.hpp"
#include "storage/snapshots/archive_unpacker.hpp"

namespace raftkit::storage {

namespace {

constexpr const char* kStagingPrefix = "raftkit-staging-";

/// The temporary directory of one source or sink. The snapshot lies inside of it, so that files
/// which a database creates beside the snapshot are removed too.
class StagingDirectory {
 public:
  StagingDirectory(Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}
  StagingDirectory(const StagingDirectory&) = delete;
  StagingDirectory& operator=(const StagingDirectory&) = delete;
  StagingDirectory(StagingDirectory&&) = delete;
  StagingDirectory& operator=(StagingDirectory&&) = delete;
  ~StagingDirectory() { remove(); }

  [[nodiscard]] std::string snapshot() const { return path_ + "/snapshot"; }

  Result<void> create() {
    if (std::exchange(exists_, true)) return {};
    remove_leftovers();
    return disk_.create_directories(path_);
  }
  /// A removal needs a descriptor, but a new name does not.
  void remove() {
    if (std::exchange(exists_, false) && !disk_.remove_tree(path_))
      (void)disk_.rename(path_, path_ + kLeftover);
  }
  [[nodiscard]] std::uint64_t snapshot_bytes() const { return tree_bytes(disk_, snapshot()); }
  Result<void> call(const FileSnapshots::Callback& callback) const {
    return base::no_throw(Errc::state_machine_failed, [&] { return callback(snapshot()); });
  }

 private:
  static constexpr const char* kLeftover = ".leftover";

  void remove_leftovers() const {
    const std::string parent = parent_directory(path_);
    const auto names = disk_.list(parent);
    if (!names) return;
    for (const std::string& name : *names) {
      if (name.starts_with(kStagingPrefix) && name.ends_with(kLeftover))
        (void)disk_.remove_tree(archive_path(parent, name));
    }
  }

  Disk& disk_;
  std::string path_;
  bool exists_ = false;
};

class ProducedSource final : public SnapshotSource {
 public:
  ProducedSource(Disk& disk,
                 SnapshotMeta meta,
                 std::string directory,
                 FileSnapshots::Callback produce)
      : meta_(std::move(meta)),
        staging_(disk, std::move(directory)),
        produce_(std::move(produce)),
        packer_(disk, staging_.snapshot()) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }

  [[nodiscard]] bool is_prepared() const override { return produced_.has_value(); }
  void prepare() override { (void)produce_once(); }
  [[nodiscard]] std::uint64_t state_bytes() const override { return bytes_; }

  Result<void> produce_once() {
    if (!produced_) {
      produced_ = staging_.create();
      if (*produced_) produced_ = staging_.call(produce_);
      if (*produced_) bytes_ = staging_.snapshot_bytes();
      produce_ = nullptr;  // This releases the view of the state that it holds.
    }
    return *produced_;
  }

  Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (auto produced = produce_once(); !produced) return std::move(produced).error();
    auto count = packer_.read(buffer);
    // The reading thread may block on the disk, unlike some threads that destroy a source.
    if (!count || *count < buffer.size()) staging_.remove();
    return count;
  }

 private:
  SnapshotMeta meta_;
  StagingDirectory staging_;
  FileSnapshots::Callback produce_;
  std::optional<Result<void>> produced_;
  std::uint64_t bytes_ = 0;
  ArchivePacker packer_;
};

/// Creates `to` as a durable tree of hard links to the files of `from`.
Result<void> link_tree(Disk& disk, const std::string& from, const std::string& to) {
  const auto entries = list_archive_entries(disk, from);
  if (!entries) return entries.error();
  for (const ArchiveEntry& entry : *entries) {
    const std::string path = archive_path(to, entry.name);
    auto made = entry.kind == ArchiveKind::file ? disk.link(archive_path(from, entry.name), path)
                                                : disk.create_directories(path);
    if (!made) return made;
  }
  for (const ArchiveEntry& entry : *entries) {
    if (entry.kind != ArchiveKind::directory) continue;
    if (auto synced = disk.sync_directory(archive_path(to, entry.name)); !synced) return synced;
  }
  return disk.sync_directory(parent_directory(to));
}

class InstallingSink final : public SnapshotSink {
 public:
  InstallingSink(Disk& disk, std::string directory, FileSnapshots::Callback install)
      : disk_(disk),
        staging_(disk, std::move(directory)),
        install_(std::move(install)),
        unpacker_(disk, staging_.snapshot()) {}

  Result<bool> take_over(SnapshotSource& source) override {
    const auto* stored = dynamic_cast<const ArchiveSource*>(&source);
    if (stored == nullptr || !stored->can_be_linked()) return false;
    auto done = step([&]() -> Result<void> {
      is_linked_ = link_tree(disk_, stored->root(), staging_.snapshot()).has_value();
      // Some file systems have no hard links, and none has them across mount points.
      return is_linked_ ? Result<void>() : disk_.remove_tree(staging_.snapshot());
    });
    if (!done) return std::move(done).error();
    return is_linked_;
  }

  Result<void> write(std::span<const std::byte> bytes) override {
    return step([&] { return unpacker_.write(bytes); });
  }

  Result<void> commit() override {
    auto done = step([&] { return is_linked_ ? Result<void>() : unpacker_.finish(); });
    if (done) done = step([&] { return staging_.call(install_); });
    if (done) status_ = Error(Errc::invalid_argument, "the snapshot is already committed");
    staging_.remove();
    return done;
  }

 private:
  template <class Step>
  Result<void> step(const Step& work) {
    if (status_) status_ = staging_.create();
    if (status_) status_ = work();
    return status_;
  }

  Disk& disk_;
  StagingDirectory staging_;
  FileSnapshots::Callback install_;
  ArchiveUnpacker unpacker_;
  bool is_linked_ = false;
  Result<void> status_;  // once it is an error, every call returns it
};

}  // namespace

Result<FileSnapshots> FileSnapshots::open(Disk& disk, std::string directory) {
  if (disk.exists(directory)) {
    const auto names = disk.list(directory);
    if (!names) return names.error();
    for (const std::string& name : *names) {
      if (!name.starts_with(kStagingPrefix)) continue;
      if (auto removed = disk.remove_tree(archive_path(directory, name)); !removed)
        return std::move(removed).error();
    }
    return FileSnapshots(disk, std::move(directory));
  }
  // On a full disk the state must still open. Each snapshot creates what is missing.
  if (auto made = disk.create_directories(directory); !made && made.error() != Errc::out_of_space)
    return std::move(made).error();
  return FileSnapshots(disk, std::move(directory));
}

Result<std::unique_ptr<SnapshotSource>> FileSnapshots::capture(const SnapshotMeta& meta,
                                                               const Callback& produce) {
  auto source = std::make_unique<ProducedSource>(*disk_, meta, next_directory(), produce);
  if (auto produced = source->produce_once(); !produced) return std::move(produced).error();
  return source;
}

std::unique_ptr<SnapshotSource> FileSnapshots::capture_lazily(const SnapshotMeta& meta,
                                                              Callback produce) {
  return std::make_unique<ProducedSource>(*disk_, meta, next_directory(), std::move(produce));
}

std::unique_ptr<SnapshotSink> FileSnapshots::restore(Callback install) {
  return std::make_unique<InstallingSink>(*disk_, next_directory(), std::move(install));
}

std::string FileSnapshots::next_directory() {
  return directory_ + "/" + kStagingPrefix + std::to_string(++used_directories_);
}

std::unique_ptr<SnapshotSource> make_file_snapshot_source(Disk& disk,
                                                          SnapshotMeta meta,
                                                          std::string path) {
  return std::make_unique<ArchiveSource>(disk, std::move(meta), std::move(path), nullptr);
}

}  // namespace raftkit::storage

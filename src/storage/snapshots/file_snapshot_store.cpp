#include "storage/snapshots/file_snapshot_store.hpp"

#include <atomic>

#include "raftkit/detail/text.hpp"
#include "raftkit/storage.hpp"

#include "storage/snapshots/snapshot_format.hpp"

namespace raftkit::storage {

namespace {

constexpr std::string_view kUnfinished = ".tmp";

class FileSource final : public SnapshotSource {
 public:
  explicit FileSource(SnapshotFileReader reader) : reader_(std::move(reader)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return reader_.meta(); }
  [[nodiscard]] std::uint64_t state_bytes() const override { return reader_.content_bytes(); }
  Result<std::size_t> read(std::span<std::byte> buffer) override { return reader_.read(buffer); }

 private:
  SnapshotFileReader reader_;
};

class FileSink final : public SnapshotSink {
 public:
  FileSink(Disk& disk, std::string directory, EntryId last, std::string beside)
      : disk_(disk),
        directory_(std::move(directory)),
        final_(directory_ + "/" + snapshot_file_name(last)),
        beside_(std::move(beside)) {}
  FileSink(const FileSink&) = delete;
  FileSink& operator=(const FileSink&) = delete;
  ~FileSink() override {  // takes away what was not committed
    if (writer_) (void)disk_.remove_file(beside_);
  }

  Result<void> start(const SnapshotMeta& meta, std::optional<GroupId> group) {
    auto file = disk_.open_writable(beside_, Disk::Open::create_new);
    if (!file) return std::move(file).error();
    writer_.emplace(*std::move(file), meta, group);
    return {};
  }

  Result<void> write(std::span<const std::byte> bytes) override {
    return step([&] { return writer_->write(bytes); });
  }

  Result<void> commit() override {
    auto done = step([&]() -> Result<void> {
      if (auto finished = writer_->finish(); !finished) return finished;
      return disk_.rename(beside_, final_);
    });
    if (!done) return done;
    writer_.reset();
    return disk_.sync_directory(directory_);
  }

 private:
  /// After a failure nothing is known about what was written: it must never be committed.
  template <class Step>
  Result<void> step(const Step& step) {
    if (failure_) return *failure_;
    if (!writer_) return Error(Errc::invalid_argument, final_ + " is already committed");
    auto done = step();
    if (!done) failure_ = done.error();
    return done;
  }

  Disk& disk_;
  std::string directory_;
  std::string final_;
  std::string beside_;
  std::optional<SnapshotFileWriter> writer_;  // until committed
  std::optional<Error> failure_;
};

/// The directory is the only state, so that no lock is needed.
class FileSnapshotStore final : public SnapshotStore {
 public:
  FileSnapshotStore(Disk& disk, std::string directory, std::optional<GroupId> group)
      : disk_(disk), directory_(std::move(directory)), group_(group) {}

  Result<void> remove_unfinished() {
    const auto names = disk_.list(directory_);
    if (!names) return names.error();
    for (const std::string& name : *names) {
      if (!name.ends_with(kUnfinished)) continue;
      if (auto removed = disk_.remove_file(path_of(name)); !removed) return removed;
    }
    return {};
  }

  Result<std::vector<SnapshotMeta>> list() override {
    const auto names = disk_.list(directory_);
    if (!names) return names.error();
    std::vector<SnapshotMeta> found;
    for (const std::string& name : *names) {
      if (!is_snapshot_file_name(name)) continue;
      const auto file = open_file(name);
      if (!file && file.error() == Errc::not_found) continue;  // removed just now
      if (!file) return file.error();
      found.push_back(file->meta());
    }
    return found;
  }

  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) override {
    if (auto fits = check_meta(meta); !fits) return std::move(fits).error();
    // A new snapshot is what repairs the loss of the directory.
    if (!disk_.exists(directory_)) {
      if (auto made = disk_.create_directories(directory_); !made) return std::move(made).error();
    }
    const std::string beside =
        format_text("{}.{}{}", path_of(snapshot_file_name(meta.last)), ++created_, kUnfinished);
    auto sink = std::make_unique<FileSink>(disk_, directory_, meta.last, beside);
    if (auto started = sink->start(meta, group_); !started) return std::move(started).error();
    return sink;
  }

  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) override {
    auto reader = open_file(snapshot_file_name(last));
    if (!reader) return std::move(reader).error();
    return std::make_unique<FileSource>(*std::move(reader));
  }

  Result<std::uint64_t> free_bytes() override { return disk_.free_bytes(directory_); }

  Result<void> remove(EntryId last) override {
    auto removed = disk_.remove_file(path_of(snapshot_file_name(last)));
    if (!removed && removed.error() != Errc::not_found) return removed;
    return disk_.sync_directory(directory_);
  }

 private:
  [[nodiscard]] std::string path_of(const std::string& name) const {
    return directory_ + "/" + name;
  }

  Result<SnapshotFileReader> open_file(const std::string& name) {
    auto reader = SnapshotFileReader::open(disk_, path_of(name));
    if (!reader || !group_) return reader;
    if (auto own = reader->check_group(*group_); !own) return std::move(own).error();
    return reader;
  }

  Disk& disk_;
  const std::string directory_;
  const std::optional<GroupId> group_;
  std::atomic<std::uint64_t> created_ = 0;  // two of the same entry must not share a file
};

}  // namespace

Result<std::unique_ptr<SnapshotStore>> open_file_snapshot_store(Disk& disk,
                                                                const std::string& directory) {
  return open_group_snapshot_store(disk, directory, std::nullopt);
}

Result<std::unique_ptr<SnapshotStore>> open_group_snapshot_store(Disk& disk,
                                                                 const std::string& directory,
                                                                 std::optional<GroupId> group) {
  if (auto made = disk.create_directories(directory); !made) return std::move(made).error();
  auto store = std::make_unique<FileSnapshotStore>(disk, directory, group);
  if (auto removed = store->remove_unfinished(); !removed) return std::move(removed).error();
  // A kill between rename and sync leaves a name that everybody sees and a power loss takes back.
  if (auto synced = disk.sync_directory(directory); !synced) return std::move(synced).error();
  return store;
}

}  // namespace raftkit::storage

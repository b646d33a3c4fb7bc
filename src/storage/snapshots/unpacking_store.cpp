// A snapshot store that keeps file snapshots as plain files.
//
// The files of a snapshot lie in the tree NUMBER.files. The snapshot exists from the moment at
// which the index commits a reference to that tree, which happens after the tree is durable. A tree
// without a reference is removed, so an interruption at any step leaves only unused trees behind.
#include "storage/snapshots/unpacking_store.hpp"

#include <array>
#include <charconv>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "raftkit/file_snapshot.hpp"

#include "base/no_throw.hpp"
#include "storage/encoding.hpp"
#include "storage/snapshots/archive_source.hpp"
#include "storage/snapshots/archive_unpacker.hpp"

namespace raftkit::storage {

namespace {

constexpr std::string_view kTreeReferenceMagic = "rkittree";
constexpr std::uint32_t kTreeReferenceVersion = 1;
constexpr std::size_t kTreeReferenceBytes = 8 + 4 + 8 + 4;
constexpr std::size_t kTreeReadBytes = std::size_t{256} << 10;

/// The content of a snapshot in the index.
struct TreeReference {
  std::uint64_t number = 0;
  std::uint32_t checksum = 0;  // of the tree's archive

  [[nodiscard]] std::string encoded() const {
    std::string bytes(kTreeReferenceMagic);
    put<std::uint32_t>(bytes, kTreeReferenceVersion);
    put<std::uint64_t>(bytes, number);
    put<std::uint32_t>(bytes, checksum);
    return bytes;
  }
};

/// Returns nullopt for any other content, which the member received before it used this store.
Result<std::optional<TreeReference>> read_tree_reference(SnapshotSource& source) {
  std::array<std::byte, kTreeReferenceBytes + 1> buffer{};
  std::size_t size = 0;
  while (size < buffer.size()) {
    const auto count = source.read(std::span(buffer).subspan(size));
    if (!count) return count.error();
    if (*count == 0) break;
    size += *count;
  }
  RecordReader reader(text_of(buffer));
  if (size != kTreeReferenceBytes ||
      reader.take_bytes(kTreeReferenceMagic.size()) != kTreeReferenceMagic ||
      reader.take<std::uint32_t>() != kTreeReferenceVersion)
    return std::optional<TreeReference>();
  return std::optional(TreeReference{reader.take<std::uint64_t>(), reader.take<std::uint32_t>()});
}

Result<void> verify_tree(Disk& disk, const std::string& root, std::uint32_t checksum) {
  ArchivePacker packer(disk, root);
  std::vector<std::byte> buffer(kTreeReadBytes);
  while (true) {
    const auto count = packer.read(buffer);
    if (!count && count.error() != Errc::not_found) return count.error();
    if (!count || *count == 0) break;
  }
  if (packer.checksum() == checksum) return {};
  return Error(Errc::corrupt_data,
               root + " is missing or differs from the snapshot that the member received");
}

/// The state that the store shares with its sources and sinks, which may outlive it. Thread-safe.
class UnpackedTrees : public std::enable_shared_from_this<UnpackedTrees> {
 public:
  /// Keeps a tree from being removed while a sink writes it or a source reads it.
  class Pin {
   public:
    Pin(std::shared_ptr<UnpackedTrees> trees, std::uint64_t number)
        : trees_(std::move(trees)), number_(number) {}
    Pin(const Pin&) = delete;
    Pin& operator=(const Pin&) = delete;
    Pin(Pin&&) = delete;
    Pin& operator=(Pin&&) = delete;
    ~Pin() { trees_->unpin(number_); }

    [[nodiscard]] std::uint64_t number() const { return number_; }
    [[nodiscard]] std::string root() const { return trees_->root_of(number_); }

   private:
    std::shared_ptr<UnpackedTrees> trees_;
    std::uint64_t number_;
  };

  UnpackedTrees(Disk& disk, std::string directory, std::unique_ptr<SnapshotStore> index)
      : disk_(disk), directory_(std::move(directory)), index_(std::move(index)) {}

  [[nodiscard]] Disk& disk() const { return disk_; }
  [[nodiscard]] SnapshotStore& index() const { return *index_; }

  std::shared_ptr<const Pin> pin_new_tree() {
    const std::lock_guard lock(mutex_);
    ++last_number_;
    while (disk_.exists(root_of(last_number_)))
      ++last_number_;
    return pin(last_number_);
  }

  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) {
    std::unique_lock lock(mutex_);
    auto indexed = index_->open(last);
    if (!indexed) return indexed;
    const auto reference = read_tree_reference(**indexed);
    if (!reference) return reference.error();
    if (!*reference) return index_->open(last);
    const auto pinned = pin((*reference)->number);
    lock.unlock();
    if (auto verified = verify_tree(disk_, pinned->root(), (*reference)->checksum); !verified)
      return std::move(verified).error();
    return std::make_unique<ArchiveSource>(disk_, (*indexed)->meta(), pinned->root(), pinned);
  }

  /// Removes nothing if the index cannot be read, because any tree may be needed then.
  Result<void> remove_unused() {
    const std::lock_guard lock(mutex_);
    auto used = referenced();
    if (!used) return std::move(used).error();
    for (const std::uint64_t number : pinned_)
      used->insert(root_of(number));
    const auto names = disk_.list(directory_);
    if (!names) return names.error();
    for (const std::string& name : *names) {
      const std::string root = directory_ + "/" + name;
      std::uint64_t number = 0;
      std::from_chars(name.data(), name.data() + name.size(), number);
      if (root != root_of(number) || used->contains(root)) continue;
      // Without this sync, a power loss could bring back a reference to the removed tree.
      if (auto synced = disk_.sync_directory(directory_); !synced) return synced;
      if (auto removed = disk_.remove_tree(root); !removed) return removed;
    }
    return {};
  }

 private:
  [[nodiscard]] std::string root_of(std::uint64_t number) const {
    return directory_ + "/" + std::to_string(number) + std::string(kTreeSuffix);
  }

  /// The caller holds the mutex.
  std::shared_ptr<const Pin> pin(std::uint64_t number) {
    pinned_.insert(number);
    return std::make_shared<const Pin>(shared_from_this(), number);
  }

  void unpin(std::uint64_t number) {
    {
      const std::lock_guard lock(mutex_);
      pinned_.erase(pinned_.find(number));
    }
    // This runs in a destructor. A later call removes what this one leaves.
    (void)base::no_throw(Errc::io_error, [this] { return remove_unused(); });
  }

  [[nodiscard]] Result<std::set<std::string>> referenced() const {
    const auto snapshots = index_->list();
    if (!snapshots) return snapshots.error();
    std::set<std::string> roots;
    for (const SnapshotMeta& snapshot : *snapshots) {
      const auto indexed = index_->open(snapshot.last);
      if (!indexed && indexed.error() == Errc::not_found) continue;  // removed just now
      if (!indexed) return indexed.error();
      const auto reference = read_tree_reference(**indexed);
      if (!reference) return reference.error();
      if (*reference) roots.insert(root_of((*reference)->number));
    }
    return roots;
  }

  Disk& disk_;
  const std::string directory_;
  const std::unique_ptr<SnapshotStore> index_;
  std::mutex mutex_;  // guards pinned_, last_number_ and the removal of trees
  std::multiset<std::uint64_t> pinned_;
  std::uint64_t last_number_ = 0;
};

class UnpackingSink final : public SnapshotSink {
 public:
  UnpackingSink(UnpackedTrees& trees, std::unique_ptr<SnapshotSink> reference)
      : pin_(trees.pin_new_tree()),
        reference_(std::move(reference)),
        unpacker_(trees.disk(), pin_->root()) {}

  Result<void> write(std::span<const std::byte> bytes) override { return unpacker_.write(bytes); }

  Result<void> commit() override {
    if (auto finished = unpacker_.finish(); !finished) return finished;
    const TreeReference reference{pin_->number(), unpacker_.checksum()};
    if (auto written = reference_->write(bytes_of(reference.encoded())); !written) return written;
    return reference_->commit();
  }

 private:
  std::shared_ptr<const UnpackedTrees::Pin> pin_;
  std::unique_ptr<SnapshotSink> reference_;
  ArchiveUnpacker unpacker_;
};

class UnpackingStore final : public SnapshotStore {
 public:
  explicit UnpackingStore(std::shared_ptr<UnpackedTrees> trees) : trees_(std::move(trees)) {}

  Result<std::vector<SnapshotMeta>> list() override { return trees_->index().list(); }

  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotMeta& meta) override {
    auto reference = trees_->index().create(meta);
    if (!reference) return reference;
    return std::make_unique<UnpackingSink>(*trees_, *std::move(reference));
  }

  Result<std::unique_ptr<SnapshotSource>> open(EntryId last) override { return trees_->open(last); }

  Result<std::uint64_t> free_bytes() override { return trees_->index().free_bytes(); }

  Result<void> remove(EntryId last) override {
    auto removed = trees_->index().remove(last);
    if (removed) (void)trees_->remove_unused();  // A later call removes what this one leaves.
    return removed;
  }

 private:
  std::shared_ptr<UnpackedTrees> trees_;
};

}  // namespace

Result<std::unique_ptr<SnapshotStore>> open_unpacking_snapshot_store(
    Disk& disk, std::string directory, std::unique_ptr<SnapshotStore> index) {
  auto trees = std::make_shared<UnpackedTrees>(disk, std::move(directory), std::move(index));
  // A damaged snapshot matters only if the member needs it, which the node finds out.
  auto removed = trees->remove_unused();
  if (!removed && removed.error() != Errc::corrupt_data) return std::move(removed).error();
  return std::make_unique<UnpackingStore>(std::move(trees));
}

}  // namespace raftkit::storage

#include "rocks/tree_memtable.hpp"

#include <array>
#include <atomic>
#include <mutex>
#include <new>
#include <rocksdb/comparator.h>
#include <shared_mutex>
#include <utility>

#include "rocks/entry_tree.hpp"

namespace raftkit::rocks {

namespace {

using Place = EntryTree::Place;

/// Entries never move or change, so a reader keeps one without the mutex.
struct SharedTree {
  std::shared_mutex mutex;  // guards `entries`
  EntryTree entries;
};

class TreeCursor : public rocksdb::MemTableRep::Iterator {
 public:
  explicit TreeCursor(SharedTree& tree) : tree_(tree) {}

  [[nodiscard]] bool Valid() const override { return entry_ != nullptr; }
  [[nodiscard]] const char* key() const override { return entry_; }
  void Next() override {
    step([this](const EntryTree& tree) { return EntryTree::after(place_in(tree)); });
  }
  void Prev() override {
    step([this](const EntryTree& tree) { return tree.before(place_in(tree)); });
  }
  void Seek(const rocksdb::Slice& key, const char* entry) override {
    step([&](const EntryTree& tree) { return tree.lower_bound(target_of(key, entry)); });
  }
  void SeekForPrev(const rocksdb::Slice& key, const char* entry) override {
    step([target = target_of(key, entry)](const EntryTree& tree) {
      const Place place = tree.lower_bound(target);
      const char* const found = EntryTree::entry_at(place);
      return found == nullptr || target < InternalKey::in_entry(found) ? tree.before(place) : place;
    });
  }
  void SeekToFirst() override {
    step([](const EntryTree& tree) { return tree.first(); });
  }
  void SeekToLast() override {
    step([](const EntryTree& tree) { return tree.before({}); });
  }

 private:
  static InternalKey target_of(const rocksdb::Slice& key, const char* entry) {
    return entry != nullptr ? InternalKey::in_entry(entry) : InternalKey(key.ToStringView());
  }
  [[nodiscard]] Place place_in(const EntryTree& tree) const {
    return tree.size() == tree_size_ ? place_ : tree.lower_bound(InternalKey::in_entry(entry_));
  }
  void step(const auto& find) {
    const std::shared_lock lock(tree_.mutex);
    place_ = find(tree_.entries);
    entry_ = EntryTree::entry_at(place_);
    tree_size_ = tree_.entries.size();
  }

  SharedTree& tree_;
  Place place_;
  std::size_t tree_size_ = 0;  // when `place_` was found
  const char* entry_ = nullptr;
};

/// RocksDB asks for a cursor in its Arena, which is no public class, and later calls only the
/// destructor. So the base that is destroyed last frees the memory.
class CursorMemory {
 public:
  explicit CursorMemory(void* memory) : memory_(memory) {}
  CursorMemory(const CursorMemory&) = delete;
  CursorMemory(CursorMemory&&) = delete;
  CursorMemory& operator=(const CursorMemory&) = delete;
  CursorMemory& operator=(CursorMemory&&) = delete;
  ~CursorMemory() { ::operator delete(memory_); }  // A unique_ptr would write to itself afterwards.

 private:
  void* memory_;
};
class SelfFreeingCursor final : CursorMemory, public TreeCursor {
 public:
  explicit SelfFreeingCursor(SharedTree& tree) : CursorMemory(this), TreeCursor(tree) {}
};

/// It lies on the stack, and works whether or not RocksDB deletes it.
struct LentCursor final : TreeCursor {
  using TreeCursor::TreeCursor;
  // NOLINTNEXTLINE(*-new-delete-*,cert-dcl54-cpp): only the global placement new makes one
  static void operator delete(void* /*memory*/) {}
};

class TreeMemtable final : public rocksdb::MemTableRep {
 public:
  using MemTableRep::MemTableRep;

  void Insert(rocksdb::KeyHandle entry) override {
    const std::lock_guard lock(tree_.mutex);
    tree_.entries.insert(static_cast<const char*>(entry));
    node_bytes_.store(tree_.entries.node_bytes(), std::memory_order_relaxed);
  }
  std::size_t ApproximateMemoryUsage() override {
    return node_bytes_.load(std::memory_order_relaxed);
  }
  std::uint64_t ApproximateNumEntries(const rocksdb::Slice& begin,
                                      const rocksdb::Slice& end) override {
    const InternalKey bound(end.ToStringView());
    std::uint64_t count = 0;
    TreeCursor cursor(tree_);
    for (cursor.Seek(begin, nullptr); cursor.Valid() && InternalKey::in_entry(cursor.key()) < bound;
         cursor.Next())
      ++count;
    return count;
  }
  bool Contains(const char* entry) const override {
    TreeCursor cursor(tree_);
    cursor.Seek({}, entry);
    return cursor.Valid() && !(InternalKey::in_entry(entry) < InternalKey::in_entry(cursor.key()));
  }

  /// LookupKey is no public class, so the base class must seek. It leaks the cursor that it gets.
  void Get(const rocksdb::LookupKey& key,
           void* argument,
           bool (*take)(void*, const char*)) override {
    alignas(LentCursor) std::array<std::byte, sizeof(LentCursor)> memory{};
    // NOLINTNEXTLINE(cppcoreguidelines-owning-memory): `memory` owns it
    lent() = ::new (memory.data()) LentCursor(tree_);
    MemTableRep::Get(key, argument, take);
    lent() = nullptr;
  }
  Iterator* GetIterator(rocksdb::Arena* arena) override {
    if (arena != nullptr) return std::make_unique<SelfFreeingCursor>(tree_).release();
    if (lent() != nullptr) return std::exchange(lent(), nullptr);
    return std::make_unique<TreeCursor>(tree_).release();
  }

 private:
  static TreeCursor*& lent() {
    thread_local TreeCursor* cursor = nullptr;
    return cursor;
  }

  mutable SharedTree tree_;
  std::atomic<std::size_t> node_bytes_ = 0;
};

class TreeMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  using MemTableRepFactory::CreateMemTableRep;

  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& /*order*/,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform* /*prefixes*/,
                                          rocksdb::Logger* /*logger*/) override {
    return std::make_unique<TreeMemtable>(allocator).release();
  }
  [[nodiscard]] const char* Name() const override { return "raftkit.TreeMemtable"; }
};

/// Not every release of RocksDB has these options.
bool needs_skip_list(const auto& family) {
  bool needs = family.experimental_mempurge_threshold > 0;
  if constexpr (requires { family.paranoid_memory_checks; }) needs |= family.paranoid_memory_checks;
  if constexpr (requires { family.memtable_veirfy_per_key_checksum_on_seek; })
    needs |= family.memtable_veirfy_per_key_checksum_on_seek;
  if constexpr (requires { family.memtable_verify_per_key_checksum_on_seek; })
    needs |= family.memtable_verify_per_key_checksum_on_seek;
  if constexpr (requires { family.memtable_batch_lookup_optimization; })
    needs |= family.memtable_batch_lookup_optimization;
  return needs;
}

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> memtables_for(
    const rocksdb::ColumnFamilyOptions& family) {
  if (family.comparator != rocksdb::BytewiseComparator() || needs_skip_list(family))
    return std::make_shared<rocksdb::SkipListFactory>();
  return std::make_shared<TreeMemtableFactory>();
}

}  // namespace raftkit::rocks

// A B+ tree of the entries of a memtable, in the order of RocksDB's bytewise comparator.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>

namespace raftkit::rocks {

/// One of RocksDB's internal keys: the user's key, and then a tag of eight bytes with the sequence
/// number. Among equal user keys, the highest tag comes first. Immutable.
class InternalKey {
 public:
  explicit InternalKey(std::string_view bytes);
  /// An entry begins with the size of its key as a varint, as rocksdb/memtablerep.h promises.
  [[nodiscard]] static InternalKey in_entry(const char* entry);

  /// The first eight bytes of the user's key, padded with zeros.
  [[nodiscard]] std::uint64_t head() const { return head_; }
  [[nodiscard]] bool operator<(const InternalKey& other) const;

 private:
  std::string_view user_;
  std::uint64_t tag_;
  std::uint64_t head_;
};

/// It only grows, and does not own the entries. Owner: the thread that holds the memtable's mutex.
class EntryTree {
  struct Node;

 public:
  /// An entry, or the end. An insertion makes it invalid.
  struct Place {
    const Node* leaf = nullptr;
    std::size_t at = 0;
  };

  /// No entry may have the same key.
  void insert(const char* entry);

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t node_bytes() const {
    return leaves_.size() * sizeof(Node) + branches_.size() * sizeof(Branch);
  }

  [[nodiscard]] Place first() const { return size_ == 0 ? Place() : Place{&leaves_.front(), 0}; }
  [[nodiscard]] Place lower_bound(const InternalKey& key) const;
  /// The end follows the last entry, and precedes the first one.
  [[nodiscard]] Place before(Place place) const;
  [[nodiscard]] static Place after(Place place);
  /// Returns null for the end.
  [[nodiscard]] static const char* entry_at(Place place) {
    return place.leaf == nullptr ? nullptr : place.leaf->entries.at(place.at);
  }

 private:
  static constexpr std::size_t kWidth = 32;

  /// The heads decide most comparisons without a cache miss.
  struct Node {
    [[nodiscard]] std::size_t count_less(const InternalKey& key) const;
    void insert(std::size_t at, std::uint64_t head, const char* entry);

    std::size_t size = 0;
    std::array<std::uint64_t, kWidth> heads{};
    std::array<const char*, kWidth> entries{};
    Node* left = nullptr;  // of the same height
    Node* right = nullptr;
  };
  /// Each entry is the greatest one below the child at its place. The last child has no bound.
  struct Branch : Node {
    std::array<Node*, kWidth + 1> children{};
  };

  static Branch& as_branch(Node& node);
  /// Splits the full child at `at`, which has this height. Leaves have the height 0.
  void split(Branch& parent, std::size_t at, std::size_t height);

  std::deque<Node> leaves_{1};
  std::deque<Branch> branches_;
  Node* root_ = &leaves_.front();
  Node* last_leaf_ = root_;
  std::size_t height_ = 0;
  std::size_t size_ = 0;
};

}  // namespace raftkit::rocks

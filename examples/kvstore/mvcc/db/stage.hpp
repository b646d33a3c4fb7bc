// Writes that have not reached LevelDB yet.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <mutex>
#include <optional>
#include <string_view>
#include <tuple>

#include <leveldb/write_batch.h>

namespace kvstore::mvcc {

/// Batches of puts and deletions, sorted by key. They are numbered from 1, and a reader names the
/// last one that it wants to see. What it is shown stays valid as long as the stage. Thread-safe.
class Stage {
  struct Version;
  /// Sorts as its bytes do. The first of them lie in the map's node, so that most comparisons wait
  /// for no other memory.
  struct Key {
    explicit Key(std::string_view all);
    bool operator<(const Key& other) const {
      return std::tie(head[0], head[1], bytes) <
             std::tie(other.head[0], other.head[1], other.bytes);
    }

    std::array<std::uint64_t, 2> head = {};  // big-endian, filled with zeros
    std::string_view bytes;
  };
  using Versions = std::pmr::map<Key, const Version*>;  // the newest of each key

 public:
  struct Record {
    std::string_view key;
    std::optional<std::string_view> value;  ///< empty: deleted
  };

  /// Walks over the keys in order, as the batches up to `last_batch` have left them. The stage must
  /// outlive it. Owner: one thread at a time.
  class Cursor {
   public:
    Cursor(const Stage& stage, std::uint64_t last_batch) : stage_(&stage), last_(last_batch) {}

    /// To the first key that is not before `key`.
    void seek(std::string_view key);
    /// Only while there is a record().
    void next();
    /// Empty at the end, and before seek().
    [[nodiscard]] const std::optional<Record>& record() const { return record_; }

   private:
    void settle();

    const Stage* stage_;
    std::uint64_t last_;
    Versions::const_iterator at_;
    std::optional<Record> record_;
  };

  /// One call at a time. If it throws, the stage must not be added to again.
  void add(const leveldb::WriteBatch& batch);

  /// Empty: the batches up to `last_batch` say nothing about `key`.
  [[nodiscard]] std::optional<Record> find(std::string_view key, std::uint64_t last_batch) const;
  /// Appends what all batches have come to: one record for each key, in order.
  void copy_to(leveldb::WriteBatch& batch) const;

  [[nodiscard]] std::uint64_t last_batch() const { return last_batch_; }
  /// In memory, roughly.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Version {
    std::uint64_t batch;
    std::optional<std::string_view> value;
    const Version* older;
  };
  class Adder;

  [[nodiscard]] static std::optional<Record> as_of(const Versions::value_type& versions,
                                                   std::uint64_t last_batch);

  mutable std::mutex mutex_;  // guards the next three
  std::pmr::monotonic_buffer_resource memory_;
  std::pmr::monotonic_buffer_resource nodes_;  // apart from the values: a search touches few pages
  Versions versions_{&nodes_};
  std::atomic<std::uint64_t> last_batch_ = 0;
  std::atomic<std::size_t> bytes_ = 0;
};

}  // namespace kvstore::mvcc

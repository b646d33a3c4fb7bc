// An in-memory buffer of writes that have not reached LevelDB yet.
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

/// Holds batches of puts and deletions, sorted by key. Batches are numbered from 1, and a reader
/// names the last batch that it wants to see. The keys and values that a reader gets stay valid as
/// long as the stage exists. Thread-safe.
class Stage {
  struct Version;
  /// A key that sorts bytewise. Its first 16 bytes are stored in the map's node, so that most
  /// comparisons cause no further cache miss.
  struct Key {
    explicit Key(std::string_view all);
    bool operator<(const Key& other) const {
      return std::tie(head[0], head[1], bytes) <
             std::tie(other.head[0], other.head[1], other.bytes);
    }

    std::array<std::uint64_t, 2> head = {};  // big-endian, padded with zeros
    std::string_view bytes;
  };
  using Versions = std::pmr::map<Key, const Version*>;  // the newest version of each key

 public:
  struct Record {
    std::string_view key;
    std::optional<std::string_view> value;  ///< empty: deleted
  };

  /// Iterates over the keys in order and sees the batches up to `last_batch`. The stage must
  /// outlive the cursor. Owner: one thread at a time.
  class Cursor {
   public:
    Cursor(const Stage& stage, std::uint64_t last_batch) : stage_(&stage), last_(last_batch) {}

    /// Moves to the first key that is not less than `key`.
    void seek(std::string_view key);
    /// Requires that record() has a value.
    void next();
    /// Returns nothing before the first seek() and after the last key.
    [[nodiscard]] const std::optional<Record>& record() const { return record_; }

   private:
    void settle();

    const Stage* stage_;
    std::uint64_t last_;
    Versions::const_iterator at_;
    std::optional<Record> record_;
  };

  /// Adds a batch. Calls must not overlap. After it has thrown, it must not be called again.
  void add(const leveldb::WriteBatch& batch);

  /// Returns nothing if no batch up to `last_batch` has put or deleted `key`.
  [[nodiscard]] std::optional<Record> find(std::string_view key, std::uint64_t last_batch) const;
  /// Appends the net effect of all batches to `batch`: one record for each key, in key order.
  void copy_to(leveldb::WriteBatch& batch) const;

  [[nodiscard]] std::uint64_t last_batch() const { return last_batch_; }
  /// The approximate memory use.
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
  // Separate from the values, so that a search touches few memory pages.
  std::pmr::monotonic_buffer_resource nodes_;
  Versions versions_{&nodes_};
  std::atomic<std::uint64_t> last_batch_ = 0;
  std::atomic<std::size_t> bytes_ = 0;
};

}  // namespace kvstore::mvcc

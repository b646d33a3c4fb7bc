// Key counts per bucket of the key space, which let the store count a range without scanning it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <leveldb/write_batch.h>

#include "mvcc/database.hpp"
#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// A number of keys and the total size of these keys and their values.
struct Tally {
  std::int64_t keys = 0;
  std::int64_t bytes = 0;

  [[nodiscard]] static Tally of(const KeyValueView& version) {
    return {1, static_cast<std::int64_t>(version.key.size() + version.value_size())};
  }
  Tally& operator+=(const Tally& other) {
    keys += other.keys;
    bytes += other.bytes;
    return *this;
  }
  [[nodiscard]] Tally operator-() const { return {-keys, -bytes}; }
  friend bool operator==(const Tally&, const Tally&) = default;
};

/// Adds up the tallies of the buckets that lie entirely within a range. The caller must count the
/// rest of the range key by key.
class RangeCount {
 public:
  /// `range` must outlive this object and must not be a single key.
  explicit RangeCount(const KeyRange& range) : range_(range) {}

  /// Adds a bucket, and returns whether the next one is needed. The caller passes the buckets that
  /// begin in or after `range`, in order.
  bool add(std::string_view begin, const Tally& tally);

  [[nodiscard]] const Tally& whole() const { return whole_; }
  /// The parts of the range that whole() does not cover: at most one bucket's keys at each end. The
  /// result refers to this object.
  [[nodiscard]] std::vector<KeyRange> rest() const;

 private:
  const KeyRange& range_;
  // First_ and last_ are the start keys of the first and the last bucket in the range..
  std::optional<std::string> first_;
  std::string last_;
  Tally last_tally_;
  Tally whole_;
};

/// Divides the key space into buckets and keeps a Tally for each. A bucket is identified by its
/// start key and ends where the next bucket starts. Writers use this in-memory copy. Readers use
/// the table `n` of their snapshot. Owner: the holder of the store's write lock.
class KeyCounts {
 public:
  using Buckets = std::vector<std::pair<std::string, Tally>>;

  /// Loads the counts of a store at `revision`. If a version of kvstore without key counts has
  /// written to the store since they were saved, counting starts again. A bucket above `max_bytes`
  /// is oversized.
  /// Errors: io_error, corrupt_data.
  [[nodiscard]] static raftkit::Result<KeyCounts> load(Database& database,
                                                       std::int64_t revision,
                                                       std::size_t max_bytes);

  /// Records that `key` was created, deleted or resized. Returns the start key of its bucket.
  const std::string& add(std::string_view key, const Tally& change);
  [[nodiscard]] RangeCount count(const KeyRange& range) const;
  /// Returns the buckets from the one that starts at `first` up to, but excluding, the one that
  /// starts at `last`.
  [[nodiscard]] Buckets between(std::string_view first, std::string_view last) const;

  /// Returns false while the last bucket has not been counted yet.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  [[nodiscard]] const std::string& last() const { return buckets_.rbegin()->first; }

  /// Returns the start and end keys of the buckets that have grown too large.
  [[nodiscard]] std::vector<std::pair<std::string, std::optional<std::string>>> oversized_buckets()
      const;
  /// Adds `version` to the last of `buckets`, or starts a new bucket if that one is half full.
  void append(Buckets& buckets, const KeyValueView& version) const;
  /// Replaces one bucket with `buckets`, the first of which has the same start key.
  void replace(const Buckets& buckets, bool is_complete);

  /// Appends the changes since the last call to `batch`.
  void store(std::int64_t revision, leveldb::WriteBatch& batch);
  /// Whether add() has changed a count since the last store().
  [[nodiscard]] bool has_unstored_keys() const { return has_unstored_keys_; }

 private:
  [[nodiscard]] bool is_oversized(const Tally& tally, std::size_t max_bytes) const;

  std::map<std::string, Tally, std::less<>> buckets_ = {{"", {}}};
  std::set<std::string> changed_;
  bool has_unstored_keys_ = false;
  bool is_complete_ = false;
  std::size_t max_bytes_ = 0;
};

/// Returns whether the stored key counts belong to `revision`. Errors: those of Database::get().
[[nodiscard]] raftkit::Result<bool> has_key_counts(Database& database,
                                                   const leveldb::Snapshot* snapshot,
                                                   std::int64_t revision);
/// The key of a bucket's record in the table `n`, and the decoder of that record's value.
[[nodiscard]] std::string tally_key(std::string_view begin);
[[nodiscard]] std::optional<Tally> decode_tally(std::string_view bytes);

}  // namespace kvstore::mvcc

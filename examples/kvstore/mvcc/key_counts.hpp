// How many keys there are, without walking over them.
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

/// Of some present versions: how many, and the size of their keys and values.
struct Tally {
  std::int64_t keys = 0;
  std::int64_t bytes = 0;

  [[nodiscard]] static Tally of(const KeyValueView& version) {
    return {1, static_cast<std::int64_t>(version.key.size() + version.value.size())};
  }
  Tally& operator+=(const Tally& other) {
    keys += other.keys;
    bytes += other.bytes;
    return *this;
  }
  [[nodiscard]] Tally operator-() const { return {-keys, -bytes}; }
  friend bool operator==(const Tally&, const Tally&) = default;
};

/// Sums up a range of keys: whole stretches by their tallies; what is left of it has to be counted
/// key by key.
class RangeCount {
 public:
  /// `range` must outlive it, and is not a single key.
  explicit RangeCount(const KeyRange& range) : range_(range) {}

  /// Takes the stretches that begin in `range` or after it, in order. Returns whether it needs the
  /// next one.
  bool add(std::string_view begin, const Tally& tally);

  [[nodiscard]] const Tally& whole() const { return whole_; }
  /// At most one stretch's keys each, on both sides. Refers to this object.
  [[nodiscard]] std::vector<KeyRange> rest() const;

 private:
  const KeyRange& range_;
  std::optional<std::string> first_;  // beginnings of the first and last stretch in the range
  std::string last_;
  Tally last_tally_;
  Tally whole_;
};

/// The keys are cut into stretches, each with its tally; a stretch is named by where it begins, and
/// ends where the next one does. Writers have them in memory. Readers find those of their moment in
/// the table `n`. Owner: who has the store's turn.
class KeyCounts {
 public:
  using Buckets = std::vector<std::pair<std::string, Tally>>;

  /// Of a store at `revision`. If a version that keeps no census has written to it since, counting
  /// begins anew. A stretch is long from `max_bytes` on. Errors: io_error · corrupt_data.
  [[nodiscard]] static raftkit::Result<KeyCounts> load(Database& database,
                                                       std::int64_t revision,
                                                       std::size_t max_bytes);

  /// `key` came, went, or has another size. Returns where its stretch begins.
  const std::string& add(std::string_view key, const Tally& change);
  [[nodiscard]] RangeCount count(const KeyRange& range) const;
  /// The stretches from the one that begins at `first` to before the one that begins at `last`.
  [[nodiscard]] Buckets between(std::string_view first, std::string_view last) const;

  /// While false, the last stretch has not been counted.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  [[nodiscard]] const std::string& last() const { return buckets_.rbegin()->first; }

  /// Stretches that have become long, with their ends.
  [[nodiscard]] std::vector<std::pair<std::string, std::optional<std::string>>> oversized_buckets()
      const;
  /// Adds `version` to the last of `pieces`, or begins another.
  void append(Buckets& buckets, const KeyValueView& version) const;
  /// Takes them in place of the stretch that begins where they do.
  void replace(const Buckets& buckets, bool is_complete);

  /// Appends what has changed since the last call.
  void store(std::int64_t revision, leveldb::WriteBatch& batch);

 private:
  [[nodiscard]] bool is_oversized(const Tally& tally, std::size_t max_bytes) const;

  std::map<std::string, Tally, std::less<>> buckets_ = {{"", {}}};
  std::set<std::string> changed_;
  bool is_complete_ = false;
  std::size_t max_bytes_ = 0;
};

/// Whether the tallies in the database are those of `revision`. Errors: as Database::get().
[[nodiscard]] raftkit::Result<bool> has_key_counts(Database& database,
                                                   const leveldb::Snapshot* snapshot,
                                                   std::int64_t revision);
/// The name of a stretch in the table `n`, and what is stored there.
[[nodiscard]] std::string tally_key(std::string_view begin);
[[nodiscard]] std::optional<Tally> decode_tally(std::string_view bytes);

}  // namespace kvstore::mvcc

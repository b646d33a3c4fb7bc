// The keys that were used last, in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// Some of the versions that are present at one revision, the store's newest. A put finds here what
/// it replaces, and a read its answer without LevelDB, and so without a thread that may wait for
/// the disk. Thread-safe.
class RecentKeys {
 public:
  /// By key; empty: deleted.
  using Changes = std::map<std::string, std::optional<KeyValue>, std::less<>>;
  /// Of key and value. Larger versions are not kept: copying them would hold the lock for long.
  static constexpr std::size_t kLargestBytes = 4096;

  explicit RecentKeys(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  /// The store is at `revision`, by these changes and no others.
  void advance(std::int64_t revision, Changes&& changes);
  /// The store is at `revision`, and any key may have changed.
  void reset(std::int64_t revision);
  /// `version` was present at `revision`. Ignored if the store has gone on since.
  void remember(const KeyValueView& version, std::int64_t revision);

  /// What `key` is at `revision`; empty if that is not known here.
  [[nodiscard]] std::optional<KeyValue> find(std::string_view key, std::int64_t revision);

 private:
  // With the mutex held:
  void keep(KeyValue version);
  void forget(std::string_view key);

  const std::size_t max_bytes_;
  std::mutex mutex_;  // guards what follows
  std::int64_t revision_ = 0;
  std::size_t bytes_ = 0;
  std::list<KeyValue> versions_;  // the one that was used last in front
  std::unordered_map<std::string_view, std::list<KeyValue>::iterator> places_;
};

}  // namespace kvstore::mvcc

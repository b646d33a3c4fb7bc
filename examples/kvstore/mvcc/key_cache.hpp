// An in-memory cache of the current versions of recently used keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/intrusive/list.hpp>
#include <boost/intrusive/unordered_set.hpp>

#include "mvcc/types.hpp"

namespace kvstore::mvcc {

/// Caches key versions for one revision, the store's newest. A put finds the version that it
/// replaces here. A read that hits the cache needs neither LevelDB nor a thread that may block on
/// the disk. Thread-safe.
class KeyCache {
 public:
  /// The new version of each changed key. An empty value means that the key was deleted.
  using Changes = std::map<std::string, std::optional<KeyValue>, std::less<>>;
  /// The size limit for a key plus its value. Larger versions are not cached, because copying them
  /// would hold the mutex too long.
  static constexpr std::size_t kLargestBytes = 4096;

  explicit KeyCache(std::size_t max_bytes);
  KeyCache(const KeyCache&) = delete;
  KeyCache& operator=(const KeyCache&) = delete;
  KeyCache(KeyCache&&) = delete;
  KeyCache& operator=(KeyCache&&) = delete;
  ~KeyCache() { clear(); }  // the intrusive containers do not own the nodes

  /// Advances the cache to `revision`. `changes` must hold all changes since the previous revision
  /// of the cache.
  void advance(std::int64_t revision, const Changes& changes);
  /// Empties the cache and sets its revision.
  void reset(std::int64_t revision);
  /// Caches `version`, which was current at `revision`. Does nothing if the store has advanced
  /// since.
  void remember(const KeyValueView& version, std::int64_t revision);

  /// Returns the version of `key` at `revision`, or nothing on a cache miss.
  [[nodiscard]] std::optional<KeyValue> find(std::string_view key, std::int64_t revision);

 private:
  /// CPU cache misses dominate the cost of a lookup. One node therefore serves both containers, and
  /// a hit only marks the node (second-chance eviction). Moving it to the end of the queue would
  /// touch three other nodes.
  struct Node : boost::intrusive::unordered_set_base_hook<boost::intrusive::store_hash<true>>,
                boost::intrusive::list_base_hook<> {
    KeyValue version;
    bool was_used = false;  // since it last moved to the end of the queue
  };
  struct KeyOf {
    using type = std::string_view;  // NOLINT(readability-identifier-naming): Boost's name
    type operator()(const Node& node) const { return node.version.key; }
  };
  using Nodes = boost::intrusive::unordered_set<Node,
                                                boost::intrusive::key_of_value<KeyOf>,
                                                boost::intrusive::hash<std::hash<std::string_view>>,
                                                boost::intrusive::compare_hash<true>,
                                                boost::intrusive::power_2_buckets<true>>;

  // These functions require mutex_.
  void keep(const KeyValueView& version);
  void make_room();
  void forget(Node& node);
  void clear();

  const std::size_t max_bytes_;
  std::mutex mutex_;  // guards what follows
  std::int64_t revision_ = 0;
  std::size_t bytes_ = 0;
  std::vector<Nodes::bucket_type> buckets_;
  Nodes nodes_;
  boost::intrusive::list<Node> queue_;  // the front is evicted first, unless it was used
};

}  // namespace kvstore::mvcc

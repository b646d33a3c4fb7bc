// The keys that were used last, in memory.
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

/// Some of the versions that are present at one revision, the store's newest. A put finds here what
/// it replaces, and a read its answer without LevelDB, and so without a thread that may wait for
/// the disk. Thread-safe.
class KeyCache {
 public:
  /// By key; empty: deleted.
  using Changes = std::map<std::string, std::optional<KeyValue>, std::less<>>;
  /// Of key and value. Larger versions are not kept: copying them would hold the lock for long.
  static constexpr std::size_t kLargestBytes = 4096;

  explicit KeyCache(std::size_t max_bytes);
  KeyCache(const KeyCache&) = delete;
  KeyCache& operator=(const KeyCache&) = delete;
  KeyCache(KeyCache&&) = delete;
  KeyCache& operator=(KeyCache&&) = delete;
  ~KeyCache() { clear(); }  // the containers own nothing

  /// The store is at `revision`, by these changes and no others.
  void advance(std::int64_t revision, const Changes& changes);
  /// The store is at `revision`, and any key may have changed.
  void reset(std::int64_t revision);
  /// `version` was present at `revision`. Ignored if the store has gone on since.
  void remember(const KeyValueView& version, std::int64_t revision);

  /// What `key` is at `revision`; empty if that is not known here.
  [[nodiscard]] std::optional<KeyValue> find(std::string_view key, std::int64_t revision);

 private:
  /// Most of a look-up is waiting for memory. So one node is in both containers, and a use only
  /// marks it: moving it to the end of the queue would touch three others.
  struct Node : boost::intrusive::unordered_set_base_hook<boost::intrusive::store_hash<true>>,
                boost::intrusive::list_base_hook<> {
    KeyValue version;
    bool was_used = false;  // since it took its place in the queue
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

  // With the mutex held:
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
  boost::intrusive::list<Node> queue_;  // the front goes first, unless it was used
};

}  // namespace kvstore::mvcc

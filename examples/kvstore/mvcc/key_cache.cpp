#include "mvcc/key_cache.hpp"

#include <bit>
#include <memory>
#include <utility>

namespace kvstore::mvcc {

namespace {

constexpr std::size_t kNodeBytes = 180;  // with what the allocator adds

bool is_worth_keeping(const KeyValueView& version) {
  return version.is_loaded() &&
         version.key.size() + version.value.size() <= KeyCache::kLargestBytes;
}

std::size_t memory_of(const KeyValue& version) {
  return kNodeBytes + version.key.size() + version.value.capacity();
}

}  // namespace

KeyCache::KeyCache(std::size_t max_bytes)
    : max_bytes_(max_bytes),
      buckets_(std::bit_floor(max_bytes / kNodeBytes + 1)),
      nodes_({buckets_.data(), buckets_.size()}) {}

void KeyCache::advance(std::int64_t revision, const Changes& changes) {
  const std::lock_guard lock(mutex_);
  revision_ = revision;
  for (const auto& [key, version] : changes) {
    if (version && is_worth_keeping(version->view())) {
      keep(version->view());
    } else if (const auto known = nodes_.find(key); known != nodes_.end()) {
      forget(*known);
    }
  }
}

void KeyCache::reset(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  revision_ = revision;
  clear();
}

void KeyCache::remember(const KeyValueView& version, std::int64_t revision) {
  if (!is_worth_keeping(version)) return;
  const std::lock_guard lock(mutex_);
  if (revision == revision_) keep(version);
}

std::optional<KeyValue> KeyCache::find(std::string_view key, std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  const auto known = nodes_.find(key);
  if (known == nodes_.end() || revision != revision_) return std::nullopt;
  known->was_used = true;
  return known->version;
}

void KeyCache::keep(const KeyValueView& version) {
  if (const auto known = nodes_.find(version.key); known != nodes_.end()) {
    bytes_ -= memory_of(known->version);
    const std::size_t room = known->version.value.capacity();
    if (version.value.size() <= room && version.value.size() >= room / 2) {
      known->version.value = version.value;
    } else {
      std::string(version.value).swap(known->version.value);
    }
    known->version.info = version.info;
    known->version.ref = version.ref;
    known->was_used = true;
    bytes_ += memory_of(known->version);
  } else {
    auto node = std::make_unique<Node>();
    node->version = KeyValue(version);
    bytes_ += memory_of(node->version);
    nodes_.insert(*node);
    queue_.push_back(*node.release());
  }
  make_room();
}

void KeyCache::make_room() {
  while (bytes_ > max_bytes_) {
    if (std::exchange(queue_.front().was_used, false)) {
      queue_.splice(queue_.end(), queue_, queue_.begin());
    } else {
      forget(queue_.front());
    }
  }
}

void KeyCache::forget(Node& node) {
  const std::unique_ptr<Node> owned(&node);
  bytes_ -= memory_of(node.version);
  nodes_.erase(nodes_.iterator_to(node));
  queue_.erase(queue_.iterator_to(node));
}

void KeyCache::clear() {
  while (!queue_.empty())
    forget(queue_.front());
}

}  // namespace kvstore::mvcc

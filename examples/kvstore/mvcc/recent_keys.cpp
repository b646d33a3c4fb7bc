#include "mvcc/recent_keys.hpp"

#include <utility>

namespace kvstore::mvcc {

namespace {

constexpr std::size_t kNodeBytes = 200;  // in the list and in the map

bool is_worth_keeping(const KeyValueView& version) {
  return version.key.size() + version.value.size() <= RecentKeys::kLargestBytes;
}

std::size_t memory_of(const KeyValue& version) {
  return kNodeBytes + version.key.size() + version.value.size();
}

}  // namespace

void RecentKeys::advance(std::int64_t revision, Changes&& changes) {
  const std::lock_guard lock(mutex_);
  revision_ = revision;
  for (auto& [key, version] : changes) {
    if (version && is_worth_keeping(version->view())) {
      keep(*std::move(version));
    } else {
      forget(key);
    }
  }
}

void RecentKeys::reset(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  revision_ = revision;
  bytes_ = 0;
  places_.clear();
  versions_.clear();
}

void RecentKeys::remember(const KeyValueView& version, std::int64_t revision) {
  if (!is_worth_keeping(version)) return;
  const std::lock_guard lock(mutex_);
  if (revision == revision_) keep(KeyValue(version));
}

std::optional<KeyValue> RecentKeys::find(std::string_view key, std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  const auto place = places_.find(key);
  if (place == places_.end() || revision != revision_) return std::nullopt;
  versions_.splice(versions_.begin(), versions_, place->second);
  return *place->second;
}

void RecentKeys::keep(KeyValue version) {
  if (const auto place = places_.find(version.key); place != places_.end()) {
    KeyValue& known = *place->second;
    bytes_ -= memory_of(known);
    known.info = version.info;
    known.value.swap(version.value);
    versions_.splice(versions_.begin(), versions_, place->second);
  } else {
    // In this order nothing is half done if memory runs out.
    std::list<KeyValue> node;
    node.push_back(std::move(version));
    places_.emplace(node.front().key, node.begin());
    versions_.splice(versions_.begin(), node);
  }
  bytes_ += memory_of(versions_.front());
  while (bytes_ > max_bytes_)
    forget(versions_.back().key);
}

void RecentKeys::forget(std::string_view key) {
  const auto place = places_.extract(key);
  if (place.empty()) return;
  bytes_ -= memory_of(*place.mapped());
  versions_.erase(place.mapped());
}

}  // namespace kvstore::mvcc

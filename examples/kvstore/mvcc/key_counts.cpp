#include "mvcc/key_counts.hpp"

#include <algorithm>
#include <iterator>
#include <memory>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

using raftkit::Result;

namespace {

// The fixed cost of counting a key, expressed in bytes. Its own bytes must be read as well.
constexpr std::int64_t kKeyBytes = 1024;

std::optional<std::pair<std::uint64_t, std::uint64_t>> decode_pair(std::string_view bytes) {
  if (bytes.size() != 2 * kNumberBytes) return std::nullopt;
  return std::pair{*decode_number(bytes.substr(0, kNumberBytes)),
                   *decode_number(bytes.substr(kNumberBytes))};
}

std::string encode_pair(std::uint64_t first, std::uint64_t second) {
  return encode_number(first) + encode_number(second);
}

struct State {
  std::int64_t revision = 0;  // the last revision that was counted; 0: none
  bool is_complete = false;
};

Result<State> read_state(Database& database, const leveldb::Snapshot* snapshot) {
  const auto stored = database.get(kKeyCountsKey, snapshot);
  if (!stored) return stored.error();
  if (!*stored) return State{};
  const auto state = decode_pair(**stored);
  if (!state) return database.corruption("the state record of the key counts is damaged");
  return State{static_cast<std::int64_t>(state->first), state->second != 0};
}

}  // namespace

std::string tally_key(std::string_view begin) {
  return std::string(1, kTallyTable).append(begin);
}

std::optional<Tally> decode_tally(std::string_view bytes) {
  const auto pair = decode_pair(bytes);
  if (!pair) return std::nullopt;
  return Tally{static_cast<std::int64_t>(pair->first), static_cast<std::int64_t>(pair->second)};
}

Result<bool> has_key_counts(Database& database,
                            const leveldb::Snapshot* snapshot,
                            std::int64_t revision) {
  const auto state = read_state(database, snapshot);
  if (!state) return state.error();
  return state->revision == revision;
}

bool RangeCount::add(std::string_view begin, const Tally& tally) {
  if (range_.end && begin > *range_.end) return false;
  if (first_) whole_ += last_tally_;  // the previous bucket ends here
  if (!first_) first_ = begin;
  last_ = begin;
  last_tally_ = tally;
  return true;
}

std::vector<KeyRange> RangeCount::rest() const {
  if (!first_) return {range_};
  return {{range_.begin, std::string_view(*first_)}, {last_, range_.end}};
}

Result<KeyCounts> KeyCounts::load(Database& database,
                                  std::int64_t revision,
                                  std::size_t max_bytes) {
  KeyCounts key_counts;
  key_counts.max_bytes_ = max_bytes;
  const auto state = read_state(database, nullptr);
  if (!state) return state.error();
  const bool is_valid = state->revision == revision;
  // Revision 1 is the empty store.
  key_counts.is_complete_ = is_valid ? state->is_complete : revision == 1;
  const std::unique_ptr<leveldb::Iterator> stored(
      database.db().NewIterator(leveldb::ReadOptions()));
  for (stored->Seek(tally_key("")); stored->Valid(); stored->Next()) {
    const std::string_view key = view(stored->key());
    if (key.empty() || key[0] != kTallyTable) break;
    const std::string begin(key.substr(1));
    if (!is_valid) {
      key_counts.changed_.insert(begin);  // store() will delete it
      continue;
    }
    const auto tally = decode_tally(view(stored->value()));
    if (!tally) return database.corruption("a key count record is damaged");
    key_counts.buckets_[begin] = *tally;
  }
  if (!stored->status().ok()) return database.error(stored->status());
  return key_counts;
}

const std::string& KeyCounts::add(std::string_view key, const Tally& change) {
  const auto bucket = std::prev(buckets_.upper_bound(key));
  if (change == Tally{}) return bucket->first;
  bucket->second += change;
  has_unstored_keys_ = true;
  changed_.insert(bucket->first);
  return bucket->first;
}

RangeCount KeyCounts::count(const KeyRange& range) const {
  RangeCount count(range);
  for (auto bucket = buckets_.lower_bound(range.begin);
       bucket != buckets_.end() && count.add(bucket->first, bucket->second);)
    ++bucket;
  return count;
}

KeyCounts::Buckets KeyCounts::between(std::string_view first, std::string_view last) const {
  return {buckets_.find(first), buckets_.find(last)};
}

bool KeyCounts::is_oversized(const Tally& tally, std::size_t max_bytes) const {
  return tally.keys > 1 &&
         static_cast<std::size_t>(tally.keys * kKeyBytes + tally.bytes) > max_bytes;
}

std::vector<std::pair<std::string, std::optional<std::string>>> KeyCounts::oversized_buckets()
    const {
  std::vector<std::pair<std::string, std::optional<std::string>>> found;
  for (const std::string& begin : changed_) {
    const auto bucket = buckets_.find(begin);
    if (bucket == buckets_.end() || !is_oversized(bucket->second, max_bytes_)) continue;
    const auto next = std::next(bucket);
    if (next != buckets_.end()) {
      found.emplace_back(begin, next->first);
    } else if (is_complete_) {
      found.emplace_back(begin, std::nullopt);
    }
  }
  return found;
}

void KeyCounts::append(Buckets& buckets, const KeyValueView& version) const {
  // Buckets are filled to half their limit, so that each can grow before it is split again.
  Tally longer = buckets.back().second;
  longer += Tally::of(version);
  if (is_oversized(longer, max_bytes_ / 2)) {
    buckets.emplace_back(version.key, Tally::of(version));
  } else {
    buckets.back().second = longer;
  }
}

void KeyCounts::replace(const Buckets& buckets, bool is_complete) {
  for (const auto& [begin, tally] : buckets) {
    buckets_[begin] = tally;
    changed_.insert(begin);
  }
  is_complete_ = is_complete;
}

void KeyCounts::store(std::int64_t revision, leveldb::WriteBatch& batch) {
  has_unstored_keys_ = false;
  for (const std::string& begin : changed_) {
    auto bucket = buckets_.find(begin);
    const bool is_empty = bucket != buckets_.end() && bucket->second == Tally{};
    // An empty bucket is merged into the bucket before it.
    if (is_empty && !begin.empty() && (is_complete_ || begin != last())) {
      buckets_.erase(bucket);
      bucket = buckets_.end();
    }
    if (bucket == buckets_.end()) {
      batch.Delete(tally_key(begin));
    } else {
      const auto& [keys, bytes] = bucket->second;
      batch.Put(tally_key(begin),
                encode_pair(static_cast<std::uint64_t>(keys), static_cast<std::uint64_t>(bytes)));
    }
  }
  changed_.clear();
  batch.Put(slice(kKeyCountsKey),
            encode_pair(static_cast<std::uint64_t>(revision), is_complete_ ? 1 : 0));
}

}  // namespace kvstore::mvcc

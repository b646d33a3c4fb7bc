// The words of the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "mvcc/values/value_ref.hpp"

namespace kvstore::mvcc {

/// What is known of one version of a key besides its bytes. Revisions count the requests that
/// changed something, from 2 on; 1 is the empty store.
struct VersionInfo {
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;  ///< 1 for the put that created the key
  std::int64_t lease = 0;    ///< 0: none

  friend bool operator==(const VersionInfo&, const VersionInfo&) = default;
};

/// A key's version, for as long as whoever shows it says.
///
/// The store does not read a value from a value file unless it is asked to: `ref` is set then, and
/// `value` is empty until the caller loads it.
struct KeyValueView {
  std::string_view key;
  VersionInfo info;
  std::string_view value;
  ValueRef ref = {};

  [[nodiscard]] std::size_t value_size() const { return ref.is_set() ? ref.size : value.size(); }
  [[nodiscard]] bool is_loaded() const { return value.size() == value_size(); }
};

struct KeyValue {
  std::string key;
  VersionInfo info;
  std::string value;
  ValueRef ref;  ///< as in KeyValueView

  KeyValue() = default;
  KeyValue(std::string its_key, const VersionInfo& its_info)
      : key(std::move(its_key)), info(its_info) {}
  explicit KeyValue(const KeyValueView& view)
      : key(view.key), info(view.info), value(view.value), ref(view.ref) {}
  [[nodiscard]] KeyValueView view() const { return {key, info, value, ref}; }
};

/// What keys may hang on: they go when it does. Its times mean nothing to the store.
struct Lease {
  std::int64_t id = 0;
  std::int64_t ttl = 0;        ///< seconds, as granted
  std::int64_t remaining = 0;  ///< seconds, of the last checkpoint; 0: the whole TTL

  friend bool operator==(const Lease&, const Lease&) = default;
};

/// A run of keys. What it refers to must outlive it.
struct KeyRange {
  std::string_view begin;
  std::optional<std::string_view> end;  ///< the first key after the range; empty: no such
  bool is_single = false;               ///< only `begin`; `end` is ignored

  [[nodiscard]] static KeyRange only(std::string_view key) { return {key, std::nullopt, true}; }
  [[nodiscard]] bool contains(std::string_view key) const {
    return key >= begin && is_before_end(key);
  }
  /// For keys that are known not to stand before `begin`.
  [[nodiscard]] bool is_before_end(std::string_view key) const {
    return is_single ? key == begin : !end || key < *end;
  }
};

/// Records of LevelDB, as keys and values.
using Records = std::vector<std::pair<std::string, std::string>>;

/// Returns whether to go on. What it is shown is valid during the call.
using Visitor = std::function<bool(const KeyValueView&)>;

/// A walk calls this for each record that it passes, shown or not. It may throw, and may be empty.
using Pace = std::function<void()>;

}  // namespace kvstore::mvcc

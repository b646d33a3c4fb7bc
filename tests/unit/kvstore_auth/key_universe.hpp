// A small set of keys on which a test can decide questions about ranges key by key.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "unit/kvstore/requests.hpp"

namespace kvstore::test {

/// A key and a range end, as in a request.
struct Span {
  std::string key;
  std::string range_end = {};

  [[nodiscard]] bool contains(const std::string& other) const {
    if (range_end.empty()) return other == key;
    return other >= key && (range_end == kNoEnd || other < range_end);
  }
  friend bool operator<(const Span& one, const Span& other) {
    return one.key != other.key ? one.key < other.key : one.range_end < other.range_end;
  }
};

/// The sorted keys at which generated ranges begin and end. Some of them are direct successors.
[[nodiscard]] inline const std::vector<std::string>& bounds() {
  using std::string_literals::operator""s;
  static const std::vector<std::string> keys = {
      "\0"s, "\0\0"s, "a"s, "a\0"s, "a\0\0"s, "a\x01"s, "ab"s, "b"s, "c"s, "\xff"s, "\xff\0"s};
  return keys;
}

/// Each bound, its direct successor, and a key further on. Whether a key is in a generated range
/// can change only at a bound or at its successor, so these keys stand for all keys.
[[nodiscard]] inline const std::set<std::string>& universe() {
  static const std::set<std::string> keys = [] {
    std::set<std::string> all;
    for (const std::string& bound : bounds())
      all.insert({bound, bound + '\0', bound + 'm'});
    return all;
  }();
  return keys;
}

/// The keys for which a request on `span` needs permission. An empty range needs it for its key.
[[nodiscard]] inline std::vector<std::string> keys_in(const Span& span) {
  std::vector<std::string> keys = {span.key};
  for (const std::string& key : universe()) {
    if (key != span.key && span.contains(key)) keys.push_back(key);
  }
  return keys;
}

}  // namespace kvstore::test

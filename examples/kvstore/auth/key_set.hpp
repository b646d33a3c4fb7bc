// A set of keys, stored as sorted and merged intervals.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvstore::auth {

/// The keys from `begin` up to, but not including, `end`. An empty `end` means that there is none.
struct Interval {
  std::string begin;
  std::string end;

  /// Reads a key and a range end as etcd's requests mean them. A range that contains no key counts
  /// as the single key `key`, so that no request is free of a permission check.
  [[nodiscard]] static Interval of(std::string_view key, std::string_view range_end);
  [[nodiscard]] static Interval everything() { return {std::string(1, '\0'), ""}; }
};

/// Whether the end `one` of an interval lies before the end `other`.
[[nodiscard]] inline bool ends_before(std::string_view one, std::string_view other) {
  return !one.empty() && (other.empty() || one < other);
}

/// Owner: one thread at a time.
class KeySet {
 public:
  /// Merges `interval` with the intervals that it overlaps or adjoins. It must not be empty.
  void add(Interval interval);

  /// Returns the end of the interval that contains `key`, or nothing if the set lacks `key`.
  [[nodiscard]] std::optional<std::string_view> end_of(std::string_view key) const;
  [[nodiscard]] const std::vector<Interval>& intervals() const { return intervals_; }

 private:
  std::vector<Interval> intervals_;
};

}  // namespace kvstore::auth

#include "auth/key_set.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kvstore::auth {

Interval Interval::of(std::string_view key, std::string_view range_end) {
  constexpr std::string_view zero("\0", 1);
  // The empty key cannot be stored, so "\0" is the first key.
  std::string begin(key.empty() ? zero : key);
  if (range_end == zero) return {std::move(begin), ""};
  std::string end = range_end > begin ? std::string(range_end) : begin + '\0';
  return {std::move(begin), std::move(end)};
}

void KeySet::add(Interval interval) {
  const auto first =
      std::partition_point(intervals_.begin(), intervals_.end(), [&](const Interval& each) {
        return !each.end.empty() && each.end < interval.begin;
      });
  const auto last = std::partition_point(first, intervals_.end(), [&](const Interval& each) {
    return interval.end.empty() || each.begin <= interval.end;
  });
  if (first != last) {
    if (first->begin < interval.begin) interval.begin = first->begin;
    if (ends_before(interval.end, std::prev(last)->end)) interval.end = std::prev(last)->end;
  }
  intervals_.insert(intervals_.erase(first, last), std::move(interval));
}

std::optional<std::string_view> KeySet::end_of(std::string_view key) const {
  const auto after = std::partition_point(intervals_.begin(),
                                          intervals_.end(),
                                          [&](const Interval& each) { return each.begin <= key; });
  if (after == intervals_.begin()) return std::nullopt;
  const std::string_view end = std::prev(after)->end;
  if (!end.empty() && key >= end) return std::nullopt;
  return end;
}

}  // namespace kvstore::auth

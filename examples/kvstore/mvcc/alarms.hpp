// The alarms that are raised for members, and their encoding in the store.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace kvstore::mvcc {

struct Alarm {
  std::uint64_t member = 0;
  int kind = 0;  ///< etcd's AlarmType; the store does not interpret it

  friend auto operator<=>(const Alarm&, const Alarm&) = default;
};
using Alarms = std::set<Alarm>;

[[nodiscard]] std::string encode(const Alarms& alarms);
[[nodiscard]] std::optional<Alarms> decode_alarms(std::string_view bytes);

}  // namespace kvstore::mvcc

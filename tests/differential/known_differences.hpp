// The intended differences between kvstore's and etcd's responses.
#pragma once

#include <cstdint>
#include <string_view>

#include "differential/operation.hpp"

namespace kvstore::differential {

struct KnownDifference {
  std::string_view what;
  std::string_view reason;
  bool (*applies)(const Operation& operation, std::int64_t compacted);
};

/// The one that the operation would meet in stores whose newest compaction was at `compacted`, or
/// null. Such an operation is left out, as the two stores may differ after it.
[[nodiscard]] const KnownDifference* known_difference(const Operation& operation,
                                                      std::int64_t compacted);

}  // namespace kvstore::differential

// The cluster's feature level, as the store keeps it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

/// state_machine/features.hpp defines the levels.
struct FeatureLevel {
  std::uint32_t level = 0;    ///< 0 also in stores of releases that recorded no level
  std::uint32_t ceiling = 0;  ///< an operator holds the level at or below this; 0: no hold

  friend bool operator==(const FeatureLevel&, const FeatureLevel&) = default;
};

[[nodiscard]] inline std::string encode(const FeatureLevel& features) {
  return encode_number((std::uint64_t{features.ceiling} << 32) | features.level);
}

[[nodiscard]] inline std::optional<FeatureLevel> decode_feature_level(std::string_view bytes) {
  const auto number = decode_number(bytes);
  if (!number) return std::nullopt;
  return FeatureLevel{.level = static_cast<std::uint32_t>(*number),
                      .ceiling = static_cast<std::uint32_t>(*number >> 32)};
}

}  // namespace kvstore::mvcc

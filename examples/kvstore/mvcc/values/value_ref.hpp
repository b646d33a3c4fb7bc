// The location of a value in a value file.
#pragma once

#include <cstdint>

namespace kvstore::mvcc {

/// A record in LevelDB holds this in place of a large value. A value file has no structure of its
/// own, so the reference also carries the value's size and checksum.
struct ValueRef {
  std::uint32_t file = 0;  ///< Files are numbered from 1. 0 means that the value is in no file.
  std::uint32_t offset = 0;
  std::uint32_t size = 0;
  std::uint32_t checksum = 0;  ///< The CRC-32C of the value.

  [[nodiscard]] bool is_set() const { return file != 0; }

  friend bool operator==(const ValueRef&, const ValueRef&) = default;
};

}  // namespace kvstore::mvcc

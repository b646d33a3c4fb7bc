// Conversions between leveldb::Slice and std::string_view.
#pragma once

#include <string_view>

#include <leveldb/slice.h>

namespace kvstore::mvcc {

[[nodiscard]] inline leveldb::Slice slice(std::string_view text) {
  return {text.data(), text.size()};
}
[[nodiscard]] inline std::string_view view(const leveldb::Slice& slice) {
  return {slice.data(), slice.size()};
}

}  // namespace kvstore::mvcc

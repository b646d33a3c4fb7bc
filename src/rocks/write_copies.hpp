// The copies of the writes in one set of memtables.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "rocks/own_rows.hpp"

namespace raftkit::rocks {

/// Small writes share their allocations. Owner: that of the Memtables.
class WriteCopies {
 public:
  void add(Position position, std::string_view data) {
    constexpr std::size_t most_shared_bytes = std::size_t{64} << 10;
    const std::size_t bytes = sizeof(Header) + data.size();
    if (chunks_.empty() || chunks_.back().size() + bytes > chunks_.back().capacity()) {
      const bool shares = bytes < most_shared_bytes / 16;
      chunks_.emplace_back().reserve(shares ? std::clamp(bytes_, bytes, most_shared_bytes) : bytes);
    }
    const auto header = std::bit_cast<HeaderBytes>(Header{position, data.size()});
    chunks_.back().append(header.data(), header.size()).append(data);
    bytes_ += bytes;
  }

  /// Writes those after `position` to `database`.
  [[nodiscard]] Result<void> repeat(Position position, const OpenDatabase& database) const {
    for (std::string_view rest : chunks_) {
      while (!rest.empty()) {
        HeaderBytes stored{};
        rest.remove_prefix(rest.copy(stored.data(), stored.size()));
        const auto header = std::bit_cast<Header>(stored);
        rocksdb::WriteBatch batch{std::string(rest.substr(0, header.bytes))};
        rest.remove_prefix(header.bytes);
        if (header.position <= position) continue;
        if (auto written = database.write(batch); !written) return written;
      }
    }
    return {};
  }

 private:
  struct Header {
    Position position;
    std::size_t bytes = 0;
  };
  using HeaderBytes = std::array<char, sizeof(Header)>;

  std::vector<std::string> chunks_;
  std::size_t bytes_ = 0;
};

}  // namespace raftkit::rocks

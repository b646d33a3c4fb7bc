// Reads streamed messages to their end, with little memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "responses/streamed_message.hpp"

namespace kvstore::test {

/// Has `bytes` of room for a pass, and as much for sorting.
class TightMeter final : public Meter {
 public:
  explicit TightMeter(std::size_t bytes) : Meter(bytes), room_(bytes) {}

  Room room_for(std::size_t bytes) override {
    const std::size_t given = std::min(bytes, room_);
    room_ -= given;
    return {given};
  }
  void visit() override { ++visits; }

  std::size_t visits = 0;

 private:
  std::size_t room_;
};

/// Returns the bytes of `message`. Each later pass reads `view()` with `room` bytes.
[[nodiscard]] inline raftkit::Result<std::string> drain(
    StreamedMessage& message,
    const std::function<std::shared_ptr<const mvcc::View>()>& view,
    std::size_t room) {
  std::string bytes;
  for (int pass = 0; !message.is_taken();) {
    if (const auto piece = message.take()) {
      bytes += piece->view();
      continue;
    }
    if (++pass % 5 == 0) message.forget();
    TightMeter meter(room);
    if (auto read = message.read_more(*view(), meter); !read) return read.error();
  }
  if (bytes.size() != message.size()) return raftkit::Errc::invariant_violated;
  return bytes;
}

}  // namespace kvstore::test

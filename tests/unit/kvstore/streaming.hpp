// Reads streamed messages to their end, with little memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>

#include "platform/memory_pool.hpp"
#include "responses/streamed_message.hpp"

namespace kvstore::test {

/// Has `bytes` of room for a pass, and as much for sorting. It throws if the thread's message
/// sorts while it holds memory, because a member's scan may have to wait there.
class TightMeter final : public Meter {
 public:
  explicit TightMeter(std::size_t bytes) : Meter(bytes), room_(bytes) {}

  Room room_for(std::size_t bytes) override {
    const std::size_t given = std::min(bytes, room_);
    room_ -= given;
    return {given};
  }
  void visit() override { ++visits; }
  platform::Reservation keep(std::size_t bytes) override { return pool().take(bytes); }
  void take(std::size_t bytes) override {
    if (pool().used_bytes() > 0) throw std::logic_error("a message sorts while it holds memory");
    Meter::take(bytes);
  }

  std::size_t visits = 0;

 private:
  static platform::MemoryPool& pool() {
    thread_local const auto of_thread = platform::MemoryPool::make(0);
    return *of_thread;
  }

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

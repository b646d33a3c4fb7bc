// Encoded messages on their way to a client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <google/protobuf/message_lite.h>

namespace kvstore::http2 {

/// Puts gRPC's prefix in front of each. Owner: one thread at a time.
class SendQueue {
 public:
  void add(const google::protobuf::MessageLite& message);
  /// `owner` keeps `message` in place until it was taken.
  void add(std::string_view message, std::shared_ptr<const void> owner);
  /// Adds bytes without a prefix, and keeps `held` until they were taken.
  void add_plain(std::string bytes, std::shared_ptr<const void> held);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// Fills `buffer` from the front; returns how many bytes that were.
  std::size_t take(std::span<std::uint8_t> buffer);

 private:
  struct Piece {
    std::string own;
    std::string_view shared = {};
    std::shared_ptr<const void> owner = nullptr;

    [[nodiscard]] std::string_view bytes() const { return own.empty() ? shared : own; }
  };

  std::vector<Piece> pieces_;
  std::size_t first_ = 0;  // of pieces_ that is left
  std::size_t taken_ = 0;  // bytes of that one
  std::size_t size_ = 0;
};

}  // namespace kvstore::http2

// The queue of encoded messages that wait to be sent on one HTTP/2 stream.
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

/// Adds gRPC's length prefix to each message. Owner: one thread at a time.
class SendQueue {
 public:
  void add(const google::protobuf::MessageLite& message);
  /// `owner` keeps `message` alive until take() has consumed it.
  void add(std::string_view message, const std::shared_ptr<const void>& owner) {
    add(std::span(&message, 1), owner);
  }
  void add(std::span<const std::string_view> message, const std::shared_ptr<const void>& owner);
  /// Adds bytes without a prefix, and keeps `held` alive until take() has consumed them.
  void add_plain(std::string bytes, std::shared_ptr<const void> held);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// Moves bytes from the front of the queue into `buffer`, and returns their number.
  std::size_t take(std::span<std::uint8_t> buffer);

 private:
  struct Piece {
    std::string own;
    std::string_view shared = {};
    std::shared_ptr<const void> owner = nullptr;

    [[nodiscard]] std::string_view bytes() const { return own.empty() ? shared : own; }
  };

  std::vector<Piece> pieces_;
  std::size_t first_ = 0;  // The index of the first piece that is not consumed.
  std::size_t taken_ = 0;  // The consumed bytes of that piece.
  std::size_t size_ = 0;
};

}  // namespace kvstore::http2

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

#include "raftkit/bytes.hpp"

namespace kvstore::http2 {

/// Adds gRPC's length prefix to each message. Owner: one thread at a time.
class SendQueue {
 public:
  void add(const google::protobuf::MessageLite& message);
  /// `owner` keeps `message` alive until take() has consumed it.
  void add(std::string_view message, const std::shared_ptr<const void>& owner);
  /// Adds only the prefix of a message of `bytes`.
  void add_prefix(std::size_t bytes);
  void add_plain(const raftkit::Bytes& bytes);
  /// Adds bytes without a prefix, and keeps `held` alive until take() has consumed them.
  void add_plain(std::string bytes, std::shared_ptr<const void> held);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// Moves bytes from the front of the queue into `buffer`, and returns their number.
  std::size_t take(std::span<std::uint8_t> buffer);

 private:
  struct Piece {
    std::string own;
    raftkit::Bytes shared = {};
    std::shared_ptr<const void> held = nullptr;

    [[nodiscard]] std::string_view bytes() const { return own.empty() ? shared.view() : own; }
  };

  std::vector<Piece> pieces_;
  std::size_t first_ = 0;  // The index of the first piece that is not consumed.
  std::size_t taken_ = 0;  // The consumed bytes of that piece.
  std::size_t size_ = 0;
};

}  // namespace kvstore::http2

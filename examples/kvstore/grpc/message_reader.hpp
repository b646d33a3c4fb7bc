// gRPC's messages in the bytes of a call.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "grpc/status.hpp"

namespace kvstore::http2 {

/// Each message follows a byte that tells whether it is compressed, and its length in four.
inline constexpr std::size_t kPrefixBytes = 5;

/// Owner: one thread at a time.
class MessageReader {
 public:
  /// `max_bytes`: of one message, compressed or not.
  explicit MessageReader(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  /// With what the client compresses messages, if it does.
  void set_encoding(std::string_view encoding) { encoding_ = encoding; }
  void add(std::string_view bytes);

  /// The next message that is there as a whole, valid until another one is asked for or bytes are
  /// added.
  [[nodiscard]] std::optional<std::string_view> next();
  /// The size of the next message with its prefix; 0 until the prefix has arrived.
  [[nodiscard]] std::size_t next_size() const;
  /// Why there will not be another one; ok if there may.
  [[nodiscard]] const Status& failure() const { return failure_; }
  /// Bytes that belong to no message that next() has given.
  [[nodiscard]] std::size_t size() const { return buffer_.size() - taken_; }
  /// How much was decompressed since the last call, also in vain.
  [[nodiscard]] std::size_t take_inflated_bytes() { return std::exchange(inflated_bytes_, 0); }
  /// Frees the memory of all that was added.
  void clear() {
    std::string().swap(buffer_);  // an assignment would keep the memory
    std::string().swap(inflated_);
    taken_ = 0;
  }

 private:
  void check_length();
  [[nodiscard]] std::optional<std::string_view> inflate(std::string_view compressed);

  std::size_t max_bytes_;
  std::string encoding_;
  std::string buffer_;
  std::size_t taken_ = 0;
  std::string inflated_;
  std::size_t inflated_bytes_ = 0;
  Status failure_;
};

}  // namespace kvstore::http2

// A parser that splits the bytes of a call into gRPC messages and decompresses them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "grpc/status.hpp"

namespace kvstore::http2 {

/// Each message has a prefix: one byte that says whether it is compressed, and four for its length.
inline constexpr std::size_t kPrefixBytes = 5;

/// Owner: one thread at a time.
class MessageReader {
 public:
  /// `max_bytes` limits each message, both before and after decompression.
  explicit MessageReader(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  /// Sets the compression algorithm that the client uses, if any.
  void set_encoding(std::string_view encoding) { encoding_ = encoding; }
  void add(std::string_view bytes);
  /// Allocates the memory for all of the next message, so that add() does not have to move the part
  /// that has arrived. It invalidates the result of next().
  void reserve_next() {
    if (failure_.is_ok()) buffer_.reserve(taken_ + next_size());
  }

  /// Returns the next complete message. It is valid until the next call of next() or add().
  [[nodiscard]] std::optional<std::string_view> next();
  /// The size of the next message with its prefix; 0 until the prefix has arrived.
  [[nodiscard]] std::size_t next_size() const;
  /// The most memory that the next message takes after decompression. It is 0 if the message is not
  /// compressed, and while a message of at most `small_bytes` is incomplete.
  [[nodiscard]] std::size_t next_inflated_size(std::size_t small_bytes) const;
  /// The error that has stopped the parser, or ok if more messages may follow.
  [[nodiscard]] const Status& failure() const { return failure_; }
  /// The number of buffered bytes that next() has not returned yet.
  [[nodiscard]] std::size_t size() const { return buffer_.size() - taken_; }
  /// Returns the number of bytes decompressed since the last call, including failed attempts.
  [[nodiscard]] std::size_t take_inflated_bytes() { return std::exchange(inflated_bytes_, 0); }
  /// Frees the memory of the messages that next() has returned, if it is much.
  void shrink();
  /// Frees all buffered bytes.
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

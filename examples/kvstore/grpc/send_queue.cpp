#include "grpc/send_queue.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "raftkit/detail/endian.hpp"

#include "grpc/message_reader.hpp"

namespace kvstore::http2 {

namespace {

/// Writes the prefix of an uncompressed message.
void write_prefix(std::size_t length, char* out) {
  out[0] = 0;
  raftkit::store_big_endian(std::span(out + 1, kPrefixBytes - 1),
                            static_cast<std::uint32_t>(length));
}

}  // namespace

void SendQueue::add(const google::protobuf::MessageLite& message) {
  const std::size_t length = message.ByteSizeLong();
  std::string bytes(kPrefixBytes + length, '\0');
  write_prefix(length, bytes.data());
  (void)message.SerializeWithCachedSizesToArray(
      reinterpret_cast<std::uint8_t*>(bytes.data() + kPrefixBytes));
  size_ += bytes.size();
  pieces_.push_back({std::move(bytes)});
}

void SendQueue::add(std::string_view message, const std::shared_ptr<const void>& owner) {
  add_prefix(message.size());
  add_plain(raftkit::Bytes::aliasing(owner, std::as_bytes(std::span(message))));
}

void SendQueue::add_prefix(std::size_t bytes) {
  pieces_.push_back({std::string(kPrefixBytes, '\0')});
  write_prefix(bytes, pieces_.back().own.data());
  size_ += kPrefixBytes;
}

void SendQueue::add_plain(const raftkit::Bytes& bytes) {
  if (bytes.empty()) return;
  size_ += bytes.size();
  pieces_.push_back({{}, bytes});
}

void SendQueue::add_plain(std::string bytes, std::shared_ptr<const void> held) {
  if (bytes.empty()) return;
  size_ += bytes.size();
  pieces_.push_back({std::move(bytes), {}, std::move(held)});
}

std::size_t SendQueue::take(std::span<std::uint8_t> buffer) {
  std::size_t filled = 0;
  while (first_ < pieces_.size() && filled < buffer.size()) {
    Piece& piece = pieces_[first_];
    const std::string_view rest = piece.bytes().substr(taken_);
    const std::size_t count = std::min(rest.size(), buffer.size() - filled);
    std::memcpy(&buffer[filled], rest.data(), count);
    filled += count;
    taken_ += count;
    if (count < rest.size()) break;
    std::exchange(piece, {});  // an assignment would keep the string's memory
    ++first_;
    taken_ = 0;
  }
  size_ -= filled;
  if (size_ == 0) {
    // Most calls wait for long, or never send again. `{}` would keep the memory.
    pieces_ = std::vector<Piece>();
    first_ = 0;
  } else if (2 * first_ >= pieces_.size()) {
    pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
  return filled;
}

}  // namespace kvstore::http2

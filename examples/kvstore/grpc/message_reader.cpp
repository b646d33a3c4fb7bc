#include "grpc/message_reader.hpp"

#include <algorithm>
#include <zlib.h>

#include "raftkit/detail/endian.hpp"

namespace kvstore::http2 {

namespace {

std::size_t length_in(std::string_view prefix) {
  return raftkit::load_big_endian<std::uint32_t>(prefix, 1);
}

}  // namespace

void MessageReader::add(std::string_view bytes) {
  if (taken_ > 0) buffer_.erase(0, taken_);
  taken_ = 0;
  buffer_.append(bytes);
  check_length();
}

/// Checks the length as soon as the prefix arrives, so that an oversized message is not buffered.
void MessageReader::check_length() {
  if (size() < kPrefixBytes || !failure_.is_ok()) return;
  const std::size_t length = length_in(std::string_view(buffer_).substr(taken_));
  if (length <= max_bytes_) return;
  failure_ = {StatusCode::resource_exhausted,
              "grpc: received message larger than max (" + std::to_string(length) + " vs. " +
                  std::to_string(max_bytes_) + ")"};
}

void MessageReader::shrink() {
  constexpr std::size_t much_bytes = std::size_t{64} << 10;
  std::string().swap(inflated_);
  if (taken_ > much_bytes) buffer_.substr(std::exchange(taken_, 0)).swap(buffer_);
}

std::size_t MessageReader::next_size() const {
  if (size() < kPrefixBytes) return 0;
  return kPrefixBytes + length_in(std::string_view(buffer_).substr(taken_));
}

std::size_t MessageReader::next_inflated_size(std::size_t small_bytes) const {
  const std::size_t whole = next_size();
  if (whole == 0 || buffer_[taken_] == 0) return 0;
  if (whole > small_bytes) return max_bytes_;
  if (size() < whole) return 0;
  // gzip ends with the size, which inflate() verifies.
  const std::size_t stated =
      raftkit::load_little_endian<std::uint32_t>(buffer_, taken_ + whole - 4);
  return std::min(stated, max_bytes_);
}

std::optional<std::string_view> MessageReader::next() {
  if (size() == 0) clear();  // it may be long until more comes
  check_length();
  const std::string_view rest = std::string_view(buffer_).substr(taken_);
  if (!failure_.is_ok() || rest.size() < kPrefixBytes) return std::nullopt;
  const std::size_t length = length_in(rest);
  if (rest.size() - kPrefixBytes < length) return std::nullopt;
  taken_ += kPrefixBytes + length;
  const std::string_view message = rest.substr(kPrefixBytes, length);
  return rest[0] == 0 ? message : inflate(message);
}

std::optional<std::string_view> MessageReader::inflate(std::string_view compressed) {
  constexpr int window_bits = 15 + 16;  // with gzip's header
  constexpr std::size_t step = std::size_t{16} << 10;
  if (encoding_.empty() || encoding_ == "identity") {
    failure_ = {StatusCode::internal, "grpc: compressed flag set with identity or empty encoding"};
    return std::nullopt;
  }
  if (encoding_ != "gzip") {
    failure_ = {StatusCode::unimplemented,
                "grpc: Decompressor is not installed for grpc-encoding \"" + encoding_ + "\""};
    return std::nullopt;
  }
  z_stream stream{};
  stream.next_in = const_cast<Bytef*>(reinterpret_cast<const Bytef*>(compressed.data()));
  stream.avail_in = static_cast<uInt>(compressed.size());
  int result = ::inflateInit2(&stream, window_bits);
  while (result == Z_OK && stream.total_out <= max_bytes_) {
    inflated_.resize(stream.total_out + step);
    stream.next_out = reinterpret_cast<Bytef*>(inflated_.data() + stream.total_out);
    stream.avail_out = step;
    result = ::inflate(&stream, Z_NO_FLUSH);
  }
  const std::size_t size = stream.total_out;
  inflated_bytes_ += size;
  ::inflateEnd(&stream);
  if (size > max_bytes_) {
    failure_ = {StatusCode::resource_exhausted,
                "grpc: received message after decompression larger than max (" +
                    std::to_string(size) + " vs. " + std::to_string(max_bytes_) + ")"};
    return std::nullopt;
  }
  if (result != Z_STREAM_END || stream.avail_in != 0) {
    failure_ = {StatusCode::internal, "grpc: failed to decompress the received message"};
    return std::nullopt;
  }
  return std::string_view(inflated_).substr(0, size);
}

}  // namespace kvstore::http2

#include "base/protobuf_wire.hpp"

#include <algorithm>
#include <array>

#include "raftkit/detail/endian.hpp"

namespace raftkit::base {

namespace {

enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, length_delimited = 2, fixed32 = 5 };

constexpr std::size_t kLongestVarint = 10;
constexpr std::size_t kLongestTag = 5;

char* put_varint(char* at, std::uint64_t value) {
  for (; value >= 0x80; value >>= 7)
    *at++ = static_cast<char>(value | 0x80);
  *at++ = static_cast<char>(value);
  return at;
}

char* put_tag(char* at, std::uint32_t field, WireType type) {
  return put_varint(at, (std::uint64_t{field} << 3) | static_cast<std::uint64_t>(type));
}

}  // namespace

// --- writing

inline char* ProtoWriter::end() {
  constexpr std::size_t step = 64;
  if (bytes_.size() - size_ < kLongestTag + kLongestVarint) bytes_.resize(size_ + step);
  return bytes_.data() + size_;
}

void ProtoWriter::packed(std::uint64_t value) {
  set_end(put_varint(end(), value));
}

void ProtoWriter::always_varint(std::uint32_t field, std::uint64_t value) {
  set_end(put_varint(put_tag(end(), field, WireType::varint), value));
}

void ProtoWriter::fixed64(std::uint32_t field, std::uint64_t value) {
  if (value == 0) return;
  char* at = put_tag(end(), field, WireType::fixed64);
  store_little_endian(std::span(at, sizeof value), value);
  set_end(at + sizeof value);
}

void ProtoWriter::always_text(std::uint32_t field, std::string_view value) {
  text_head(field, value.size());
  bytes_.replace(size_, value.size(), value);
  size_ += value.size();
}

void ProtoWriter::text_head(std::uint32_t field, std::size_t size) {
  set_end(put_varint(put_tag(end(), field, WireType::length_delimited), size));
}

/// One byte was left for the length, which is enough for most.
void ProtoWriter::set_length_before(std::size_t begin) {
  std::array<char, kLongestVarint> length{};
  const auto more = static_cast<std::size_t>(put_varint(length.data(), size_ - begin) - &length[1]);
  bytes_[begin - 1] = length[0];
  if (more > 0) bytes_.insert(begin, &length[1], more);
  size_ += more;
}

// --- reading

std::uint64_t ProtoReader::long_varint() {
  std::uint64_t value = 0;
  for (std::size_t at = 0; at < std::min(rest_.size(), kLongestVarint); ++at) {
    const auto byte = static_cast<unsigned char>(rest_[at]);
    value |= std::uint64_t{byte & 0x7fU} << (7 * at);
    if (byte >= 0x80) continue;
    if (at + 1 == kLongestVarint && byte > 1) break;
    rest_.remove_prefix(at + 1);
    return value;
  }
  failed_ = true;
  return 0;
}

inline std::string_view ProtoReader::take(std::uint64_t size) {
  if (size > rest_.size()) failed_ = true;
  if (failed_) return {};
  const std::string_view taken(rest_.data(), size);
  rest_.remove_prefix(size);
  return taken;
}

template <class Number>
std::uint64_t ProtoReader::fixed() {
  const std::string_view bytes = take(sizeof(Number));
  return bytes.empty() ? 0 : load_little_endian<Number>(bytes);
}

/// Returns 0 at the end.
std::uint32_t ProtoReader::read_field() {
  number_ = 0;
  text_ = {};
  if (failed_ || rest_.empty()) return 0;
  const std::uint64_t tag = next_packed();
  const auto type = static_cast<WireType>(tag & 7U);
  if (type == WireType::varint) {
    number_ = next_packed();
  } else if (type == WireType::length_delimited) {
    text_ = take(next_packed());
  } else if (type == WireType::fixed64) {
    number_ = fixed<std::uint64_t>();
  } else if (type == WireType::fixed32) {
    number_ = fixed<std::uint32_t>();
  } else {
    failed_ = true;  // groups, long deprecated, and invalid types
  }
  if (tag >> 3 == 0 || tag >> 32 != 0) failed_ = true;
  return failed_ ? 0 : static_cast<std::uint32_t>(tag >> 3);
}

}  // namespace raftkit::base

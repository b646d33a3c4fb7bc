#include "state_machine/range_encoding.hpp"

#include <algorithm>
#include <span>

#include <google/protobuf/io/coded_stream.h>

namespace kvstore {

namespace {

// All fields here have numbers below 16, and so a tag of one byte. Protobuf leaves out zeros and
// empty strings.
enum class WireType : std::uint8_t { number = 0, length = 2 };

template <class Number>
std::size_t field_head_bytes(Number number) {
  return number == 0 ? 0
                     : 1 + google::protobuf::io::CodedOutputStream::VarintSize64(
                               static_cast<std::uint64_t>(number));
}

template <class Number>
void append_field_head(std::string& out, int field, WireType type, Number number) {
  constexpr std::uint64_t more = 0x80;
  if (number == 0) return;
  out.push_back(static_cast<char>((field << 3) | static_cast<int>(type)));
  auto rest = static_cast<std::uint64_t>(number);
  for (; rest >= more; rest >>= 7)
    out.push_back(static_cast<char>(rest | more));
  out.push_back(static_cast<char>(rest));
}

std::size_t key_value_bytes(const mvcc::KeyValueView& version) {
  const mvcc::VersionInfo& info = version.info;
  return field_head_bytes(version.key.size()) + version.key.size() +
         field_head_bytes(info.create_revision) + field_head_bytes(info.mod_revision) +
         field_head_bytes(info.version) + field_head_bytes(version.value_size()) +
         version.value_size() + field_head_bytes(info.lease);
}

}  // namespace

std::size_t encoded_size(const mvcc::KeyValueView& version) {
  const std::size_t bytes = key_value_bytes(version);
  return field_head_bytes(bytes) + bytes;
}

std::string& RangeEncoder::piece_with_room(std::size_t bytes) {
  constexpr std::size_t least = 1024;
  constexpr std::size_t most = std::size_t{256} << 10;
  const std::size_t last = pieces_.empty() ? 0 : pieces_.back().capacity();
  if (last == 0 || pieces_.back().size() + bytes > last) {
    // A multiple of this key's size leaves little unused if the next keys are alike.
    const std::size_t capacity = std::max(bytes, std::clamp(2 * last, least, most) / bytes * bytes);
    meter_.take(capacity);
    pieces_.emplace_back().reserve(capacity);
  }
  return pieces_.back();
}

raftkit::Result<void> RangeEncoder::add(const mvcc::KeyValueView& version) {
  using Fields = mvccpb::KeyValue;
  const std::size_t bytes = key_value_bytes(version);
  std::string& out = piece_with_room(field_head_bytes(bytes) + bytes);
  append_field_head(out, etcdserverpb::RangeResponse::kKvsFieldNumber, WireType::length, bytes);
  append_field_head(out, Fields::kKeyFieldNumber, WireType::length, version.key.size());
  out.append(version.key);
  append_field_head(
      out, Fields::kCreateRevisionFieldNumber, WireType::number, version.info.create_revision);
  append_field_head(
      out, Fields::kModRevisionFieldNumber, WireType::number, version.info.mod_revision);
  append_field_head(out, Fields::kVersionFieldNumber, WireType::number, version.info.version);
  append_field_head(out, Fields::kValueFieldNumber, WireType::length, version.value_size());
  if (version.is_loaded()) {
    out.append(version.value);
  } else {
    out.resize(out.size() + version.ref.size);
    const auto place = std::as_writable_bytes(std::span(out).last(version.ref.size));
    if (auto read = files_.read(version.key, version.ref, place); !read) return read;
  }
  append_field_head(out, Fields::kLeaseFieldNumber, WireType::number, version.info.lease);
  return {};
}

// Protobuf parses concatenated messages as one message with the fields of all.
std::vector<std::string> RangeEncoder::finish(etcdserverpb::RangeResponse rest) && {
  etcdserverpb::RangeResponse head;
  head.set_allocated_header(rest.release_header());
  pieces_.insert(pieces_.begin(), head.SerializeAsString());
  pieces_.push_back(rest.SerializeAsString());
  return std::move(pieces_);
}

}  // namespace kvstore

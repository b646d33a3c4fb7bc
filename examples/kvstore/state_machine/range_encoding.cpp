#include "state_machine/range_encoding.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include <google/protobuf/io/coded_stream.h>

namespace kvstore {

using etcdserverpb::RangeResponse;
using google::protobuf::io::CodedOutputStream;
using raftkit::Result;

namespace {

/// A response without the bytes of the values that are in files.
struct RangeSkeleton {
  /// The value of `ref` belongs at `position` of the text.
  struct Gap {
    std::size_t position;
    mvcc::ValueRef ref;
    std::string_view key;
  };

  std::string text;
  std::vector<Gap> gaps;
  std::size_t gap_bytes = 0;
};

/// The size of the tag and length that precede `bytes` in a field with a number below 16.
std::size_t field_head_bytes(std::size_t bytes) {
  return 1 + CodedOutputStream::VarintSize64(bytes);
}

void append_field_head(std::string& out, int field, std::size_t bytes) {
  constexpr int length_delimited = 2;
  constexpr std::size_t more = 0x80;
  out.push_back(static_cast<char>((field << 3) | length_delimited));
  for (; bytes >= more; bytes >>= 7)
    out.push_back(static_cast<char>(bytes | more));
  out.push_back(static_cast<char>(bytes));
}

void append_key(RangeSkeleton& skeleton, mvccpb::KeyValue& kv, const mvcc::ValueRef& ref) {
  const std::size_t value_bytes = ref.is_set() ? field_head_bytes(ref.size) + ref.size : 0;
  append_field_head(skeleton.text, RangeResponse::kKvsFieldNumber, kv.ByteSizeLong() + value_bytes);
  // The lease is the only field that follows the value.
  mvccpb::KeyValue after_value;
  after_value.set_lease(kv.lease());
  kv.clear_lease();
  (void)kv.AppendToString(&skeleton.text);
  if (ref.is_set()) {
    append_field_head(skeleton.text, mvccpb::KeyValue::kValueFieldNumber, ref.size);
    skeleton.gaps.push_back({skeleton.text.size(), ref, kv.key()});
    skeleton.gap_bytes += ref.size;
  }
  if (after_value.lease() != 0) (void)after_value.AppendToString(&skeleton.text);
}

// Protobuf parses concatenated messages as one message with the fields of all. Serializing fails
// only beyond 2 GiB, which is above the limit of a response.
RangeSkeleton skeleton_of(UnreadRange& range) {
  RangeSkeleton skeleton;
  skeleton.gaps.reserve(range.refs.size());
  RangeResponse part;
  *part.mutable_header() = range.response.header();
  (void)part.AppendToString(&skeleton.text);
  auto ref = range.refs.begin();
  for (mvccpb::KeyValue& kv : *range.response.mutable_kvs())
    append_key(skeleton, kv, *ref++);
  part.clear_header();
  part.set_more(range.response.more());
  part.set_count(range.response.count());
  (void)part.AppendToString(&skeleton.text);
  return skeleton;
}

Result<void> fill_gaps(const mvcc::ValueFiles& files,
                       const RangeSkeleton& skeleton,
                       std::span<std::byte> out) {
  std::size_t copied = 0;
  const auto copy_until = [&](std::size_t end) {
    const auto text = std::as_bytes(std::span(skeleton.text)).subspan(copied, end - copied);
    std::copy(text.begin(), text.end(), out.begin());
    out = out.subspan(text.size());
    copied = end;
  };
  for (const auto& [position, ref, key] : skeleton.gaps) {
    copy_until(position);
    if (auto read = files.read(key, ref, out.first(ref.size)); !read) return read;
    out = out.subspan(ref.size);
  }
  copy_until(skeleton.text.size());
  return {};
}

}  // namespace

Result<raftkit::Bytes> encode_range(const mvcc::ValueFiles& files, UnreadRange range) {
  const RangeSkeleton skeleton = skeleton_of(range);
  Result<void> filled;
  auto bytes = raftkit::Bytes::build(
      skeleton.text.size() + skeleton.gap_bytes,
      [&](std::span<std::byte> out) { filled = fill_gaps(files, skeleton, out); });
  if (!filled) return filled.error();
  return bytes;
}

}  // namespace kvstore

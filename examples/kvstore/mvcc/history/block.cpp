#include "mvcc/history/block.hpp"

#include <limits>
#include <snappy.h>
#include <utility>

namespace kvstore::mvcc {

namespace {

// A block that has reached this size takes no further put.
constexpr std::size_t kFullBlockBytes = std::size_t{64} << 10;
constexpr std::size_t kMaxBlockBytes = 2 * kFullBlockBytes;

// What a record takes in a compressed table besides the key and the value.
constexpr std::size_t kChangeRecordBytes = 10;
constexpr std::size_t kVersionRecordBytes = 20;

constexpr unsigned kVarintBits = 7;
constexpr std::uint64_t kVarintGoesOn = 1U << kVarintBits;

void append_varint(std::string& out, std::int64_t number) {
  auto rest = static_cast<std::uint64_t>(number);
  for (; rest >= kVarintGoesOn; rest >>= kVarintBits)
    out.push_back(static_cast<char>(rest | kVarintGoesOn));
  out.push_back(static_cast<char>(rest));
}

void append_sized(std::string& out, std::string_view text) {
  append_varint(out, static_cast<std::int64_t>(text.size()));
  out.append(text);
}

/// Takes fields from the front of a block. After one that is missing, all are empty.
class BlockFields {
 public:
  explicit BlockFields(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool is_intact() const { return is_intact_; }
  [[nodiscard]] bool has_more() const { return !rest_.empty(); }

  std::int64_t number() {
    std::uint64_t number = 0;
    for (unsigned shift = 0; shift < std::numeric_limits<std::uint64_t>::digits && has_more();
         shift += kVarintBits) {
      const auto byte = static_cast<unsigned char>(rest_.front());
      rest_.remove_prefix(1);
      number |= (byte % kVarintGoesOn) << shift;
      if (byte < kVarintGoesOn) return static_cast<std::int64_t>(number);
    }
    fail();
    return 0;
  }

  std::string_view text() {
    const auto size = static_cast<std::uint64_t>(number());
    if (size > rest_.size()) fail();
    const std::string_view text = rest_.substr(0, size);
    rest_.remove_prefix(text.size());
    return text;
  }

 private:
  void fail() {
    is_intact_ = false;
    rest_ = {};
  }

  std::string_view rest_;
  bool is_intact_ = true;
};

}  // namespace

bool BlockBuilder::has_room() const {
  return plain_.size() < kFullBlockBytes;
}

void BlockBuilder::add(const RecordedPut& put) {
  const VersionInfo& info = put.now.info;
  for (const std::int64_t number : {info.mod_revision,
                                    std::int64_t{put.number},
                                    info.create_revision,
                                    info.version,
                                    info.lease,
                                    put.previous,
                                    std::int64_t{put.replaced ? 1 : 0}}) {
    append_varint(plain_, number);
  }
  append_sized(plain_, put.now.key);
  append_sized(plain_, put.now.value);
  if (put.replaced) {
    append_varint(plain_, put.replaced->info.lease);
    append_sized(plain_, put.replaced->value);
    current_.text_bytes += put.now.key.size() + put.replaced->value.size();
    current_.record_bytes += kVersionRecordBytes;
  }
  if (!put.is_in_tables()) {
    current_.text_bytes += put.now.key.size();
    current_.record_bytes += kChangeRecordBytes;
  }
  current_.bytes = plain_.size();
  current_.revision = put.revision();
}

void BlockBuilder::rollback() {
  current_ = ended_;
  plain_.resize(current_.bytes);
}

BlockBuilder::Built BlockBuilder::build() {
  const Mark taken = std::exchange(ended_, {});
  Built built;
  snappy::Compress(plain_.data(), taken.bytes, &built.bytes);
  built.last_revision = taken.revision;
  built.counted_bytes =
      1 + taken.record_bytes + taken.text_bytes * built.bytes.size() / taken.bytes;
  plain_.erase(0, taken.bytes);
  current_.bytes -= taken.bytes;
  current_.text_bytes -= taken.text_bytes;
  current_.record_bytes -= taken.record_bytes;
  return built;
}

bool Block::decode(std::string_view stored) {
  puts_.clear();
  std::size_t bytes = 0;
  if (!snappy::GetUncompressedLength(stored.data(), stored.size(), &bytes) ||
      bytes > kMaxBlockBytes)
    return false;
  plain_.resize(bytes);
  if (!snappy::RawUncompress(stored.data(), stored.size(), plain_.data()) || !decode_puts())
    puts_.clear();
  return !puts_.empty();
}

bool Block::decode_puts() {
  std::pair<std::int64_t, std::int64_t> last_place;
  for (BlockFields fields(plain_); fields.has_more();) {
    RecordedPut& put = puts_.emplace_back();
    VersionInfo& info = put.now.info;
    info.mod_revision = fields.number();
    const std::int64_t number = fields.number();
    info.create_revision = fields.number();
    info.version = fields.number();
    info.lease = fields.number();
    put.previous = fields.number();
    const std::int64_t has_replaced = fields.number();
    put.now.key = fields.text();
    put.now.value = fields.text();
    const std::pair place(info.mod_revision, number);
    if (place <= std::exchange(last_place, place) || !std::in_range<std::uint32_t>(number) ||
        info.version < 1 || has_replaced != (has_replaced & 1))
      return false;
    put.number = static_cast<std::uint32_t>(number);
    if (has_replaced != 0) {
      // A reader follows these links, so each must lead to an earlier revision.
      if (put.previous < 1 || put.previous >= info.mod_revision) return false;
      const VersionInfo old = {
          info.create_revision, put.previous, info.version - 1, fields.number()};
      put.replaced = {put.now.key, old, fields.text()};
    }
    if (!fields.is_intact()) return false;
  }
  return true;
}

}  // namespace kvstore::mvcc

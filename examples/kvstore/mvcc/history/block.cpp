#include "mvcc/history/block.hpp"

#include <limits>
#include <snappy.h>
#include <utility>

namespace kvstore::mvcc {

namespace {

// A revision that has reached this size in a block adds no further put.
constexpr std::size_t kMaxRevisionBytes = 4096;
// That of the format, which has room for the larger revisions of 0.6.0.
constexpr std::size_t kMaxBlockBytes = std::size_t{128} << 10;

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
  return plain_.size() - ended_bytes_ < kMaxRevisionBytes;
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
  }
  revision_ = put.revision();
}

void BlockBuilder::end_revision() {
  if (std::exchange(ended_bytes_, plain_.size()) < plain_.size()) ended_revision_ = revision_;
}

BlockBuilder::Built BlockBuilder::build() {
  Built built = {{}, ended_revision_};
  snappy::Compress(plain_.data(), ended_bytes_, &built.bytes);
  plain_.erase(0, std::exchange(ended_bytes_, 0));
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

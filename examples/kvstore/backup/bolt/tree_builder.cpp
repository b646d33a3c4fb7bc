#include "backup/bolt/tree_builder.hpp"

#include <array>
#include <utility>

#include "raftkit/detail/endian.hpp"

namespace kvstore::backup::bolt {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

constexpr std::size_t kBuiltHeaderBytes = 16;
constexpr std::size_t kBuiltElementBytes = 16;
constexpr std::uint16_t kBuiltBranchFlag = 1;
constexpr std::uint16_t kBuiltLeafFlag = 2;
/// A larger record gets a leaf of its own, so that its value can go straight to the output.
constexpr std::size_t kLongestBufferedRecord = std::size_t{64} << 10;

constexpr std::array<char, PageStream::kPageBytes> kZeroPage = {};

std::size_t pages_for_body(std::size_t body_bytes) {
  return (kBuiltHeaderBytes + body_bytes + PageStream::kPageBytes - 1) / PageStream::kPageBytes;
}

std::size_t unused_after_body(std::size_t body_bytes) {
  return pages_for_body(body_bytes) * PageStream::kPageBytes - kBuiltHeaderBytes - body_bytes;
}

Result<void> copy_exactly(const ValueSource& value, std::size_t expected, const Output& output) {
  std::size_t written = 0;
  auto copied = value([&](std::string_view piece) {
    written += piece.size();
    return output(piece);
  });
  if (!copied || written == expected) return copied;
  return Error(Errc::invalid_argument,
               "a value has " + std::to_string(written) + " bytes instead of the announced " +
                   std::to_string(expected));
}

}  // namespace

void append_little_endian(std::string& out, std::uint64_t number, std::size_t bytes) {
  raftkit::append_little_endian(out, number);
  out.resize(out.size() - sizeof number + bytes);
}

std::string PageStream::begin_page(std::uint16_t flags, std::size_t count, std::size_t body_bytes) {
  std::string header;
  append_little_endian(header, next_page, 8);
  append_little_endian(header, flags, 2);
  append_little_endian(header, count, 2);
  append_little_endian(header, pages_for_body(body_bytes) - 1, 4);
  next_page += pages_for_body(body_bytes);
  return header;
}

Result<void> PageStream::end_page(std::size_t body_bytes) const {
  return output({kZeroPage.data(), unused_after_body(body_bytes)});
}

Result<void> TreeBuilder::add(std::string_view key,
                              std::size_t value_bytes,
                              const ValueSource& value) {
  if (key.empty() || key.size() > kLongestKey || value_bytes > kLongestValue) {
    return Error(Errc::invalid_argument,
                 "bbolt cannot store a key of " + std::to_string(key.size()) +
                     " bytes with a value of " + std::to_string(value_bytes) +
                     " bytes; a key must have 1 to 32768 bytes, and a value less than 2 GiB");
  }
  if (key <= last_key_) return Error(Errc::invalid_argument, "the keys of a bucket must ascend");
  last_key_ = key;
  const std::size_t record_bytes = kBuiltElementBytes + key.size() + value_bytes;
  if (should_close_leaf(record_bytes)) {
    if (auto emitted = emit_leaf(nullptr); !emitted) return emitted;
  }
  leaf_elements_.push_back({key.size(), value_bytes});
  leaf_body_bytes_ += record_bytes;
  leaf_data_.append(key);
  if (record_bytes > kLongestBufferedRecord) return emit_leaf(value);
  if (!pages_.output) return {};
  return copy_exactly(value, value_bytes, [this](std::string_view piece) {
    leaf_data_.append(piece);
    return Result<void>();
  });
}

// A leaf grows into overflow pages rather than leave more than a quarter of its space unused.
// Otherwise values of 2 or 4 KiB would double the size of the file.
bool TreeBuilder::should_close_leaf(std::size_t record_bytes) const {
  if (leaf_elements_.empty()) return false;
  if (record_bytes > kLongestBufferedRecord) return true;
  const std::size_t unused = unused_after_body(leaf_body_bytes_);
  return record_bytes > unused &&
         4 * unused <= pages_for_body(leaf_body_bytes_) * PageStream::kPageBytes;
}

Result<void> TreeBuilder::emit_leaf(const ValueSource& rest) {
  const std::size_t body_bytes = std::exchange(leaf_body_bytes_, 0);
  const std::size_t first_key_bytes = leaf_elements_.empty() ? 0 : leaf_elements_[0].key_bytes;
  Child leaf = {leaf_data_.substr(0, first_key_bytes), pages_.next_page};
  std::string page = pages_.begin_page(kBuiltLeafFlag, leaf_elements_.size(), body_bytes);
  if (pages_.output) {
    // An element's position counts from the element itself to its key.
    std::size_t position = leaf_elements_.size() * kBuiltElementBytes;
    for (const Element& element : leaf_elements_) {
      append_little_endian(page, static_cast<std::uint64_t>(holds_), 4);
      append_little_endian(page, position, 4);
      append_little_endian(page, element.key_bytes, 4);
      append_little_endian(page, element.value_bytes, 4);
      position = position + element.key_bytes + element.value_bytes - kBuiltElementBytes;
    }
    Result<void> written = pages_.output(page.append(leaf_data_));
    if (written && rest)
      written = copy_exactly(rest, leaf_elements_.back().value_bytes, pages_.output);
    if (written) written = pages_.end_page(body_bytes);
    if (!written) return written;
  }
  leaf_elements_.clear();
  leaf_data_.clear();
  return add_child(0, std::move(leaf));
}

// A branch with one child passes etcd's checks, but makes etcd panic in a later compaction. So a
// branch gets at least two children, and is written only when two more are left for the next one.
Result<void> TreeBuilder::add_child(std::size_t level, Child child) {
  if (level == levels_.size()) levels_.emplace_back();
  Level& open = levels_[level];
  open.body_bytes += kBuiltElementBytes + child.first_key.size();
  open.children.push_back(std::move(child));
  const std::size_t count = open.children.size();
  if (count < 4) return {};
  const std::size_t without_last =
      open.body_bytes - kBuiltElementBytes - open.children.back().first_key.size();
  return pages_for_body(without_last) > 1 ? emit_branch(level, count - 2) : Result<void>();
}

Result<void> TreeBuilder::emit_branch(std::size_t level, std::size_t count) {
  Level& open = levels_[level];
  std::string elements;
  std::string keys;
  for (std::size_t i = 0; i < count; ++i) {
    const Child& child = open.children[i];
    append_little_endian(elements, (count - i) * kBuiltElementBytes + keys.size(), 4);
    append_little_endian(elements, child.first_key.size(), 4);
    append_little_endian(elements, child.page, 8);
    keys += child.first_key;
  }
  const std::size_t body_bytes = elements.size() + keys.size();
  Child branch = {std::move(open.children[0].first_key), pages_.next_page};
  open.children.erase(open.children.begin(),
                      open.children.begin() + static_cast<std::ptrdiff_t>(count));
  open.body_bytes -= body_bytes;
  const std::string header = pages_.begin_page(kBuiltBranchFlag, count, body_bytes);
  if (pages_.output) {
    if (auto written = pages_.output(header + elements + keys); !written) return written;
    if (auto ended = pages_.end_page(body_bytes); !ended) return ended;
  }
  return add_child(level + 1, std::move(branch));
}

Result<std::uint64_t> TreeBuilder::finish() {
  if (!leaf_elements_.empty() || levels_.empty()) {
    if (auto emitted = emit_leaf(nullptr); !emitted) return emitted.error();
  }
  // Only the highest level can have a single child, which is the root.
  std::size_t level = 0;
  for (; levels_[level].children.size() > 1; ++level) {
    if (auto emitted = emit_branch(level, levels_[level].children.size()); !emitted)
      return emitted.error();
  }
  return levels_[level].children[0].page;
}

}  // namespace kvstore::backup::bolt

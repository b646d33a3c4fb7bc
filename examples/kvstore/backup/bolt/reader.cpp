#include "backup/bolt/reader.hpp"

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "raftkit/detail/endian.hpp"

namespace kvstore::backup::bolt {

using raftkit::Errc;
using raftkit::Error;
using raftkit::load_little_endian;
using raftkit::Result;

namespace {

constexpr std::size_t kHeaderSize = 16;  // of a page, of an element, and of a bucket's value
constexpr std::size_t kMetaPageSize = 80;
constexpr std::uint32_t kMagicNumber = 0xED0CDAED;
constexpr std::uint32_t kSwappedMagicNumber = 0xEDDA0CED;
constexpr std::uint32_t kSupportedVersion = 2;
constexpr std::uint16_t kBranchFlag = 1;
constexpr std::uint16_t kLeafFlag = 2;
constexpr std::uint32_t kBucketFlag = 1;
constexpr std::uint32_t kSmallestPage = 512;
constexpr std::uint32_t kLargestPage = std::uint32_t{16} << 20;
constexpr std::size_t kLongestKey = 32768;
// Each branch has at least two children, so no file has a deeper tree.
constexpr int kDeepestTree = 64;
// The rest of a longer page is read record by record.
constexpr std::size_t kBufferedBytes = std::size_t{64} << 10;

Error damaged_page(std::uint64_t page, const std::string& how) {
  return {Errc::corrupt_data, "page " + std::to_string(page) + " is damaged: " + how};
}

Result<Reader::Meta> parse_meta(std::string_view page) {
  const auto magic = load_little_endian<std::uint32_t>(page, 16);
  if (magic == kSwappedMagicNumber)
    return Error(Errc::not_supported, "it was written on a big-endian machine");
  if (magic != kMagicNumber) return Error(Errc::corrupt_data, "it is not a bbolt database");
  std::uint64_t fnv = 0xcbf29ce484222325;
  for (const char byte : page.substr(16, 56))
    fnv = (fnv ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  const Reader::Meta meta = {.page_size = load_little_endian<std::uint32_t>(page, 24),
                             .root = load_little_endian<std::uint64_t>(page, 32),
                             .page_count = load_little_endian<std::uint64_t>(page, 56),
                             .transaction = load_little_endian<std::uint64_t>(page, 64)};
  if (fnv != load_little_endian<std::uint64_t>(page, 72) || !std::has_single_bit(meta.page_size) ||
      meta.page_size < kSmallestPage || meta.page_size > kLargestPage)
    return Error(Errc::corrupt_data, "both meta pages are damaged");
  if (const auto version = load_little_endian<std::uint32_t>(page, 20);
      version != kSupportedVersion)
    return Error(Errc::not_supported,
                 "it has bbolt format " + std::to_string(version) + ", but only 2 is supported");
  return meta;
}

/// One depth-first walk of one tree.
class TreeWalk {
 public:
  TreeWalk(const Reader& reader, const RecordVisitor& visit)
      : reader_(reader), visit_(visit), pages_left_(reader.meta().page_count) {}

  Result<void> walk_page(std::uint64_t id, int depth) {
    if (depth > kDeepestTree) return damaged_page(id, "it lies too deep in its tree");
    const auto page = load(id);
    if (!page) return page.error();
    if (page->flags() == kBranchFlag) return walk_branch(*page, depth);
    if (leaf_depth_.value_or(depth) != depth)
      return damaged_page(id, "it lies at another depth than the other leaves");
    leaf_depth_ = depth;
    return walk_leaf(*page);
  }

  Result<void> walk_bucket(const Record& bucket) {
    const std::uint64_t parent = bucket.value_offset / reader_.meta().page_size;
    if (!bucket.is_bucket || bucket.value.size() < kHeaderSize)
      return damaged_page(parent, "a top-level record is not a bucket");
    if (const auto root = load_little_endian<std::uint64_t>(bucket.value, 0); root != 0)
      return walk_page(root, 0);
    const std::string_view bytes = bucket.value.substr(kHeaderSize);
    if (bytes.size() < kHeaderSize) return damaged_page(parent, "an inline bucket is too short");
    return walk_leaf({.id = parent,
                      .offset = bucket.value_offset + kHeaderSize,
                      .size = bytes.size(),
                      .head = std::string(bytes.substr(0, kBufferedBytes))});
  }

 private:
  struct Page {
    std::uint64_t id = 0;
    std::uint64_t offset = 0;  // in the file
    std::uint64_t size = 0;    // with its overflow pages
    std::string head;          // its first bytes

    [[nodiscard]] std::uint16_t flags() const { return load_little_endian<std::uint16_t>(head, 8); }
    [[nodiscard]] std::size_t count() const { return load_little_endian<std::uint16_t>(head, 10); }
  };

  /// An element of a branch or of a leaf.
  struct Element {
    Record record;
    std::uint64_t child = 0;
  };

  Result<Page> load(std::uint64_t id) {
    const Reader::Meta& meta = reader_.meta();
    if (id < 2 || id >= meta.page_count)
      return Error(Errc::corrupt_data,
                   "it refers to page " + std::to_string(id) + ", which is not a data page");
    Page page = {.id = id, .offset = id * meta.page_size, .size = 0, .head = {}};
    const std::size_t first = std::min<std::size_t>(meta.page_size, kBufferedBytes);
    if (auto read = reader_.read(page.offset, first, page.head); !read) return read.error();
    if (load_little_endian<std::uint64_t>(page.head, 0) != id)
      return damaged_page(id, "its header has another page number");
    const std::uint64_t pages = std::uint64_t{1} + load_little_endian<std::uint32_t>(page.head, 12);
    if (pages > meta.page_count - id) return damaged_page(id, "it extends beyond the last page");
    if (pages > pages_left_) return damaged_page(id, "its tree has more pages than the file");
    pages_left_ -= pages;
    page.size = pages * meta.page_size;
    if (const auto wanted = std::min<std::uint64_t>(page.size, kBufferedBytes); wanted > first) {
      if (auto read = reader_.read(page.offset, wanted, page.head); !read) return read.error();
    }
    return page;
  }

  /// The result is valid until the next call.
  Result<std::string_view> bytes_of(const Page& page, std::uint64_t offset, std::uint64_t size) {
    if (offset + size > page.size) return damaged_page(page.id, "an element lies outside it");
    if (offset + size <= page.head.size()) return std::string_view(page.head).substr(offset, size);
    if (auto read = reader_.read(page.offset + offset, size, buffer_); !read) return read.error();
    return std::string_view(buffer_);
  }

  Result<Element> element_of(const Page& page, std::size_t number) {
    const std::uint64_t start = kHeaderSize * (1 + number);
    const auto header = bytes_of(page, start, kHeaderSize);
    if (!header) return header.error();
    const bool is_leaf = page.flags() == kLeafFlag;
    const auto field = [&](std::size_t index) -> std::uint64_t {
      return load_little_endian<std::uint32_t>(*header, 4 * index);
    };
    const std::uint64_t position = start + field(is_leaf ? 1 : 0);
    const std::uint64_t key_size = field(is_leaf ? 2 : 1);
    const std::uint64_t value_size = is_leaf ? field(3) : 0;
    Element element;
    element.record.is_bucket = is_leaf && (field(0) & kBucketFlag) != 0;
    element.record.value_offset = page.offset + position + key_size;
    if (!is_leaf) element.child = load_little_endian<std::uint64_t>(*header, 8);
    if (key_size == 0 || key_size > kLongestKey)
      return damaged_page(page.id, "a key has " + std::to_string(key_size) + " bytes");
    if (position < kHeaderSize * (1 + page.count()))
      return damaged_page(page.id, "a key overlaps the table of elements");
    if (value_size > Reader::kMaxValueBytes && position + key_size + value_size <= page.size)
      return Error(Errc::not_supported,
                   "it has a record of " + std::to_string(value_size) + " bytes, but at most " +
                       std::to_string(Reader::kMaxValueBytes) + " are supported");
    const auto bytes = bytes_of(page, position, key_size + value_size);
    if (!bytes) return bytes.error();
    element.record.key = bytes->substr(0, key_size);
    element.record.value = bytes->substr(key_size);
    return element;
  }

  Result<void> walk_branch(const Page& page, int depth) {
    if (page.count() == 0) return damaged_page(page.id, "it is a branch without children");
    std::string last_key;
    for (std::size_t i = 0; i < page.count(); ++i) {
      const auto element = element_of(page, i);
      if (!element) return element.error();
      if (element->record.key <= last_key) return damaged_page(page.id, "a key is out of order");
      last_key = element->record.key;
      if (auto walked = walk_page(element->child, depth + 1); !walked) return walked;
    }
    return {};
  }

  Result<void> walk_leaf(const Page& page) {
    if (page.flags() != kLeafFlag)
      return damaged_page(page.id, "it has the unexpected type " + std::to_string(page.flags()));
    for (std::size_t i = 0; i < page.count(); ++i) {
      const auto element = element_of(page, i);
      if (!element) return element.error();
      if (element->record.key <= last_key_) return damaged_page(page.id, "a key is out of order");
      last_key_ = element->record.key;
      if (auto visited = visit_(element->record); !visited) return visited;
    }
    return {};
  }

  const Reader& reader_;
  const RecordVisitor& visit_;
  std::uint64_t pages_left_;
  std::optional<int> leaf_depth_;
  std::string last_key_;  // of all leaves so far
  std::string buffer_;
};

}  // namespace

Result<Reader> Reader::open(std::shared_ptr<const raftkit::storage::ReadableFile> file) {
  Reader reader;
  reader.file_ = std::move(file);
  const std::uint64_t size = reader.file_->size();
  if (size < kMetaPageSize) return Error(Errc::corrupt_data, "it is too short for a database");
  std::string page;
  if (auto read = reader.read(0, kMetaPageSize, page); !read) return read.error();
  Result<Meta> newest = parse_meta(page);
  // The second meta page lies at the page size, which is unknown if the first one is damaged.
  const std::uint64_t last = newest ? newest->page_size : kLargestPage;
  for (std::uint64_t offset = newest ? newest->page_size : kSmallestPage;
       offset <= last && offset + kMetaPageSize <= size;
       offset *= 2) {
    if (auto read = reader.read(offset, kMetaPageSize, page); !read) return read.error();
    const Result<Meta> second = parse_meta(page);
    if (!second || second->page_size != offset) continue;
    if (!newest || second->transaction > newest->transaction) newest = second;
    break;
  }
  if (!newest) return newest.error();
  if (newest->page_count > size / newest->page_size)
    return Error(Errc::corrupt_data,
                 "it is truncated: it has " + std::to_string(size / newest->page_size) + " of " +
                     std::to_string(newest->page_count) + " pages");
  reader.meta_ = *newest;
  return reader;
}

Result<void> Reader::for_each_bucket(const RecordVisitor& visit) const {
  return TreeWalk(*this, visit).walk_page(meta_.root, 0);
}

Result<void> Reader::for_each(std::string_view bucket, const RecordVisitor& visit) const {
  return for_each_bucket([&](const Record& each) {
    return each.key == bucket ? TreeWalk(*this, visit).walk_bucket(each) : Result<void>();
  });
}

Result<std::optional<std::string>> Reader::find(std::string_view bucket,
                                                std::string_view key) const {
  std::optional<std::string> value;
  const auto walked = for_each(bucket, [&](const Record& each) {
    if (each.key == key) value = each.value;
    return Result<void>();
  });
  if (!walked) return walked.error();
  return value;
}

Result<void> Reader::read(std::uint64_t offset, std::size_t size, std::string& out) const {
  out.resize(size);
  const auto count = file_->read_at(offset, std::as_writable_bytes(std::span(out)));
  if (!count) return count.error();
  if (*count == size) return {};
  return Error(Errc::corrupt_data,
               "it is truncated: it ends before byte " + std::to_string(offset + size));
}

}  // namespace kvstore::backup::bolt

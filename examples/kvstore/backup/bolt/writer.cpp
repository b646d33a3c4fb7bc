#include "backup/bolt/writer.hpp"

namespace kvstore::backup::bolt {

using raftkit::Result;

namespace {

constexpr std::uint16_t kWrittenMetaFlag = 0x04;
constexpr std::uint16_t kWrittenFreelistFlag = 0x10;
constexpr std::uint64_t kEmptyFreelistPage = 2;

/// Returns the body of a meta page.
std::string encode_meta(const Layout& layout, std::uint64_t transaction) {
  std::string meta;
  append_little_endian(meta, 0xED0CDAED, 4);  // The magic number.
  append_little_endian(meta, 2, 4);           // The format's version.
  append_little_endian(meta, PageStream::kPageBytes, 4);
  append_little_endian(meta, 0, 4);  // Flags.
  append_little_endian(meta, layout.root, 8);
  append_little_endian(meta, 0, 8);  // The root bucket's sequence.
  append_little_endian(meta, kEmptyFreelistPage, 8);
  append_little_endian(meta, layout.page_count, 8);
  append_little_endian(meta, transaction, 8);
  std::uint64_t fnv1a = 0xcbf29ce484222325;
  for (const char byte : meta)
    fnv1a = (fnv1a ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  append_little_endian(meta, fnv1a, 8);
  return meta;
}

Result<void> write_plain_page(PageStream& pages, std::uint16_t flags, const std::string& body) {
  if (auto written = pages.output(pages.begin_page(flags, 0, body.size()) + body); !written)
    return written;
  return pages.end_page(body.size());
}

/// Writes the tree of each bucket, and the tree of their names.
Result<Layout> write_trees(const std::vector<BucketSource>& buckets, PageStream& pages) {
  TreeBuilder names(pages, TreeBuilder::Holds::buckets);
  for (const BucketSource& bucket : buckets) {
    TreeBuilder tree(pages, TreeBuilder::Holds::values);
    if (auto filled = bucket.fill ? bucket.fill(tree) : Result<void>(); !filled)
      return filled.error();
    const auto root = tree.finish();
    if (!root) return root.error();
    std::string value;
    append_little_endian(value, *root, 8);
    append_little_endian(value, 0, 8);  // The bucket's sequence.
    if (auto added = add_record(names, bucket.name, value); !added) return added.error();
  }
  const auto root = names.finish();
  if (!root) return root.error();
  return Layout{*root, pages.next_page};
}

}  // namespace

Result<void> add_record(TreeBuilder& tree, std::string_view key, std::string_view value) {
  return tree.add(key, value.size(), [value](const Output& output) { return output(value); });
}

Result<Layout> measure(const std::vector<BucketSource>& buckets) {
  PageStream pages = {.next_page = kEmptyFreelistPage + 1};
  return write_trees(buckets, pages);
}

Result<void> write_file(const std::vector<BucketSource>& buckets,
                        const Layout& layout,
                        const Output& output) {
  PageStream pages = {.output = output};
  for (const std::uint64_t transaction : {0U, 1U}) {
    if (auto written = write_plain_page(pages, kWrittenMetaFlag, encode_meta(layout, transaction));
        !written)
      return written;
  }
  if (auto written = write_plain_page(pages, kWrittenFreelistFlag, ""); !written) return written;
  const auto actual = write_trees(buckets, pages);
  if (!actual) return actual.error();
  if (*actual == layout) return {};
  return raftkit::Error(raftkit::Errc::invalid_argument,
                        "the content of a bbolt file has changed since it was measured");
}

}  // namespace kvstore::backup::bolt

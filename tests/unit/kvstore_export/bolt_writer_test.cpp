#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "backup/bolt/writer.hpp"
#include "read_back.hpp"

namespace kvstore::test {
namespace {

namespace bolt = backup::bolt;
constexpr std::size_t kBoltPage = bolt::PageStream::kPageBytes;

BucketRecords numbered_records(std::size_t count, std::size_t key_bytes, std::size_t value_bytes) {
  BucketRecords records;
  for (std::size_t i = 0; i < count; ++i) {
    std::string key = std::to_string(1'000'000 + i);
    key.resize(key_bytes, '.');
    records.emplace_back(key, std::string(value_bytes, static_cast<char>('a' + i % 26)));
  }
  return records;
}

std::vector<bolt::BucketSource> one_bucket(const BucketRecords& records) {
  return {{"data", [&records](bolt::TreeBuilder& tree) {
             for (const auto& [key, value] : records) {
               if (auto added = bolt::add_record(tree, key, value); !added) return added;
             }
             return raftkit::Result<void>();
           }}};
}

std::string bolt_file_of(const BucketRecords& records) {
  const bolt::Layout layout = bolt::measure(one_bucket(records)).value();
  std::string file;
  bolt::write_file(one_bucket(records), layout, [&](std::string_view bytes) {
    file.append(bytes);
    return raftkit::Result<void>();
  }).value();
  REQUIRE(file.size() == layout.file_bytes());
  return file;
}

/// Walks the tree of a file's only bucket, to check the rules that the reader does not need.
class TreeShape {
 public:
  explicit TreeShape(const std::string& file) : file_(file) {
    const std::size_t names = number(32, 8) * kBoltPage;
    const std::size_t value = names + 16 + number(names + 20, 4) + number(names + 24, 4);
    (void)walk(number(value, 8), 1);
  }

  std::set<std::size_t> leaf_depths;
  std::size_t fewest_children = 2;
  std::size_t wrong_branch_keys = 0;
  std::size_t pages = 4;  // Two meta pages, the freelist, and the names of the buckets.

 private:
  /// Returns the page's first key.
  std::string walk(std::size_t page, std::size_t depth) {
    const std::size_t begin = page * kBoltPage;
    const std::size_t count = number(begin + 10, 2);
    pages += 1 + number(begin + 12, 4);
    if (number(begin + 8, 2) == 2) {
      leaf_depths.insert(depth);
      return key_at(begin + 16, 4);
    }
    fewest_children = std::min(fewest_children, count);
    for (std::size_t element = begin + 16; element < begin + 16 + 16 * count; element += 16) {
      if (walk(number(element + 8, 8), depth + 1) != key_at(element, 0)) ++wrong_branch_keys;
    }
    return key_at(begin + 16, 0);
  }
  [[nodiscard]] std::string key_at(std::size_t element, std::size_t field) const {
    return file_.substr(element + number(element + field, 4), number(element + field + 4, 4));
  }
  [[nodiscard]] std::size_t number(std::size_t offset, std::size_t bytes) const {
    std::size_t result = 0;
    while (bytes-- > 0)
      result = (result << 8) | static_cast<std::uint8_t>(file_.at(offset + bytes));
    return result;
  }

  const std::string& file_;
};

/// Returns the depth of the tree.
std::size_t check_written_tree(const BucketRecords& records) {
  const std::string file = bolt_file_of(records);
  const TreeShape shape(file);
  REQUIRE((read_bucket(file, "data") == records));
  REQUIRE(shape.fewest_children == 2);
  REQUIRE(shape.wrong_branch_keys == 0);
  REQUIRE(shape.pages * kBoltPage == file.size());
  REQUIRE(shape.leaf_depths.size() == 1);
  return *shape.leaf_depths.begin();
}

TEST_CASE("Every number of records gives a balanced tree with at least two children per branch",
          "[kvstore][bolt]") {
  // Four of these keys fit into a leaf, and four into a branch.
  std::size_t depth = 0;
  for (std::size_t count = 0; count <= 300; ++count) {
    CAPTURE(count);
    depth = check_written_tree(numbered_records(count, 1000, 0));
  }
  CHECK(depth == 4);
}

TEST_CASE("A branch of revision keys splits without leaving a single child", "[kvstore][bolt]") {
  // Each record fills a leaf, and 123 keys of 17 bytes fill a branch.
  const std::size_t count =
      GENERATE(as<std::size_t>(), 122, 123, 124, 125, 126, 246, 247, 248, 249);

  CHECK(check_written_tree(numbered_records(count, 17, 4000)) == (count <= 124 ? 2 : 3));
}

TEST_CASE("Keys that are longer than a page still give branches with two children",
          "[kvstore][bolt]") {
  for (std::size_t count = 1; count <= 20; ++count) {
    CAPTURE(count);
    (void)check_written_tree(numbered_records(count, bolt::TreeBuilder::kLongestKey, 1));
  }
}

TEST_CASE("Values around the page boundaries are read back from their overflow pages",
          "[kvstore][bolt]") {
  const std::size_t pages = GENERATE(as<std::size_t>(), 1, 2, 16, 17, 100);
  for (std::size_t less = 0; less <= 44; ++less) {
    CAPTURE(pages, less);
    BucketRecords records = numbered_records(4, 8, pages * kBoltPage - less);
    records[1].second = "small";
    (void)check_written_tree(records);
  }
}

TEST_CASE("No size of value makes the file half as large again as its data", "[kvstore][bolt]") {
  const std::size_t value_bytes = GENERATE(as<std::size_t>(), 1400, 2048, 2100, 4096, 8192);

  CHECK(bolt_file_of(numbered_records(200, 17, value_bytes)).size() < 300 * value_bytes);
}

TEST_CASE("The writer refuses keys that bbolt cannot store, and keys out of order",
          "[kvstore][bolt]") {
  const BucketRecords records = GENERATE(BucketRecords{{"", "empty"}},
                                         BucketRecords{{std::string(32769, 'k'), "long"}},
                                         BucketRecords{{"a", "1"}, {"a", "2"}},
                                         BucketRecords{{"b", "1"}, {"a", "2"}});

  const auto layout = bolt::measure(one_bucket(records));

  REQUIRE_FALSE(layout);
  CHECK(layout.error() == raftkit::Errc::invalid_argument);
}

TEST_CASE("The writer fails if the content is not what was measured", "[kvstore][bolt]") {
  const auto discard = [](std::string_view) { return raftkit::Result<void>(); };
  const bolt::Layout layout = bolt::measure(one_bucket(numbered_records(1, 8, 10))).value();
  const std::vector<bolt::BucketSource> short_value = {
      {"data", [](bolt::TreeBuilder& tree) {
         return tree.add("key", 10, [](const bolt::Output& output) { return output("short"); });
       }}};

  CHECK_FALSE(bolt::write_file(one_bucket(numbered_records(9, 8, 4000)), layout, discard));
  CHECK_FALSE(bolt::write_file(short_value, layout, discard));
}

}  // namespace
}  // namespace kvstore::test

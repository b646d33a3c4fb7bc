// The reader of bbolt files, on files that are made by hand.
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "backup/bolt/reader.hpp"
#include "etcd_file.hpp"
#include "support/bolt_pages.hpp"

namespace kvstore::test::bolt_reader_test {

namespace {

using backup::bolt::Reader;
using backup::bolt::Record;
using bolt_pages::branch;
using bolt_pages::bucket_at;
using bolt_pages::file_of;
using bolt_pages::kPage;
using bolt_pages::leaf;
using bolt_pages::little;
using bolt_pages::meta;
using bolt_pages::Pairs;
using bolt_pages::sample_file;
using raftkit::Errc;
using raftkit::Result;

Result<Pairs> read_bucket(const std::string& file, const std::string& bucket = "tree") {
  raftkit::testing::MemoryDisk disk;
  const auto reader = Reader::open(disk.open_readable(place_file(disk, file)).value());
  if (!reader) return reader.error();
  Pairs pairs;
  const auto read = reader->for_each(bucket, [&](const Record& each) {
    CHECK(file.substr(each.value_offset, each.value.size()) == each.value);
    pairs.emplace_back(each.key, each.value);
    return Result<void>();
  });
  if (!read) return read.error();
  return pairs;
}

std::string changed(std::size_t offset, const std::string& bytes) {
  return sample_file().replace(offset, bytes.size(), bytes);
}

/// The bucket "tree" has its root in page 3.
std::string tree_of(std::vector<std::string> pages) {
  pages.insert(pages.begin(), leaf(2, {{"tree", bucket_at(3)}}, 1));
  return file_of(pages);
}

std::string with_bucket_value(const std::string& value, unsigned flags) {
  return file_of({leaf(2, {{"tree", value}}, flags)});
}

}  // namespace

TEST_CASE("The bbolt reader shows the records of trees and of inline buckets", "[kvstore][bolt]") {
  const Pairs tree = {{"a", "1"}, {"b", ""}, {"c", std::string(kPage, 'v')}};

  CHECK(read_bucket(sample_file()).value() == tree);
  CHECK(read_bucket(sample_file() + std::string(5000, 'x')).value() == tree);
  CHECK(read_bucket(sample_file(), "small").value() == Pairs{{"x", "1"}});
  CHECK(read_bucket(sample_file(), "absent").value().empty());
}

TEST_CASE("The bbolt reader reads a page that is larger than its buffer", "[kvstore][bolt]") {
  Pairs pairs = {{"0", std::string(300000, 'v')}};
  for (int i = 10000; i < 15000; ++i)
    pairs.emplace_back(std::to_string(i), std::to_string(-i));

  CHECK((read_bucket(tree_of({leaf(3, pairs)})).value() == pairs));
}

TEST_CASE("The bbolt reader uses the newest valid meta page", "[kvstore][bolt]") {
  const auto root = [](std::uint64_t id, const std::string& key) {
    return bolt_pages::padded(leaf(id, {{"tree", bolt_pages::inline_bucket({{key, ""}})}}, 1));
  };
  const std::uint64_t newer = GENERATE(0U, 1U);
  const auto page = [&](std::uint64_t id) {
    return id == newer ? meta(id, {3, 4, 8}) : meta(id, {2, 4, 7});
  };
  std::string file = page(0) + page(1) + root(2, "old") + root(3, "new");

  CHECK(read_bucket(file).value() == Pairs{{"new", ""}});
  ++file[newer * kPage + 25];
  CHECK(read_bucket(file).value() == Pairs{{"old", ""}});
  ++file[(1 - newer) * kPage + 25];
  CHECK(read_bucket(file).error().message() == "both meta pages are damaged");
}

TEST_CASE("The bbolt reader names each kind of damage", "[kvstore][bolt]") {
  std::vector<std::string> chain;
  for (std::uint64_t id = 3; id < 100; ++id)
    chain.push_back(branch(id, {{"a", id + 1}}));
  const std::size_t first_leaf = 4 * kPage;
  const Pairs cases = {
      {"too short", ""},
      {"not a bbolt database", std::string(4096, 'x')},
      {"truncated", sample_file().substr(0, 7 * kPage - 1)},
      {"another page number", changed(first_leaf, little(5, 8))},
      {"unexpected type 16", changed(first_leaf + 8, little(16, 2))},
      {"overlaps the table", changed(first_leaf + 10, little(0xffff, 2))},
      {"beyond the last page", changed(first_leaf + 12, little(3, 4))},
      {"lies outside", changed(first_leaf + 20, little(kPage, 4))},
      {"a key has 0 bytes", changed(first_leaf + 24, little(0, 4))},
      {"a key has 32769 bytes", changed(first_leaf + 24, little(32769, 4))},
      {"lies outside", changed(first_leaf + 28, little(0xffffffff, 4))},
      {"page 1, which is not a data page", tree_of({branch(3, {{"a", 1}})})},
      {"page 4, which is not a data page", tree_of({branch(3, {{"a", 4}})})},
      {"without children", tree_of({branch(3, {})})},
      {"more pages than the file", tree_of({branch(3, {{"a", 3}})})},
      {"too deep", tree_of(chain)},
      {"out of order", tree_of({leaf(3, {{"b", ""}, {"a", ""}})})},
      {"out of order", tree_of({branch(3, {{"a", 4}, {"b", 4}}), leaf(4, {{"a", ""}})})},
      {"out of order", tree_of({branch(3, {{"b", 4}, {"a", 4}}), leaf(4, {})})},
      {"another depth",
       tree_of({branch(3, {{"a", 4}, {"b", 5}}), leaf(4, {}), branch(5, {{"b", 6}}), leaf(6, {})})},
      {"not a bucket", with_bucket_value(bucket_at(2), 0)},
      {"not a bucket", with_bucket_value("short", 1)},
      {"inline bucket is too short", with_bucket_value(bucket_at(0) + "short", 1)},
  };

  for (const auto& [words, file] : cases)
    check_refusal(read_bucket(file), Errc::corrupt_data, words);
}

TEST_CASE("The bbolt reader refuses another byte order or format", "[kvstore][bolt]") {
  const std::string swapped = little(0xEDDA0CED, 4);
  const std::string newer = meta(0, {.version = 3}) + meta(1, {.version = 3});

  check_refusal(read_bucket(changed(16, swapped).replace(kPage + 16, 4, swapped)),
                Errc::not_supported,
                "big");
  check_refusal(read_bucket(newer), Errc::not_supported, "format 3");
}

}  // namespace kvstore::test::bolt_reader_test

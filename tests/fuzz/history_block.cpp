// The blocks of kvstore's history files: what decodes is written and read again unchanged.
#include <algorithm>
#include <snappy.h>
#include <string>
#include <string_view>
#include <vector>

#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "mvcc/history/block.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

using kvstore::mvcc::Block;
using kvstore::mvcc::BlockBuilder;
using kvstore::mvcc::KeyValueView;
using kvstore::mvcc::RecordedPut;
using testing::require;

bool is_same_version(const KeyValueView& left, const KeyValueView& right) {
  return left.key == right.key && left.info == right.info && left.value == right.value;
}

bool is_same_put(const RecordedPut& left, const RecordedPut& right) {
  return left.number == right.number && left.previous == right.previous &&
         is_same_version(left.now, right.now) &&
         is_same_version(left.replaced.value_or(KeyValueView()),
                         right.replaced.value_or(KeyValueView()));
}

void check(std::string_view stored) {
  Block block;
  if (!block.decode(stored)) return require(block.puts().empty(), "a refused block has puts");
  BlockBuilder builder;
  for (const RecordedPut& put : block.puts()) {
    require(!put.replaced || put.previous < put.revision(), "a put leads to no earlier revision");
    builder.add(put);
  }
  builder.end_revision();
  Block again;
  require(again.decode(builder.build().bytes) &&
              std::ranges::equal(block.puts(), again.puts(), is_same_put),
          "a block changes when it is written again");
}

}  // namespace

std::vector<std::string> examples() {
  const KeyValueView first = {"key", {2, 2, 1, -7}, "one"};
  BlockBuilder builder;
  builder.add({0, first, 0, {}});
  builder.add({0, {"key", {2, 300, 2, 0}, "two"}, 2, first});
  builder.add({5, {"other", {3, 300, 17, 0}, ""}, 299, {}});
  builder.end_revision();
  const std::string stored = builder.build().bytes;
  std::string plain;
  snappy::Uncompress(stored.data(), stored.size(), &plain);
  return {stored, plain};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input = raftkit::fuzz::Input(data, size).rest();
  raftkit::fuzz::check(input);
  // Few changes of a compressed block would reach the decoder of its puts.
  std::string compressed;
  snappy::Compress(input.data(), input.size(), &compressed);
  raftkit::fuzz::check(compressed);
  return 0;
}

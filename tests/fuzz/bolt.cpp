// The reader of bbolt files: whatever it shows is in order and stands in the file where it says.
#include <optional>
#include <string>
#include <vector>

#include "backup/bolt/reader.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "support/bolt_pages.hpp"
#include "testing/check.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::fuzz {

namespace {

namespace bolt = kvstore::backup::bolt;
namespace pages = kvstore::test::bolt_pages;
using testing::require;

enum class Form : std::uint8_t { whole_file = 0, data_pages = 1 };

/// For data pages, it adds meta pages with the right checksums.
std::string file_from(Input& input) {
  if (static_cast<Form>(input.byte() % 2) == Form::whole_file) return std::string(input.rest());
  const std::uint64_t root = input.near(2);
  const std::uint64_t surplus = input.near(0);
  const std::string data = pages::padded(std::string(input.rest()));
  const pages::MetaPage meta = {root, 2 + data.size() / pages::kPage + surplus};
  return pages::meta(0, meta) + pages::meta(1, meta) + data;
}

/// Returns how many records it has seen, or nothing if the reader refuses the file.
std::optional<std::size_t> read_everything(const std::string& content) {
  testing::MemoryDisk disk;
  require(disk.create_directories("/given").has_value(), "the directory cannot be made");
  static_cast<void>(disk.open_writable("/given/db", storage::Disk::Open::truncate));
  disk.set_content("/given/db", content);
  const auto reader = bolt::Reader::open(*disk.open_readable("/given/db"));
  if (!reader) return std::nullopt;
  std::size_t count = 0;
  const auto read = reader->for_each_bucket([&](const bolt::Record& bucket) {
    std::string last_key;
    return reader->for_each(bucket.key, [&](const bolt::Record& record) {
      require(record.key > last_key, "the keys are out of order");
      require(record.value_offset + record.value.size() <= content.size(),
              "a value lies outside the file");
      require(content.compare(record.value_offset, record.value.size(), record.value) == 0,
              "a value is not at its offset");
      last_key = record.key;
      ++count;
      return Result<void>();
    });
  });
  if (read) return count;
  require(read.error() == Errc::corrupt_data, "damage is reported as another error");
  return std::nullopt;
}

}  // namespace

std::vector<std::string> examples() {
  const std::string file = pages::sample_file();
  require(read_everything(file) == 4U, "the example is not read completely");
  return {Recipe().byte(static_cast<std::uint8_t>(Form::whole_file)).rest(file),
          Recipe()
              .byte(static_cast<std::uint8_t>(Form::data_pages))
              .right()
              .right()
              .rest(file.substr(2 * pages::kPage))};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::Input input(data, size);
  static_cast<void>(raftkit::fuzz::read_everything(raftkit::fuzz::file_from(input)));
  return 0;
}

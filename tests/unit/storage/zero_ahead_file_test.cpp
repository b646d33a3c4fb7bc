// Counts what the write-ahead log and its zeros ahead write to a simulated disk.
#include "storage/disk/zero_ahead_file.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "log_fixture.hpp"
#include "storage/disk/disk_wrapper.hpp"
#include "storage/encoding.hpp"
#include "storage/wal/log.hpp"

namespace raftkit::storage::zero_ahead_file_test {

namespace {

constexpr std::uint64_t kKiB = 1 << 10;
constexpr std::uint64_t kPageBytes = 4 * kKiB;

struct Counts {
  std::uint64_t bytes = 0;
  std::uint64_t largest_write_bytes = 0;
  std::uint64_t syncs = 0;
  /// Syncs after the first write to a block, for which a file system also writes metadata.
  std::uint64_t expensive_syncs = 0;
};

class CountedFile final : public WritableFileWrapper {
 public:
  CountedFile(std::unique_ptr<WritableFile> inner, Counts& counts)
      : WritableFileWrapper(std::move(inner)), counts_(counts) {}

  Result<void> write_at(std::uint64_t offset, std::span<const std::byte> bytes) override {
    counts_.bytes += bytes.size();
    counts_.largest_write_bytes =
        std::max<std::uint64_t>(counts_.largest_write_bytes, bytes.size());
    blocks_ = std::max(blocks_, (offset + bytes.size() + kPageBytes - 1) / kPageBytes);
    return WritableFileWrapper::write_at(offset, bytes);
  }
  Result<void> sync() override {
    ++counts_.syncs;
    if (std::exchange(synced_blocks_, blocks_) != blocks_) ++counts_.expensive_syncs;
    return WritableFileWrapper::sync();
  }

 private:
  Counts& counts_;
  std::uint64_t blocks_ = 0;
  std::uint64_t synced_blocks_ = 0;
};

/// Wraps files as posix_disk() does, and counts what passes the wrapper.
class ZeroAheadDisk final : public DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;

  Result<std::unique_ptr<WritableFile>> open_writable(const std::string& path, Open mode) override {
    auto file = DiskWrapper::open_writable(path, mode);
    if (!file) return file;
    return make_zero_ahead_file(std::make_unique<CountedFile>(*std::move(file), counts));
  }

  Counts counts;
};

struct Fixture {
  test::MemoryDisk memory;
  test::FaultyDisk faulty{memory};
  ZeroAheadDisk disk{faulty};
  std::unique_ptr<LogStorage> log;
  std::uint64_t last_index = 0;

  void open_log(std::uint64_t segment_bytes = 2048 * kKiB) {
    WalInternals internals;
    internals.background = [](const auto& work) { work(); };
    internals.draw = [drawn = last_index]() mutable { return ++drawn; };
    const WalLogOptions options{
        .directory = "/log", .segment_bytes = segment_bytes, .reserve_bytes = 0};
    log = open_wal_log(disk, options, std::move(internals)).value();
  }

  /// Appends entries with one sync each, and returns false when one fails.
  bool append(std::uint64_t count, std::uint64_t entry_bytes) {
    const std::string payload(entry_bytes, 'x');
    for (; count > 0; --count, ++last_index) {
      if (!test::write(*log, test::Batch().append(1, last_index + 1, payload))) return false;
    }
    return true;
  }

  /// Returns a preallocated file whose next sync after a small write will write zeros.
  std::unique_ptr<WritableFile> file_with_small_syncs(std::uint64_t size) {
    REQUIRE(disk.create_directories("/d"));
    auto file = disk.open_writable("/d/f", Disk::Open::append).value();
    REQUIRE(file->preallocate(size));
    for (int sync = 0; sync < 32; ++sync)
      REQUIRE(file->sync());
    return file;
  }
};

bool write_and_sync(WritableFile& file, std::uint64_t offset, std::string_view text) {
  return file.write_at(offset, bytes_of(text)) && file.sync();
}

}  // namespace

TEST_CASE("A new log writes entries of 4 KiB and more only once", "[storage][wal][zeros]") {
  const std::uint64_t entry_bytes = GENERATE(4 * kKiB, 16 * kKiB, 64 * kKiB);
  const std::uint64_t total_bytes = 3072 * kKiB;  // more than a segment
  Fixture fixture;
  fixture.open_log();

  REQUIRE(fixture.append(total_bytes / entry_bytes, entry_bytes));

  CHECK(fixture.disk.counts.bytes < total_bytes * 103 / 100);
}

TEST_CASE("Small syncs among large ones write no zeros", "[storage][wal][zeros]") {
  Fixture fixture;
  fixture.open_log();

  for (int turn = 0; turn < 20; ++turn)
    REQUIRE((fixture.append(1, 64 * kKiB) && fixture.append(7, 16)));

  CHECK(fixture.disk.counts.bytes < 20 * (65 * kKiB));
}

TEST_CASE("Small entries rarely need an expensive sync, also after large ones",
          "[storage][wal][zeros]") {
  const std::uint64_t large_entries = GENERATE(0U, 10U);
  Fixture fixture;
  fixture.open_log();
  REQUIRE(fixture.append(large_entries, 64 * kKiB));
  REQUIRE(fixture.append(64, 256));
  fixture.disk.counts = {};

  REQUIRE(fixture.append(2000, 256));

  CHECK(fixture.disk.counts.syncs == 2000);
  CHECK(fixture.disk.counts.expensive_syncs == 2);  // one for each 256 KiB
}

TEST_CASE("A log writes at most 256 KiB of zeros ahead, one page at a time",
          "[storage][wal][zeros]") {
  Fixture fixture;
  fixture.open_log();

  REQUIRE(fixture.append(32, 16));

  CHECK(fixture.disk.counts.bytes > 250 * kKiB);
  CHECK(fixture.disk.counts.bytes < 262 * kKiB);
  CHECK(fixture.disk.counts.largest_write_bytes == kPageBytes);
}

TEST_CASE("A power cut while the log writes zeros loses no synced entry", "[storage][wal][zeros]") {
  const auto survivors =
      GENERATE(test::Survivors::none, test::Survivors::newest, test::Survivors::any);
  const std::uint64_t changes = GENERATE(range(20U, 70U));
  Fixture fixture;
  fixture.open_log(64 * kKiB);
  fixture.memory.fail_after(changes);
  REQUIRE_FALSE(fixture.append(100, 256));

  fixture.log.reset();
  fixture.memory.lose_power(changes, survivors);
  fixture.open_log(64 * kKiB);

  CHECK(testing::read_all(*fixture.log, 1, fixture.last_index).value().size() ==
        fixture.last_index);
}

TEST_CASE("Zeros ahead change neither the content nor the size of a file", "[storage][zeros]") {
  Fixture fixture;
  std::string expected(700'000, '\0');

  // The second turn opens the file again, and must not overwrite what the first one wrote.
  for (const auto& offsets : {std::vector{300'000U, 0U, 690'000U, 500U}, std::vector{100U}}) {
    const auto file = fixture.file_with_small_syncs(expected.size());
    for (const unsigned offset : offsets) {
      REQUIRE(write_and_sync(*file, offset, "abc"));
      expected.replace(offset, 3, "abc");
    }
  }

  CHECK(fixture.disk.counts.bytes > 256 * kKiB);
  CHECK((fixture.memory.content("/d/f") == expected));
}

TEST_CASE("Zeros ahead do not overwrite appended bytes", "[storage][zeros]") {
  Fixture fixture;
  const auto file = fixture.file_with_small_syncs(100);

  REQUIRE(file->append(bytes_of("end")));
  REQUIRE(write_and_sync(*file, 0, "abc"));

  CHECK(fixture.memory.content("/d/f") == "abc" + std::string(97, '\0') + "end");
}

TEST_CASE("Space that is preallocated again after a truncation gets zeros again",
          "[storage][zeros]") {
  Fixture fixture;
  const auto file = fixture.file_with_small_syncs(kPageBytes);
  REQUIRE(write_and_sync(*file, 0, "abc"));

  REQUIRE((file->truncate(0) && file->preallocate(kPageBytes)));
  REQUIRE(write_and_sync(*file, 0, "abc"));

  CHECK(fixture.disk.counts.bytes == 2 * kPageBytes);
}

TEST_CASE("A sync succeeds although its zeros cannot be written", "[storage][zeros]") {
  Fixture fixture;
  const auto file = fixture.file_with_small_syncs(64 * kKiB);
  fixture.faulty.set({.operation = test::DiskOperation::write, .nth = 2, .lasts = true});

  CHECK(write_and_sync(*file, 0, "abc"));

  CHECK(fixture.faulty.matched() == 2);
}

}  // namespace raftkit::storage::zero_ahead_file_test

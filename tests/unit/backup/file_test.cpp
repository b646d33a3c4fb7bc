// Backup files, and the options that name them.
#include <catch2/catch.hpp>

#include "raftkit/backup.hpp"
#include "raftkit/config.hpp"

#include "testing/disk/faulty_disk.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::backup_file_test {

using testing::FaultyDisk;
using testing::MemoryDisk;

namespace {

constexpr EntryId kLast{Term{3}, Index{40}};

Result<BackupInfo> write(const std::string& content, const BackupOptions& options) {
  return write_backup(
      *make_snapshot_source({kLast, nullptr}, Bytes::copy_of(content)), "backup", options);
}

std::string content_of(storage::Disk& disk) {
  const auto source = open_backup("backup", {&disk}).value();
  std::string content;
  std::string piece(100'000, '\0');
  while (const std::size_t count = source->read(std::as_writable_bytes(std::span(piece))).value())
    content.append(piece, 0, count);
  return content;
}

bool is_refused(const std::string& file) {
  MemoryDisk disk;
  REQUIRE(storage::write_file_atomically(disk, "file", std::as_bytes(std::span(file))));
  const auto verified = verify_backup("file", {&disk});
  return !verified && verified.error() == Errc::corrupt_data &&
         verified.error().message().starts_with("file ");
}

}  // namespace

TEST_CASE("A backup is durable, and is read back with its position and its size", "[backup]") {
  const std::size_t size = GENERATE(0U, 1U, 262'144U, 600'000U);
  std::string content;
  while (content.size() < size)
    content += static_cast<char>(content.size() % 251);
  MemoryDisk disk;
  std::uint64_t reported = 0;
  const BackupOptions options{&disk, [&](const BackupProgress& now) { reported = now.done_bytes; }};

  REQUIRE(write(content, options));
  disk.lose_power(0, testing::Survivors::none);

  CHECK(std::exchange(reported, 0) == size);
  const BackupInfo info = verify_backup("backup", options).value();
  CHECK((info.meta.last == kLast && info.content_bytes == size && reported == size));
  CHECK((content_of(disk) == content));
}

TEST_CASE("A backup with any byte changed, missing or added is refused", "[backup]") {
  MemoryDisk disk;
  REQUIRE(write("some content", {&disk}));
  const std::string file = storage::read_file(disk, "backup", 4096).value();

  CHECK_FALSE(is_refused(file));
  CHECK(is_refused(file + '\0'));
  for (std::size_t at = 0; at < file.size(); ++at) {
    std::string changed = file;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    CAPTURE(at);
    CHECK((is_refused(changed) && is_refused(file.substr(0, at))));
  }
}

TEST_CASE("A backup that fills the disk leaves the previous one and no other file", "[backup]") {
  using testing::DiskOperation;
  const auto operation = GENERATE(
      DiskOperation::open, DiskOperation::write, DiskOperation::sync, DiskOperation::rename);
  MemoryDisk memory;
  REQUIRE(write("previous", {&memory}));
  FaultyDisk disk(memory);
  disk.set({.operation = operation, .code = Errc::out_of_space});

  const auto written = write(std::string(600'000, 'x'), {&disk});

  CHECK((!written && written.error() == Errc::out_of_space));
  CHECK(content_of(memory) == "previous");
  CHECK_FALSE(memory.exists("backup.tmp"));
}

TEST_CASE("Only one backup at a time is written to a path", "[backup]") {
  MemoryDisk disk;
  std::optional<Result<BackupInfo>> second;

  REQUIRE(
      write("first", {&disk, [&](const BackupProgress&) { second = write("second", {&disk}); }}));

  CHECK((second && !*second && second->error() == Errc::already_locked));
  CHECK(content_of(disk) == "first");
}

TEST_CASE("A program's own option takes the place of a newer one of raftkit's", "[backup]") {
  const std::string name = GENERATE("initial-backup", "backup-file", "initial-join");
  const bool is_added_first = GENERATE(true, false);
  config::MemberOptions member;
  std::string own;
  config::OptionTable table({.name = "released", .version_text = ""});
  if (!is_added_first) config::add_member_options(table, member);
  table.add({.name = name, .group = "Own", .help = "Its own."}, config::bind(own));
  if (is_added_first) config::add_member_options(table, member);

  const auto parsed = config::parse(table, std::vector<std::string>{"--" + name + "=value"}, {});

  CHECK(std::holds_alternative<config::Run>(parsed));
  CHECK(own == "value");
  CHECK((member.initial_backup.empty() && member.backup_file.empty()));
}

TEST_CASE("A program can do without the backup options", "[backup]") {
  config::MemberOptions member;
  config::OptionTable table({.name = "own", .version_text = "", .has_backup_options = false});
  config::add_member_options(table, member);

  CHECK(table.find("initial-backup") == nullptr);
  CHECK(table.find("backup-file") == nullptr);
  CHECK(table.find("initial-join") != nullptr);
}

}  // namespace raftkit::backup_file_test

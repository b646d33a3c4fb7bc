// What LevelDB takes for absent: neither a file that is lost nor one that cannot be looked at.
#include <memory>
#include <string>

#include <catch2/catch.hpp>
#include <leveldb/db.h>
#include <leveldb/env.h>

#include "raftkit/storage.hpp"

#include "storage/disk/disk_wrapper.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::storage {

namespace {

/// A disk on which some file cannot be looked at, though it can be read.
class ShyDisk final : public DiskWrapper {
 public:
  using DiskWrapper::DiskWrapper;

  void hide(std::string ending) { hidden_ = std::move(ending); }

  bool exists(const std::string& path) override {
    return !is_hidden(path) && DiskWrapper::exists(path);
  }
  Result<std::uint64_t> file_size(const std::string& path) override {
    if (is_hidden(path)) return Error(Errc::io_error, path + ": an injected fault");
    return DiskWrapper::file_size(path);
  }

 private:
  [[nodiscard]] bool is_hidden(const std::string& path) const {
    return !hidden_.empty() && path.ends_with(hidden_);
  }

  std::string hidden_;
};

leveldb::Status open(leveldb::Env& env, std::unique_ptr<leveldb::DB>& db) {
  db.reset();
  leveldb::Options options;
  options.env = &env;
  options.create_if_missing = true;
  options.paranoid_checks = true;
  leveldb::DB* opened = nullptr;
  leveldb::Status status = leveldb::DB::Open(options, "/db", &opened);
  db.reset(opened);
  return status;
}

void lose_tables(testing::MemoryDisk& disk) {
  for (const std::string& path : disk.files()) {
    if (path.ends_with(".ldb")) REQUIRE(disk.remove_file(path));
  }
}

}  // namespace

TEST_CASE("A key whose table is gone is not absent", "[storage][env]") {
  testing::MemoryDisk disk;
  const auto env = make_leveldb_env(disk);
  std::unique_ptr<leveldb::DB> db;
  REQUIRE(open(*env, db).ok());
  REQUIRE(db->Put({}, "key", "value").ok());
  REQUIRE(open(*env, db).ok());  // moves it to a table
  REQUIRE(open(*env, db).ok());  // and forgets what is in it
  lose_tables(disk);

  std::string value;
  const auto status = db->Get({}, "key", &value);

  CHECK(status.IsCorruption());
  CHECK_THAT(status.ToString(), Catch::Contains(".ldb is missing"));
}

TEST_CASE("Where CURRENT cannot be looked at no new database is made", "[storage][env]") {
  testing::MemoryDisk memory;
  ShyDisk disk(memory);
  const auto env = make_leveldb_env(disk);

  CHECK_FALSE(env->FileExists("/db/CURRENT"));
  disk.hide("/CURRENT");
  CHECK(env->FileExists("/db/CURRENT"));
}

TEST_CASE("A log that has lost its end is damage, also when its successor cannot be looked at",
          "[storage][env]") {
  testing::MemoryDisk memory;
  ShyDisk disk(memory);
  REQUIRE(memory.create_directories("/db"));
  for (const char* path : {"/db/000003.log", "/db/000005.log"}) {
    REQUIRE(memory.open_writable(path, Disk::Open::create_new));
    memory.set_content(path, "torn");
  }
  const auto env = make_leveldb_env(disk);
  const auto open_log = [&] {
    leveldb::SequentialFile* opened = nullptr;
    leveldb::Status status = env->NewSequentialFile("/db/000003.log", &opened);
    const std::unique_ptr<leveldb::SequentialFile> file(opened);
    return status;
  };
  REQUIRE(open_log().IsCorruption());

  disk.hide("/000005.log");

  CHECK(open_log().IsIOError());
}

}  // namespace raftkit::storage

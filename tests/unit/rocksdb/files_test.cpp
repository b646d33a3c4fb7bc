// The copy of a database's files, and reads of them that fail.
#include "rocks/files.hpp"

#include <fstream>

#include "rocks/own_rows.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_files {

TEST_CASE("The successor of a database gets each file that holds data, and no other") {
  const std::vector<std::string> data{
      "1.blob", "2.log", "3.sst", "CURRENT", "IDENTITY", "MANIFEST-4", "OPTIONS-5"};
  const TemporaryDirectory from;
  const TemporaryDirectory to;
  for (const std::string& name : data)
    std::ofstream(from / name) << name;
  std::ofstream(from / "LOCK") << "";
  MeasuredDisk disk;
  disk.has_no_links = GENERATE(false, true);

  must(rocks::link_database(disk, from.path(), to.path()));

  CHECK_THAT(must(disk.list(to.path())), Catch::UnorderedEquals(data));
  CHECK(std::filesystem::file_size(to / "IDENTITY") == 8);
  CHECK(error_of(rocks::link_database(disk, from / "missing", to.path())) == Errc::not_found);
}

TEST_CASE("A file that vanishes during the copy is left out") {
  const TemporaryDirectory from;
  const TemporaryDirectory to;
  std::filesystem::create_symlink(from / "gone", from / "1.sst");
  MeasuredDisk disk;
  disk.has_no_links = true;

  must(rocks::link_database(disk, from.path(), to.path()));

  CHECK(must(disk.list(to.path())).empty());
}

TEST_CASE("Each question about raftkit's own rows passes the damage of their table on") {
  LoneDatabase state({.sessions = false});
  state.apply({"a"});
  must(state.sync());
  state.machine.reset();
  const auto directory = std::make_shared<std::string>(state.root / "state-0");
  const auto database = must(
      rocks::OpenDatabase::open(directory, must(rocks::Settings::make(state.options, {}, {}))));
  std::vector<rocksdb::LiveFileMetaData> tables;
  database->db->GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables)
    std::fstream(*directory + table.name).seekp(4) << "damage";

  CHECK(error_of(rocks::OwnRows::position_in(*database)) == Errc::damaged);
  CHECK(error_of(rocks::OwnRows::durable_in(*database, {})) == Errc::damaged);
  CHECK(error_of(rocks::OwnRows::files_end_at(*database, Index{1})) == Errc::damaged);
  CHECK(error_of(rocks::OwnRows(nullptr).load(*database)) == Errc::damaged);
  CHECK(error_of(rocks::OwnRows::renumber(*database, Index{2})) == Errc::damaged);
}

}  // namespace raftkit::test::rocksdb_files

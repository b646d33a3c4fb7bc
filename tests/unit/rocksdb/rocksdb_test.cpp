// RocksDbStateMachine in running members.
#include "raftkit/rocksdb.hpp"

#include <filesystem>
#include <fstream>
#include <rocksdb/table.h>
#include <set>

#include "raftkit/file_snapshot.hpp"

#include "unit/service/services.hpp"

namespace raftkit::test::on_rocksdb {

namespace fs = std::filesystem;

/// Appends each command to one value, which it keeps in two column families, and answers with it.
class Text final : public RocksDbStateMachine {
 public:
  explicit Text(const StateMachineHome& home, RocksDbOptions options = {.families = {{"copy", {}}}})
      : RocksDbStateMachine(home, std::move(options)) {}

  static std::string in(const Database& database, const std::string& family = "default") {
    std::string text;
    check(database.db->Get({}, database.families.at(family), "text", &text));
    return text;
  }

 private:
  Bytes apply_command(const Command& command, const Database& database, Batch& batch) override {
    const std::string text = in(database).append(command.payload.view());
    check(batch.Put("text", text));
    check(batch.Put(database.families.at("copy"), "text", text));
    return Bytes::copy_of(text);
  }
};

struct Texts : Services {
  explicit Texts(std::size_t founders) : Services(founders) {
    machine = [](const auto& home) { return std::make_unique<Text>(home); };
    tune = [](NodeOptions& node) { node.retained_entries = node.retained_bytes = 0; };
  }

  [[nodiscard]] fs::path first_database(std::size_t number) const {
    return places.directory(number) + "/member/state/state-0";
  }
  Service& start_from(SeedFactory seed) {
    LaunchOptions options = member(0);
    options.seed = std::move(seed);
    return start(0, options);
  }
};

Result<std::string> read_copy(const Replica& replica) {
  return replica.read_in_parallel<Text>(
      [](const Text& text) { return Text::in(*text.database(), "copy"); });
}

SeedFactory seed_from(const std::string& path) {
  return seed_from_source(
      [path] { return storage::make_file_snapshot_source(storage::posix_disk(), {}, path); });
}

void damage_tables(const fs::path& database) {
  for (const auto& file : fs::directory_iterator(database)) {
    if (file.path().extension() == ".sst") std::fstream(file.path()) << "damage";
  }
}

rocksdb::Options without_checksums() {
  rocksdb::BlockBasedTableOptions tables;
  tables.checksum = rocksdb::kNoChecksum;
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
  return options;
}

void put_without_checksums(const fs::path& database, const std::string& text) {
  std::vector<rocksdb::ColumnFamilyHandle*> families;
#if ROCKSDB_MAJOR >= 10
  std::unique_ptr<rocksdb::DB> opened;
#else
  rocksdb::DB* opened = nullptr;
#endif
  Text::check(rocksdb::DB::Open({},
                                database,
                                {{"default", without_checksums()}, {"copy", {}}, {"raftkit", {}}},
                                &families,
                                &opened));
  const std::unique_ptr<rocksdb::DB> db(std::exchange(opened, nullptr));
  for (auto* family : families)
    Text::check(db->DestroyColumnFamilyHandle(family));
  Text::check(db->Put({}, "text", text));
  Text::check(db->Flush({}));
}

TEST_CASE("RocksDB keeps its data and sessions through a restart, and in a backup") {
  Texts texts(1);
  const SessionId session{must(texts.start(0).forward(OpenSession{})).index.value};
  const SessionCommand command{session, 1, 1, Bytes::copy_of("a")};
  must(texts[0].forward(command));
  must(texts[0].snapshot());
  ask(texts[0], "b");
  const std::string backup = texts.places.root / "backup";
  must(texts[0].backup(backup));

  texts.stop(0);
  // A release that does not know the second family must still open it.
  texts.machine = [](const auto& home) { return std::make_unique<Text>(home, RocksDbOptions()); };
  Texts restored(1);

  for (const Service* each : {&texts.start(0), &restored.start_from(seed_from_backup(backup))}) {
    CHECK(must(each->forward(command)).result.view() == "a");
    CHECK(must(read_copy(*each)) == "ab");
  }
}

TEST_CASE("After a restore, commands and reads meet a new object, and the old one stays usable") {
  struct Cached final : RocksDbStateMachine {
    explicit Cached(const StateMachineHome& home)
        : RocksDbStateMachine(home), text(Text::in(*database())) {}

    Bytes apply_command(const Command& command,
                        const Database& /*database*/,
                        Batch& batch) override {
      check(batch.Put("text", text.append(command.payload.view())));
      return Bytes::copy_of(text);
    }

    std::string text;
  };
  Texts texts(1);
  std::vector<const Cached*> made;
  texts.machine = [&](const auto& home) {
    auto machine = std::make_unique<Cached>(home);
    made.push_back(machine.get());
    return machine;
  };
  ask(texts.start(0), "a");
  std::size_t restored = 0;
  SECTION("from a backup") {
    const std::string backup = texts.places.root / "backup";
    must(texts[0].backup(backup));
    texts.stop(0);
    fs::remove_all(texts.places.directory(0));
    texts.start_from(seed_from_backup(backup));
  }
  SECTION("from a leader's snapshot") {
    must(texts[0].add_learner(texts.places.url(restored = 1)));
    must(texts[0].snapshot());
    must(texts.start(1).read_index());
  }

  CHECK(ask(texts[restored], "b") == "ab");
  CHECK(must(texts[restored].read<Cached>([](const Cached& own) { return own.text; })) == "ab");
  REQUIRE(made.size() == 3);
  CHECK(made.at(1)->text.empty());
  CHECK(Text::in(*made.at(1)->database()) == "ab");
}

TEST_CASE("Each database that a program gets refuses writes") {
  struct Writer final : RocksDbStateMachine {
    explicit Writer(const StateMachineHome& home)
        : RocksDbStateMachine(home), at_start(write(*database())) {}

    /// Returns the text of the refusals if they are equal.
    static std::string write(const Database& database) {
      rocksdb::DB& db = *database.db;
      rocksdb::WriteBatch batch;
      const std::set outcomes = {db.Put({}, "a", "b").ToString(),
                                 db.Merge({}, "a", "b").ToString(),
                                 db.Delete({}, "a").ToString(),
                                 db.SingleDelete({}, "a").ToString(),
                                 db.DeleteRange({}, db.DefaultColumnFamily(), "a", "b").ToString(),
                                 db.Write({}, &batch).ToString(),
                                 db.IngestExternalFile({"file"}, {}).ToString(),
                                 db.DropColumnFamily(database.families.at("raftkit")).ToString()};
      return outcomes.size() == 1 ? *outcomes.begin() : "they differ";
    }
    Bytes apply_command(const Command& /*command*/,
                        const Database& database,
                        Batch& /*batch*/) override {
      static_cast<void>(Text::in(database));  // The first read ends the sharing of writes.
      return Bytes::copy_of(write(database));
    }

    std::string at_start;
  };
  Services cluster(1);
  cluster.machine = [](const auto& home) { return std::make_unique<Writer>(home); };
  const Service& member = cluster.start(0);

  const std::string refusal = ask(member, "first");
  CHECK_THAT(refusal, Catch::Contains("the batch of apply_command()"));
  CHECK(ask(member, "second") == refusal);
  CHECK(must(member.read<Writer>([](const Writer& own) { return own.at_start; })) == refusal);
  CHECK(must(member.read_in_parallel<Writer>(
            [](const Writer& own) { return Writer::write(*own.database()); })) == refusal);
}

TEST_CASE("A cluster starts from an existing RocksDB database") {
  Texts old(1);
  if (GENERATE(false, true)) {  // Its sessions have indexes that the new log has not reached.
    ask(old.start(0), "old");
    old.stop(0);
  } else {
    const Text plain({old.first_database(0).parent_path(), true}, {});
    const auto database = plain.database();
    Text::check(database->db->GetRootDB()->DropColumnFamily(database->families.at("raftkit")));
    Text::check(
        database->db->GetRootDB()->Put({}, "text", "old"));  // It is only in RocksDB's own log.
  }
  Texts texts(1);

  CHECK(ask(texts.start_from(seed_from(old.first_database(0))), "er") == "older");

  texts.stop(0);
  CHECK(must(read_copy(texts.start(0))) == "older");
}

TEST_CASE("A reader keeps its database while a snapshot replaces it") {
  Texts texts(3);
  texts.start_founders();
  ask(texts[0], "a");
  auto old =
      must(texts[0].read_in_parallel<Text>([](const Text& text) { return text.database(); }));

  const auto fail = [](const Text&) { Text::check(rocksdb::Status::Corruption()); };
  CHECK(error_of(texts[0].read_in_parallel<Text>(fail)) == Errc::damaged);
  CHECK(ask(texts[0], "b") == "ab");

  CHECK(Text::in(*old) == "a");
  CHECK(fs::exists(texts.first_database(0)));
  old.reset();
  wait_until([&] { return !fs::exists(texts.first_database(0)); });
}

TEST_CASE("A damaged RocksDB database is repaired from another member") {
  const std::string lost = GENERATE("blocks", "CURRENT", "");
  CAPTURE(lost);
  Texts texts(3);
  texts.start_founders();
  ask(texts[0], "a");
  must(texts[0].snapshot());
  texts.stop(0);

  if (lost == "blocks") damage_tables(texts.first_database(0));
  fs::remove_all(texts.first_database(0) / lost);

  CHECK(ask(texts.start(0), "b") == "ab");
  CHECK(must(texts[0].compare()).agreeing.size() == 3);
}

TEST_CASE("A parallel read sees one state while commands go on") {
  Texts texts(1);
  ask(texts.start(0), "a");

  must(texts[0].read_in_parallel<Text>([&](const Text& text) {
    CHECK(ask(texts[0], "b") == "ab");
    const auto database = text.database();
    CHECK(Text::in(*database, "copy") == "a");
    std::vector<std::string> values;
    Text::check(database->db->MultiGet({}, {"text"}, &values).at(0));
    CHECK(values.at(0) == "a");
    const std::unique_ptr<rocksdb::Iterator> rows(database->db->NewIterator({}));
    rows->SeekToFirst();
    CHECK(rows->value().ToString() == "a");
  }));

  CHECK(must(read_copy(texts[0])) == "ab");
}

TEST_CASE("A member refuses RocksDB options that a snapshot cannot follow") {
  Texts texts(1);
  const std::string elsewhere = texts.places.root / "elsewhere";
  std::vector<RocksDbOptions> refused(6);
  refused[0].database.wal_dir = elsewhere;
  refused[1].database.db_paths = {{elsewhere, 1}};
  refused[2].database.cf_paths = {{elsewhere, 1}};
  refused[3].families = {{"raftkit", {}}};
  refused[4].database.compaction_style = rocksdb::kCompactionStyleFIFO;
  refused[5].database.table_factory.reset(rocksdb::NewPlainTableFactory());

  for (const RocksDbOptions& options : refused) {
    LaunchOptions member = texts.member(0);
    member.state_machine = [&](const auto& home) { return std::make_unique<Text>(home, options); };
    CHECK(error_of(Service::start(member)) == Errc::invalid_option);
  }

  CHECK(ask(texts.start(0), "a") == "a");
}

TEST_CASE("A member overrides the RocksDB options that would hide damage") {
  RocksDbOptions options{.database = without_checksums(), .families = {{"copy", {}}}};
  options.database.best_efforts_recovery = true;
  Texts texts(1);
  texts.machine = [&](const auto& home) { return std::make_unique<Text>(home, options); };

  CHECK(ask(texts.start(0), "a") == "a");

  const rocksdb::Options used =
      must(texts[0].read<Text>([](const Text& text) { return text.database()->db->GetOptions(); }));
  CHECK_FALSE(used.best_efforts_recovery);
  CHECK(used.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()->checksum ==
        rocksdb::kCRC32c);
}

TEST_CASE("A member opens and backs up tables without checksums") {
  Texts texts(1);
  ask(texts.start(0), "a");
  must(texts[0].snapshot());
  texts.stop(0);
  put_without_checksums(texts.first_database(0), "unchecked");
  const std::string backup = texts.places.root / "backup";

  must(texts.start(0).backup(backup));

  Texts restored(1);
  CHECK(ask(texts[0], "!") == "unchecked!");
  CHECK(ask(restored.start_from(seed_from_backup(backup)), "!") == "unchecked!");
}

TEST_CASE("A host founds a group on RocksDB once its options are corrected") {
  RocksDbOptions options{.families = {{"raftkit", {}}}, .sessions = false};
  Texts texts(1);
  texts.machine = [&](const auto& home) { return std::make_unique<Text>(home, options); };
  Service& host = texts.start(0, texts.host(0));
  CHECK(error_of(host.start_replica(GroupId{1}, {host.founding_hosts()})) == Errc::invalid_option);

  options.families = {{"copy", {}}};

  must(host.start_replica(GroupId{1}, {host.founding_hosts()}));
  CHECK(ask(host.replica(GroupId{1}), "a") == "a");
}

}  // namespace raftkit::test::on_rocksdb

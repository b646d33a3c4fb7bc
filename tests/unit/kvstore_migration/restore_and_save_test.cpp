#include <catch2/catch.hpp>

#include "raftkit/storage.hpp"

#include "directory_disk.hpp"
#include "migration/conversion.hpp"
#include "migration/restore.hpp"
#include "migration/salvage.hpp"
#include "migration/save.hpp"
#include "samples.hpp"
#include "support/etcd_wal.hpp"

namespace kvstore::test::restore_and_save {

using raftkit::Errc;
using raftkit::testing::Survivors;

struct Host {
  DirectoryDisk disk;
  raftkit::config::MemberOptions member;

  explicit Host(const std::string& wal_dir = "") {
    member.data_dir = "/data";
    member.wal_dir = wal_dir;
    member.log_storage = raftkit::config::LogStorageKind::leveldb;
    put_file(disk, "/backups/db", sample_snapshot());
  }

  auto restore() {
    return migration::restore_snapshot(member, {.path = "/backups/db", .disk = &disk});
  }
  auto save() {
    return migration::save_snapshot({"/backups/db", member.data_dir, member.wal_dir, &disk});
  }

  /// As a member leaves it that is killed before its store and its commit index are written.
  void append_to_log(const raftkit::Bytes& command,
                     raftkit::EntryType type = raftkit::EntryType::normal) {
    const std::string home = member.wal_dir.empty() ? "/data/member" : member.wal_dir;
    const auto log =
        raftkit::storage::open_leveldb_log_storage(disk, {.directory = home + "/log"}).value();
    const raftkit::Index last = log->load({}).value()->last;
    raftkit::PersistBatch batch;
    batch.append.push_back({{raftkit::Term{1}, last + 1}, type, command});
    log->write({&batch, 1}).value();
  }

  void check_restore_can_be_repeated() {
    // The server must not take the remains for an empty directory.
    if (disk.exists("/data/kvstore-staging.tmp"))
      REQUIRE_FALSE(migration::maybe_convert(disk, member, raftkit::null_log_sink()));
    REQUIRE(restore());
  }
};

TEST_CASE("A restore that is interrupted at any disk operation can be repeated", "[migration]") {
  const std::string wal_dir = GENERATE("", "/wal");
  for (std::uint64_t changes = 0;; ++changes) {
    INFO("after " << changes << " changes");
    Host host(wal_dir);
    host.disk.memory().fail_after(changes);
    const bool is_done = host.restore().has_value();
    host.disk.lose_power(changes, Survivors::any);
    if (!host.disk.exists("/data/member")) host.check_restore_can_be_repeated();

    migration::maybe_convert(host.disk, host.member, raftkit::null_log_sink()).value();
    REQUIRE(host.disk.list("/data").value() == Names{"member"});
    REQUIRE(open_store(host.disk, "/data")->revision() == kSampleRevision);
    if (is_done) break;
  }
}

TEST_CASE("A restore refuses a directory that is not empty", "[migration]") {
  Host host;
  host.disk.create_directories("/data/lost+found").value();
  REQUIRE(host.restore());
  const auto restored = host.disk.tree("");

  CHECK(host.restore().error() == Errc::already_exists);
  CHECK((host.disk.tree("") == restored));
}

TEST_CASE("A restore of a damaged file creates nothing", "[migration]") {
  Host host("/wal");
  put_file(host.disk, "/backups/db", sample_snapshot().substr(1));

  CHECK(host.restore().error() == Errc::corrupt_data);
  CHECK(host.disk.list("").value() == Names{"backups"});
}

TEST_CASE("A save includes writes that only the log holds, and changes no data", "[migration]") {
  Host host(GENERATE(as<std::string>(), "", "/wal"));
  REQUIRE(host.restore());
  host.append_to_log(encoded_put("late"));
  const auto before = host.disk.tree("/data");

  REQUIRE(host.save());

  CHECK((host.disk.tree("/data") == before));
  host.disk.lose_power(0, Survivors::none);
  CHECK(host.disk.list("/backups").value() == Names{"db"});
  host.member.data_dir = "/copy";
  host.member.wal_dir.clear();
  CHECK(host.restore().value().revision == kSampleRevision + 1);
}

TEST_CASE("A lost entry ends a save, and a salvage keeps the writes before it", "[migration]") {
  Host host;
  REQUIRE(host.restore());
  host.append_to_log(encoded_put("before"));
  host.append_to_log({}, raftkit::EntryType::lost);
  host.append_to_log(encoded_put("after"));
  CHECK(host.save().error() == Errc::corrupt_data);

  migration::SaveOptions options{"/backups/db", "/data", "", &host.disk};
  migration::Salvage salvage(host.disk, *options.log);
  options.salvage = &salvage;
  CHECK(migration::save_snapshot(options).value() == kSampleRevision + 1);
  CHECK(salvage.loss_count() == 2);  // the history, and the newest writes
}

TEST_CASE("A save refuses a member that the CORRUPT alarm names, and no other", "[migration]") {
  Host host;
  REQUIRE(host.restore());
  const std::string identity =
      raftkit::storage::read_file(host.disk, "/data/member/identity", 4096).value();
  const std::uint64_t self =
      std::stoull(identity.substr(identity.find("\nmember=") + 8), nullptr, 16);
  const auto raise_for = [&](std::uint64_t member) {
    Command command;
    command.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    command.mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
    command.mutable_alarm()->set_memberid(member);
    host.append_to_log(raftkit::Bytes::copy_of(command.SerializeAsString()));
  };

  raise_for(self + 1);
  CHECK(host.save());
  raise_for(self);
  CHECK_THAT(host.save().error().message(), Catch::Contains("save from another member"));
}

TEST_CASE("A save refuses a running member, and a member without its log", "[migration]") {
  Host host("/wal");
  CHECK(host.save().error() == Errc::not_found);
  REQUIRE(host.restore());
  auto running = host.disk.lock("/data/member/lock").value();
  CHECK(host.save().error() == Errc::already_locked);

  running.reset();
  host.member.wal_dir.clear();
  CHECK_THAT(host.save().error().message(), Catch::Contains("use the same --wal-dir"));
}

TEST_CASE("A save to a full disk keeps the previous file, and leaves nothing", "[migration]") {
  Host host;
  REQUIRE(host.restore());
  const auto before = host.disk.tree("");
  std::uint64_t used = 0;
  for (const auto& [path, content] : before)
    used += content.size();
  host.disk.memory().set_capacity(used + GENERATE(as<std::uint64_t>(), 0, 10'000));

  CHECK_FALSE(host.save());
  CHECK((host.disk.tree("") == before));
}

}  // namespace kvstore::test::restore_and_save

#include "migration/conversion.hpp"

#include <catch2/catch.hpp>

#include "directory_disk.hpp"
#include "samples.hpp"
#include "support/etcd_wal.hpp"

namespace kvstore::test::conversion {

using raftkit::Errc;
using raftkit::testing::Survivors;

enum class Origin { restored, used };

/// A host with a data directory of etcd.
struct Host {
  DirectoryDisk disk;
  raftkit::config::MemberOptions options;
  Origin origin;
  std::string wal_file;
  std::map<std::string, std::string> original;

  explicit Host(Origin from, const std::string& wal_dir = "")
      : origin(from),
        wal_file((wal_dir.empty() ? "/data/member/wal" : wal_dir) + "/" + kFirstWalName) {
    options.data_dir = "/data";
    options.wal_dir = wal_dir;
    options.force_new_cluster = from == Origin::used;
    // Its files are small, whereas each WAL segment has 64 MiB.
    options.log_storage = raftkit::config::LogStorageKind::leveldb;
    EtcdWal wal = EtcdWal::restored(kSampleIndex);
    if (from == Origin::used) wal.state(2, kSampleIndex).entry(kSampleIndex + 1, "");
    put_file(disk, wal_file, wal.bytes());
    put_file(
        disk, "/data/member/snap/db", sample_snapshot().substr(0, sample_snapshot().size() - 32));
    original = disk.tree("/data");
  }

  raftkit::Result<void> convert() {
    return migration::maybe_convert(disk, options, raftkit::null_log_sink());
  }

  /// Returns the message, having checked that the attempt changed nothing.
  std::string refusal() {
    const auto before = disk.tree("");
    const auto converted = convert();
    REQUIRE_FALSE(converted);
    CHECK((disk.tree("") == before));
    return converted.error().message();
  }

  void check_member() {
    Names parts = {"advertised", "identity", "snapshots", "state"};
    parts.emplace_back(origin == Origin::used ? "etcd" : "heritage");
    if (options.wal_dir.empty()) parts.emplace_back("log");
    std::sort(parts.begin(), parts.end());
    REQUIRE(disk.list("/data").value() == Names{"member"});
    REQUIRE(disk.list("/data/member").value() == parts);
    REQUIRE_THAT(read_file(disk, "/data/member/identity", 4096).value(),
                 Catch::Contains("member=8e9e05c52164694d"));
    REQUIRE(open_store(disk, "/data")->revision() == kSampleRevision);
  }

  void check_converted() {
    check_member();
    if (origin == Origin::used) REQUIRE((disk.tree("/data/member/etcd") == original));
    if (options.wal_dir.empty()) return;
    Names parts = {"identity", "log"};
    if (origin == Origin::used) parts.insert(parts.begin(), kFirstWalName);
    REQUIRE(disk.list(options.wal_dir).value() == parts);
  }

  /// Fails every disk operation after `changes`, cuts the power, and returns whether that was late
  /// enough for the conversion to succeed.
  bool convert_until(std::uint64_t changes, Survivors survivors) {
    disk.memory().fail_after(changes);
    const bool is_done = convert().has_value();
    disk.lose_power(changes, survivors);
    return is_done;
  }
};

TEST_CASE("A conversion that is interrupted at any disk operation is resumed", "[migration]") {
  const Origin origin = GENERATE(Origin::restored, Origin::used);
  const std::string wal_dir = GENERATE("", "/wal");
  const Survivors survivors = GENERATE(Survivors::none, Survivors::all);

  for (std::uint64_t changes = 0;; ++changes) {
    INFO("after " << changes << " changes");
    Host host(origin, wal_dir);
    const bool is_done = host.convert_until(changes, survivors);
    if (!is_done) {
      (void)host.convert_until(changes % 16, Survivors::any);  // the recovery is interrupted too
      const auto resumed = host.convert();
      REQUIRE_THAT(resumed ? "" : resumed.error().message(), Catch::Equals(""));
    }
    host.check_converted();
    if (is_done) break;
  }
}

TEST_CASE("A second start with --force-new-cluster changes nothing", "[migration]") {
  Host host(Origin::used);
  REQUIRE(host.convert());
  const auto converted = host.disk.tree("");

  REQUIRE(host.convert());
  CHECK((host.disk.tree("") == converted));
}

TEST_CASE("An interrupted conversion does not outlive writes that etcd took since", "[migration]") {
  for (std::uint64_t changes = 0;; ++changes) {
    Host host(Origin::restored, "/wal");
    (void)host.convert_until(changes, Survivors::all);
    if (!host.disk.exists("/data/member/snap/db")) break;
    put_file(host.disk, host.wal_file, EtcdWal::restored(3).state(2, 3).request(4, 4).bytes());

    REQUIRE(host.convert().error() == Errc::invalid_option);
    REQUIRE((host.disk.tree("/data") == host.original));
    REQUIRE(host.disk.list("/wal").value() == Names{kFirstWalName});
  }
}

TEST_CASE("A full disk leaves etcd's files as they were, and nothing else", "[migration]") {
  Host host(Origin::restored, GENERATE(as<std::string>(), "", "/wal"));
  std::uint64_t used = 0;
  for (const auto& [path, content] : host.disk.tree(""))
    used += content.size();
  host.disk.memory().set_capacity(used + GENERATE(as<std::uint64_t>(), 0, 300, 4000));

  CHECK_THAT(host.refusal(), Catch::EndsWith("etcd's files were left as they were"));
  host.disk.memory().set_capacity(std::uint64_t{1} << 40);
  REQUIRE(host.convert());
  host.check_converted();
}

TEST_CASE("A damaged database leaves etcd's files as they were, and nothing else", "[migration]") {
  Host host(Origin::restored);
  put_file(host.disk, "/data/member/snap/db", sample_snapshot().substr(0, 3 * std::size_t{4096}));
  CHECK_THAT(host.refusal(), Catch::Contains("Restore an intact snapshot"));
}

TEST_CASE("A database without a WAL, and a WAL without a database, are refused", "[migration]") {
  Host without_wal(Origin::used);
  without_wal.disk.remove_file(without_wal.wal_file).value();
  CHECK_THAT(without_wal.refusal(), Catch::Contains("without a WAL"));

  Host without_database(Origin::used);
  without_database.disk.remove_file("/data/member/snap/db").value();
  CHECK_THAT(without_database.refusal(), Catch::Contains("snap/db is missing"));
}

TEST_CASE("A used directory needs --force-new-cluster, its lock and all its writes",
          "[migration]") {
  Host host(Origin::used);
  host.options.force_new_cluster = false;
  CHECK_THAT(host.refusal(), Catch::Contains("start once with --force-new-cluster"));

  host.options.force_new_cluster = true;
  auto etcd = host.disk.lock("/data/member/snap/db").value();
  CHECK_THAT(host.refusal(), Catch::Contains("locked by a running etcd"));

  etcd.reset();
  put_file(host.disk, host.wal_file, EtcdWal::restored(3).state(2, 3).request(4, 4).bytes());
  CHECK_THAT(host.refusal(), Catch::Contains("put one key, stop etcd with SIGTERM"));
}

TEST_CASE("The log of another data directory in --wal-dir is left alone", "[migration]") {
  Host host(Origin::restored, "/wal");
  put_file(host.disk, "/wal/identity", "member=1\nstore=2\n");
  put_file(host.disk, "/wal/wal/segment", "entries");
  CHECK_THAT(host.refusal(), Catch::Contains("holds the log of another data directory"));
}

TEST_CASE("A --wal-dir inside `member` holds the new log after the conversion", "[migration]") {
  Host host(Origin::used, "/data/member/wal");
  REQUIRE(host.convert());
  CHECK(host.disk.list("/data/member/wal").value() == Names{"identity", "log"});
  CHECK((host.disk.tree("/data/member/etcd") == host.original));
}

}  // namespace kvstore::test::conversion

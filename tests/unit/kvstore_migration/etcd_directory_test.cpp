#include "migration/etcd_directory.hpp"

#include <catch2/catch.hpp>

#include "support/etcd_wal.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test::etcd_directory {

using raftkit::Errc;

constexpr std::uint64_t kPutRequest = 4;

struct Files {
  raftkit::testing::MemoryDisk disk;

  Files() { disk.create_directories("/snap").value(); }

  Files& wal(char sequence, const std::string& bytes) {
    std::string name = kFirstWalName;
    name[15] = sequence;
    put_file(disk, "/wal/" + name, bytes);
    return *this;
  }
  auto examine(std::uint64_t consistent_index) {
    return migration::examine_etcd_directory(
        disk, {"/snap", "/wal"}, consistent_index, *raftkit::null_log_sink());
  }
  std::string damage() {
    const auto found = examine(1);
    return !found && found.error() == Errc::corrupt_data ? found.error().message() : "no damage";
  }
};

inline std::string doubt_of(const EtcdWal& wal, std::uint64_t consistent_index) {
  return Files().wal('0', wal.bytes()).examine(consistent_index).value().doubt.value_or("none");
}

TEST_CASE("The WAL of a restore names the member and all founders", "[migration]") {
  const std::string preallocated(3 << 20, '\0');
  const auto found =
      Files().wal('0', EtcdWal::restored(3).bytes() + preallocated).examine(3).value();

  CHECK((found.is_restored && !found.doubt));
  CHECK(found.founding.self.value == EtcdWal::kMember);
  CHECK(found.founding.cluster.value == EtcdWal::kCluster);
  REQUIRE(found.founding.members.size() == 3);
  CHECK(found.founding.members[2] == raftkit::Member{.id = raftkit::NodeId{EtcdWal::kMember + 2},
                                                     .peer_urls = {"http://10.0.0.3:2380"}});
}

TEST_CASE("A directory on which etcd has campaigned or appended counts as used", "[migration]") {
  CHECK_FALSE(Files().wal('0', EtcdWal::restored(1).state(2, 1).bytes()).examine(1)->is_restored);
  CHECK_FALSE(Files().wal('0', EtcdWal::restored(1).entry(2, "").bytes()).examine(1)->is_restored);
}

TEST_CASE("A restore whose database has another index is in doubt", "[migration]") {
  CHECK_THAT(doubt_of(EtcdWal::restored(1), 70), Catch::EndsWith("the WAL ends at index 1"));
}

TEST_CASE("Reads and empty entries beyond the database's index are harmless", "[migration]") {
  const auto kind = GENERATE(as<std::uint64_t>(), 2, 3, 1012, 1013, 1102, 1106, 1107, 1202, 1302);
  CHECK(doubt_of(EtcdWal::restored(1).request(2, kPutRequest).entry(3, "").request(4, kind), 2) ==
        "none");
}

TEST_CASE("A write beyond the database's index is a doubt, even if not committed", "[migration]") {
  const auto kind = GENERATE(as<std::uint64_t>(), 4, 5, 6, 7, 8, 9, 1000, 1100, 9999);
  CHECK_THAT(doubt_of(EtcdWal::restored(1).request(2, kind).entry(3, ""), 1),
             Catch::Contains("entry 2 of the WAL may change the data"));
}

TEST_CASE("A repeated index replaces that entry and all after it, but none before", "[migration]") {
  const EtcdWal wal = EtcdWal::restored(1).entry(2, "").request(3, kPutRequest).entry(4, "");
  CHECK(doubt_of(EtcdWal(wal).entry(2, ""), 1) == "none");
  CHECK(doubt_of(EtcdWal(wal).entry(3, ""), 1) == "none");
  CHECK_THAT(doubt_of(EtcdWal(wal).entry(4, ""), 1), Catch::Contains("entry 3 "));
}

TEST_CASE("A snapshot or a gap beyond the database's index is a doubt", "[migration]") {
  CHECK_THAT(doubt_of(EtcdWal::restored(1).snapshot(9), 8), Catch::EndsWith("snapshot at index 9"));
  CHECK_THAT(doubt_of(EtcdWal::restored(1).entry(9, ""), 7), Catch::EndsWith("lacks entry 8"));

  Files files;
  files.wal('0', EtcdWal::restored(1).snapshot(9).entry(10, "").bytes());
  put_file(files.disk, "/snap/0000000000000009.snap.db", "");
  CHECK_FALSE(files.examine(9)->doubt);
  put_file(files.disk, "/snap/000000000000001a.snap.db", "");
  CHECK_THAT(files.examine(9)->doubt.value_or(""), Catch::EndsWith("has index 26"));
}

TEST_CASE("No flipped bit hides a write in the WAL", "[migration]") {
  const std::string intact = EtcdWal::restored(1).request(2, kPutRequest).state(2, 2).bytes();
  Files files;
  for (std::size_t bit = 0; bit < 8 * intact.size(); ++bit) {
    std::string bytes = intact;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    const auto found = files.wal('0', bytes).examine(1);
    INFO("bit " << bit);
    REQUIRE((found ? found->doubt.has_value() : found.error() == Errc::corrupt_data));
  }
}

TEST_CASE("A torn record and a zeroed length are damage, with their offset", "[migration]") {
  const std::size_t offset = EtcdWal::restored(1).bytes().size();
  std::string bytes = EtcdWal::restored(1).request(2, kPutRequest).bytes();
  const std::string place = "is damaged at offset " + std::to_string(offset);

  for (std::size_t size = offset + 1; size < bytes.size(); ++size)
    CHECK_THAT(Files().wal('0', bytes.substr(0, size)).damage(), Catch::Contains(place));
  CHECK_THAT(Files().wal('0', bytes.replace(offset, 8, 8, '\0')).damage(),
             Catch::EndsWith(place + ": data follow the end of the log"));
  CHECK_THAT(Files().wal('0', "").damage(), Catch::Contains("which member"));
}

TEST_CASE("The files of a WAL must continue each other, but may begin anywhere", "[migration]") {
  EtcdWal wal = EtcdWal::restored(1);
  const std::string first = wal.cut();
  const std::string second = wal.entry(2, field(3, std::string(2 << 20, 'k'))).cut();
  const std::string third = wal.entry(3, "").cut(7);

  CHECK(Files().wal('0', first).wal('1', second).wal('2', third).damage() == "no damage");
  CHECK(Files().wal('1', second).wal('2', third).damage() == "no damage");
  CHECK_THAT(Files().wal('0', first).wal('2', third).damage(), Catch::EndsWith("is missing"));
  CHECK_THAT(Files().wal('0', first).wal('1', third).damage(), Catch::Contains("not continue"));
  CHECK_THAT(Files().wal('2', third).wal('3', wal.bytes()).damage(),
             Catch::Contains("another member"));
}

}  // namespace kvstore::test::etcd_directory

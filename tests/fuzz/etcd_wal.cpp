// etcd's WAL: files with any bytes, and records with correct checksums and any content. The reader
// must accept a file or call it damaged, and a restored directory must describe a usable cluster.
#include "support/etcd_wal.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "migration/etcd_directory.hpp"
#include "testing/check.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::fuzz {

namespace {

using kvstore::test::EtcdWal;
using kvstore::test::field;
using kvstore::test::put_file;
using testing::require;

constexpr std::uint8_t kCut = 0;  // in place of a record's type
constexpr std::uint8_t kRawBytes = 6;

void write_files(storage::Disk& disk, Input& input) {
  EtcdWal wal;
  std::string name = kvstore::test::kFirstWalName;
  while (!input.is_empty()) {
    const std::uint8_t type = input.byte();
    if (type == kRawBytes) return put_file(disk, "/wal/" + name, input.rest());
    if (type == kCut && name[15] < '3') {
      put_file(disk, "/wal/" + name, wal.cut());
      ++name[15];
    } else {
      wal.record(type, input.text());
    }
  }
  put_file(disk, "/wal/" + name, wal.bytes());
}

void check_founders(const Founding& founding) {
  const auto is_self = [&](const Member& member) { return member.id == founding.self; };
  require(std::count_if(founding.members.begin(), founding.members.end(), is_self) == 1,
          "the member is one of the founders");
  for (const Member& member : founding.members)
    require(member.id.value != 0 && !member.peer_urls.empty(), "a founder has an ID and a URL");
}

}  // namespace

std::vector<std::string> examples() {
  const std::string change =
      field(3, EtcdWal::kMember) + field(4, R"({"id":1,"peerURLs":["http://a:1"],"name":"a"})");
  Recipe restored;
  restored.number(1).byte(2).text(field(1, 1) + field(2, 1) + field(3, 1) + field(4, change));
  restored.byte(3).text(field(1, 1) + field(3, 1)).byte(5).text(field(1, 1));
  Recipe used = restored;
  used.byte(kCut).byte(2).text(field(2, 2) + field(3, 2) + field(4, field(4, "put")));
  const std::string file = EtcdWal::restored(3).bytes() + std::string(24, '\0');
  return {restored, used, Recipe().number(3).byte(kRawBytes).rest(file)};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::Input input(data, size);
  raftkit::testing::MemoryDisk disk;
  const std::uint64_t consistent_index = input.number();
  disk.create_directories("/snap").value();
  raftkit::fuzz::write_files(disk, input);
  const auto found = kvstore::migration::examine_etcd_directory(
      disk, {"/snap", "/wal"}, consistent_index, *raftkit::null_log_sink());
  raftkit::testing::require(found || found.error() == raftkit::Errc::corrupt_data,
                            "only damage is reported");
  if (found && found->is_restored) raftkit::fuzz::check_founders(found->founding);
  return 0;
}

// Version 2 of the write-ahead log: when a log changes to it, and damage to its records.
#include <algorithm>

#include "shared_wal.hpp"
#include "support/crafted_segment.hpp"

namespace raftkit::test {

namespace {

namespace wal = storage::wal;
using testing::entry_for_each;
using testing::new_replicas;
using testing::read_content;
using Versions = std::vector<std::uint32_t>;

constexpr ReplicaId kReplica{GroupId{1}, NodeId{7}};

std::string begun_record(const ReplicaId& replica) {
  std::string record;
  wal::encode_begun(replica, record);
  return record;
}

std::string erased_record(const ReplicaId& replica) {
  std::string record;
  wal::encode_erased(replica, record);
  return record;
}

std::string group_record(GroupId group) {
  LoadedLog log;
  log.snapshot.membership = std::make_shared<const Membership>();
  std::string record;
  wal::encode_checkpoint({group, log}, record);
  return record;
}

/// Returns why a log of these segments does not open, or nothing if it does.
std::string refusal_of(const std::vector<CraftedSegment>& segments) {
  WalLog log;
  for (const CraftedSegment& segment : segments)
    segment.put(log.memory(), log.options().directory, 4096);
  const auto opened = log.try_open();
  if (opened) return {};
  CHECK(opened.error() == Errc::corrupt_data);
  return opened.error().message();
}

std::string refusal_of_records(const std::string& records) {
  return refusal_of({CraftedSegment().checkpoint().frame(wal::FrameKind::batches, records)});
}

std::string refusal_of_checkpoint(const std::string& records) {
  return refusal_of({CraftedSegment().checkpoint(records)});
}

std::string refusal_of_second_checkpoint(const std::string& records) {
  const std::string first = begun_record(kReplica) + erased_record({GroupId{2}, NodeId{3}});
  return refusal_of({CraftedSegment()
                         .checkpoint()
                         .frame(wal::FrameKind::batches, first)
                         .frame(wal::FrameKind::seal),
                     CraftedSegment(2).checkpoint(records)});
}

}  // namespace

TEST_CASE("A log stays at version 1 while it needs no record of a replica", "[storage][wal]") {
  SharedWal log;
  REQUIRE(log.fill(0, 1, 100));
  REQUIRE(log.shared().write_groups(entry_for_each(1, 1)));
  REQUIRE(log.shared().move(std::vector{GroupId{0}}));
  REQUIRE((log.shared().begin({}) && log.shared().erase({}) && log.try_open()));

  CHECK(log.versions() == Versions(log.segments().size(), 1));
}

TEST_CASE("The first replica begins a segment of version 2, and older data stays readable",
          "[storage][wal]") {
  SharedWal log;
  REQUIRE(log.fill(0, 1, 3));
  log.memory().set_capacity(0);  // the preallocated segment is enough

  REQUIRE(log.shared().begin(new_replicas(1)));
  log.memory().set_capacity(1 << 20);
  REQUIRE(log.try_open());

  CHECK(log.versions() == Versions{1, 2, 2});
  CHECK(read_content(*log).at(GroupId{0}).entries.size() == 3);
  CHECK(log.shared().catalog().stored.back() == ReplicaId{GroupId{1}, NodeId{1}});
}

TEST_CASE("A log does not open without the header of its first segment of version 2",
          "[storage][wal][damage]") {
  SharedWal log;
  REQUIRE(log.fill(0, 1, 3));
  const std::string path = log.segments().back();
  const std::string old_header = log.memory().content(path).substr(0, wal::kHeaderBytes);
  REQUIRE(log.shared().begin(new_replicas(1)));
  log.close();

  log.memory().set_content(path, old_header + log.memory().content(path).substr(wal::kHeaderBytes));

  CHECK(log.try_open().error() == Errc::corrupt_data);
}

TEST_CASE("A log of version 1 erases a group although no segment of version 2 fits on the disk",
          "[storage][wal]") {
  SharedWal log;
  log.memory().set_capacity(0);
  REQUIRE(log.fill(0, 1, 100).error() == Errc::out_of_space);
  const ReplicaId replica{GroupId{0}, NodeId{7}};
  testing::LogContent expected;
  expected[replica.group].erased = {replica.member};

  REQUIRE(log.shared().erase({&replica, 1}));
  log.lose_power(1, Survivors::none);
  REQUIRE((log.try_open() && log.versions().back() == 1));

  CHECK(read_content(*log) == expected);
  log.memory().set_capacity(1 << 20);
  CHECK((log.fill(1, 1, 10) && log.versions().back() == 2));
}

TEST_CASE("The records of replicas are written as the format describes", "[storage][wal][format]") {
  const std::string fields("\1\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0", 16);

  CHECK(erased_record(kReplica) == "\4" + fields);
  CHECK(begun_record(kReplica) == "\5" + fields);
}

TEST_CASE("Records of replicas that no writer makes are refused", "[storage][wal][crafted]") {
  using Catch::Contains;
  const std::string begun = begun_record(kReplica);
  const std::string erased = erased_record(kReplica);

  CHECK(refusal_of_records(begun + erased + erased).empty());
  CHECK_THAT(refusal_of_records(begun + begun), Contains("holds the group"));
  CHECK_THAT(refusal_of_records(erased + begun), Contains("has erased the replica"));
  CHECK_THAT(refusal_of_records(begun_record({GroupId{1}, NodeId{0}})), Contains("member ID 0"));
  CHECK_THAT(refusal_of_records(begun.substr(0, 16)), Contains("truncated"));
  CHECK_THAT(refusal_of_records(erased.substr(0, 16)), Contains("truncated"));
}

TEST_CASE("A checkpoint whose replicas contradict each other is refused",
          "[storage][wal][crafted]") {
  using Catch::Contains;
  const std::string group = group_record(kReplica.group);
  const std::string begun = begun_record(kReplica);
  const std::string erased = erased_record(kReplica);

  CHECK(refusal_of_checkpoint(group + begun + erased_record({GroupId{1}, NodeId{6}})).empty());
  CHECK_THAT(refusal_of_checkpoint(begun), Contains("does not follow"));
  CHECK_THAT(refusal_of_checkpoint(group + begun + begun), Contains("does not follow"));
  CHECK_THAT(refusal_of_checkpoint(erased + erased), Contains("twice or out of order"));
  CHECK_THAT(refusal_of_checkpoint(group + begun + erased), Contains("also lists as erased"));
}

TEST_CASE("A checkpoint must name the members and erased replicas of the segments before it",
          "[storage][wal][crafted]") {
  using Catch::Contains;
  const std::string group = group_record(kReplica.group);
  const std::string begun = begun_record(kReplica);
  const std::string erased = erased_record({GroupId{2}, NodeId{3}});

  CHECK(refusal_of_second_checkpoint(group + begun + erased).empty());
  CHECK_THAT(refusal_of_second_checkpoint(group + erased), Contains("does not match"));
  CHECK_THAT(refusal_of_second_checkpoint(group + begun), Contains("other erased replicas"));
}

TEST_CASE("A flipped bit in the record of a replica is noticed", "[storage][wal][damage]") {
  SharedWal log;
  const NewReplica replica{kReplica.member, Batch(kReplica.group)};
  REQUIRE(log.shared().begin({&replica, 1}));
  REQUIRE(log.shared().erase({&kReplica, 1}));
  log.close();
  const std::string path = log.segments().front();
  const std::string content = log.memory().content(path);

  for (const std::string& record : {begun_record(kReplica), erased_record(kReplica)}) {
    for (std::size_t at = 0; at < record.size(); ++at) {
      std::string damaged = content;
      damaged.at(content.find(record) + at) ^= 1;
      log.memory().set_content(path, damaged);
      CHECK(log.try_open().error() == Errc::corrupt_data);
    }
  }
}

TEST_CASE("A batch that rots while the log is open fails only the reads of its own group",
          "[storage][wal][damage]") {
  SharedWal log;
  REQUIRE(log.shared().begin(new_replicas(2, "payload")));
  const std::string path = log.segments().front();
  std::string content = log.memory().content(path);
  content.at(content.find("payload")) = 'P';
  log.memory().set_content(path, content);

  CHECK_THAT(read(*log, 1, 1, 100, GroupId{1}).error().message(),
             Catch::Contains(path + " is damaged at offset"));
  CHECK(log.shared().move(std::vector{GroupId{1}}).error() == Errc::corrupt_data);
  CHECK(read(*log, 1, 1, 100, GroupId{2}));
}

}  // namespace raftkit::test

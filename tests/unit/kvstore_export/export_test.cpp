#include "backup/export.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <catch2/catch.hpp>
#include <openssl/sha.h>

#include "../kvstore/busy_compactor.hpp"
#include "../kvstore/large_values.hpp"
#include "../kvstore_rpc/guarded_server.hpp"
#include "../kvstore_rpc/one_line.hpp"
#include "mvcc/db/mix_bits.hpp"
#include "mvcc/records.hpp"
#include "read_back.hpp"
#include "watch/change_cursor.hpp"

namespace kvstore::test {
namespace {

/// What a sink has received.
struct Exported {
  raftkit::Result<void> outcome;
  std::string bytes;
  std::vector<std::uint64_t> remaining;

  /// The pages of the database have 4096 bytes each.
  [[nodiscard]] bool has_hash() const { return bytes.size() % 512 != 0; }
};

Exported export_of(Machine& machine, std::size_t cancel_after_pieces = SIZE_MAX) {
  Exported exported;
  const backup::ExportOptions options = {
      .scratch_directory = "scratch", .disk = &machine.disk(), .is_cancelled = [&] {
        return exported.remaining.size() >= cancel_after_pieces;
      }};
  exported.outcome = backup::export_etcd_file(
      machine.view(), options, [&](std::string_view piece, std::uint64_t remaining) {
        exported.bytes.append(piece);
        exported.remaining.push_back(remaining);
        return raftkit::Result<void>();
      });
  return exported;
}

template <class Message>
Message parsed_record(const std::string& bytes) {
  Message message;
  REQUIRE(message.ParseFromString(bytes));
  return message;
}

std::int64_t revision_of_record(const std::string& key) {
  return static_cast<std::int64_t>(mvcc::decode_number(key.substr(0, 8)).value());
}

/// The encoded versions that are present after the records up to `revision`, in key order.
std::vector<std::string> replayed_until(const BucketRecords& records, std::int64_t revision) {
  std::map<std::string, std::string> present;
  for (const auto& [place, value] : records) {
    if (revision_of_record(place) > revision) break;
    mvccpb::KeyValue version;
    if (!version.ParseFromString(value)) throw std::runtime_error("a record does not parse");
    present[version.key()] = value;
    if (place.size() == 18) present.erase(version.key());
  }
  std::vector<std::string> versions;
  versions.reserve(present.size());
  for (const auto& [key, value] : present)
    versions.push_back(value);
  return versions;
}

std::vector<std::string> range_at(const Machine& machine, std::int64_t revision) {
  const RangeResponse response = machine.read(everything(revision)).value();
  std::vector<std::string> versions;
  for (const auto& version : response.kvs())
    versions.push_back(version.SerializeAsString());
  return versions;
}

/// The changes that a watcher gets from the compacted revision on: their record's key and their
/// key.
BucketRecords watched_changes(const mvcc::View& view) {
  BucketRecords changes;
  watch::ChangeCursor cursor(view, std::max<std::int64_t>(view.compacted(), 1), {{"", {}}});
  while (const auto revision = cursor.revision().value()) {
    std::uint64_t sub = 0;
    const auto note = [&](const mvcc::Change& change) {
      changes.emplace_back(mvcc::encode_number(static_cast<std::uint64_t>(*revision)) + "_" +
                               mvcc::encode_number(sub++) +
                               (change.kind == mvcc::Change::Kind::erase ? "t" : ""),
                           change.key);
      return raftkit::Result<void>();
    };
    cursor.read(*revision, note).value();
  }
  return changes;
}

void check_exported_history(Machine& machine) {
  const auto view = machine.view();
  const Exported exported = export_of(machine);
  must(exported.outcome);
  const BucketRecords records = read_bucket(exported.bytes, "key");
  const std::int64_t oldest = std::max<std::int64_t>(view->compacted(), 1);
  for (std::int64_t revision = oldest; revision <= view->revision(); ++revision)
    REQUIRE((replayed_until(records, revision) == range_at(machine, revision)));

  BucketRecords changes;
  std::size_t versions_until_oldest = 0;
  for (const auto& [place, value] : records) {
    if (revision_of_record(place) <= oldest && place.size() == 17) ++versions_until_oldest;
    if (revision_of_record(place) >= oldest)
      changes.emplace_back(place, parsed_record<mvccpb::KeyValue>(value).key());
  }
  REQUIRE(changes == watched_changes(*view));
  REQUIRE(versions_until_oldest == range_at(machine, oldest).size());
}

/// Applies the request that `dice` selects. Some are refused, for example for a missing lease.
void apply_some_request(Machine& machine, std::uint64_t dice) {
  const auto roll = [&](std::uint64_t sides) { return (dice = mvcc::mix_bits(dice + 1)) % sides; };
  const auto key = [&] { return std::to_string(10 + roll(30)); };
  const std::string value(std::vector<std::size_t>{0, 5, 200, 1024, 3000}[roll(5)], 'v');
  const auto lease = static_cast<std::int64_t>(roll(3));
  const std::uint64_t kind = roll(20);
  if (kind < 9) {
    (void)machine.txn(Txn().then(put_of(key(), value, lease)).then(put_of(key() + "b", "second")));
  } else if (kind < 12) {
    (void)machine.grant(lease + 1);
    (void)machine.put(put_of(key(), value, lease + 1));
  } else if (kind < 14) {
    (void)machine.erase(key());
  } else if (kind < 17) {
    (void)machine.txn(Txn()
                          .then(put_of("z", value))
                          .then(delete_of("25", key()))
                          .then(put_of("0", value))
                          .then(delete_of(key(), "25")));
  } else if (kind < 18) {
    (void)machine.revoke(lease + 1);
  } else {
    (void)machine.compact(machine.view()->revision() -
                          static_cast<std::int64_t>(roll(4) * roll(8)));
  }
}

TEST_CASE("An export has the store's history, whether or not background work is pending",
          "[kvstore][export]") {
  const std::uint64_t seed = GENERATE(as<std::uint64_t>(), 0, 1, 2, 3, 4, 5, 6, 7);
  CAPTURE(seed);
  Machine machine;
  machine.set_step_bytes(1);  // Every range deletion is a large one.
  machine.reopen();
  if (seed % 2 == 1) allow_value_files(machine);

  std::size_t exports_with_pending_deletions = 0;
  for (std::uint64_t round = 0; round < 4; ++round) {
    {
      const BusyCompactor busy(machine);
      for (std::uint64_t step = 0; step < 60; ++step) {
        apply_some_request(machine, seed * 1'000'000 + round * 1'000 + step);
        if (step % 5 != 4) continue;
        check_exported_history(machine);
        if (!machine.view()->position().deletions.empty()) ++exports_with_pending_deletions;
      }
    }
    wait_until_idle(machine);
    check_exported_history(machine);
  }
  CHECK(exports_with_pending_deletions > 0);
}

TEST_CASE("An export has a put that its own transaction deleted, until that is compacted",
          "[kvstore][export]") {
  Machine machine;
  must(machine.txn(
      Txn().then(Txn().then(put_of("key", "value"))).then(Txn().then(delete_of("key")))));
  check_exported_history(machine);
  CHECK(read_bucket(export_of(machine).bytes, "key").size() == 2);

  compact_all(machine);

  const BucketRecords records = read_bucket(export_of(machine).bytes, "key");
  REQUIRE(records.size() == 1);
  CHECK(records[0].first.ends_with('t'));
}

TEST_CASE("An export counts down its bytes and ends with their SHA-256", "[kvstore][export]") {
  Machine machine = machine_with_value_files();
  const std::string value = std::string(1'300'000, 'v') + "end";  // It is read in two pieces.
  must(machine.put("key", value));

  const Exported exported = export_of(machine);

  REQUIRE(exported.outcome);
  const std::size_t size = exported.bytes.size() - SHA256_DIGEST_LENGTH;
  std::string hash(SHA256_DIGEST_LENGTH, 0);
  SHA256(reinterpret_cast<const unsigned char*>(exported.bytes.data()),
         size,
         reinterpret_cast<unsigned char*>(hash.data()));
  CHECK(exported.bytes.substr(size) == hash);
  CHECK(exported.remaining.front() == size - 32768);
  CHECK(exported.remaining.rbegin()[1] == 0);
  CHECK((replayed_until(read_bucket(exported.bytes, "key"), 2) == range_at(machine, 2)));
}

TEST_CASE("An export has the applied index, and the compacted revision if there is one",
          "[kvstore][export]") {
  Machine machine;
  CHECK(read_bucket(export_of(machine).bytes, "meta") ==
        BucketRecords{{"consistent_index", mvcc::encode_number(0)}});

  must(machine.put("key", "value"));
  must(machine.compact(2));

  const std::string revision = mvcc::encode_number(2) + "_" + mvcc::encode_number(0);
  CHECK(read_bucket(export_of(machine).bytes, "meta") ==
        BucketRecords{{"consistent_index", mvcc::encode_number(2)},
                      {"finishedCompactRev", revision},
                      {"scheduledCompactRev", revision}});
}

TEST_CASE("An export has the leases without their checkpoints, negative IDs last",
          "[kvstore][export]") {
  Machine machine;
  must(machine.grant(-5, 100));
  must(machine.grant(7, 900));
  machine.set_checkpoint(7, 400);

  const BucketRecords leases = read_bucket(export_of(machine).bytes, "lease");

  REQUIRE(leases.size() == 2);
  CHECK(leases[0].first == mvcc::encode_number(7));
  CHECK(one_line(parsed_record<EtcdLease>(leases[0].second)) == "ID: 7 TTL: 900");
  CHECK(one_line(parsed_record<EtcdLease>(leases[1].second)) == "ID: -5 TTL: 100");
}

TEST_CASE("An export has the users and roles, but not the secret that signs tokens",
          "[kvstore][export]") {
  GuardedServer server;
  const auth::PolicyPtr policy = server.machine.view()->position().policy;

  const std::string file = export_of(server.machine).bytes;

  CHECK(read_bucket(file, "auth") ==
        BucketRecords{{"authEnabled", "\1"},
                      {"authRevision", mvcc::encode_number(policy->settings.revision())}});
  const auto ann = parsed_record<authpb::User>(read_bucket(file, "authUsers").at(0).second);
  CHECK(ann.password() == policy->find_user("ann")->password_hash());
  CHECK(ann.name() + " in " + ann.roles().at(0) == "ann in team");
  CHECK(one_line(parsed_record<authpb::Role>(read_bucket(file, "authRoles").at(0).second)) ==
        R"(name: "team" keyPermission { permType: READWRITE key: "a/" range_end: "a0" })");
  CHECK(file.find(policy->settings.secret()) == std::string::npos);
}

TEST_CASE("An export refuses a name that etcd's file cannot hold before it sends anything",
          "[kvstore][export]") {
  GuardedServer server;
  AuthChange change;
  change.mutable_role_add()->set_name(std::string(32769, 'r'));
  server.apply(change);

  const Exported exported = export_of(server.machine);

  REQUIRE_FALSE(exported.outcome);
  CHECK_THAT(exported.outcome.error().message(), Catch::Contains("a name of 32769 bytes"));
  CHECK(exported.bytes.empty());
}

TEST_CASE("An export that is cancelled before any of its pieces sends no hash",
          "[kvstore][export]") {
  Machine machine;
  must(machine.put("key", std::string(100'000, 'v')));
  const std::size_t database_pieces = export_of(machine).remaining.size() - 1;

  for (std::size_t pieces = 0; pieces < database_pieces; ++pieces) {
    const Exported exported = export_of(machine, pieces);
    REQUIRE_FALSE(exported.outcome);
    CHECK(exported.outcome.error() == raftkit::Errc::stopped);
    CHECK_FALSE(exported.has_hash());
  }
}

TEST_CASE("An export stops at the first error of its sink", "[kvstore][export]") {
  Machine machine;
  must(machine.put("key", std::string(100'000, 'v')));
  int calls = 0;

  const auto outcome = backup::export_etcd_file(
      machine.view(),
      {.scratch_directory = "scratch", .disk = &machine.disk()},
      [&](std::string_view, std::uint64_t) {
        return ++calls == 2 ? raftkit::Result<void>(raftkit::Errc::io_error)
                            : raftkit::Result<void>();
      });

  REQUIRE_FALSE(outcome);
  CHECK(outcome.error() == raftkit::Errc::io_error);
  CHECK(calls == 2);
}

TEST_CASE("An export of a damaged or truncated value file fails and sends no hash",
          "[kvstore][export]") {
  Machine machine = machine_with_value_files();
  must(machine.put("key", large_value(1)));
  machine.drain();
  const std::string path = value_files_of(machine).at(0);
  std::string content = machine.disk().content(path);
  content.at(100) ^= 1;
  machine.disk().set_content(path, content.substr(0, GENERATE(as<std::size_t>(), 50, SIZE_MAX)));

  const Exported exported = export_of(machine);

  REQUIRE_FALSE(exported.outcome);
  CHECK(exported.outcome.error() == raftkit::Errc::corrupt_data);
  CHECK_FALSE(exported.has_hash());
}

TEST_CASE("An export fails if the store has lost a version or a change", "[kvstore][export]") {
  Machine machine;
  must(machine.put("key", "value"));
  leveldb::WriteBatch batch;
  batch.Delete(GENERATE(mvcc::current_key("key"), mvcc::change_key(2, 0)));
  machine.view()->database().write(batch, mvcc::Database::Durability::staged).value();
  must(machine.put("other", "value"));

  const Exported exported = export_of(machine);

  REQUIRE_FALSE(exported.outcome);
  CHECK_THAT(exported.outcome.error().message(), Catch::Contains("changes of revision 2"));
  CHECK(exported.bytes.empty());
}

}  // namespace
}  // namespace kvstore::test

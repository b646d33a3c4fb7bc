// Importing files that are made by hand.
#include <limits>
#include <string>

#include <catch2/catch.hpp>

#include "auth/rights.hpp"
#include "etcd_file.hpp"
#include "mvcc/leases.hpp"
#include "support/log_lines.hpp"

namespace kvstore::test::import_test {

namespace {

using raftkit::Errc;
using raftkit::testing::Survivors;

/// Revisions 2 to 6, with the lease 7.
EtcdFile small_history() {
  EtcdFile file;
  file.put("a", "1", {2, 2, 1, 0});
  file.put("b", "1", {3, 3, 1, 9});  // This lease has ended since.
  file.put("a", "2", {2, 4, 2, 0});
  file.erase("b", 4, 3);
  file.put("b", "2", {5, 5, 1, 7});
  file.put("a", "3", {2, 6, 3, 0});
  file.grant({7, 60, 20});
  return file;
}

Lines keys_at(const Machine& machine, std::int64_t revision = 0) {
  return shown(machine.read(everything(revision)).value());
}

/// It also has values for a value file, and enough for several tables.
std::string larger_snapshot() {
  EtcdFile file = small_history();
  for (std::int64_t revision = 7; revision < 60; ++revision) {
    file.put("k" + std::to_string(revision),
             std::string(static_cast<std::size_t>(revision) * 50, 'v'),
             {revision, revision, 1, 0});
  }
  return file.snapshot();
}

void fill_old_state(Machine& machine) {
  must(machine.put("old", "state"));
  machine.sync();
}

void check_old_state(Machine& machine) {
  CHECK(keys_at(machine) == Lines{"old=state"});
  Lines names = machine.disk().list("store").value();
  std::erase(names, "current.tmp");  // A power cut may leave it, and the next import overwrites it.
  CHECK(names == Lines{"current", "db-1"});
}

}  // namespace

TEST_CASE("An import replaces the state with the file's keys and history", "[kvstore][import]") {
  Machine machine;
  fill_old_state(machine);

  const auto summary = import_into(machine, small_history().snapshot()).value();
  machine.lose_power(0, Survivors::none);

  CHECK(std::tuple(summary.revision, summary.keys, summary.leases) == std::tuple(6, 2, 1));
  CHECK(keys_at(machine) == Lines{"a=3", "b=2"});
  CHECK(keys_at(machine, 3) == Lines{"a=1", "b=1"});
  CHECK(machine.view()->get("b", 3).value()->info == mvcc::VersionInfo{3, 3, 1, 9});
  CHECK(events_of(*machine.view()) == Lines{"2 put a=1",
                                            "3 put b=1",
                                            "4 put a=2 was 1",
                                            "4 delete b was 1",
                                            "5 put b=2",
                                            "6 put a=3 was 2"});
}

TEST_CASE("An imported store has the given index and the newest level", "[kvstore][import]") {
  Machine machine;
  EtcdFile file;
  file.buckets["meta"]["consistent_index"] = mvcc::encode_number(1234);
  const std::string path = place_file(machine.disk(), file.snapshot());

  must(backup::import_etcd_file(*machine, 2, {.path = path, .disk = &machine.disk()}));

  CHECK(machine.applied() == 2);
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{number_of(kNewestLevel), 0});
  CHECK(std::pair(machine.view()->revision(), machine.view()->compacted()) == std::pair(1L, -1L));
  CHECK(backup::read_consistent_index(machine.disk(), path).value() == 1234);
  check_refusal(backup::read_consistent_index(machine.disk(), "/no"), Errc::not_found, "/no");
}

TEST_CASE("An imported lease keeps its checkpoint and its keys", "[kvstore][import]") {
  Machine machine;
  must(import_into(machine, small_history().snapshot()));

  CHECK(mvcc::find_lease(*machine.view(), 7).value() == mvcc::Lease{7, 60, 20});
  CHECK(machine.view()->position().lease_count == 1);
  must(machine.revoke(7));
  CHECK(keys_at(machine) == Lines{"a=3"});
  CHECK(machine.view()->position().lease_sum == 0);
}

TEST_CASE("An import drops alarms and detaches keys from missing leases, with warnings",
          "[kvstore][import]") {
  EtcdFile file = small_history();
  file.buckets.erase("lease");
  file.buckets["alarm"]["\x08\x01\x10\x01"] = "";
  Machine machine;
  const auto log = std::make_shared<raftkit::test::Lines>();

  must(import_into(machine, file.snapshot(), {.path = "", .log = log}));

  CHECK(machine.view()->get("b", 6).value()->info.lease == 0);
  CHECK((*machine).alarms().empty());
  CHECK(log->contain(
      "import_detached_keys: the file lacks the leases of some keys; these keys will not expire"));
  CHECK(log->contain(
      "import_dropped_alarms: the old cluster had active alarms, which are not imported"));
}

TEST_CASE("A scheduled compaction gives the same store as a finished one", "[kvstore][import]") {
  EtcdFile scheduled = small_history();
  scheduled.buckets["meta"] = {{"scheduledCompactRev", etcd_revision(4)},
                               {"finishedCompactRev", etcd_revision(2)}};
  EtcdFile finished = scheduled;
  finished.buckets["meta"]["finishedCompactRev"] = etcd_revision(4);
  finished.buckets["key"].erase(etcd_revision(2));
  finished.buckets["key"].erase(etcd_revision(3));
  Machine one;
  Machine other;

  CHECK(import_into(one, scheduled.snapshot()).value().digest ==
        import_into(other, finished.snapshot()).value().digest);

  CHECK(one.capture() == other.capture());
  CHECK(refusal(one.read(everything(3))) == RequestError::compacted);
  CHECK(events_of(*one.view()) == Lines{"4 put a=2", "4 delete b", "5 put b=2", "6 put a=3 was 2"});
}

TEST_CASE("The compacted revision counts if it lies beyond the last record", "[kvstore][import]") {
  EtcdFile file = small_history();
  file.buckets["meta"]["finishedCompactRev"] = etcd_revision(9);
  Machine machine;

  CHECK(import_into(machine, file.snapshot()).value().revision == 9);
  CHECK(machine.put("c", "1").value().header().revision() == 10);
}

TEST_CASE("A bump raises the revision and compacts, as etcdutl's does", "[kvstore][import]") {
  EtcdFile by_etcdutl = small_history();
  by_etcdutl.buckets["key"][etcd_revision(106)] = "";
  by_etcdutl.buckets["meta"]["scheduledCompactRev"] = etcd_revision(106);
  Machine machine;
  Machine other;

  const auto summary =
      import_into(machine, small_history().snapshot(), {.path = "", .bump_revision = 100}).value();

  CHECK(summary.digest == import_into(other, by_etcdutl.snapshot()).value().digest);
  CHECK(keys_at(machine, 106) == Lines{"a=3", "b=2"});
  CHECK(refusal(machine.read(everything(105))) == RequestError::compacted);
  CHECK(records_of(*machine.view())[mvcc::kHistoryTable] == 0);
  check_refusal(
      import_into(machine,
                  small_history().snapshot(),
                  {.path = "", .bump_revision = std::numeric_limits<std::int64_t>::max()}),
      Errc::invalid_argument,
      "use a bump of at most");
}

TEST_CASE("A key that changes several times in one revision keeps its last version",
          "[kvstore][import]") {
  EtcdFile file;
  file.put("a", "1", {2, 2, 1, 0});
  file.erase("a", 2, 1);
  file.put("a", "2", {2, 2, 1, 0}, 2);
  file.erase("a", 3);
  Machine machine;

  must(import_into(machine, file.snapshot()));

  CHECK(keys_at(machine, 2) == Lines{"a=2"});
  CHECK(keys_at(machine, 3).empty());
}

TEST_CASE("The digest depends on the data and on nothing else", "[kvstore][import]") {
  const auto digest_of = [](const EtcdFile& file) {
    Machine machine;
    return import_into(machine, file.database(), without_hash_check()).value().digest;
  };
  std::vector<EtcdFile> files(6, small_history());
  files[0].buckets["meta"] = {{"consistent_index", mvcc::encode_number(3)},
                              {"storageVersion", "3.7.0"}};
  files[0].buckets["members"]["8e9e05c52164694d"] = "{}";
  files[1].put("a", "another", {2, 2, 1, 0});
  files[2].grant({7, 61, 20});
  files[3].add_user("ann", "hash", {});
  files[4].enable_auth(1);
  files[5].buckets["meta"]["finishedCompactRev"] = etcd_revision(2);
  Machine machine;
  const std::string usual = import_into(machine, small_history().snapshot()).value().digest;

  for (std::size_t i = 0; i < files.size(); ++i) {
    CAPTURE(i);
    CHECK((digest_of(files[i]) == usual) == (i == 0));
  }
}

TEST_CASE("An import fills value files and counts the keys", "[kvstore][import]") {
  Machine machine;
  machine.set_step_bytes(16 << 10);
  machine.reopen();

  must(import_into(machine, larger_snapshot()));

  const auto view = machine.view();
  CHECK(view->get("k59", 59).value()->ref.size == 59 * 50);
  CHECK(shown(machine.read(range_of("k59")).value()) == Lines{"k59=" + std::string(2950, 'v')});
  CHECK(records_of(*view)[mvcc::kTallyTable] > 5);
  CHECK(mvcc::has_key_counts(view->database(), view->snapshot(), 59).value());
  CHECK(view->count({"k1", "k5"}, 59).value() == 40);
}

TEST_CASE("Imported users keep their hashes, and invalid permissions grant nothing",
          "[kvstore][import]") {
  EtcdFile file;
  file.enable_auth(8);
  file.add_user("ann", "hash", {"team", "gone", "team"});
  authpb::Role role;
  role.set_name("team");
  for (const auto& [key, end] : bolt_pages::Pairs{{"", "z"}, {"a", "b"}, {"a", "b"}, {"d", "c"}}) {
    role.add_keypermission()->set_key(key);
    role.mutable_keypermission()->rbegin()->set_range_end(end);
  }
  file.buckets["authRoles"]["team"] = role.SerializeAsString();
  Machine machine;

  must(import_into(machine, file.snapshot()));

  const auth::PolicyPtr policy = (*machine).policy();
  const StoredUser& ann = *policy->users.at("ann");
  const auth::Rights rights(*policy, {.kind = auth::Caller::Kind::certificate, .user = "ann"});
  CHECK(std::pair(ann.password_hash(), ann.credentials_revision()) ==
        std::pair(std::string("hash"), std::uint64_t{8}));
  CHECK(Lines(ann.roles().begin(), ann.roles().end()) == Lines{"gone", "team"});
  CHECK(policy->roles.at("team")->record.permissions_size() == 4);
  CHECK(rights.may(auth::Access::read, "a1", ""));
  CHECK_FALSE(rights.may(auth::Access::read, "d", ""));
}

TEST_CASE("A snapshot is refused unless it ends with its hash", "[kvstore][import]") {
  const std::string whole = small_history().snapshot();
  std::string changed = whole;
  ++changed[100];  // No other check looks at this byte.
  Machine machine;
  fill_old_state(machine);

  check_refusal(import_into(machine, changed), Errc::corrupt_data, "hash does not match");
  check_refusal(import_into(machine, whole.substr(0, 1056)), Errc::corrupt_data, "does not match");
  check_refusal(import_into(machine, whole.substr(0, 1536)), Errc::corrupt_data, "skip-hash-check");
  check_refusal(import_into(machine, ""), Errc::corrupt_data, "cannot import /given/backup.db: ");

  check_old_state(machine);
  CHECK(import_into(machine, changed, without_hash_check()).has_value());
}

TEST_CASE("A damaged record is refused and changes nothing", "[kvstore][import]") {
  struct Damage {
    std::string bucket, key, value, words;
  };
  const std::string first = small_history().buckets["key"][etcd_revision(2)];
  const std::string lease = small_history().buckets["lease"].begin()->second;
  const std::vector<Damage> cases = {
      {"key", "short", first, "not a revision"},
      {"key", etcd_revision(7) + "x", first, "not a revision"},
      {"key", etcd_revision(0), first, "not a revision"},
      {"key", etcd_revision(std::uint64_t{1} << 63), first, "not a revision"},
      {"key", etcd_revision(7), "\xff", "revision 7 is damaged"},
      {"key", etcd_revision(7), first, "revision 7 is damaged"},
      {"key", etcd_revision(2), first.substr(3), "revision 2 is damaged"},
      {"lease", mvcc::encode_number(8), lease, "a lease"},
      {"lease", mvcc::encode_number(0), "", "a lease"},
      {"meta", "consistent_index", "1", "consistent_index"},
      {"meta", "finishedCompactRev", "1", "finishedCompactRev"},
      {"meta", "storageVersion", "3", "storageVersion"},
      {"auth", "authEnabled", "\3", "authEnabled"},
      {"auth", "authRevision", "", "authRevision"},
      {"authUsers", "ann", "", "a user"},
      {"authRoles", "team", "\xff", "a role"},
  };
  Machine machine;
  fill_old_state(machine);

  for (const Damage& damage : cases) {
    EtcdFile file = small_history();
    file.buckets[damage.bucket][damage.key] = damage.value;
    check_refusal(import_into(machine, file.snapshot()), Errc::corrupt_data, damage.words);
    check_old_state(machine);
  }
}

TEST_CASE("The file of another program or of a newer etcd is refused", "[kvstore][import]") {
  EtcdFile newer;
  newer.buckets["meta"]["storageVersion"] = GENERATE("3.8.0", "3.10.0", "4.0.0");
  Machine machine;

  check_refusal(import_into(machine, newer.snapshot()), Errc::not_supported, "only up to 3.7");
  check_refusal(import_into(machine, bolt_pages::sample_file(), without_hash_check()),
                Errc::corrupt_data,
                "another program");
}

TEST_CASE("A full disk ends an import and changes nothing", "[kvstore][import]") {
  const std::string file = larger_snapshot();
  int failures = 0;
  for (std::uint64_t capacity = 0;; capacity += 7000) {
    Machine machine;
    fill_old_state(machine);
    machine.disk().set_capacity(capacity);

    if (import_into(machine, file)) break;

    ++failures;
    check_old_state(machine);
    machine.disk().set_capacity(std::uint64_t{1} << 30);
    CHECK(import_into(machine, file).value().keys == 55);
  }
  CHECK(failures > 5);
}

TEST_CASE("A power cut during an import leaves the old state or the whole new one",
          "[kvstore][import]") {
  const Survivors survivors = GENERATE(Survivors::none, Survivors::any, Survivors::newest);
  const std::string file = larger_snapshot();
  Machine undisturbed;
  must(import_into(undisturbed, file));
  bool is_imported = false;
  for (std::uint64_t changes = 0; !is_imported; ++changes) {
    CAPTURE(changes);
    Machine machine;
    fill_old_state(machine);
    machine.disk().fail_after(changes);

    is_imported = import_into(machine, file).has_value();
    machine.lose_power(changes, survivors);

    if (!is_imported && machine.view()->revision() == 2) {
      check_old_state(machine);
      must(import_into(machine, file));
    }
    CHECK(hash_of(machine) == hash_of(undisturbed));
  }
}

}  // namespace kvstore::test::import_test

// Importing files that etcd 3.5 has written. They are reference data outside the repository.
#include <optional>
#include <string>

#include <catch2/catch.hpp>

#include "auth/credentials/password.hpp"
#include "auth/rights.hpp"
#include "etcd_file.hpp"
#include "mvcc/leases.hpp"
#include "support/shared_data.hpp"

namespace kvstore::test::sample_files_test {

namespace {

std::optional<backup::ImportOptions> sample(const std::string& name,
                                            backup::ImportOptions options = {}) {
  const auto path = raftkit::test::shared_file("reference/data/" + name);
  if (!path) return std::nullopt;
  options.path = *path;
  return options;
}

bool import_usual_sample(Machine& machine) {
  const auto options = sample("etcd-3.5.30.db");
  if (options) must(backup::import_etcd_file(*machine, 2, *options));
  return options.has_value();
}

}  // namespace

TEST_CASE("A snapshot of etcd gives its keys at each revision", "[kvstore][import][samples]") {
  Machine machine;
  if (!import_usual_sample(machine)) return;

  const auto view = machine.view();
  CHECK(std::pair(view->revision(), view->compacted()) == std::pair(71L, 67L));
  CHECK(machine.read(everything()).value().count() == 57);
  CHECK(machine.read(everything(67)).value().count() == 65);
  CHECK(view->get("a", 71).value()->info == mvcc::VersionInfo{2, 68, 3, 0});
  CHECK(machine.read(range_of("big")).value().kvs(0).value().size() == 10000);
}

TEST_CASE("A snapshot of etcd gives its events and leases", "[kvstore][import][samples]") {
  Machine machine;
  if (!import_usual_sample(machine)) return;

  const auto view = machine.view();
  const Lines events = events_of(*view);
  CHECK(events.at(0) == "67 delete gone");
  CHECK(events.at(1) == "68 put a=3 was 2");
  CHECK(mvcc::find_lease(*view, 7).value()->ttl == 3600);
  CHECK(mvcc::find_lease(*view, -5).value()->ttl == 7200);
  CHECK(view->get("leased", 71).value()->info.lease == 7);
  CHECK(view->get(std::string("\0\xff", 2), 71).value()->info.lease == -5);
}

TEST_CASE("A snapshot of etcd gives its users and roles", "[kvstore][import][samples]") {
  Machine machine;
  if (!import_usual_sample(machine)) return;

  const auth::PolicyPtr policy = (*machine).policy();
  const auth::Rights alice(*policy, {.kind = auth::Caller::Kind::certificate, .user = "alice"});
  CHECK(policy->settings.revision() == 8);
  CHECK(auth::verify_password("rootpw", policy->users.at("root")->password_hash(), 4));
  CHECK(policy->users.at("cert")->no_password());
  CHECK(alice.may(auth::Access::read, "n/", "n0"));
  CHECK_FALSE(alice.may(auth::Access::write, "n/1", ""));
}

TEST_CASE("A database that etcdutl has bumped equals its snapshot with the same bump",
          "[kvstore][import][samples]") {
  const auto bumped = sample("etcd-3.5.30-bumped.db", without_hash_check());
  const auto original = sample("etcd-3.5.30.db", {.path = "", .bump_revision = 1000});
  if (!bumped || !original) return;
  Machine machine;
  Machine other;

  const auto summary = backup::import_etcd_file(*machine, 2, *bumped).value();

  CHECK(std::pair(summary.revision, summary.keys) == std::pair(1071L, 57L));
  CHECK(refusal(machine.read(everything(1070))) == RequestError::compacted);
  CHECK(summary.digest == backup::import_etcd_file(*other, 2, *original).value().digest);
  CHECK(hash_of(machine) == hash_of(other));
}

TEST_CASE("A snapshot with a stale hash is imported only without the hash check",
          "[kvstore][import][samples]") {
  auto options = sample("etcd-3.5-stale-hash.db");
  if (!options) return;
  Machine machine;

  check_refusal(
      backup::import_etcd_file(*machine, 2, *options), raftkit::Errc::corrupt_data, "not match");
  options->hash_check = backup::ImportOptions::HashCheck::skipped;
  CHECK(backup::import_etcd_file(*machine, 2, *options).value().revision == 4);
  CHECK(shown(machine.read(everything()).value()) == Lines{"a=b", "b=c", "d=e"});
}

}  // namespace kvstore::test::sample_files_test

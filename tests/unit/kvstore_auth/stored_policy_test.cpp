// Tests of users and roles in the store: the feature level, rollbacks, damage and limits.
#include <catch2/catch.hpp>

#include "auth/permissions.hpp"
#include "auth/records.hpp"
#include "auth_changes.hpp"
#include "unit/kvstore/machine.hpp"

namespace kvstore::test::stored_policy_test {

namespace {

constexpr std::uint32_t kAuthLevel = number_of(Level::auth);

template <class Request>
std::optional<RequestError> propose(Machine& machine,
                                    const Request& request,
                                    const auth::Caller& caller = auth::Caller::server()) {
  Command command = command_of(request);
  auth::set_proposer(command, caller);
  const raftkit::Bytes result = machine.apply({command}).front();
  if (!is_refusal(result)) return std::nullopt;
  EmptyResponse unused;
  return refusal(decode_result(result, unused));
}

void change(Machine& machine, const std::vector<AuthChange>& changes) {
  for (const AuthChange& one : changes)
    REQUIRE_FALSE(propose(machine, one));
}

void raise_to(Machine& machine, std::uint32_t level) {
  REQUIRE_FALSE(propose(machine, level_change(FeatureLevelChange::RAISE, level)));
}

std::optional<RequestError> hold(Machine& machine) {
  return propose(machine, level_change(FeatureLevelChange::HOLD, number_of(kPreviousReleaseLevel)));
}

std::size_t auth_records(const Machine& machine) {
  return records_of(*machine.view())[auth::kAuthTable];
}

/// Writes a record behind the state machine's back. Later snapshots contain it.
void write_record(Machine& machine, const std::string& key, const std::string& value) {
  leveldb::WriteBatch batch;
  batch.Put(key, value);
  must(machine.view()->database().write(batch, mvcc::Database::Durability::synced));
  machine.apply({}, 1);
}

/// Opens a copy of the machine's disk as a program does that supports up to `newest_level`.
/// The machine must be reopened before further use.
raftkit::Result<void> open_copy(Machine& machine, std::uint32_t newest_level) {
  machine.sync();
  machine.disk().lose_power(1, raftkit::testing::Survivors::all);
  raftkit::testing::MemoryDisk disk;
  disk.restore(machine.disk().image());
  mvcc::StoreOptions options;
  options.directory = "store";
  options.disk = &disk;
  options.must_exist = true;
  options.newest_level = newest_level;
  const auto store = mvcc::Store::open(options);
  if (!store) return store.error();
  return {};
}

}  // namespace

TEST_CASE("Changes of users and roles are refused below feature level 5", "[kvstore][auth]") {
  const AuthChange refused = GENERATE(enable_auth(),
                                      disable_auth(),
                                      add_user("ann"),
                                      delete_user("ann"),
                                      change_password("ann", "hash"),
                                      grant_role("ann", "root"),
                                      revoke_role("ann", "root"),
                                      add_role("app"),
                                      delete_role("app"),
                                      grant_permission("app", permission_of(Permission::READ, "a")),
                                      revoke_permission("app", "a", ""));
  CAPTURE(refused.ShortDebugString());
  Machine machine;
  raise_to(machine, kAuthLevel - 1);

  CHECK(number_of(level_needed(command_of(refused))) == 5);
  CHECK(propose(machine, refused) == RequestError::not_capable);
  CHECK(auth_records(machine) == 0);
}

TEST_CASE("A rollback is refused with users, with roles, and once authentication has been enabled",
          "[kvstore][auth]") {
  using Changes = std::vector<AuthChange>;
  const Changes changes =
      GENERATE(Changes{add_user("ann")},
               Changes{add_role("app")},
               Changes{add_user("root"), grant_role("root", "root"), enable_auth()},
               Changes{add_user("root"),
                       grant_role("root", "root"),
                       enable_auth(),
                       disable_auth(),
                       delete_user("root")});
  Machine machine;
  raise_to(machine, kAuthLevel);
  change(machine, changes);
  const std::size_t records = auth_records(machine);
  machine.reopen();

  CHECK(hold(machine) == RequestError::rollback_with_auth);
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{kAuthLevel, 0});
  CHECK(auth_records(machine) == records);
}

TEST_CASE("A rollback after the last user and role were deleted leaves no auth record",
          "[kvstore][auth]") {
  Machine machine;
  raise_to(machine, kAuthLevel);
  change(machine, {add_user("ann"), add_role("app"), delete_user("ann"), delete_role("app")});
  REQUIRE(auth_records(machine) > 0);
  if (GENERATE(false, true)) machine.reopen();

  REQUIRE_FALSE(hold(machine));

  CHECK(auth_records(machine) == 0);
  CHECK(propose(machine, add_user("ann")) == RequestError::not_capable);
  CHECK(open_copy(machine, number_of(kPreviousReleaseLevel)));
}

TEST_CASE("A rollback leaves no auth record of the changes in its own batch", "[kvstore][auth]") {
  Machine machine;
  raise_to(machine, kAuthLevel);

  machine.apply({command_of(add_user("ann")),
                 command_of(delete_user("ann")),
                 command_of(level_change(FeatureLevelChange::HOLD, kAuthLevel - 1)),
                 command_of(add_role("app"))});

  CHECK(auth_records(machine) == 0);
  CHECK((*machine).policy()->settings.revision() == 1);
}

TEST_CASE("A program whose newest level is 4 refuses a store at level 5", "[kvstore][auth]") {
  Machine machine;
  raise_to(machine, 4);
  REQUIRE(open_copy(machine, 4));
  machine.reopen();
  raise_to(machine, 5);

  const auto opened = open_copy(machine, 4);

  REQUIRE_FALSE(opened);
  CHECK_THAT(
      opened.error().message(),
      Catch::Contains("is at feature level 5, but this version supports only up to level 4"));
  machine.reopen();
  CHECK(open_copy(machine, 5));
}

TEST_CASE("A store or snapshot with a damaged auth record is corrupt", "[kvstore][auth]") {
  const std::string key = GENERATE("uuann", "urapp", "us", "ux");
  CAPTURE(key);
  Machine machine;
  raise_to(machine, kAuthLevel);
  change(machine, {add_user("ann"), add_role("app")});
  write_record(machine, key, "\x0a\x7f");  // The field is shorter than its length says.

  Machine other;
  const auto restored = other.restore(machine.capture(), machine.applied());
  REQUIRE_FALSE(restored);
  CHECK(restored.error() == raftkit::Errc::corrupt_data);
  CHECK((*other).policy()->users.empty());

  const auto opened = open_copy(machine, kAuthLevel);
  REQUIRE_FALSE(opened);
  CHECK(opened.error() == raftkit::Errc::corrupt_data);
}

TEST_CASE("A role can grow to 4 MiB, and a snapshot can carry it", "[kvstore][auth]") {
  const auto large = [](char letter) {
    return grant_permission(
        "app", permission_of(Permission::READ, std::string((std::size_t{1} << 20) - 16, letter)));
  };
  Machine machine;
  raise_to(machine, kAuthLevel);
  change(machine, {add_role("app"), large('a'), large('b'), large('c'), large('d')});
  const auth::PolicyPtr full = (*machine).policy();

  const Permission excess = permission_of(Permission::READ, std::string(64, 'e'));
  CHECK(propose(machine, grant_permission("app", excess)) == RequestError::auth_record_too_large);
  CHECK((*machine).policy() == full);
  change(machine, {large('a')});  // Replacing a permission needs no more space.

  Machine other;
  must(other.restore(machine.capture(), machine.applied()));
  CHECK((*other).policy()->roles.at("app")->record.permissions_size() == 4);
}

TEST_CASE("An invalid permission in a stored role grants nothing", "[kvstore][auth]") {
  const Permission invalid = GENERATE(permission_of(Permission::READWRITE, ""),
                                      permission_of(Permission::READWRITE, "", kNoEnd),
                                      permission_of(Permission::READWRITE, "", "c"),
                                      permission_of(Permission::READWRITE, "b", "a"),
                                      permission_of(Permission::READWRITE, "b", "b"),
                                      permission_of(static_cast<Permission::Type>(3), "a", "c"));
  CAPTURE(invalid.ShortDebugString());
  Machine machine;
  raise_to(machine, kAuthLevel);
  change(machine, {add_user("ann"), add_role("app"), grant_role("ann", "app")});
  change(machine, {add_user("root"), grant_role("root", "root"), enable_auth()});
  StoredRole role;
  *role.add_permissions() = invalid;
  *role.add_permissions() = permission_of(Permission::READWRITE, "z");
  write_record(machine, "urapp", role.SerializeAsString());
  machine.reopen();

  const auth::Caller ann = {.kind = auth::Caller::Kind::certificate, .user = "ann"};
  const auth::PolicyPtr policy = (*machine).policy();
  for (const std::string& key : {kNoEnd, std::string("a"), std::string("b")}) {
    CHECK(propose(machine, put_of(key), ann) == RequestError::permission_denied);
    CHECK(auth::judge(auth::Rights(*policy, ann), range_of(key)) == auth::Verdict::denied);
  }
  CHECK_FALSE(propose(machine, put_of("z"), ann));
}

}  // namespace kvstore::test::stored_policy_test

// The feature level in the log and in the store, and what a program does that is too old.
#include <catch2/catch.hpp>

#include "machine.hpp"
#include "mvcc/leases.hpp"
#include "state_machine/features.hpp"

namespace kvstore::test::feature_level_test {

namespace {

constexpr std::uint32_t kNewest = number_of(kNewestLevel);
constexpr std::uint32_t kPrevious = number_of(kPreviousReleaseLevel);

void change(Machine& machine, FeatureLevelChange::Action action, std::uint32_t level = 0) {
  must(machine.apply_one<EmptyResponse>(level_change(action, level)));
}

std::uint64_t stored_format(const Machine& machine) {
  const auto stored = machine.view()->database().get(mvcc::kFormatKey, nullptr);
  return mvcc::decode_number(stored.value().value()).value();
}

std::int64_t checkpoint_in(const Machine& machine, std::int64_t id) {
  return mvcc::find_lease(*machine.view(), id).value().value().remaining;
}

raftkit::Member member_at(const std::string& level) {
  raftkit::Member member;
  member.store = raftkit::StoreId{1};
  if (!level.empty()) member.attributes[kLevelAttribute] = level;
  return member;
}

}  // namespace

TEST_CASE("A member that has never started holds back a new level, and lowers none",
          "[kvstore][level]") {
  raftkit::Membership members;
  members.members = {member_at(std::to_string(kNewest)), member_at("70")};
  CHECK(level_of_all_members(members) == kNewestLevel);
  members.members.emplace_back();
  CHECK(level_of_all_members(members) == Level::first_release);
  CHECK(level_of_started_members(members) == kNewestLevel);
  members.members.push_back(member_at("2"));
  CHECK(level_of_started_members(members) == Level::leases);
  members.members.push_back(member_at(""));  // the first release publishes no level
  CHECK(level_of_started_members(members) == Level::first_release);
  members.level = number_of(kLastAttributeLevel);
  CHECK(level_of_all_members(members) == Level::first_release);
  ++members.level;
  CHECK(level_of_all_members(members) == Level{members.level});
}

TEST_CASE("The level rises, and only a hold lowers it", "[kvstore][level]") {
  Machine machine;
  change(machine, FeatureLevelChange::RAISE, kNewest);
  change(machine, FeatureLevelChange::RAISE, kPrevious);
  machine.reopen();
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{kNewest, 0});

  change(machine, FeatureLevelChange::HOLD, kPrevious);
  change(machine, FeatureLevelChange::RAISE, kPrevious);
  machine.reopen();
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{kPrevious, kPrevious});

  change(machine, FeatureLevelChange::RELEASE);
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{kPrevious, 0});
  CHECK(machine.view()->revision() == 1);
}

TEST_CASE("A hold raises no level, and a raise beyond it ends it", "[kvstore][level]") {
  Machine machine;
  change(machine, FeatureLevelChange::HOLD, kPrevious);
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{0, kPrevious});
  // A member that ran the previous release meanwhile has skipped the hold, and must agree.
  change(machine, FeatureLevelChange::RAISE, kNewest);
  CHECK((*machine).feature_level() == mvcc::FeatureLevel{kNewest, 0});
}

TEST_CASE("Store and snapshots have a format that the previous release refuses until the hold",
          "[kvstore][level]") {
  Machine machine;
  machine.set_step_bytes(1);
  machine.reopen();
  for (int key = 0; key < 100; ++key)
    must(machine.put("k" + std::to_string(key), "v"));
  change(machine, FeatureLevelChange::RAISE, kNewest);
  CHECK(stored_format(machine) == mvcc::kFormatWithLevel);

  must(machine.erase("k", "l"));  // is carried out in the background, under the snapshot
  Machine copy;
  must(copy.restore(machine.capture(), 200));
  CHECK(stored_format(copy) == mvcc::kFormatWithLevel);
  CHECK((*copy).feature_level().level == kNewest);

  change(machine, FeatureLevelChange::HOLD, kPrevious);
  CHECK(stored_format(machine) < mvcc::kFormatWithLevel);
}

TEST_CASE("A member stops at a command or a level that only a newer program knows",
          "[kvstore][level]") {
  Command newer_limits = command_of(delete_of("a"));
  newer_limits.set_limits(kNewest + 1);
  Command newer_command;
  REQUIRE(newer_command.ParseFromString(std::string("\x9a\x06\x00", 3)));  // field 99
  const std::vector<Command> commands = {
      newer_limits,
      newer_command,
      command_of(level_change(FeatureLevelChange::RAISE, kNewest + 1)),
      command_of(level_change(static_cast<FeatureLevelChange::Action>(3), kNewest))};
  const Command& command = commands.at(GENERATE(0U, 1U, 2U, 3U));
  Machine machine;
  must(machine.put("a", "1"));

  CHECK_THROWS_WITH(machine.apply({command, command_of(put_of("b", "2"))}),
                    Catch::Contains("log entry 2 needs a newer kvstore"));

  machine.reopen();
  CHECK(machine.applied() == 1);
}

TEST_CASE("A store at a level that this program does not know is refused", "[kvstore][level]") {
  Machine machine;
  must(machine.put("a", "1"));
  leveldb::WriteBatch newer;
  newer.Put(mvcc::slice(mvcc::kLevelKey), encode(mvcc::FeatureLevel{kNewest + 1, 0}));
  must(machine.view()->database().write(newer, mvcc::Database::Durability::synced));
  machine.apply({}, 1);

  Machine other;
  CHECK_THAT(
      other.restore(machine.capture(), 2).error().message(),
      Catch::Contains("is at feature level 6, but this version supports only up to level 5"));
  CHECK_THROWS_WITH(machine.reopen(), Catch::Contains("start the newer kvstore"));
}

TEST_CASE("A checkpoint begins with the whole TTL, only falls, and goes with 0",
          "[kvstore][level][lease]") {
  Machine machine;
  must(machine.grant(7, 60));
  const auto record = [&](std::int64_t seconds) {
    must(machine.apply_one<EmptyResponse>(checkpoint_of(7, seconds)));
    return checkpoint_in(machine, 7);
  };
  CHECK(refusal(machine.apply_one<EmptyResponse>(checkpoint_of(7, 60))) ==
        RequestError::not_capable);
  change(machine, FeatureLevelChange::RAISE, kNewest);

  CHECK(record(2) == 0);  // meant for an earlier lease with this ID
  CHECK(std::vector{record(60), record(20), record(30), record(0)} ==
        std::vector<decltype(record(0))>{60, 20, 20, 0});
  machine.set_term(2);
  CHECK(refusal(machine.apply_one<EmptyResponse>(checkpoint_of(7, 60))) ==
        RequestError::void_in_term);
  CHECK(checkpoint_in(machine, 7) == 0);
}

TEST_CASE("A member that has skipped a raise makes all equal by proposing it again",
          "[kvstore][level][lease]") {
  Machine other;
  must(other.grant(7, 60));
  other.set_checkpoint(7, 5);
  change(other, FeatureLevelChange::RAISE, kPrevious);
  REQUIRE(checkpoint_in(other, 7) == 5);

  change(other, FeatureLevelChange::RAISE, kNewest);

  CHECK(checkpoint_in(other, 7) == 0);
}

TEST_CASE("After a hold a member has what one has that skipped all checkpoints",
          "[kvstore][level][lease]") {
  Machine older;
  Machine newer;
  change(newer, FeatureLevelChange::RAISE, kNewest);
  for (Machine* machine : {&older, &newer})
    must(machine->grant(7, 60));
  newer.apply({command_of(checkpoint_of(7, 60)), command_of(checkpoint_of(7, 5))});
  for (Machine* machine : {&older, &newer})
    must(machine->put("a", "1"));
  must(older.grant(8, 60));

  newer.apply({command_of(grant_of(8, 60)),
               command_of(checkpoint_of(8, 60)),
               command_of(level_change(FeatureLevelChange::HOLD, kPrevious))});

  CHECK(checkpoint_in(newer, 7) == 0);
  CHECK(checkpoint_in(newer, 8) == 0);
  CHECK(hash_of(newer) == hash_of(older));
}

}  // namespace kvstore::test::feature_level_test

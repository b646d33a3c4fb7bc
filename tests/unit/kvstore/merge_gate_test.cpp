// When LevelDB's background jobs may begin.
#include "mvcc/db/merge_gate.hpp"

#include <functional>
#include <utility>

#include <catch2/catch.hpp>

namespace kvstore::test::merge_gate_test {

struct ManualEnv : leveldb::EnvWrapper {
  ManualEnv() : EnvWrapper(leveldb::Env::Default()) {}
  // NOLINTNEXTLINE(readability-identifier-naming): LevelDB's name
  void Schedule(void (*function)(void*), void* argument) override {
    started = [=] { function(argument); };
  }

  std::function<void()> started;
};

void schedule_merge(void* gate) {
  static_cast<mvcc::MergeGate*>(gate)->Schedule([](void*) {}, nullptr);
}

TEST_CASE("A merge that a read has scheduled waits until writes need its thread", "[kvstore]") {
  ManualEnv env;
  mvcc::MergeGate gate(env, 16'000);
  gate.writing(5'000, [] {});
  schedule_merge(&gate);
  gate.writing(999, [] {});
  CHECK_FALSE(env.started);

  const auto expect_start = [&] { CHECK(env.started); };
  GENERATE(false, true) ? gate.writing(1, expect_start) : gate.merging(expect_start);
}

TEST_CASE("A merge that a write or another merge has scheduled begins at once", "[kvstore]") {
  ManualEnv env;
  mvcc::MergeGate gate(env, 16'000);
  gate.writing(1, [&] { gate.Schedule(schedule_merge, &gate); });
  REQUIRE(env.started);

  std::exchange(env.started, nullptr)();

  CHECK(env.started);
}

}  // namespace kvstore::test::merge_gate_test

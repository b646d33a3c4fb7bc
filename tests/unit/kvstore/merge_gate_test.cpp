// When LevelDB's background jobs may begin.
#include "mvcc/db/merge_gate.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include <catch2/catch.hpp>

#include "machine.hpp"

namespace kvstore::test::merge_gate_test {

struct ManualEnv : leveldb::EnvWrapper {
  ManualEnv() : EnvWrapper(leveldb::Env::Default()) {}
  // NOLINTBEGIN(readability-identifier-naming): LevelDB's names
  void Schedule(void (*function)(void*), void* argument) override {
    started = [=] { function(argument); };
  }
  leveldb::Status NewWritableFile(const std::string& /*path*/,
                                  leveldb::WritableFile** /*file*/) override {
    return {};
  }
  leveldb::Status RemoveFile(const std::string& /*path*/) override { return {}; }
  // NOLINTEND(readability-identifier-naming)

  std::function<void()> started;
};

struct Gate {
  Gate() {
    create("1.log");
    gate.close([this] { return is_oversized; });
  }
  void create(const std::string& path) { CHECK(gate.NewWritableFile(path, nullptr).ok()); }
  void remove(const std::string& path) { CHECK(gate.RemoveFile(path).ok()); }
  void schedule() {
    gate.Schedule([](void* count) { ++*static_cast<int*>(count); }, &jobs_);
  }
  /// Runs the background thread, and returns how many jobs it has done so far.
  int jobs() {
    if (const auto started = std::exchange(env.started, nullptr)) started();
    return jobs_;
  }

  ManualEnv env;
  mvcc::MergeGate gate{env};
  bool is_oversized = false;

 private:
  int jobs_ = 0;
};

TEST_CASE("A job waits for a full write buffer", "[kvstore]") {
  Gate gate;
  gate.schedule();
  gate.create("2.ldb");
  CHECK(gate.jobs() == 0);

  gate.create("3.log");
  CHECK(gate.jobs() == 1);
}

TEST_CASE("A job waits if the job before has written the full buffer", "[kvstore]") {
  Gate gate;
  gate.create("2.log");
  const bool has_next_filled = GENERATE(false, true);
  if (has_next_filled) gate.create("3.log");
  gate.remove("1.log");

  gate.schedule();

  CHECK(gate.jobs() == (has_next_filled ? 1 : 0));
}

TEST_CASE("A job runs for a level that is too large, and for a caller that waits", "[kvstore]") {
  Gate gate;
  gate.is_oversized = true;
  gate.schedule();
  CHECK(gate.jobs() == 1);

  gate.is_oversized = false;
  gate.schedule();
  CHECK(gate.jobs() == 1);
  gate.gate.merging([&] { CHECK(gate.jobs() == 2); });
}

TEST_CASE("LevelDB's levels are understood, and none stays too large", "[kvstore]") {
  Machine machine;
  for (int number = 0; number < 3000; ++number)
    must(machine.put(std::to_string(number * 7919 % 1000), std::string(300, 'v')));
  machine.drain();

  leveldb::DB& db = machine.view()->database().db();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (mvcc::has_oversized_level(db) && std::chrono::steady_clock::now() < deadline)
    std::this_thread::yield();
  CHECK_FALSE(mvcc::has_oversized_level(db));
}

}  // namespace kvstore::test::merge_gate_test

// A member on RocksDB whose disk fills, with code of the program around RocksDbStateMachine.
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_full_disk {

/// Its code before and after the commands must run exactly once for each.
struct Surrounding final : IndexedRows {
  using IndexedRows::IndexedRows;

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    begun += commands.size();
    IndexedRows::apply(commands, last, results);
    ended += commands.size();
  }

  std::size_t begun = 0;
  std::size_t ended = 0;
};

std::size_t begun_in(const Surrounding& rows) {
  return rows.begun;
}

/// It might give up data of its own when it sees an error.
struct Watching final : IndexedRows {
  using IndexedRows::IndexedRows;

  void async_sync(std::function<void(Result<Index>)> done) override {
    IndexedRows::async_sync([done](const Result<Index>& durable) { done(durable); });
  }
};

/// Owner: the test's thread.
template <class Rows>
struct Member {
  Member() {
    services.tune = [](NodeOptions& node) { node.request_timeout = 2 * kPatience; };
    services.machine = [this](const StateMachineHome& home) {
      RocksDbOptions options{.sessions = false};
      options.database.env = &files;
      auto made = std::make_unique<Rows>(home, options);
      machine = made.get();
      return made;
    };
    start();
    ask(services[0], "a");
  }

  void start() {
    services.start(0);
    services.await_leader();
  }
  NodeStatus status() { return must(services[0].status()); }
  void propose_in_background() {
    services[0].propose(
        Bytes::copy_of("b"), {}, [this](const auto& done) { is_answered = done.has_value(); });
  }

  TableFiles files;
  Rows* machine = nullptr;
  std::atomic<bool> is_answered = false;
  Services services{1};
};

TEST_CASE("After a failed flush, a member serves local reads, and goes on when there is room") {
  Member<Surrounding> member;
  member.files.is_full = true;
  CHECK(error_of(member.services[0].snapshot()) == Errc::out_of_space);
  // RocksDB reports the error a moment before it stops taking writes.
  std::size_t applied = 0;
  for (member.is_answered = true; member.is_answered.exchange(false); ++applied) {
    member.propose_in_background();
    wait_until([&] { return member.is_answered || member.status().log_full; });
    REQUIRE(applied < 1'000);
  }

  CHECK(must(member.services[0].read_local<Surrounding>(begun_in)) == applied);

  member.files.is_full = false;
  wait_until([&] { return member.is_answered && !member.status().log_full; });
  CHECK(must(member.services[0].read<Surrounding>(begun_in)) == applied + 1);
  must(member.services[0].snapshot());
}

TEST_CASE("A flush that fails during apply() neither interrupts nor repeats the program's code") {
  Member<Surrounding> member;
  member.machine->before_command = [&](const Command&, auto&) {
    member.files.is_full = true;
    CHECK_FALSE(member.machine->database()->db->CompactRange({}, nullptr, nullptr).ok());
  };
  member.propose_in_background();
  wait_until([&] { return member.status().log_full; });

  const bool stops = GENERATE(false, true);
  if (stops) member.services.stop(0);
  member.files.is_full = false;
  if (stops) member.start();

  wait_until([&] { return member.services[0].read_index() && !member.status().log_full; });
  must(member.services[0].read<Surrounding>([](const Surrounding& rows) {
    CHECK((rows.rows() == 2 && rows.begun == rows.ended && rows.begun <= 2));
  }));
}

TEST_CASE("A class that sees the error of a sync stops the member") {
  Member<Watching> member;
  member.files.is_full = true;

  CHECK_FALSE(member.services[0].snapshot());

  wait_until([&] { return member.status().failure.has_value(); });
}

}  // namespace raftkit::test::rocksdb_full_disk

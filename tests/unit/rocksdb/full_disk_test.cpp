// A member on RocksDB whose disk fills, with code of the program around RocksDbStateMachine.
#include <cerrno>
#include <system_error>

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

/// Owner: the test's thread.
struct Member {
  Member() {
    services.tune = [](NodeOptions& node) { node.request_timeout = 2 * kPatience; };
    services.machine = [this](const StateMachineHome& home) {
      RocksDbOptions options{.sessions = false};
      options.database.env = &files;
      auto made = std::make_unique<Surrounding>(home, options);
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
  Surrounding* machine = nullptr;
  std::atomic<bool> is_answered = false;
  Services services{1};
};

TEST_CASE("After a failed flush, a member serves local reads, and goes on when there is room") {
  Member member;
  const std::string cause = std::generic_category().message(GENERATE(ENOSPC, EMFILE, EIO));
  member.files.failure = rocksdb::Status::IOError("While open a file for appending", cause);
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
  Member member;
  member.machine->before_command = [&](const Command&, auto&) {
    member.files.is_full = true;
    CHECK_FALSE(member.machine->database()->db->CompactRange({}, nullptr, nullptr).ok());
  };
  member.propose_in_background();
  wait_until([&] { return member.status().log_full; });

  const std::string backup = member.services.places.root / "backup";
  CHECK(error_of(member.services[0].backup(backup, {.may_be_stale = true})) == Errc::out_of_space);

  const bool stops = GENERATE(false, true);
  if (stops) member.services.stop(0);
  member.files.is_full = false;
  if (stops) member.start();

  wait_until([&] { return member.services[0].read_index() && !member.status().log_full; });
  must(member.services[0].read<Surrounding>([](const Surrounding& rows) {
    CHECK((rows.rows() == 2 && rows.begun == rows.ended && rows.begun <= 2));
  }));
}

TEST_CASE("A capture that cannot begin its flush fails, also if the room returns at that moment") {
  LoneDatabase state;
  state.apply({"a"});
  Barrier barrier;
  state.disk.free = 0;
  // The pool's thread stays in this callback, and so cannot answer the capture before its retry.
  state.machine->async_sync([&](const auto&) { barrier.pass(); });
  barrier.await_arrival();

  const auto source = state.capture();

  auto read = std::async(std::launch::async, [&] { return LoneDatabase().restore(*source); });
  const Result<void> outcome = get(std::move(read));
  CHECK(error_of(outcome) == Errc::out_of_space);
  barrier.open();
}

/// It ends after RocksDB's own static objects.
std::optional<LoneDatabase>
    global_database;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

TEST_CASE("A global database does not abort the process at its end") {
  const RocksDbOptions options{.sessions = false, .pool = RocksDbPool(16 << 20)};
  CHECK(global_database.emplace(options).apply({"a"}) == "a");
}

}  // namespace raftkit::test::rocksdb_full_disk

// What RocksDB's files hold after a crash, and when the pool flushes.
#include "raftkit/file_snapshot.hpp"

#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_durability {

std::vector<std::string> mebibytes(std::size_t count) {
  return {8 * count, std::string(128 << 10, 'x')};
}

RocksDbOptions in_small_pool() {
  return {.sessions = false, .pool = RocksDbPool(32 << 20)};  // The memtables get 6 MiB.
}

TEST_CASE("A flush within a batch stores the index of the last command that it holds") {
  LoneDatabase state;
  state.machine->before_command = [&](const Command& command, auto&) {
    if (command.payload.view() == "c" && state.machine->rows() == 2) state.compact();
  };
  state.apply({"a", "b", "c", "d"});

  CHECK(must(state.crash()) == Index{2});
  CHECK((state.machine->rows() == 2 && state.machine->rows("copy") == 2));
}

TEST_CASE("When the write buffers are full, all families are flushed with the index") {
  RocksDbOptions options{.families = {{"copy", {}}}, .sessions = false};
  options.database.write_buffer_size = options.families[0].options.write_buffer_size = 1 << 20;
  LoneDatabase state(options);
  state.apply(mebibytes(2));
  wait_until([&] {
    std::vector<rocksdb::LiveFileMetaData> tables;
    state.machine->database()->db->GetLiveFilesMetaData(&tables);
    return !tables.empty();
  });

  const Index left = must(state.crash());

  CHECK((state.machine->rows() == left.value && state.machine->rows("copy") == left.value));
}

TEST_CASE("A command is durable together with its session, and with later entries of raftkit") {
  LoneDatabase state(RocksDbOptions{});
  const auto encoded = [](const SessionRequest& request) {
    return std::string(must(encode_session_request(request, 5)).view());
  };
  const std::string command = encoded(
      SessionCommand{SessionId{1}, 1, 1, Bytes::copy_of(std::string(GENERATE(1U, 70'000U), 'a'))});
  state.machine->before_command = [&](const Command& each, auto&) {
    if (each.id.index == Index{3} && state.machine->rows() == 1) state.compact();
  };
  state.apply({encoded(OpenSession{}),
               command,
               encoded(SessionCommand{SessionId{1}, 2, 2, Bytes::copy_of("b")})});
  REQUIRE(must(state.crash()) == Index{2});

  CHECK(must(decode_session_answer(Bytes::copy_of(state.apply({command})))).index == Index{2});
  CHECK(state.machine->rows() == 1);
  state.machine->apply({}, {Term{1}, Index{9}}, {});
  CHECK(must(state.sync()) == Index{9});
  CHECK(must(state.crash()) == Index{9});
}

TEST_CASE("Commands go on during a flush, and a sync claims only what the files hold") {
  LoneDatabase state;
  state.apply({"a"});
  std::unique_lock held(state.files.gate);
  auto synced = state.begin_sync();
  wait_until([&] { return state.files.begun > 0; });

  state.apply({"b"});
  CHECK(stays_open(synced));
  held.unlock();

  CHECK(must(get(std::exchange(synced, {}))) == Index{1});
  CHECK(must(state.crash()) == Index{1});
}

TEST_CASE("A restore and the destructor wait for the answer to a sync") {
  LoneDatabase state;
  const bool restores = GENERATE(false, true);
  state.apply({"a"});
  std::unique_lock held(state.files.gate);
  auto synced = state.begin_sync();

  auto ended = std::async(std::launch::async, [&] {
    restores ? static_cast<void>(state.machine->restore({})) : state.machine.reset();
  });

  CHECK(stays_open(ended));
  held.unlock();
  CHECK(must(get(std::exchange(synced, {}))) == Index{1});
}

TEST_CASE("A snapshot has the captured state, however much is written and synced meanwhile") {
  RocksDbOptions options = in_small_pool();
  options.database.write_buffer_size = 1 << 20;
  LoneDatabase state(options);
  state.apply({"a"});
  std::unique_lock held(state.files.gate);
  const auto first = state.capture();
  CHECK(first->state_bytes() > 0);
  state.apply({"b"});
  auto synced = state.begin_sync();
  const std::size_t written = GENERATE(0U, 1U, 8U);
  auto more = std::async(std::launch::async, [&] {
    written == 0 ? static_cast<void>(state.capture())
                 : static_cast<void>(state.apply(mebibytes(written)));
  });
  const bool has_waited = stays_open(more);
  held.unlock();
  more.get();

  LoneDatabase copy;
  must(copy.restore(*first));

  CHECK(has_waited == (written != 1));
  CHECK(must(get(std::exchange(synced, {}))) >= Index{2});
  CHECK((must(copy.crash()) == Index{1} && copy.machine->rows() == 1));
}

TEST_CASE("A snapshot that a flush of the application has overtaken fails") {
  Barrier barrier;
  LoneDatabase state(in_small_pool());
  state.machine->async_sync([&](const auto&...) { barrier.pass(); });
  barrier.await_arrival();
  state.apply({"a"});
  const auto snapshot = state.capture();
  state.apply({"b"});
  state.compact();
  barrier.open();

  CHECK(error_of(LoneDatabase().restore(*snapshot)) == Errc::unavailable);
}

TEST_CASE("A seed is durable with its new index, and a bad snapshot replaces nothing") {
  LoneDatabase old;
  old.apply({"a"});
  LoneDatabase state;
  must(state.restore(*must(old.machine->capture({{Term{1}, Index{7}}, nullptr}))));
  CHECK(must(state.crash()) == Index{7});

  std::filesystem::create_directory(old.root / "empty");
  CHECK_FALSE(state.restore(*storage::make_file_snapshot_source(old.disk, {}, old.root / "empty")));

  CHECK((must(state.crash()) == Index{7} && state.machine->rows() == 1));
}

TEST_CASE("The pool flushes the largest database, and holds writers at its limit") {
  RocksDbOptions options = in_small_pool();
  if (GENERATE(false, true)) {
    options.pool.reset();
    options.database.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(16 << 20);
  }
  LoneDatabase idle(options);
  LoneDatabase busy(options);
  idle.apply(mebibytes(4));
  std::unique_lock held(idle.files.gate);

  busy.apply(mebibytes(1));
  wait_until([&] { return idle.files.begun > 0; });
  auto more = std::async(std::launch::async, [&] { busy.apply(mebibytes(2)); });
  const bool has_waited = stays_open(more);
  held.unlock();
  more.get();

  CHECK((has_waited && busy.files.begun == 0));
  if (options.pool) CHECK(options.pool->used_bytes() >> 20 == 6);
}

TEST_CASE("A sync and a capture wait while RocksDB stops writes for its compactions") {
  RocksDbOptions options{.sessions = false};
  options.database.disable_auto_compactions = true;
  options.database.level0_file_num_compaction_trigger = 2;
  options.database.level0_slowdown_writes_trigger = options.database.level0_stop_writes_trigger = 2;
  LoneDatabase state(options);
  state.machine->before_command = [](const Command&, auto& batch) {
    IndexedRows::check(batch.Put("overlap", ""));
  };
  for (int file = 0; file < 3; ++file) {
    must(state.sync());
    state.apply({"a"});
  }
  std::unique_lock held(state.files.gate);
  IndexedRows::check(
      state.machine->database()->db->SetOptions({{"disable_auto_compactions", "false"}}));

  auto synced = state.begin_sync();
  auto captured = std::async(std::launch::async, [&] { return state.capture(); });
  CHECK(stays_open(synced));
  held.unlock();

  CHECK(must(get(std::exchange(synced, {}))) == Index{3});
  must(LoneDatabase().restore(*captured.get()));
}

TEST_CASE("A command that lacks disk space of its own repeats no earlier one") {
  LoneDatabase state;
  state.machine->before_command = [](const Command& command, auto&) {
    if (command.payload.view() == "c") throw DiskFull("no space");
  };
  CHECK_THROWS_MATCHES(
      state.apply({"a", "b", "c"}), DiskFull, Catch::Predicate<DiskFull>([](const DiskFull& full) {
        return full.applied() == 2;
      }));
}

TEST_CASE("A command that has waited for disk space leaves the same sessions as one that has not") {
  const auto digest_after = [](int refusals) {
    LoneDatabase state(RocksDbOptions{});
    const auto apply_at = [&](std::uint64_t time, const SessionRequest& request) {
      state.apply({std::string(must(encode_session_request(request, time)).view())});
    };
    apply_at(5, OpenSession{});
    apply_at(6, SessionCommand{SessionId{1}, 1, 1, Bytes::copy_of("a")});
    state.machine->before_command = [&](const auto&...) {
      if (refusals-- > 0) throw DiskFull("no space");
    };
    const SessionCommand second{SessionId{1}, 2, 2, Bytes::copy_of("b")};
    if (refusals > 0) CHECK_THROWS_AS(apply_at(7, second), DiskFull);
    apply_at(7, second);
    return must(state.digest());
  };
  CHECK(digest_after(1) == digest_after(0));
}

TEST_CASE("The memtables shrink with the free disk space") {
  LoneDatabase state;
  state.disk.free = 8 << 20;
  state.apply(mebibytes(2));
  CHECK(must(state.crash()) > Index{0});
}

namespace {

bool takes_commands(LoneDatabase& state) try {
  state.machine->require_room_to_apply();
  return true;
} catch (const DiskFull&) {
  return false;
}

void check_that_commands_are_refused(LoneDatabase& state) {
  CHECK_THROWS_AS(state.machine->require_room_to_apply(), DiskFull);
  CHECK_THROWS_MATCHES(state.apply({"refused"}),
                       std::runtime_error,
                       Catch::Predicate<std::runtime_error>([](const std::runtime_error& error) {
                         return dynamic_cast<const DiskFull*>(&error) == nullptr;
                       }));
}

}  // namespace

TEST_CASE("Without disk space a database takes what fits into memory, and then pauses") {
  LoneDatabase state(in_small_pool());
  const bool is_surprise = GENERATE(false, true);
  std::uint64_t carried_out = 0;
  state.machine->before_command = [&](const auto&...) { ++carried_out; };
  state.apply({"a"});
  state.files.is_full = true;
  if (!is_surprise) state.disk.free = 0;
  CHECK(error_of(state.sync()) == Errc::out_of_space);
  CHECK(error_of(LoneDatabase().restore(*state.capture())) == Errc::out_of_space);

  if (!is_surprise) {
    CHECK_NOTHROW(state.machine->require_room_to_apply());
    state.apply(mebibytes(8));
  }
  check_that_commands_are_refused(state);
  CHECK(must(state.machine->applied_index()).value == carried_out);
  if (is_surprise) wait_until([&] { return state.log->has("rocksdb"); });
  state.files.is_full = false;
  state.disk.free = std::uint64_t{1} << 40;
  wait_until([&] { return takes_commands(state); });

  CHECK(state.apply({mebibytes(1).front()}).size() == 128 << 10);
  CHECK(must(state.sync()).value == carried_out);
  CHECK((must(state.crash()).value == carried_out && state.machine->rows() == carried_out));
}

}  // namespace raftkit::test::rocksdb_durability

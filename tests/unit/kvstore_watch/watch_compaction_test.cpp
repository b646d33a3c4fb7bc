// Watchers and compactions.
#include <catch2/catch.hpp>

#include "mvcc/records.hpp"
#include "watching.hpp"

namespace kvstore::test {

namespace {

/// a=1, a=2, a=3, a deleted: revisions 2 to 5.
void fill(Watched& watched) {
  for (const char* value : {"1", "2", "3"})
    must(watched.machine.put("a", value));
  must(watched.machine.erase("a"));
}
void compact(Watched& watched, std::int64_t revision) {
  must(watched.machine.compact(revision));
  watched.machine.wait_until_compacted(revision);
  watched.machine.apply({}, 1);  // a view of before still has what was removed
}

void tick_at(Watched& watched, int seconds) {
  watched.dispatcher->tick(std::chrono::steady_clock::time_point(std::chrono::seconds(seconds)));
}

}  // namespace

TEST_CASE("Who begins before the compacted revision is told where, and canceled",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  compact(watched, 4);
  Client client(*watched.dispatcher);
  for (const int start : {3, 1})
    client.create(watch_of("a", "", start));
  CHECK(
      client.take_all() ==
      Texts{"0@5 created", "0@0 canceled compacted 4", "1@5 created", "1@0 canceled compacted 4"});
}

TEST_CASE("Who begins at the compacted revision misses nothing, a deletion neither",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  Client client(*watched.dispatcher);
  compact(watched, 4);
  client.create(with_previous(watch_of("a", "", 4)));
  watched.reads.run_all();
  // What was there before revision 4 is compacted.
  CHECK(client.take_all() == Texts{"0@5 created", "0@5 a=3/4 -a/5<3/4"});

  compact(watched, 5);
  client.create(with_previous(watch_of("a", "", 5)));
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"1@5 created", "1@5 -a/5"});
}

TEST_CASE("What an older version compacted away is not passed over in silence",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  compact(watched, 4);
  leveldb::WriteBatch removal;
  removal.Delete(mvcc::change_key(4, 0));
  must(watched.machine.view()->database().write(removal, mvcc::Database::Durability::staged));
  watched.machine.apply({}, 1);
  Client client(*watched.dispatcher);
  for (const int start : {4, 5})
    client.create(watch_of("a", "", start));
  (void)client.take_all();
  watched.reads.run_all();
  Texts texts = client.take_all();
  std::sort(texts.begin(), texts.end());
  CHECK(texts == Texts{"0@5 canceled (mvcc: the history cannot be read)", "1@5 -a/5"});
}

TEST_CASE("A negative start is refused, even in a store that was never compacted",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", -1));
  watched.reads.run_all();
  must(watched.machine.put("a", "5"));
  CHECK(client.take_all() ==
        Texts{"-1@5 created canceled (etcdserver: mvcc: required revision has been compacted)"});
}

TEST_CASE("A compaction cancels watchers whose clients have stopped reading, and no others",
          "[watch][compaction]") {
  Watched watched([](DispatcherOptions& options) { options.held_bytes_per_stream = 1; });
  Client slow(*watched.dispatcher);
  Client quick(*watched.dispatcher);
  slow.create(watch_of("a"));
  quick.create(watch_of("a"));
  for (const char* value : {"1", "2", "3"}) {
    CHECK(quick.take_all().size() == 1);
    must(watched.machine.put("a", value));
  }
  const bool has_stopped_long_ago = GENERATE(false, true);
  tick_at(watched, 0);
  if (has_stopped_long_ago) tick_at(watched, 3);
  compact(watched, 4);
  if (!has_stopped_long_ago) tick_at(watched, 3);
  CHECK_FALSE(watched.machine.view()->database().are_merges_postponed());
  CHECK(slow.take_all() == Texts{"0@1 created", "0@0 canceled compacted 4"});
  CHECK(quick.take_all() == Texts{"0@4 a=3/4"});
  must(watched.machine.put("a", "4"));
  CHECK(quick.take_all() == Texts{"0@5 a=4/5"});
}

TEST_CASE("A compaction right after a burst does not cancel a watcher whose client reads",
          "[watch][compaction]") {
  Watched watched([](DispatcherOptions& options) { options.held_bytes_per_stream = 1; });
  Client client(*watched.dispatcher);
  client.create(with_previous(watch_of("a")));
  (void)client.take_all();
  tick_at(watched, 0);
  fill(watched);
  compact(watched, 5);
  tick_at(watched, 2);

  CHECK(client.take_all() == Texts{"0@2 a=1/2"});
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"0@5 a=2/3<1/2 a=3/4<2/3 -a/5<3/4"});
}

TEST_CASE("A client that reads, but too slowly, keeps compacted history for 30 seconds",
          "[watch][compaction]") {
  Watched watched([](DispatcherOptions& options) { options.held_bytes_per_stream = 1; });
  Client client(*watched.dispatcher);
  for (int i = 0; i < 40; ++i)  // each has room only after the one before it was served
    client.create(watch_of("a"));
  (void)client.take_all();
  tick_at(watched, 0);
  fill(watched);
  compact(watched, 5);

  for (int second = 1; second <= 30; ++second) {
    REQUIRE(watched.dispatcher->counters().watchers == 40);
    REQUIRE(client.take());
    watched.reads.run_all();
    tick_at(watched, second);
  }

  CHECK(watched.dispatcher->counters().watchers < 40);
  CHECK_FALSE(watched.machine.view()->database().are_merges_postponed());
}

TEST_CASE("Only so many compactions are retained for a client that does not read",
          "[watch][compaction]") {
  Watched watched([](DispatcherOptions& options) { options.held_bytes_per_stream = 1; });
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  for (std::int64_t revision = 2; revision <= 258; ++revision) {
    REQUIRE(watched.dispatcher->counters().watchers == 1);
    watched.machine.apply({command_of(put_of("a")), command_of(compaction_at(revision))});
  }
  must(watched.machine.put("a", ""));
  must(watched.machine.compact(259));
  CHECK(watched.dispatcher->counters().watchers == 0);
}

TEST_CASE("A snapshot that is compacted past a watcher cancels it", "[watch][compaction]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  Watched leader;
  fill(leader);
  compact(leader, 4);

  must(watched.machine.restore(leader.machine.capture(), leader.machine.applied()));
  watched.reads.run_all();

  CHECK(client.take_all() == Texts{"0@1 created", "0@0 canceled compacted 4"});
}

}  // namespace kvstore::test

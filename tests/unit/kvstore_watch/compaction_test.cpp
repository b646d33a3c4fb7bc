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

}  // namespace

TEST_CASE("Who begins before the compacted revision is told where, and canceled",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  compact(watched, 4);
  Client client(*watched.hub);
  for (const int start : {3, -5})
    client.create(watch_of("a", "", start));
  CHECK(
      client.take_all() ==
      Texts{"0@5 created", "0@0 canceled compacted 4", "1@5 created", "1@0 canceled compacted 4"});
}

TEST_CASE("Who begins at the compacted revision misses nothing, a deletion neither",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  Client client(*watched.hub);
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
  Client client(*watched.hub);
  for (const int start : {4, 5})
    client.create(watch_of("a", "", start));
  (void)client.take_all();
  watched.reads.run_all();
  Texts texts = client.take_all();
  std::sort(texts.begin(), texts.end());
  CHECK(texts == Texts{"0@5 canceled (mvcc: the history cannot be read)", "1@5 -a/5"});
}

TEST_CASE("A negative start is the present in a store that was never compacted",
          "[watch][compaction]") {
  Watched watched;
  fill(watched);
  Client client(*watched.hub);
  client.create(watch_of("a", "", -1));
  watched.reads.run_all();
  must(watched.machine.put("a", "5"));
  CHECK(client.take_all() == Texts{"0@5 created", "0@6 a=5/6"});
}

TEST_CASE("A compaction cancels watchers that have fallen behind it, and no others",
          "[watch][compaction]") {
  Watched watched([](HubOptions& options) { options.held_bytes_per_stream = 1; });
  Client slow(*watched.hub);
  Client quick(*watched.hub);
  slow.create(watch_of("a"));
  quick.create(watch_of("a"));
  for (const char* value : {"1", "2", "3"}) {
    CHECK(quick.take_all().size() == 1);
    must(watched.machine.put("a", value));
  }
  compact(watched, 4);
  CHECK(slow.take_all() == Texts{"0@1 created", "0@0 canceled compacted 4"});
  CHECK(quick.take_all() == Texts{"0@4 a=3/4"});
  must(watched.machine.put("a", "4"));
  CHECK(quick.take_all() == Texts{"0@5 a=4/5"});
}

}  // namespace kvstore::test

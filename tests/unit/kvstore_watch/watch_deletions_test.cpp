// Watchers of range deletions that are carried out by and by.
#include <catch2/catch.hpp>

#include "unit/kvstore/busy_compactor.hpp"
#include "watching.hpp"

namespace kvstore::test {

namespace {

constexpr std::size_t kOneKey = 1;

void put_three(Watched& watched) {
  for (const char* key : {"a", "b", "c"})
    must(watched.machine.put(key, "1"));
}

/// What a new watcher of all keys is told of the revisions from `start` on.
Texts history_from(Watched& watched, std::int64_t start) {
  Client client(*watched.dispatcher);
  client.create(with_previous(watch_of("a", kNoEnd, start)));
  (void)client.take_all();
  watched.reads.run_all();
  return client.take_all();
}

}  // namespace

TEST_CASE("Watchers are told of a large deletion before it is carried out", "[watch][delete]") {
  Watched watched(kOneKey);
  put_three(watched);
  Client touched(*watched.dispatcher);
  Client other(*watched.dispatcher);
  touched.create(with_previous(watch_of("b", kNoEnd)));
  other.create(watch_of("x", kNoEnd));
  (void)touched.take_all();
  (void)other.take_all();
  const BusyCompactor compactor(watched.machine);

  watched.machine.apply(
      {command_of(
           Txn().then(put_of("x", "1")).then(delete_of("a", "d")).then(put_of("y", "1")).request()),
       command_of(put_of("z", "1"))});

  CHECK(other.take_all() == Texts{"0@5 x=1/5 y=1/5", "0@6 z=1/6"});
  watched.reads.run_all();
  CHECK(touched.take_all() == Texts{"0@6 x=1/5 -b/5<1/3 -c/5<1/4 y=1/5 z=1/6"});
  must(watched.machine.put("z", "2"));
  CHECK(touched.take_all() == Texts{"0@7 z=2/7<1/6"});
}

TEST_CASE("A watcher that wants no deletions does not wait for one", "[watch][delete]") {
  Watched watched(kOneKey);
  put_three(watched);
  Client client(*watched.dispatcher);
  auto request = watch_of("a", kNoEnd);
  request.add_filters(WatchCreateRequest::NODELETE);
  client.create(request);
  (void)client.take_all();
  watched.machine.apply({command_of(delete_of("a", "d")), command_of(put_of("a", "2"))});
  CHECK(client.take_all() == Texts{"0@6 a=2/6"});
}

TEST_CASE("A large deletion that is compacted at once is told with the versions it ended",
          "[watch][delete][compaction]") {
  Watched watched(kOneKey);
  put_three(watched);
  Client client(*watched.dispatcher);
  client.create(with_previous(watch_of("a", "c")));
  (void)client.take_all();
  watched.machine.apply({command_of(delete_of("a", "d")), command_of(compaction_at(5))});
  watched.finish_deletions();
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"0@5 -a/5<1/2 -b/5<1/3"});
}

TEST_CASE("Compactions after a large deletion do not cancel a watcher that waits for the reader",
          "[watch][delete][compaction]") {
  Watched watched(kOneKey);
  put_three(watched);
  Client client(*watched.dispatcher);
  client.create(with_previous(watch_of("a", "d")));
  (void)client.take_all();

  watched.machine.apply({command_of(delete_of("a", "d")),
                         command_of(put_of("a", "2")),
                         command_of(compaction_at(6)),
                         command_of(put_of("c", "2"))});
  must(watched.machine.put("a", "3"));
  must(watched.machine.compact(8));
  watched.finish_deletions();
  watched.dispatcher->tick({});
  watched.dispatcher->tick(std::chrono::steady_clock::time_point(std::chrono::hours(1)));
  CHECK(history_from(watched, 7).empty());  // a new watcher is canceled at once

  CHECK(client.take_all() == Texts{"0@8 -a/5<1/2 -b/5<1/3 -c/5<1/4 a=2/6", "0@8 c=2/7 a=3/8<2/6"});
  CHECK_FALSE(watched.machine.view()->database().are_merges_postponed());
}

TEST_CASE("The end of a large lease concerns only the watchers between its first and last key",
          "[watch][delete]") {
  Watched watched(kOneKey);
  must(watched.machine.grant(7));
  for (const char* key : {"b", "d", "f"})
    must(watched.machine.put(put_of(key, "1", 7)));
  must(watched.machine.put("e", "no lease"));
  Client inside(*watched.dispatcher);
  Client outside(*watched.dispatcher);
  inside.create(with_previous(watch_of("c", "g")));
  for (const char* key : {"a", "g"})
    outside.create(watch_of(key));
  (void)inside.take_all();
  const BusyCompactor compactor(watched.machine);

  must(watched.machine.revoke(7));

  CHECK(watched.dispatcher->counters().slow_watchers == 1);
  watched.reads.run_all();
  CHECK(inside.take_all() == Texts{"0@6 -d/6<1/3 -f/6<1/4"});
}

TEST_CASE("A large deletion is told in the order of its keys, whichever of them are moved first",
          "[watch][delete]") {
  const std::int64_t lease = GENERATE(0, 7);
  const bool is_one_batch = GENERATE(false, true);
  Watched watched(kOneKey);
  must(watched.machine.grant(7));
  for (const char* key : {"a", "b", "c"})
    must(watched.machine.put(put_of(key, "1", lease)));
  const std::vector<Command> commands = {
      command_of(put_of("d", "1", lease)),
      lease == 0 ? command_of(delete_of("a", "e")) : command_of(revoke_of(lease)),
      command_of(put_of("c", "2"))};
  const Texts expected = {"0@7 -a/6<1/2 -b/6<1/3 -c/6<1/4 -d/6<1/5 c=2/7"};
  {
    const BusyCompactor compactor(watched.machine);
    if (is_one_batch) {
      watched.machine.apply(commands);
    } else {
      for (const Command& each : commands)
        watched.machine.apply({each});
    }
    CHECK(history_from(watched, 6) == expected);

    Watched restored;
    must(restored.machine.restore(watched.machine.capture(), watched.machine.applied()));
    CHECK(history_from(restored, 6) == expected);
  }
  watched.finish_deletions();
  CHECK(history_from(watched, 6) == expected);
}

TEST_CASE("The operations of a transaction keep their order around large deletions",
          "[watch][delete]") {
  Watched watched(kOneKey);
  for (const char* key : {"a", "b", "c", "d", "e", "f", "g"})
    must(watched.machine.put(key, ""));
  const Texts expected = {"0@10 -g/9</8 -e/9</6 -f/9</7 -c/9</4 -d/9</5 -b/9</3 -a/9</2 f=/10"};
  {
    const BusyCompactor compactor(watched.machine);
    must(watched.machine.txn(Txn()
                                 .then(delete_of("g"))
                                 .then(delete_of("e", "g"))
                                 .then(delete_of("c", "e"))
                                 .then(delete_of("b"))
                                 .then(delete_of("a"))));
    must(watched.machine.put("f", ""));
    CHECK(history_from(watched, 9) == expected);
  }
  watched.finish_deletions();
  CHECK(history_from(watched, 9) == expected);
}

}  // namespace kvstore::test

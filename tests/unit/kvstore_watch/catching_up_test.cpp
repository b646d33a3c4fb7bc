// Watchers that begin in the past, or in the future.
#include <catch2/catch.hpp>

#include "mvcc/records.hpp"
#include "watching.hpp"

namespace kvstore::test {

TEST_CASE("A watcher that begins in the past gets the history first, then what is live",
          "[watch][history]") {
  Watched watched;
  for (const char* value : {"1", "2", "3"})
    must(watched.machine.put("a", value));
  must(watched.machine.erase("a"));
  Client client(*watched.dispatcher);

  client.create(with_previous(watch_of("a", "", 3)));
  CHECK(client.take_all() == Texts{"0@5 created"});
  watched.reads.run_all();
  must(watched.machine.put("a", "4"));

  CHECK(client.take_all() == Texts{"0@5 a=2/3<1/2 a=3/4<2/3 -a/5<3/4", "0@6 a=4/6"});
}

TEST_CASE("What is committed before the history is read comes once, too", "[watch][history]") {
  Watched watched;
  must(watched.machine.put("a", "1"));
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 2));
  must(watched.machine.put("a", "2"));
  watched.reads.run_all();
  must(watched.machine.put("a", "3"));
  CHECK(client.take_all() == Texts{"0@2 created", "0@3 a=1/2 a=2/3", "0@4 a=3/4"});
}

TEST_CASE("A watcher that begins in the future is silent until then", "[watch][history]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 4));
  for (const char* value : {"2", "3", "4", "5"})
    must(watched.machine.put("a", value));
  CHECK(client.take_all() == Texts{"0@1 created", "0@4 a=4/4", "0@5 a=5/5"});
}

TEST_CASE("A message about the past has 1000 revisions at most", "[watch][history]") {
  constexpr int revisions = 2500;
  Watched watched;
  std::vector<Command> commands(revisions, command_of(put_of("a", "1")));
  watched.machine.apply(commands);
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 1));
  watched.reads.run_all();

  (void)client.take();
  int events = 0;
  while (const auto response = client.take()) {
    CHECK(response->events_size() <= 1000);
    CHECK(response->events(0).kv().mod_revision() == events + 2);
    events += response->events_size();
  }
  CHECK(events == revisions);
}

TEST_CASE("Many watchers of the past are served by one walk", "[watch][history]") {
  Watched watched;
  for (int i = 0; i < 20; ++i)
    must(watched.machine.put("k" + std::to_string(i), "1"));
  Client client(*watched.dispatcher);
  for (int i = 0; i < 20; ++i)
    client.create(watch_of("k" + std::to_string(i), "", 1 + i % 3));

  CHECK(watched.reads.run_one());
  CHECK_FALSE(watched.reads.run_one());

  CHECK(client.take_all().size() == 40);
  CHECK(watched.dispatcher->counters().slow_watchers == 0);
}

TEST_CASE("After a snapshot was restored watchers are told what it brought", "[watch][history]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a", kNoEnd));
  client.create(watch_of("a", kNoEnd, 5));
  Machine leader;
  for (const char* value : {"1", "2", "3", "4"})
    must(leader.put("a", value));
  (void)client.take_all();

  must(watched.machine.restore(leader.capture(), leader.applied()));
  watched.reads.run_all();
  must(watched.machine.put("b", "5"));

  CHECK(client.take_all() ==
        Texts{"0@5 a=1/2 a=2/3 a=3/4 a=4/5", "1@5 a=4/5", "0@6 b=5/6", "1@6 b=5/6"});
}

TEST_CASE("A history that cannot be read ends the watcher that needs it, and no other",
          "[watch][history]") {
  Watched watched;
  must(watched.machine.put("a", "1"));
  must(watched.machine.put("b", "1"));
  must(watched.machine.put("a", "2"));
  auto& database = watched.machine.view()->database();
  leveldb::WriteBatch damage;
  damage.Put(mvcc::history_key("a", 2), "x");
  must(database.write(damage, mvcc::Database::Durability::staged));
  must(watched.machine.put("c", "1"));

  Client client(*watched.dispatcher);
  for (const char* key : {"a", "b", "c"})
    client.create(watch_of(key, "", 2));
  (void)client.take_all();
  watched.reads.run_all();

  Texts texts = client.take_all();
  std::sort(texts.begin(), texts.end());
  CHECK(texts ==
        Texts{"0@5 canceled (mvcc: the history cannot be read)", "1@5 b=1/3", "2@5 c=1/5"});
}

}  // namespace kvstore::test

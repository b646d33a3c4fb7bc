// Clients that do not read.
#include <algorithm>
#include <iterator>
#include <numeric>

#include <catch2/catch.hpp>

#include "support/heap.hpp"
#include "unit/kvstore/large_values.hpp"
#include "watch/outbox.hpp"
#include "watching.hpp"

namespace kvstore::test {

namespace {

/// Takes everything that there is, also in the history. Returns the revisions of the events.
std::vector<std::int64_t> catch_up(Watched& watched, Client& client) {
  std::vector<std::int64_t> revisions;
  (void)client.take();
  for (bool has_more = true; has_more; has_more = watched.reads.run_one()) {
    while (const auto response = client.take()) {
      for (const auto& event : response->events())
        revisions.push_back(event.kv().mod_revision());
    }
  }
  return revisions;
}

void write_three_revisions(Machine& machine) {
  for (int round = 0; round < 2; ++round) {
    Txn puts;
    for (int key = 10; key < 30; ++key)
      puts.then(put_of(std::to_string(key), key % 2 == 0 ? large_value(key + round) : "small"));
    must(machine.txn(puts));
  }
  must(machine.erase("1", "3"));
}

}  // namespace

TEST_CASE("What waits for a client is bounded; when it reads again it misses nothing",
          "[watch][slow]") {
  constexpr std::size_t held_bytes = 10'000;
  constexpr int puts = 100;
  Watched watched([](DispatcherOptions& options) { options.held_bytes_per_stream = held_bytes; });
  Client slow(*watched.dispatcher);
  Client quick(*watched.dispatcher);
  slow.create(watch_of("a"));
  quick.create(watch_of("a"));
  std::size_t seen = quick.take_all().size() - 1;
  const std::string value(1000, 'v');
  for (int i = 0; i < puts; ++i) {
    must(watched.machine.put("a", value));
    seen += quick.take_all().size();
  }
  CHECK(seen == puts);
  CHECK_FALSE(slow.stream().has_room());
  CHECK(watched.dispatcher->counters().pending_events <= held_bytes / value.size() + 1);
  CHECK(watched.dispatcher->counters().slow_watchers == 1);

  std::vector<std::int64_t> all(puts);
  std::iota(all.begin(), all.end(), 2);
  CHECK(catch_up(watched, slow) == all);
  CHECK(watched.dispatcher->counters().slow_watchers == 0);
}

TEST_CASE("Many streams that do not read hold little of the history, and miss nothing",
          "[watch][slow]") {
  constexpr int puts = 100;
  constexpr std::size_t streams = 20;
  Watched watched([](DispatcherOptions& options) { options.held_history_bytes = 1'500'000; });
  for (int i = 0; i < puts; ++i)
    must(watched.machine.put("a", std::string(10'000, 'v')));
  const auto unread_events_of_another_stream = [&](std::deque<Client>& clients) {
    const std::uint64_t before = watched.dispatcher->counters().pending_events;
    Client& client = clients.emplace_back(*watched.dispatcher);
    client.create(watch_of("a", "", 2));
    (void)client.take();
    watched.reads.run_all();
    return watched.dispatcher->counters().pending_events - before;
  };
  std::deque<Client> clients;
  CHECK(unread_events_of_another_stream(clients) == puts);
  CHECK(unread_events_of_another_stream(clients) < puts);
  while (clients.size() < streams)
    CHECK(unread_events_of_another_stream(clients) == 2);

  std::vector<std::int64_t> rest(puts - 2);
  std::iota(rest.begin(), rest.end(), 4);
  CHECK(catch_up(watched, clients.back()) == rest);

  clients.clear();
  CHECK(unread_events_of_another_stream(clients) == puts);
}

TEST_CASE("Streams that do not read hold little, and no other stream waits for them",
          "[watch][slow]") {
  Watched watched([](DispatcherOptions& options) { options.held_history_bytes = 1'000'000; });
  std::deque<Client> stalled;
  const std::string value(100'000, 'v');
  for (int number = 0; number < 50; ++number)
    stalled.emplace_back(*watched.dispatcher).create(watch_of(std::to_string(number)));
  Client quick(*watched.dispatcher);
  quick.create(watch_of("0", ":"));
  (void)quick.take_all();

  for (int number = 0; number < 50; ++number) {
    must(watched.machine.put(std::to_string(number), value));
    watched.reads.run_all();
    REQUIRE(quick.take().value().events(0).kv().value() == value);
  }

  int streamed = 0;
  for (Client& each : stalled) {
    CHECK(catch_up(watched, each).size() == 1);
    streamed += each.large_revisions;
  }
  CHECK(streamed >= 45);
}

TEST_CASE("A revision that is streamed has the fragments of one that is loaded", "[watch][slow]") {
  const std::size_t step_bytes = GENERATE(0U, 1U);
  const auto fragments = [&](std::size_t loaded_bytes) {
    Watched watched(step_bytes, [&](DispatcherOptions& options) {
      options.max_message_bytes = 500;
      options.held_history_bytes = options.small_message_bytes = loaded_bytes;
    });
    for (int number = 10; number < 99; ++number)
      must(watched.machine.put(std::to_string(number), std::string(50, 'v')));
    must(watched.machine.erase("1", ":"));
    for (const char* key : {"90", "50", "51", "97", "20"})
      must(watched.machine.put(key, "moved ahead"));
    Client client(*watched.dispatcher);
    WatchCreateRequest request = with_previous(watch_of("15", "95", 91));
    request.set_fragment(true);
    request.add_filters(WatchCreateRequest::NOPUT);
    client.create(request);
    watched.reads.run_all();
    Texts texts = client.take_all();
    CHECK(client.large_revisions == (loaded_bytes == 1 ? 1 : 0));
    return texts;
  };

  const Texts loaded = fragments(1'000'000);
  CHECK(loaded.size() > 10);
  CHECK(fragments(1) == loaded);
}

TEST_CASE("A streamed revision goes on in a store that has its values in other places",
          "[watch][slow]") {
  const auto events = [](std::size_t loaded_bytes) {
    Watched watched([&](DispatcherOptions& options) {
      options.held_history_bytes = options.small_message_bytes = loaded_bytes;
    });
    Machine twin = machine_with_value_files();  // The other has all in its tables.
    write_three_revisions(watched.machine);
    write_three_revisions(twin);
    Client client(*watched.dispatcher);
    client.twin = &twin;
    client.create(with_previous(watch_of("1", "3", 2)));
    Texts texts;
    for (int round = 0; round < 4; ++round) {
      watched.reads.run_all();
      std::ranges::copy(client.take_all(), std::back_inserter(texts));
    }
    CHECK(client.large_revisions == (loaded_bytes == 1 ? 3 : 0));
    std::string joined;
    for (const std::string& text : texts)
      joined += text.substr(text.find(' '));
    return joined;
  };

  CHECK(events(1) == events(1'000'000));
}

TEST_CASE("A message may be larger than what may wait", "[watch][slow]") {
  Watched watched([](DispatcherOptions& options) { options.held_bytes_per_stream = 0; });
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 1));
  (void)client.take_all();
  watched.reads.run_all();
  must(watched.machine.put("a", "1"));
  must(watched.machine.put("a", "2"));
  CHECK(client.take_all() == Texts{"0@2 a=1/2"});
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"0@3 a=2/3"});
}

TEST_CASE("An outbox that was emptied keeps no room for its backlog", "[kvstore][watch]") {
  watch::Outbox outbox([] {}, 1);
  const watch::Message message = {std::make_shared<const std::string>()};
  CHECK(raftkit::test::heap_growth([&] {
          for (int count = 0; count < 10'000; ++count)
            (void)outbox.push(message, 0);
          while (outbox.take().message)
            continue;
        }) < 10'000);
}

}  // namespace kvstore::test

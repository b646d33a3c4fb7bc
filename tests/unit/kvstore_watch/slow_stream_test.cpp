// Clients that do not read.
#include <numeric>

#include <catch2/catch.hpp>

#include "support/heap.hpp"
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

TEST_CASE("Under a memory limit a large revision waits, and one that can never fit cancels",
          "[watch][slow]") {
  Watched watched([](DispatcherOptions& options) {
    options.held_history_bytes = 10'000;
    options.max_revision_bytes = 100'000;
  });
  must(watched.machine.put("large", std::string(40'000, 'v')));
  must(watched.machine.put("too large", std::string(60'000, 'v')));
  std::deque<Client> clients;
  for (const char* key : {"too large", "large", "large"}) {
    clients.emplace_back(*watched.dispatcher).create(watch_of(key, "", 2));
    (void)clients.back().take();
    watched.reads.run_all();
  }
  CHECK(watched.dispatcher->counters().watchers == 2);
  CHECK(watched.dispatcher->counters().pending_events == 1);

  CHECK_THAT(clients[0].take().value().cancel_reason(), Catch::Contains("memory limit"));
  CHECK(clients[1].take().value().events_size() == 1);
  watched.dispatcher->tick({});
  CHECK(catch_up(watched, clients[2]) == std::vector<std::int64_t>{2});
}

TEST_CASE("Under a memory limit streams that do not read hold little, and give way to the others",
          "[watch][slow]") {
  Watched watched([](DispatcherOptions& options) {
    options.held_history_bytes = 100'000;
    options.max_revision_bytes = 1'000'000;
  });
  std::deque<Client> clients;
  for (const char* key : {"a", "b", "c", "d", "e"}) {
    clients.emplace_back(*watched.dispatcher).create(watch_of(key));
    (void)clients.back().take_all();
    if (clients.size() > 1) must(watched.machine.put(key, std::string(110'000, 'v')));
  }
  const auto tick = [&](int seconds) {
    watched.dispatcher->tick(std::chrono::steady_clock::time_point(std::chrono::seconds(seconds)));
  };
  CHECK(watched.dispatcher->counters().pending_events == 2);
  must(watched.machine.put("a", "small"));
  CHECK(clients[0].take_all().size() == 1);

  tick(0);
  tick(2);
  CHECK_FALSE(clients[1].stream().is_overdue());
  const int calls = clients[1].calls();
  tick(4);

  CHECK(clients[1].calls() == calls + 1);
  for (std::size_t each = 0; each < clients.size(); ++each) {
    CHECK(clients[each].stream().is_overdue() == (each == 1 || each == 2));
    if (clients[each].stream().is_overdue()) clients[each].stream().close();
  }
  tick(5);
  CHECK(catch_up(watched, clients[3]) == std::vector<std::int64_t>{4});
  CHECK(clients[4].take().value().events(0).kv().mod_revision() == 5);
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

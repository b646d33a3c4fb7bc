// How clients learn how far they have seen everything.
#include <catch2/catch.hpp>

#include "watch/registry.hpp"
#include "watching.hpp"

namespace kvstore::test {

namespace {

using std::chrono::minutes;
const std::chrono::steady_clock::time_point kStart{std::chrono::hours(5)};

}  // namespace

TEST_CASE("A request for progress is answered for the whole stream, after what was queued",
          "[watch][progress]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  client.create(watch_of("b"));
  must(watched.machine.put("a", "1"));
  must(watched.machine.put("x", "1"));
  client.ask_for_progress();
  CHECK(client.take_all() == Texts{"0@1 created", "1@1 created", "0@2 a=1/2", "-1@3"});
}

TEST_CASE("Progress is not confirmed while a watcher of the stream lags", "[watch][progress]") {
  Watched watched;
  must(watched.machine.put("a", "1"));
  Client client(*watched.dispatcher);
  client.create(watch_of("b"));
  client.create(watch_of("a", "", 1));
  (void)client.take_all();

  client.ask_for_progress();
  client.ask_for_progress();
  CHECK(client.take_all().empty());
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"1@2 a=1/2", "-1@2"});
}

TEST_CASE("Progress is not confirmed before a watcher that begins later begins",
          "[watch][progress]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 4));
  client.ask_for_progress();
  must(watched.machine.put("b", "1"));
  CHECK(client.take_all() == Texts{"0@1 created"});
  must(watched.machine.put("b", "1"));
  CHECK(client.take_all() == Texts{"-1@3"});
}

TEST_CASE("Quiet watchers that ask for it are told of progress every ten minutes, roughly",
          "[watch][progress]") {
  Watched watched;
  Client client(*watched.dispatcher);
  auto request = watch_of("a");
  request.set_progress_notify(true);
  watched.dispatcher->tick(kStart);
  client.create(request);
  client.create(watch_of("a"));
  must(watched.machine.put("b", "1"));
  (void)client.take_all();

  watched.dispatcher->tick(kStart + minutes(10) - std::chrono::seconds(1));
  CHECK(client.take_all().empty());
  watched.dispatcher->tick(kStart + minutes(11));
  CHECK(client.take_all() == Texts{"0@2"});
  must(watched.machine.put("a", "1"));
  CHECK(client.take_all().size() == 2);
  watched.dispatcher->tick(kStart + minutes(22));
  CHECK(client.take_all().empty());
  watched.dispatcher->tick(kStart + minutes(33));
  CHECK(client.take_all() == Texts{"0@3"});
}

TEST_CASE("A watcher that lags is told of progress when it has caught up", "[watch][progress]") {
  Watched watched;
  must(watched.machine.put("b", "1"));
  Client client(*watched.dispatcher);
  auto request = watch_of("a", "", 1);
  request.set_progress_notify(true);
  watched.dispatcher->tick(kStart);
  client.create(request);
  (void)client.take_all();
  watched.dispatcher->tick(kStart + minutes(12));
  CHECK(client.take_all().empty());
  watched.reads.run_all();
  watched.dispatcher->tick(kStart + minutes(12) + std::chrono::seconds(1));
  CHECK(client.take_all() == Texts{"0@2"});
}

TEST_CASE("A watcher that begins later does not keep the others from hearing of progress",
          "[watch][progress]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 1000));
  client.create(watch_of("b"));
  (void)client.take_all();

  client.ask_for_progress();
  must(watched.machine.put("c", "1"));
  CHECK(client.take_all() == Texts{"1@1"});

  client.cancel(0);
  CHECK(client.take_all() == Texts{"0@2 canceled", "-1@2"});
}

TEST_CASE("An answer to a request for progress follows a large deletion and what had no room",
          "[watch][progress]") {
  Watched watched(1, [](DispatcherOptions& options) { options.held_bytes_per_stream = 1; });
  must(watched.machine.put("a", "1"));
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  client.create(watch_of("a", "b"));
  (void)client.take_all();
  must(watched.machine.erase("a", "b"));

  client.ask_for_progress();

  CHECK(client.take_all().empty());
  watched.reads.run_all();
  CHECK(client.take_all().size() == 1);
  watched.reads.run_all();
  const Texts rest = client.take_all();
  REQUIRE(rest.size() == 2);
  CHECK_THAT(rest[0], Catch::EndsWith("@3 -a/3"));
  CHECK(rest[1] == "-1@3");
}

TEST_CASE("Progress is never confirmed at an older revision than the client may have read",
          "[watch][progress]") {
  Machine machine;
  Reads reads;
  const auto registry = std::make_shared<watch::Registry>(*machine, options_for(reads));
  registry->committed(machine.view()->position(), std::nullopt);
  Stream stream(registry, registry->open([] {}, watch::Owner::client));
  must(machine.put("a", "1"));  // readers see it, and the registry is not told yet

  WatchRequest request;
  request.mutable_progress_request();
  stream.receive(request);
  CHECK_FALSE(stream.take());

  registry->committed(machine.view()->position(), std::nullopt);
  WatchResponse response;
  REQUIRE(response.ParseFromString(*stream.take().value().bytes));
  CHECK(text_of(response) == "-1@2");
}

TEST_CASE("Notifications of progress come as often as asked, less a tenth at most",
          "[watch][progress]") {
  const std::chrono::milliseconds interval(GENERATE(100, 1000, 1500, 5000, 60'000));
  Watched watched([&](DispatcherOptions& options) { options.progress_interval = interval; });
  Client client(*watched.dispatcher);
  auto request = watch_of("a");
  request.set_progress_notify(true);
  watched.dispatcher->tick(kStart);
  client.create(request);
  (void)client.take_all();

  for (auto now = kStart; now <= kStart + 100 * interval;
       now += watched.dispatcher->tick_interval())
    watched.dispatcher->tick(now);

  const std::size_t count = client.take_all().size();
  CHECK(count >= 93);  // the random delay is a twentieth on average
  CHECK(count <= 100);
}

}  // namespace kvstore::test

// Streams: their watchers' numbers, and when clients are called.
#include <catch2/catch.hpp>

#include "watching.hpp"

namespace kvstore::test {

namespace {

WatchCreateRequest numbered(std::int64_t watch_id) {
  auto request = watch_of("a");
  request.set_watch_id(watch_id);
  return request;
}

}  // namespace

TEST_CASE("Watchers get the first numbers that are free, or the one they ask for", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  for (const int id : {0, 1, 0, 7, 0})
    client.create(numbered(id));
  CHECK(client.take_all() ==
        Texts{"0@1 created", "1@1 created", "2@1 created", "7@1 created", "3@1 created"});
}

TEST_CASE("A number that is taken and a range that is empty are refused, the others go on",
          "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(numbered(5));
  client.create(numbered(5));
  client.create(watch_of("b", "b"));
  must(watched.machine.put("a", "1"));
  CHECK(client.take_all() ==
        Texts{"5@1 created",
              "-1@1 created canceled (mvcc: duplicate watch ID provided on the WatchStream)",
              "-1@1 created canceled (mvcc: watcher range is empty)",
              "5@2 a=1/2"});
}

TEST_CASE("A watcher that is canceled hears nothing more; an unknown one gives no answer",
          "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  client.cancel(3);
  client.cancel(0);
  client.cancel(0);
  must(watched.machine.put("a", "1"));
  CHECK(client.take_all() == Texts{"0@1 created", "0@1 canceled"});
  CHECK(watched.dispatcher->counters().watchers == 0);
}

TEST_CASE("A client is called once when there is something after it had found nothing", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  CHECK(client.calls() == 0);
  CHECK(client.take_all().size() == 1);

  must(watched.machine.put("a", "1"));
  must(watched.machine.put("a", "2"));
  CHECK(client.calls() == 1);
  CHECK(client.take());
  must(watched.machine.put("a", "3"));
  CHECK(client.calls() == 1);
  CHECK(client.take_all().size() == 2);
  must(watched.machine.put("a", "4"));
  CHECK(client.calls() == 2);
}

TEST_CASE("A stream may be closed when it is called, and is not called afterwards", "[watch]") {
  Watched watched;
  int calls = 0;
  std::shared_ptr<Stream> stream;
  stream = watched.dispatcher->open([&] {
    ++calls;
    stream->close();
  });
  CHECK_FALSE(stream->take());
  WatchRequest request;
  *request.mutable_create_request() = watch_of("a");
  stream->receive(request);
  stream->receive(request);
  must(watched.machine.put("a", "1"));
  CHECK(calls == 1);
  CHECK_FALSE(stream->take());
  CHECK(watched.dispatcher->counters().streams == 0);
}

TEST_CASE("A stream that outlives its dispatcher has what was queued, and no news", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  must(watched.machine.put("a", "1"));
  client.create(watch_of("a", "", 1));
  watched.dispatcher.reset();
  watched.reads.run_all();
  client.create(watch_of("a"));
  client.ask_for_progress();
  must(watched.machine.put("a", "2"));
  CHECK(client.take_all().size() == 3);
}

TEST_CASE("The counters count", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  const Client idle(*watched.dispatcher);
  client.create(watch_of("a"));
  must(watched.machine.put("a", "1"));
  client.create(watch_of("a", "", 1));

  const DispatcherCounters counters = watched.dispatcher->counters();
  CHECK(counters.streams == 2);
  CHECK(counters.watchers == 2);
  CHECK(counters.slow_watchers == 1);
  CHECK(counters.events == 1);
  CHECK(counters.pending_events == 1);
  (void)client.take_all();
  CHECK(watched.dispatcher->counters().pending_events == 0);
}

}  // namespace kvstore::test

// The limits on watchers, and reads of the history that are refused.
#include <catch2/catch.hpp>

#include "support/heap.hpp"
#include "watching.hpp"

namespace kvstore::test {

namespace {

constexpr std::size_t kBytesOfOne = 512 + 1 + 2;  // a watcher of a key of one byte

void allow_four_watchers(DispatcherOptions& options) {
  options.max_watcher_bytes = 4 * kBytesOfOne;
}

std::string refused_at(const std::string& where, std::size_t limit) {
  return "-1@1 created canceled (kvstore: the watchers of this " + where + " would use more than " +
         std::to_string(limit) +
         " bytes of memory; cancel some watchers, or raise --max-watcher-bytes)";
}

/// The answer to a new watcher of `key`.
std::string create_one(Client& client, const std::string& key = "a") {
  client.create(watch_of(key));
  return client.take_all().at(0);
}

}  // namespace

TEST_CASE("Past the limit of a stream one watcher is refused, and the others go on",
          "[watch][limits]") {
  Watched watched(allow_four_watchers);
  Client leaking(*watched.dispatcher);
  Client other(*watched.dispatcher);
  for (const char* key : {"a", "b", "c"})
    (void)create_one(leaking, key);

  CHECK(create_one(leaking) == refused_at("stream", 3 * kBytesOfOne));
  CHECK(create_one(other) == "0@1 created");

  leaking.cancel(1);
  (void)leaking.take_all();
  CHECK(create_one(leaking, "d") == "3@1 created");
  must(watched.machine.put("a", "1"));
  CHECK(leaking.take_all() == Texts{"0@2 a=1/2"});
}

TEST_CASE("Past the limit of the member a watcher is refused until another stream closes",
          "[watch][limits]") {
  Watched watched(allow_four_watchers);
  Client first(*watched.dispatcher);
  Client second(*watched.dispatcher);
  for (Client* each : {&first, &first, &second, &second})
    (void)create_one(*each);

  CHECK(create_one(second) == refused_at("member", 4 * kBytesOfOne));
  first.stream().close();
  CHECK(create_one(second) == "2@1 created");
}

TEST_CASE("The keys of a watcher count towards the limits", "[watch][limits]") {
  Watched watched(allow_four_watchers);
  Client client(*watched.dispatcher);
  CHECK(create_one(client, std::string(517, 'k')) == refused_at("stream", 3 * kBytesOfOne));
  CHECK(create_one(client, std::string(516, 'k')) == "0@1 created");
}

TEST_CASE("The server's own watchers are neither refused nor counted", "[watch][limits]") {
  Watched watched(allow_four_watchers);
  const auto own = watched.dispatcher->open([] {}, watch::Owner::server);
  WatchRequest request;
  *request.mutable_create_request() = watch_of("a");
  for (int i = 0; i < 10; ++i)
    own->receive(request);
  CHECK(watched.dispatcher->counters().watchers == 10);

  Client client(*watched.dispatcher);
  CHECK(create_one(client) == "0@1 created");
  own->close();
  CHECK(create_one(client) == "1@1 created");
}

TEST_CASE("A watcher takes no more memory than it counts as", "[watch][limits]") {
  constexpr std::size_t count = 1000;
  Watched watched;
  Client client(*watched.dispatcher);
  CHECK(raftkit::test::heap_growth([&] {
          for (std::size_t i = 0; i < count; ++i)
            (void)create_one(client, std::string(296, 'k') + std::to_string(count + i));
        }) < count * (512 + 2 * 300));
}

TEST_CASE("Only answers that the client has not taken count as unread", "[watch][limits]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  const std::size_t of_one = client.stream().answer_bytes();
  CHECK(of_one > 0);
  must(watched.machine.put("a", "1"));
  CHECK(client.stream().answer_bytes() == of_one);
  (void)client.take_all();
  CHECK(client.stream().answer_bytes() == 0);
}

TEST_CASE("Watchers catch up after a read of the history was dropped", "[watch][history]") {
  bool is_overloaded = true;
  Watched watched([&](DispatcherOptions& options) {
    options.run = [&, run = options.run](std::function<void()> read) {
      if (!is_overloaded) run(std::move(read));
    };
  });
  must(watched.machine.put("a", "1"));
  Client client(*watched.dispatcher);
  client.create(watch_of("a", "", 1));

  is_overloaded = false;
  watched.dispatcher->tick({});
  watched.reads.run_all();

  CHECK(client.take_all() == Texts{"0@2 created", "0@2 a=1/2"});
}

}  // namespace kvstore::test

// What live watchers are told.
#include <catch2/catch.hpp>

#include "watching.hpp"

namespace kvstore::test {

TEST_CASE("A watcher is announced, and then told of each later revision in a message of its own",
          "[watch]") {
  Watched watched;
  must(watched.machine.put("a", "0"));
  Client client(*watched.dispatcher);

  client.create(watch_of("a"));
  must(watched.machine.put("a", "1"));
  must(watched.machine.put("b", "1"));
  must(watched.machine.put("a", "2"));

  CHECK(client.take_all() == Texts{"0@2 created", "0@3 a=1/3", "0@5 a=2/5"});
}

TEST_CASE("A header names cluster, member and term", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  must(watched.machine.put("a", "1"));
  for (int i = 0; i < 2; ++i) {
    const auto header = client.take().value().header();
    CHECK(header.cluster_id() == 1);
    CHECK(header.member_id() == 2);
    CHECK(header.raft_term() == 3);
  }
}

TEST_CASE("A range ends before its end, and one zero byte ends it nowhere", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("b", "c"));
  client.create(watch_of("b", kNoEnd));
  client.create(watch_of("", kNoEnd));
  client.create(watch_of(""));
  (void)client.take_all();

  must(watched.machine.put("a", ""));
  CHECK(client.take_all() == Texts{"2@2 a=/2"});
  must(watched.machine.put("bb", ""));
  CHECK(client.take_all().size() == 3);
  must(watched.machine.put("c", ""));
  CHECK(client.take_all().size() == 2);
  must(watched.machine.put(kNoEnd, ""));
  CHECK(client.take_all().size() == 2);
}

TEST_CASE("All events of a revision come in one message, in their order", "[watch]") {
  Watched watched;
  must(watched.machine.put("b", "0"));
  must(watched.machine.put("c", "0"));
  Client client(*watched.dispatcher);
  client.create(watch_of("a", kNoEnd));
  client.create(watch_of("c"));

  must(watched.machine.txn(
      Txn().then(put_of("z", "1")).then(delete_of("b", "d")).then(put_of("a", "1"))));

  CHECK(client.take_all().size() == 4);
  client.create(watch_of("a", kNoEnd, 4));
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"2@4 created", "2@4 z=1/4 -b/4 -c/4 a=1/4"});
}

TEST_CASE("A key that one transaction puts and deletes gives both events", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(with_previous(watch_of("a")));
  (void)client.take_all();

  must(watched.machine.txn(
      Txn().then(Txn().then(put_of("a", "1"))).then(Txn().then(delete_of("a")))));

  CHECK(client.take_all() == Texts{"0@2 a=1/2 -a/2<1/2"});
  client.create(with_previous(watch_of("a", "", 2)));
  watched.reads.run_all();
  CHECK(client.take_all() == Texts{"1@2 created", "1@2 a=1/2 -a/2<1/2"});
}

TEST_CASE("A put shows the whole version, a deletion only key and revision", "[watch]") {
  Watched watched;
  must(watched.machine.put("a", "1"));
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  must(watched.machine.put("a", "2"));
  must(watched.machine.erase("a"));

  (void)client.take();
  const auto put = client.take().value().events(0).kv();
  CHECK(put.create_revision() == 2);
  CHECK(put.version() == 2);
  const auto deletion = client.take().value().events(0).kv();
  CHECK(deletion.create_revision() == 0);
  CHECK(deletion.version() == 0);
}

TEST_CASE("The previous version is shown if it is asked for and there was one", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a"));
  client.create(with_previous(watch_of("a")));
  (void)client.take_all();

  must(watched.machine.put("a", "1"));
  CHECK(client.take_all() == Texts{"0@2 a=1/2", "1@2 a=1/2"});
  must(watched.machine.put("a", "2"));
  CHECK(client.take_all() == Texts{"0@3 a=2/3", "1@3 a=2/3<1/2"});
  must(watched.machine.erase("a"));
  CHECK(client.take_all() == Texts{"0@4 -a/4", "1@4 -a/4<2/3"});
}

TEST_CASE("Filters leave out puts or deletions", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  for (const auto filter : {WatchCreateRequest::NOPUT, WatchCreateRequest::NODELETE}) {
    auto request = watch_of("a");
    request.add_filters(filter);
    client.create(request);
  }
  (void)client.take_all();

  must(watched.machine.put("a", "1"));
  must(watched.machine.erase("a"));

  CHECK(client.take_all() == Texts{"1@2 a=1/2", "0@3 -a/3"});
}

TEST_CASE("What a refused request had changed is not told", "[watch]") {
  Watched watched;
  Client client(*watched.dispatcher);
  client.create(watch_of("a", kNoEnd));
  (void)client.take_all();

  const PutRequest refused = [] {
    PutRequest request = put_of("b");
    request.set_ignore_value(true);
    return request;
  }();
  watched.machine.apply({command_of(put_of("a", "1")),
                         command_of(Txn().then(put_of("c", "1")).then(refused).request()),
                         command_of(put_of("d", "1"))});

  CHECK(client.take_all() == Texts{"0@2 a=1/2", "0@3 d=1/3"});
}

TEST_CASE("Streams whose watchers get the same message share it", "[watch]") {
  Watched watched;
  Client one(*watched.dispatcher);
  Client other(*watched.dispatcher);
  for (Client* client : {&one, &other}) {
    client->create(watch_of("a", "b"));
    (void)client->take_all();
  }
  must(watched.machine.put("a", "1"));
  CHECK(one.stream().take().value().bytes == other.stream().take().value().bytes);
}

TEST_CASE("Long messages are cut between events for clients that ask for fragments", "[watch]") {
  Watched watched([](DispatcherOptions& options) { options.max_message_bytes = 150; });
  Client client(*watched.dispatcher);
  auto request = watch_of("a", kNoEnd, 2);
  request.set_fragment(true);
  client.create(request);
  client.create(watch_of("a", kNoEnd));
  (void)client.take_all();

  const std::string value(40, 'v');
  must(watched.machine.txn(
      Txn().then(put_of("a", value)).then(put_of("b", value)).then(put_of("c", value))));

  const Texts expected = {"0@2 fragment a=" + value + "/2 b=" + value + "/2",
                          "0@2 c=" + value + "/2"};
  Texts texts = client.take_all();
  REQUIRE(texts.size() == 3);
  std::sort(texts.begin(), texts.end(), [](const auto& left, const auto& right) {
    return left[0] < right[0];
  });
  CHECK(Texts(texts.begin(), texts.begin() + 2) == expected);
}

}  // namespace kvstore::test

// Many calls on one connection, clients that are slow, and how a connection ends.
#include <catch2/catch.hpp>

#include "client.hpp"
#include "proto/kv.pb.h"

namespace kvstore::test {

namespace {

constexpr std::size_t kLarge = std::size_t{1} << 20;

/// Keeps calls until the test answers them.
struct Kept {
  Methods methods;
  std::vector<std::shared_ptr<Call>> calls;
  std::shared_ptr<const std::string> large = std::make_shared<const std::string>(
      mvccpb::KeyValue().SerializeAsString() + std::string(kLarge, 'x'));

  Kept() {
    methods.add("/test/Keep",
                Rule::anyone,
                {.answer = [this](std::shared_ptr<Call> call, std::string_view) {
                  calls.push_back(std::move(call));
                }});
    methods.add("/test/Large",
                Rule::anyone,
                {.answer = [this](const std::shared_ptr<Call>& call, std::string_view) {
                  calls.push_back(call);
                  call->send(*large, large);
                  call->finish({});
                }});
  }
};

/// Sends a message whenever there is room.
class Flood final : public StreamHandler {
 public:
  Flood(Call& call, int& sent, bool& is_open) : call_(call), sent_(sent), is_open_(is_open) {
    is_open_ = true;
    on_writable();
  }
  Flood(const Flood&) = delete;
  Flood& operator=(const Flood&) = delete;
  Flood(Flood&&) = delete;
  Flood& operator=(Flood&&) = delete;
  ~Flood() override { is_open_ = false; }

  void receive(std::string_view /*message*/) override {}
  void receive_end() override {}
  void on_writable() override {
    const auto message = std::make_shared<const std::string>(10'000, 'x');
    while (call_.waiting_bytes() < kRoom) {
      call_.send(*message, message);
      ++sent_;
    }
  }
  static constexpr std::size_t kRoom = std::size_t{64} << 10;

 private:
  Call& call_;
  int& sent_;
  bool& is_open_;
};

struct Flooding {
  Methods methods;
  int sent = 0;
  bool is_open = false;

  Flooding() {
    methods.add("/test/Flood", Rule::anyone, {.open = [this](Call& call) {
                  return std::make_unique<Flood>(call, sent, is_open);
                }});
  }
};

}  // namespace

TEST_CASE("A client that cancels a call is not answered, and the call knows", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  const auto id = client.call("/test/Keep", framed(""));
  client.run();
  CHECK_FALSE(kept.calls.front()->is_over());
  client.cancel(id);
  client.run();
  CHECK(kept.calls.front()->is_over());
  kept.calls.front()->finish({});
  client.run();
  CHECK(client.answer(id).status().empty());
}

TEST_CASE("Thousands of calls that time out at once do not end the connection", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  for (int round = 0; round < 5; ++round) {
    std::vector<std::int32_t> ids(900);
    for (std::int32_t& id : ids)
      id = client.call("/test/Keep", framed(""));
    client.run();
    for (const std::int32_t id : ids)
      client.cancel(id);
    client.run();
  }
  const auto last = client.call("/test/Keep", framed(""));
  client.run();
  kept.calls.back()->finish({});
  client.run();
  CHECK(client.answer(last).status() == "0");
  CHECK(client.goaway().empty());
}

TEST_CASE("A call whose deadline has passed ends", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  const auto id = client.call("/test/Keep", framed(""), {{"grpc-timeout", "100m"}});
  client.run();
  client.now += std::chrono::milliseconds(99);
  client.server.tick();
  CHECK_FALSE(kept.calls.front()->is_over());
  client.now += std::chrono::milliseconds(1);
  client.server.tick();
  client.run();
  CHECK(kept.calls.front()->is_over());
  CHECK(client.answer(id).status() == "4");
}

TEST_CASE("A timeout of centuries, or a malformed one, does not end a call", "[kvstore][grpc]") {
  const std::string timeout = GENERATE("2562048H", "99999999H", "99999999M", "-1S", "1", "S", "");
  Kept kept;
  Client client(kept.methods);
  client.call("/test/Keep", framed(""), {{"grpc-timeout", timeout}});
  client.run();
  client.now += std::chrono::hours(24);
  client.server.tick();
  CHECK_FALSE(kept.calls.front()->is_over());
}

TEST_CASE("An aborted call frees its answer and is reset", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  client.set_window(1000);
  client.run();
  const auto id = client.call("/test/Large", framed(""));
  client.run();

  kept.calls.front()->abort();
  CHECK(kept.large.use_count() == 1);
  client.run();
  CHECK(client.answer(id).error == NGHTTP2_ENHANCE_YOUR_CALM);
  CHECK(client.answer(id).status().empty());
}

TEST_CASE("Held calls wait in silence until the member serves", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods, {.holds_calls = true});
  client.call("/test/Keep", framed(""));
  client.run();
  CHECK(client.received_bytes == 0);
  CHECK(kept.calls.empty());

  client.server.release_calls();
  client.run();
  CHECK(client.received_bytes > 0);
  CHECK(kept.calls.size() == 1);
}

TEST_CASE("A stream that crosses the GOAWAY ends at once", "[kvstore][grpc]") {
  Flooding flooding;
  Client client(flooding.methods);
  client.run();
  client.server.drain({StatusCode::unavailable, "stopping"});
  const auto stream = client.call("/test/Flood", "", false);
  client.run();
  CHECK(client.answer(stream).text() == "stopping");
  CHECK(client.server.is_over());
}

TEST_CASE("A stream is asked for more only as the client takes it", "[kvstore][grpc]") {
  Flooding flooding;
  Client client(flooding.methods);
  client.set_window(50'000);
  client.run();
  const auto id = client.call("/test/Flood", "", false);
  client.run();
  const int before = flooding.sent;
  CHECK(client.answer(id).bytes.size() == 50'000);
  CHECK(before < 15);

  client.take(id, 50'000);
  client.run();
  CHECK(client.answer(id).bytes.size() == 100'000);
  CHECK(flooding.sent > before);

  client.cancel(id);
  client.run();
  CHECK_FALSE(flooding.is_open);
}

TEST_CASE("A client that takes no answers gets none to further questions", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  client.set_window(0);
  client.run();
  std::vector<std::int32_t> ids(40);
  for (std::int32_t& id : ids)
    id = client.call("/test/Large", framed(""));
  client.run();
  CHECK(kept.calls.size() < 20);

  client.set_window(1 << 24);
  for (std::size_t taken = 0; taken < ids.size(); ++taken) {
    client.run();
    client.take(ids[taken], client.answer(ids[taken]).bytes.size());
  }
  client.run();
  CHECK(kept.calls.size() == ids.size());
  CHECK(client.answer(ids.back()).status() == "0");
}

TEST_CASE("Answers that a client has given up do not count against it", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  client.set_window(0);
  client.run();
  std::vector<std::int32_t> ids(40);
  for (std::int32_t& id : ids)
    id = client.call("/test/Large", framed(""));
  client.run();
  for (const std::int32_t id : ids)
    client.cancel(id);
  client.run();

  const std::size_t before = kept.calls.size();
  client.call("/test/Keep", framed(""));
  client.run();
  CHECK(kept.calls.size() == before + 1);
}

TEST_CASE("A server that stops answers what is under way, and ends streams", "[kvstore][grpc]") {
  Kept kept;
  Flooding flooding;
  kept.methods.add("/test/Flood", Rule::anyone, *flooding.methods.find("/test/Flood"));
  Client client(kept.methods);
  const auto call = client.call("/test/Keep", framed(""));
  const auto stream = client.call("/test/Flood", "", false);
  client.run();

  client.server.drain({StatusCode::unavailable, "stopping"});
  client.run();
  client.take(stream, client.answer(stream).bytes.size());
  client.run();
  CHECK(client.answer(stream).text() == "stopping");
  CHECK(client.goaway() == "0 ");
  CHECK_FALSE(client.server.is_over());

  kept.calls.front()->finish({});
  client.run();
  CHECK(client.answer(call).status() == "0");
  CHECK(client.server.is_over());
}

TEST_CASE("A member that is out of service refuses calls for data, and ends the connection",
          "[kvstore][grpc]") {
  Kept kept;
  Method data = *kept.methods.find("/test/Keep");
  data.needs_service = true;
  kept.methods.add("/test/Data", Rule::anyone, data);
  kept.methods.set_out_of_service_when([] { return true; });
  Client client(kept.methods);

  const auto of_operator = client.call("/test/Keep", framed(""));
  client.run();
  const auto refused = client.call("/test/Data", framed(""));
  client.run();

  REQUIRE(kept.calls.size() == 1);
  CHECK(client.answer(refused).error == NGHTTP2_REFUSED_STREAM);
  CHECK(client.goaway() == "0 ");
  kept.calls.front()->finish({});
  client.run();
  CHECK(client.answer(of_operator).status() == "0");
  CHECK(client.server.is_over());
}

TEST_CASE("Clients that ask for signs of life all the time are sent away", "[kvstore][grpc]") {
  Kept kept;
  Client client(kept.methods);
  for (int i = 0; i < 3; ++i) {
    client.ping();
    client.run();
    CHECK(client.goaway().empty());
  }
  client.ping();
  client.run();
  CHECK(client.goaway() == "11 too_many_pings");
  CHECK(client.server.is_over());
}

TEST_CASE("A server may allow any number of signs of life", "[kvstore][grpc]") {
  Kept kept;
  kept.methods.set_connection_rules({.min_client_ping_interval = std::chrono::seconds(0)});
  Client client(kept.methods);
  for (int i = 0; i < 10; ++i) {
    client.ping();
    client.run();
  }
  CHECK(client.goaway().empty());
}

TEST_CASE("A client has as many calls under way as the server says, and the others wait",
          "[kvstore][grpc]") {
  Kept kept;
  kept.methods.set_connection_rules({.max_calls = 2});
  Client client(kept.methods);
  client.run();  // it has heard of the limit
  for (int i = 0; i < 3; ++i)
    client.call("/test/Keep", framed(""));
  client.run();
  CHECK(client.server.call_count() == 2);

  kept.calls.front()->finish({});
  client.run();
  CHECK(kept.calls.size() == 3);
}

}  // namespace kvstore::test

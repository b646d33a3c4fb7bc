// The limits of a connection, which make a client wait wherever that is possible.
#include <algorithm>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "client.hpp"

namespace kvstore::test::flow_control {

namespace {

constexpr std::size_t kMebibyte = std::size_t{1} << 20;

/// Counts its messages, and answers each with itself.
class Counter final : public StreamHandler {
 public:
  Counter(Call& call, std::size_t& count, const bool& can_receive)
      : call_(call), count_(count), can_receive_(can_receive) {}

  void receive(std::string_view message) override {
    ++count_;
    const auto copy = std::make_shared<const std::string>(message);
    call_.send(*copy, copy);
  }
  void receive_end() override { call_.finish({}); }
  [[nodiscard]] bool can_receive() const override { return can_receive_; }

 private:
  Call& call_;
  std::size_t& count_;
  const bool& can_receive_;
};

/// Keeps calls until the test answers them.
struct Service {
  Methods methods;
  std::vector<std::shared_ptr<Call>> calls;
  std::size_t messages = 0;
  bool can_receive = true;

  explicit Service(const ConnectionRules& rules = {}) {
    const auto keep = [this](std::shared_ptr<Call> call, std::string_view) {
      calls.push_back(std::move(call));
    };
    methods.set_connection_rules(rules);
    methods.add("/Put", Rule::anyone, {.answer = keep});
    methods.add("/Lock", Rule::anyone, {.answer = keep, .waits = true});
    methods.add("/Watch", Rule::anyone, {.open = [this](Call& call) {
                  calls.push_back(call.shared_from_this());
                  return std::make_unique<Counter>(call, messages, can_receive);
                }});
  }
  void answer_all() {
    for (const auto& call : std::exchange(calls, {}))
      call->finish({});
  }
};

std::vector<std::int32_t> call_many(Client& client,
                                    std::size_t count,
                                    const std::string& path,
                                    const std::string& bytes) {
  std::vector<std::int32_t> ids(count);
  for (std::int32_t& id : ids)
    id = client.call(path, bytes, path != "/Watch");
  client.run();
  return ids;
}

std::size_t count_with(Client& client,
                       const std::vector<std::int32_t>& ids,
                       const std::string& status) {
  return static_cast<std::size_t>(std::count_if(ids.begin(), ids.end(), [&](std::int32_t id) {
    return client.answer(id).status() == status;
  }));
}

}  // namespace

TEST_CASE("Large requests beyond the budget wait at the client, and all are served",
          "[kvstore][grpc]") {
  Service service;
  Client client(service.methods);
  const std::string message = framed(std::string(kMebibyte - http2::kPrefixBytes, 'x'));
  const auto ids = call_many(client, 80, "/Put", message);
  CHECK(service.calls.size() == http2::kRequestBudgetBytes / kMebibyte);
  CHECK(client.unsent(ids.back()) == kMebibyte - http2::kStreamWindowBytes);

  const auto small = client.call("/Put", framed("a"));
  client.run();
  service.calls.back()->finish({});
  client.run();
  CHECK(client.answer(small).status() == "0");

  while (!service.calls.empty()) {
    service.answer_all();
    client.run();
  }
  CHECK(count_with(client, ids, "0") == ids.size());
}

TEST_CASE("Cancelled requests and waiting calls leave the budget to others", "[kvstore][grpc]") {
  Service service;
  Client client(service.methods);
  const std::string message = framed(std::string(2 * kMebibyte, 'x'));
  std::vector<std::int32_t> unfinished(20);
  for (std::int32_t& id : unfinished)
    id = client.call("/Put", message.substr(0, 100), false);
  call_many(client, 20, "/Lock", message);
  CHECK(service.calls.empty());

  for (const std::int32_t id : unfinished)
    client.cancel(id);
  client.run();
  CHECK(service.calls.size() == 20);
}

TEST_CASE("Messages of any size around the window arrive", "[kvstore][grpc]") {
  const std::size_t size = GENERATE(http2::kStreamWindowBytes - 1,
                                    http2::kStreamWindowBytes,
                                    http2::kStreamWindowBytes + 1,
                                    3 * http2::kStreamWindowBytes);
  Service service;
  Client client(service.methods);
  const std::string message = framed(std::string(size - http2::kPrefixBytes, 'x'));
  const auto put = client.call("/Put", message, false);
  client.run();
  client.send(put, "", true);
  client.run();
  CHECK(service.calls.size() == 1);

  const auto stream = client.call("/Watch", message + framed("a") + message + message);
  client.run();
  CHECK(service.messages == 4);
  CHECK(client.answer(stream).status() == "0");
}

TEST_CASE("Large requests of many connections wait for the member's memory, and take turns",
          "[kvstore][grpc]") {
  Service service;
  service.methods.request_memory()->large = platform::MemoryPool::make(2 * kMebibyte);
  const std::string message = framed(std::string(kMebibyte - http2::kPrefixBytes, 'x'));
  std::deque<Client> clients;
  for (int number = 0; number < 5; ++number)
    call_many(clients.emplace_back(service.methods), 3, "/Put", message);

  std::size_t served = 0;
  for (; !service.calls.empty(); ++served) {
    CHECK(service.calls.size() <= 2);
    service.calls.front()->finish({});
    service.calls.erase(service.calls.begin());
    for (Client& client : clients)
      client.run();
    // No client has its second turn before the last one had its first.
    if (served == 4) CHECK(clients.back().answer(1).status() == "0");
  }
  CHECK(served == 15);
}

TEST_CASE("A client that does not send its large request gives way to those that wait",
          "[kvstore][grpc]") {
  Service service;
  const auto pool = service.methods.request_memory()->large = platform::MemoryPool::make(kMebibyte);
  const std::string message = framed(std::string(kMebibyte - http2::kPrefixBytes, 'x'));
  const bool is_sending = GENERATE(false, true);
  Client slow(service.methods);
  const auto begun = slow.call("/Put", message.substr(0, 100), false);
  slow.run();
  Client other(service.methods);
  call_many(other, 1, "/Put", message);

  std::chrono::steady_clock::time_point now;
  for (int second = 0; second < 20; ++second) {
    if (is_sending) slow.send(begun, std::string(1000, 'x'), false);
    slow.run();
    pool->tick(now += std::chrono::seconds(1));
    other.run();
  }

  CHECK(slow.answer(begun).is_closed != is_sending);
  CHECK(service.calls.empty() == is_sending);
}

TEST_CASE("A request larger than the whole budget is admitted alone", "[kvstore][grpc]") {
  http2::RequestBudget budget(10, [](std::size_t) { return platform::Reservation(); });
  CHECK(budget.reserve(1, 5));
  CHECK_FALSE(budget.reserve(3, 20));
  CHECK_FALSE(budget.reserve(5, 1));  // or small ones could keep it waiting for ever
  CHECK_FALSE(budget.admit_next());
  budget.release(1);
  CHECK(budget.admit_next() == 3);
  CHECK_FALSE(budget.admit_next());
  budget.release(3);
  CHECK(budget.admit_next() == 5);
}

TEST_CASE("A stream's client waits while it does not read, or the handler has no room",
          "[kvstore][grpc]") {
  const bool reads = GENERATE(false, true);
  Service service;
  Client client(service.methods);
  client.set_window(reads ? 1 << 24 : 0);
  service.can_receive = !reads;
  client.run();
  std::string bytes;
  for (int i = 0; i < 1000; ++i)
    bytes += framed(std::string(995, 'x'));
  const auto id = client.call("/Watch", bytes);
  client.run();
  CHECK(service.messages < 100);
  CHECK(client.unsent(id) > bytes.size() - 3 * http2::kStreamWindowBytes);

  client.set_window(1 << 24);
  service.can_receive = true;
  service.calls.front()->send("", nullptr);
  client.run();
  CHECK(service.messages == 1000);
  CHECK(client.answer(id).status() == "0");
}

TEST_CASE("Waiting calls do not use up the streams of a connection", "[kvstore][grpc]") {
  const std::string path = GENERATE("/Watch", "/Lock");
  Service service({.max_calls = 2});
  Client client(service.methods);
  client.run();  // it has heard of the limit
  call_many(client, 50, path, framed(""));
  CHECK(service.calls.size() == 50);

  call_many(client, 3, "/Put", framed(""));
  CHECK(service.calls.size() == 52);
}

TEST_CASE("One waiting call too many is refused, and the others go on", "[kvstore][grpc]") {
  Service service({.max_waiting_calls = 3});
  Client client(service.methods);
  const auto ids = call_many(client, 4, "/Watch", "");
  CHECK(count_with(client, ids, "") == 3);
  CHECK(client.answer(ids.back()).status() == "8");
  CHECK_THAT(client.answer(ids.back()).text(), Catch::Contains("3 streams"));

  client.cancel(ids.front());
  client.run();
  CHECK(count_with(client, call_many(client, 1, "/Lock", framed("")), "") == 1);
}

TEST_CASE("The header fields of waiting calls are bounded together", "[kvstore][grpc]") {
  Service service;
  Client client(service.methods);
  // The header table holds this field, so that it takes one byte on the wire.
  const Client::Fields fields(21, {"baggage", std::string(3000, 'x')});
  std::int32_t id = 0;
  do {
    id = client.call("/Watch", "", fields, false);
    client.run();
  } while (client.answer(id).status().empty() && service.calls.size() < 3000);
  CHECK(service.calls.size() > 2000);
  CHECK(service.calls.size() < 2100);
  CHECK(client.answer(id).status() == "8");
}

}  // namespace kvstore::test::flow_control

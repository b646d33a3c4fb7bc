#include "transport/http/connect_race.hpp"

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>

using namespace raftkit::transport;  // NOLINT(google-build-using-namespace)

namespace {

const asio::ip::address kHere = asio::ip::make_address("127.0.0.1");

std::vector<std::string> order(std::initializer_list<const char*> addresses) {
  std::vector<asio::ip::address> given;
  for (const char* address : addresses)
    given.push_back(asio::ip::make_address(address));
  std::vector<std::string> order;
  for (const tcp::endpoint& endpoint : in_turn(given, 1))
    order.push_back(endpoint.address().to_string());
  return order;
}

/// An address that nobody listens on.
tcp::endpoint refusing(asio::io_context& context) {
  return tcp::acceptor(context, {kHere, 0}).local_endpoint();
}

/// An address that does not answer: its queue of callers is full, and the kernel drops more.
class Silent {
 public:
  explicit Silent(asio::io_context& context) : acceptor_(context), caller_(context) {
    acceptor_.open(tcp::v4());
    acceptor_.bind({kHere, 0});
    acceptor_.listen(0);
    caller_.connect(endpoint());
  }
  [[nodiscard]] tcp::endpoint endpoint() const { return acceptor_.local_endpoint(); }

 private:
  tcp::acceptor acceptor_;
  tcp::socket caller_;
};

struct Outcome {
  boost::system::error_code error;
  tcp::endpoint reached;
};

Outcome race(asio::io_context& context, const std::vector<tcp::endpoint>& endpoints) {
  Outcome outcome;
  const auto race = std::make_shared<ConnectRace>(
      context.get_executor(), endpoints, std::chrono::milliseconds{1});
  race->start([&](const boost::system::error_code& ec, const tcp::socket& socket) {
    outcome.error = ec;
    if (!ec) outcome.reached = socket.remote_endpoint();
  });
  context.run();  // ends, since nothing is left of those that lost
  return outcome;
}

}  // namespace

TEST_CASE("Addresses of both families are tried in turn", "[transport][connect]") {
  using Order = std::vector<std::string>;
  CHECK(order({"::1", "::2", "::3", "10.0.0.1"}) == Order{"::1", "10.0.0.1", "::2", "::3"});
  CHECK(order({"10.0.0.1", "10.0.0.2", "::1"}) == Order{"10.0.0.1", "::1", "10.0.0.2"});
  CHECK(order({"10.0.0.2", "10.0.0.1"}) == Order{"10.0.0.2", "10.0.0.1"});
}

TEST_CASE("A host is reached under whichever of its addresses answers", "[transport][connect]") {
  asio::io_context context;
  const Silent silent(context);
  const tcp::acceptor good(context, {kHere, 0});
  const auto outcome = race(context, {refusing(context), silent.endpoint(), good.local_endpoint()});
  CHECK_FALSE(outcome.error);
  CHECK(outcome.reached == good.local_endpoint());
}

TEST_CASE("A host counts as refusing when one of its addresses did, and none worked",
          "[transport][connect]") {
  asio::io_context context;
  const tcp::endpoint no_route(asio::ip::make_address("fe80::1"), 1);  // of no interface
  const tcp::endpoint refused = refusing(context);
  CHECK(race(context, {refused, no_route}).error == asio::error::connection_refused);
  context.restart();
  CHECK(race(context, {no_route}).error);
}

TEST_CASE("A race that is given up says nothing", "[transport][connect]") {
  asio::io_context context;
  const Silent silent(context);
  const auto race = std::make_shared<ConnectRace>(
      context.get_executor(), std::vector{silent.endpoint(), silent.endpoint()});
  race->start([](const auto&, const tcp::socket&) { FAIL("called"); });
  race->cancel();
  context.run();
}

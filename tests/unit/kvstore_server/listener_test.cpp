// Connections of clients until it is clear what they speak.
#include <fcntl.h>
#include <netinet/tcp.h>
#include <optional>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>

#include "server/client_listener.hpp"

namespace kvstore::test {

namespace {

const std::string kHttp2Greeting =
    std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") + std::string("\0\0\0\4\0\0\0\0\0", 9);

/// A port, and what became of the connection to it.
class Port {
 public:
  explicit Port(int descriptor_limit = 40'000) : shares_(descriptor_limit) {
    const auto url = raftkit::config::parse_url_list("http://127.0.0.1:0").value().front();
    REQUIRE(listener_->listen(url));
    listener_->start();
  }

  [[nodiscard]] tcp::socket connect() {
    tcp::socket client(io);
    client.connect(listener_->endpoint());
    return client;
  }
  void run_until_taken() {
    while (!grpc && !http)
      io.run_one();
  }

  boost::asio::io_context io;
  std::optional<raftkit::Stream> grpc;
  std::optional<raftkit::Stream> http;

 private:
  DescriptorShares shares_;
  ClientGate gate_{shares_, raftkit::null_log_sink()};
  std::shared_ptr<ClientListener> listener_ = std::make_shared<ClientListener>(
      io,
      gate_,
      ClientListener::Handlers{
          .grpc = [this](raftkit::Stream stream) { grpc.emplace(std::move(stream)); },
          .http = [this](raftkit::Stream stream) { http.emplace(std::move(stream)); }});
};

}  // namespace

TEST_CASE("What a client speaks is known however slowly it begins", "[kvstore][server]") {
  // Without `as` they would be kept as references, and the second one is gone by then.
  const auto greeting = GENERATE(as<std::string>(), kHttp2Greeting, "PUT / HTTP/1.1\r\n\r\n");
  Port port;
  tcp::socket client = port.connect();
  for (const char byte : greeting) {
    CHECK_FALSE(port.grpc);
    boost::asio::write(client, boost::asio::buffer(&byte, 1));
    port.io.poll();
  }
  port.run_until_taken();

  REQUIRE(port.grpc.has_value() == (greeting == kHttp2Greeting));
  const int taken = (port.grpc ? *port.grpc : *port.http).lowest_layer().native_handle();
  std::string first(greeting.size(), '\0');
  REQUIRE(::fcntl(taken, F_SETFL, 0) == 0);  // the last bytes may still be on their way
  CHECK(::recv(taken, first.data(), first.size(), MSG_WAITALL) ==
        static_cast<ssize_t>(greeting.size()));
  CHECK(first == greeting);
}

TEST_CASE("A client for whom there is no descriptor is served when there is", "[kvstore][server]") {
  std::vector<int> taken(30);
  for (int& descriptor : taken)
    descriptor = ::dup(STDERR_FILENO);
  Port port(2 * taken[20]);  // of which half are for clients
  tcp::socket client = port.connect();
  boost::asio::write(client, boost::asio::buffer(std::string("GET / HTTP/1.1\r\n\r\n")));

  for (int i = 0; i < 3; ++i)
    port.io.run_one();
  CHECK_FALSE(port.http);
  for (const int descriptor : taken)
    ::close(descriptor);
  port.run_until_taken();

  CHECK(port.http);
}

TEST_CASE("The system asks a silent client's host whether it is still there", "[kvstore][server]") {
  Port port;
  tcp::socket client = port.connect();
  boost::asio::write(client, boost::asio::buffer(kHttp2Greeting));
  port.run_until_taken();
  const auto option = [taken = port.grpc.value().lowest_layer().native_handle()](int level,
                                                                                 int name) {
    int value = 0;
    socklen_t size = sizeof value;
    REQUIRE(::getsockopt(taken, level, name, &value, &size) == 0);
    return value;
  };

  CHECK(option(SOL_SOCKET, SO_KEEPALIVE) == 1);
  const int asking_seconds = option(IPPROTO_TCP, TCP_KEEPCNT) * option(IPPROTO_TCP, TCP_KEEPINTVL);
  CHECK(option(IPPROTO_TCP, TCP_KEEPIDLE) + asking_seconds <= 60);
}

}  // namespace kvstore::test

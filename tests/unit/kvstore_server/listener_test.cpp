// Connections of clients until it is clear what they speak.
#include <filesystem>
#include <fstream>
#include <netinet/tcp.h>
#include <optional>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>

#include "server/client_listener.hpp"
#include "support/temporary_directory.hpp"

namespace kvstore::test::listener_test {

namespace {

const std::string kHttp2Greeting =
    std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") + std::string("\0\0\0\4\0\0\0\0\0", 9);

const std::string kHttp1Greeting = "PUT / HTTP/1.1\r\n\r\n";

using LocalSocket = boost::asio::local::stream_protocol::socket;

raftkit::config::Url url_of(const std::string& text) {
  return raftkit::config::Url::parse(text).value();
}

/// A port, and what became of the connection to it.
class Port {
 public:
  struct Options {
    std::string url = "http://127.0.0.1:0";
    int descriptor_limit = 40'000;
    bool serves_grpc = true;
  };

  explicit Port(const Options& options) : budget_(options.descriptor_limit) {
    ClientListener::Handlers handlers;
    if (options.serves_grpc)
      handlers.grpc = [this](raftkit::Stream stream, const ClientListener::Place&) {
        grpc.emplace(std::move(stream));
      };
    handlers.http = [this](raftkit::Stream stream, const ClientListener::Place&) {
      http.emplace(std::move(stream));
    };
    listener = std::make_shared<ClientListener>(io, gate_, handlers);
    const auto listening = listener->listen(url_of(options.url));
    if (!listening) refusal = listening.error().message();
    const auto own = raftkit::with_own_certificate({}, directory_.path(), {}, 1).value();
    if (listening) listener->start(raftkit::Tls::open(own, raftkit::null_log_sink()).value());
  }
  Port() : Port(Options()) {}

  [[nodiscard]] tcp::socket connect() {
    tcp::socket client(io);
    client.connect(listener->endpoint());
    return client;
  }
  [[nodiscard]] LocalSocket connect(const std::string& path) {
    LocalSocket client(io);
    client.connect(path);
    return client;
  }
  void run_until_taken() {
    while (!grpc && !http)
      io.run_one();
  }

  /// Sends `greeting` byte by byte. Its handler must get all of it.
  template <class Client>
  void greet(Client& client, const std::string& greeting) {
    grpc.reset();
    http.reset();
    for (const char byte : greeting) {
      CHECK_FALSE(grpc);
      boost::asio::write(client, boost::asio::buffer(&byte, 1));
      io.poll();
    }
    run_until_taken();
    REQUIRE(grpc.has_value() == (greeting == kHttp2Greeting));
    std::string first(greeting.size(), '\0');
    await([&](auto done) {
      boost::asio::async_read(grpc ? *grpc : *http, boost::asio::buffer(first), done);
    });
    CHECK(first == greeting);
  }

  /// Offers both protocols, and returns the one that was agreed.
  template <class Socket>
  std::string greet_with_tls(Socket socket, const std::string& greeting) {
    boost::asio::ssl::context context(boost::asio::ssl::context::tls_client);
    boost::asio::ssl::stream<Socket> client(std::move(socket), context);
    const std::string both = "\x08http/1.1\x02h2";
    const std::vector<unsigned char> offer(both.begin(), both.end());
    SSL_set_alpn_protos(
        client.native_handle(), offer.data(), static_cast<unsigned int>(offer.size()));
    await([&](auto done) { client.async_handshake(boost::asio::ssl::stream_base::client, done); });
    greet(client, greeting);
    return std::string((grpc ? *grpc : *http).protocol());
  }

 private:
  template <class Start>
  void await(const Start& start) {
    std::optional<boost::system::error_code> outcome;
    start([&](boost::system::error_code failed, auto...) { outcome = failed; });
    while (!outcome)
      io.run_one();
    REQUIRE_FALSE(*outcome);
  }

  raftkit::test::TemporaryDirectory directory_;
  DescriptorBudget budget_;
  ConnectionLimiter gate_{budget_, raftkit::null_log_sink()};

 public:
  boost::asio::io_context io;
  std::optional<raftkit::Stream> grpc;
  std::optional<raftkit::Stream> http;
  std::shared_ptr<ClientListener> listener;
  std::string refusal;
};

}  // namespace

TEST_CASE("What a client speaks is known however slowly it begins", "[kvstore][server]") {
  // Without `as` they would be kept as references, and the second one is gone by then.
  const auto greeting = GENERATE(as<std::string>(), kHttp2Greeting, kHttp1Greeting);
  Port port;
  tcp::socket client = port.connect();
  port.greet(client, greeting);
}

TEST_CASE("A TLS client that offers both protocols gets h2, and is served by what it speaks",
          "[kvstore][server]") {
  Port port({.url = "https://127.0.0.1:0"});
  CHECK(port.greet_with_tls(port.connect(), kHttp2Greeting) == "h2");
  CHECK(port.greet_with_tls(port.connect(), kHttp1Greeting) == "h2");
}

TEST_CASE("A port without gRPC chooses HTTP/1.1", "[kvstore][server]") {
  Port port({.url = "https://127.0.0.1:0", .serves_grpc = false});
  CHECK(port.greet_with_tls(port.connect(), kHttp1Greeting) == "http/1.1");
}

TEST_CASE("One Unix domain socket serves plain and TLS clients of both protocols",
          "[kvstore][server]") {
  const auto greeting = GENERATE(as<std::string>(), kHttp2Greeting, kHttp1Greeting);
  const raftkit::test::TemporaryDirectory directory;
  const std::string path = directory / "socket";
  Port port({.url = "unix://" + path});
  CHECK_FALSE(port.listener->maybe_share(url_of("unixs://" + path + "2")));
  REQUIRE(port.listener->maybe_share(url_of("unixs://" + path)));

  LocalSocket plain = port.connect(path);
  port.greet(plain, greeting);
  CHECK(port.greet_with_tls(port.connect(path), greeting) == "h2");
}

TEST_CASE("URLs with port 0 do not share a port", "[kvstore][server]") {
  const Port port;
  CHECK_FALSE(port.listener->maybe_share(url_of("https://127.0.0.1:0")));
  CHECK_FALSE(port.listener->maybe_share(url_of("https://127.0.0.1:1")));
}

TEST_CASE("The socket of a killed process is replaced, and removed at the stop",
          "[kvstore][server]") {
  const raftkit::test::TemporaryDirectory directory;
  const std::string path = directory / "socket";
  boost::asio::io_context io;
  boost::asio::local::stream_protocol::acceptor(io, path).close();
  REQUIRE(std::filesystem::is_socket(path));

  Port port({.url = "unix://" + path});
  REQUIRE(port.refusal.empty());
  port.listener->stop();
  port.io.run();

  CHECK_FALSE(std::filesystem::exists(path));
}

TEST_CASE("A socket in use and a file of another kind are left alone", "[kvstore][server]") {
  using Catch::Contains;
  const raftkit::test::TemporaryDirectory directory;
  const auto refusal = [&](const std::string& name) {
    return Port({.url = "unix://" + directory / name}).refusal;
  };
  const Port first({.url = "unix://" + directory / "socket"});
  std::ofstream(directory / "file") << "data";

  CHECK_THAT(refusal("socket"), Contains("another process listens"));
  CHECK_THAT(refusal("file"), Contains("is not a socket"));
  CHECK_THAT(refusal("missing/socket"), Contains("directory must exist"));
  CHECK_THAT(refusal(std::string(108, 'a')), Contains("at most 107 bytes"));
  CHECK(std::filesystem::is_socket(directory / "socket"));
  CHECK(std::filesystem::is_regular_file(directory / "file"));
}

TEST_CASE("A client for whom there is no descriptor is served when there is", "[kvstore][server]") {
  std::vector<int> taken(30);
  for (int& descriptor : taken)
    descriptor = ::dup(STDERR_FILENO);
  Port port({.descriptor_limit = 2 * taken[20]});  // of which half are for clients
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

}  // namespace kvstore::test::listener_test

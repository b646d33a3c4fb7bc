// What becomes of a connection whose client is silent.
#include <algorithm>
#include <array>
#include <numeric>
#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>

#include "grpc/connection.hpp"
#include "support/heap.hpp"

namespace kvstore::http2::test {

namespace {

using boost::asio::ip::tcp;
using std::chrono::seconds;

constexpr char kPing = 6;  // type of a frame
constexpr char kData = 0;
constexpr char kGoAway = 7;

/// With `packets`, each read of the client returns exactly one write of the server.
enum class SocketKind { stream, packets };

/// A client that says nothing unless it is told to.
class SilentClient {
 public:
  explicit SilentClient(const ConnectionRules& rules,
                        const PlainService& plain = {},
                        SocketKind kind = SocketKind::stream)
      : socket_(io_) {
    methods_.set_connection_rules(rules);
    connection_ = std::make_shared<Connection>(
        kind == SocketKind::stream ? connect_stream() : connect_packets(),
        methods_,
        io_.get_executor(),
        "1",
        SessionOptions{
            .offers_grpc = !plain.serve, .plain = plain, .now = [this] { return now_; }});
    connection_->start();
    const std::string greeting =
        std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") + std::string("\0\0\0\4\0\0\0\0\0", 9);
    boost::asio::write(socket_, boost::asio::buffer(greeting));
    if (kind == SocketKind::stream) (void)types_of_frames();
  }

  /// Calls a method that answers with `answer`.
  void ask_for(const std::shared_ptr<const std::string>& answer) {
    call({.answer = [answer](const std::shared_ptr<Call>& made, std::string_view) {
      made->send(*answer, answer);
      made->finish({});
    }});
  }
  void call(Method method) {
    using std::string_literals::operator""s;
    methods_.add("/s/m", Rule::anyone, std::move(method));
    // POST, http, path, authority and content-type, as HPACK writes them.
    const std::string fields = "\203\206\4\4/s/m\1\1h\17\20\20application/grpc";
    const std::string headers =
        "\0\0"s + static_cast<char>(fields.size()) + "\1\4\0\0\0\1"s + fields;
    const std::string empty_message = "\0\0\5\0\1\0\0\0\1\0\0\0\0\0"s;
    boost::asio::write(socket_, boost::asio::buffer(headers + empty_message));
  }
  /// Lets the server send a gigabyte on the first stream without hearing from the client.
  void open_windows() {
    using std::string_literals::operator""s;
    boost::asio::write(
        socket_,
        boost::asio::buffer("\0\0\4\10\0\0\0\0\0\100\0\0\0"s + "\0\0\4\10\0\0\0\0\1\100\0\0\0"s));
  }
  /// Reads and discards `bytes`, while the server writes until the socket is full again.
  void discard(std::size_t bytes) {
    std::vector<char> any(std::size_t{64} << 10);
    for (std::size_t count = 0; count < bytes;) {
      io_.poll();
      if (socket_.available() > 0) count += socket_.read_some(boost::asio::buffer(any));
      if (io_.stopped()) return;
    }
    io_.poll();
  }
  void answer_ping() {
    boost::asio::write(socket_,
                       boost::asio::buffer(std::string("\0\0\10\6\1", 5) + std::string(12, '\0')));
  }

  void pass(std::chrono::nanoseconds time) {
    now_ += time;
    connection_->tick();
  }
  void drain() { connection_->drain({StatusCode::unavailable, "stopping"}); }

  /// Of those that have come since the last call.
  std::string types_of_frames() {
    for (int turn = 0; turn < 100; ++turn)
      io_.poll();
    std::string types;
    std::array<char, 9> head{};
    while (socket_.available() >= head.size()) {
      boost::asio::read(socket_, boost::asio::buffer(head));
      types += head[3];
      std::string content(
          256UL * static_cast<unsigned char>(head[1]) + static_cast<unsigned char>(head[2]), '\0');
      boost::asio::read(socket_, boost::asio::buffer(content));
    }
    return types;
  }
  /// Reads until the server has nothing more to send. Needs SocketKind::packets.
  std::vector<std::size_t> sizes_of_writes() {
    std::vector<char> any(std::size_t{1} << 20);
    std::vector<std::size_t> sizes;
    for (io_.poll(); socket_.available() > 0; io_.poll())
      sizes.push_back(socket_.read_some(boost::asio::buffer(any)));
    return sizes;
  }
  bool is_closed() {
    io_.poll();
    socket_.non_blocking(true);
    std::array<char, 100> any{};
    boost::system::error_code code;
    (void)socket_.read_some(boost::asio::buffer(any), code);
    socket_.non_blocking(false);
    return code && code != boost::asio::error::would_block;
  }

 private:
  /// Both functions connect the client's socket and return the server's.
  tcp::socket connect_stream() {
    tcp::acceptor acceptor(io_, tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
    socket_.connect(acceptor.local_endpoint());
    return acceptor.accept();
  }
  tcp::socket connect_packets() {
    std::array<int, 2> ends{};
    REQUIRE(::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends.data()) == 0);
    socket_.assign(tcp::v4(), ends[0]);
    return {io_, tcp::v4(), ends[1]};
  }

  boost::asio::io_context io_;
  tcp::socket socket_;
  Methods methods_;
  Clock::time_point now_;
  std::shared_ptr<Connection> connection_;
};

}  // namespace

TEST_CASE("A silent connection frees the buffer of its last answer", "[kvstore][grpc]") {
  SilentClient client({});
  const auto answer = std::make_shared<const std::string>(30'000, 'x');
  const std::size_t kept = raftkit::test::heap_growth([&] {
    client.ask_for(answer);
    REQUIRE(client.types_of_frames().find(kData) != std::string::npos);
    client.pass(seconds(1));
  });
  CHECK(kept < answer->size() / 2);
}

TEST_CASE("A large response is sent in large writes only", "[kvstore][grpc]") {
  SilentClient client({}, {}, SocketKind::packets);
  const auto answer = std::make_shared<const std::string>(std::size_t{2} << 20, 'x');
  client.ask_for(answer);
  std::vector<std::size_t> sizes = client.sizes_of_writes();  // up to the initial window
  const std::size_t first = std::accumulate(sizes.begin(), sizes.end(), std::size_t{0});

  client.open_windows();
  sizes = client.sizes_of_writes();

  REQUIRE(std::accumulate(sizes.begin(), sizes.end(), first) > answer->size());
  CHECK(*std::min_element(sizes.begin(), sizes.end() - 1) >= std::size_t{32} << 10);
}

TEST_CASE("A silent client is pinged, and left when nothing comes back", "[kvstore][grpc]") {
  SilentClient client({.ping_interval = seconds(100), .ping_timeout = seconds(20)});
  client.pass(seconds(99));
  CHECK(client.types_of_frames().empty());
  client.pass(seconds(1));
  CHECK(client.types_of_frames() == std::string(1, kPing));
  client.pass(seconds(19));
  CHECK_FALSE(client.is_closed());
  client.pass(seconds(1));
  CHECK(client.is_closed());
}

TEST_CASE("A client that answers pings is kept, however late the server asks", "[kvstore][grpc]") {
  SilentClient client({.ping_interval = seconds(100), .ping_timeout = seconds(20)});
  for (int round = 0; round < 3; ++round) {
    client.pass(seconds(1000));
    REQUIRE(client.types_of_frames() == std::string(1, kPing));
    client.answer_ping();
    REQUIRE(client.types_of_frames().empty());
  }
  CHECK_FALSE(client.is_closed());
}

TEST_CASE("A client is kept while it reads what stands before the ping", "[kvstore][grpc]") {
  SilentClient client({.ping_interval = seconds(5), .ping_timeout = seconds(10)});
  const auto answer = std::make_shared<const std::string>(std::size_t{128} << 20, 'x');
  client.ask_for(answer);
  client.open_windows();
  for (int round = 0; round < 5; ++round) {
    client.discard(std::size_t{16} << 20);
    client.pass(seconds(9));
  }
  CHECK(answer.use_count() == 3);  // the test, the method and the queue
  client.pass(seconds(1));
  CHECK(answer.use_count() == 2);
}

TEST_CASE("A client of plain HTTP has a minute to answer a ping", "[kvstore][grpc]") {
  SilentClient client({.ping_interval = seconds(5), .ping_timeout = seconds(10)},
                      {.serve = [](const std::shared_ptr<PlainRequest>&) {}, .max_body_bytes = 10});
  client.ask_for(nullptr);
  (void)client.types_of_frames();
  client.pass(seconds(5));
  CHECK(client.types_of_frames() == std::string(1, kPing));
  client.pass(seconds(59));
  CHECK_FALSE(client.is_closed());
  client.pass(seconds(1));
  CHECK(client.is_closed());
}

TEST_CASE("The longest ping timeout does not overflow", "[kvstore][grpc]") {
  SilentClient client({.ping_timeout = std::chrono::nanoseconds::max()});
  client.pass(seconds(100));
  CHECK(client.types_of_frames() == std::string(1, kPing));
  client.pass(std::chrono::hours(24));
  CHECK_FALSE(client.is_closed());
}

TEST_CASE("A stopping server does not wait for an idle client that answers nothing",
          "[kvstore][grpc]") {
  SilentClient client({});
  client.drain();
  CHECK(client.types_of_frames().find(kGoAway) != std::string::npos);
  client.pass(std::chrono::milliseconds(100));
  CHECK(client.types_of_frames() == std::string(1, kGoAway));
  CHECK(client.is_closed());
}

TEST_CASE("A stopping server waits for a silent client's answer, but not for its waiting call",
          "[kvstore][grpc]") {
  const bool waits = GENERATE(false, true);
  SilentClient client({});
  std::shared_ptr<Call> kept;
  // More than the client's window, so that the end of a waiting call cannot be sent.
  const auto output = std::make_shared<const std::string>(waits ? 100'000 : 10, 'x');
  client.call(
      {.answer = [&](std::shared_ptr<Call> call, std::string_view) { kept = std::move(call); },
       .waits = waits});
  (void)client.types_of_frames();
  kept->send(*output, output);
  client.drain();
  (void)client.types_of_frames();

  client.pass(seconds(1));
  (void)client.types_of_frames();
  CHECK(client.is_closed() == waits);
  CHECK(kept->is_over() == waits);

  kept->finish({});
  CHECK(client.types_of_frames().empty() == waits);
  CHECK(client.is_closed());
}

TEST_CASE("A server that does not ping keeps silent clients", "[kvstore][grpc]") {
  SilentClient client({.ping_interval = seconds(0)});
  client.pass(std::chrono::hours(24));
  CHECK(client.types_of_frames().empty());
  CHECK_FALSE(client.is_closed());
}

}  // namespace kvstore::http2::test

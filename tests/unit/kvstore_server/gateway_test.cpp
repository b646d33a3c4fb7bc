// The methods of gRPC, called with JSON over HTTP/1.1.
#include <atomic>
#include <sstream>

#include <catch2/catch.hpp>

#include "gateway/json_gateway.hpp"
#include "http_client.hpp"
#include "proto/rpc.pb.h"

namespace kvstore::test::gateway_test {

namespace {

using Catch::EndsWith;
using Catch::StartsWith;

std::string post(const std::string& path, const std::string& body, const std::string& head = "") {
  return "POST " + path + " HTTP/1.1\r\nHost: a\r\n" + head +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

/// As much of the answer as follows its head.
std::string body_of(const std::string& answer) {
  return answer.substr(answer.find("\r\n\r\n") + 4);
}

/// A gateway in front of methods that the test makes.
struct Gateway {
  boost::asio::io_context io;
  Methods methods;
  std::shared_ptr<Readers> readers = std::make_shared<Readers>(Readers::Limits{});
  JsonGateway gateway{io.get_executor(), methods, *readers};
  HttpSite site{{}, &gateway};

  Gateway() { gateway.open(); }

  /// Everything that is answered until the client sees the end, having ended its requests if it
  /// must: an open stream would take that for its own end.
  std::string ask(const std::string& request) {
    HttpClientConnection client(io, site);
    client.send(request);
    client.read();
    io.run();
    return client.answer;
  }
};

const std::string kClose = "Connection: close\r\n";

void answer_range(const std::shared_ptr<Call>& call, std::string_view message) {
  etcdserverpb::RangeRequest request;
  REQUIRE(request.ParseFromArray(message.data(), static_cast<int>(message.size())));
  if (request.key().empty()) return call->finish({StatusCode::out_of_range, "no \"key\""});
  etcdserverpb::RangeResponse response;
  response.add_kvs()->set_key(request.key() + std::string(call->metadata("token")) +
                              std::string(call->metadata("hasleader")));
  response.set_count(request.limit());
  call->send(response);
  call->finish({});
}

/// Says what it is told, and counts how it is treated.
class Echo final : public StreamHandler {
 public:
  struct Log {
    int ended_requests = 0;
    int writable_count = 0;
    int ends = 0;
    int requests = 0;
  };

  Echo(Call& call, Log& log) : call_(call), log_(log) {}
  Echo(const Echo&) = delete;
  Echo& operator=(const Echo&) = delete;
  Echo(Echo&&) = delete;
  Echo& operator=(Echo&&) = delete;
  ~Echo() override {
    CHECK_FALSE(call_.is_over());
    ++log_.ends;
  }

  void receive(std::string_view message) override {
    etcdserverpb::WatchRequest request;
    REQUIRE(request.ParseFromArray(message.data(), static_cast<int>(message.size())));
    ++log_.requests;
    const auto& create = request.create_request();
    if (create.watch_id() < 0) return call_.finish({StatusCode::unavailable, "no leader"});
    etcdserverpb::WatchResponse response;
    response.set_watch_id(create.watch_id());
    response.set_cancel_reason(std::string(static_cast<std::size_t>(create.start_revision()), 'x'));
    call_.send(response);
  }
  void receive_end() override { ++log_.ended_requests; }
  void on_writable() override { ++log_.writable_count; }

 private:
  Call& call_;
  Log& log_;
};

Method echo(Echo::Log& log) {
  return {.open = [&log](Call& call) { return std::make_unique<Echo>(call, log); }};
}

std::string upgrade_to(const std::string& path, const std::string& head = "") {
  return "GET " + path + " HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
         "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n" + head +
         "\r\n";
}

/// A text message of less than 126 bytes, as a WebSocket server sends it.
std::string from_server(const std::string& text) {
  return std::string{'\x81', static_cast<char>(text.size())} + text;
}
/// The same from a client, whose mask is zero.
std::string from_client(const std::string& text) {
  return std::string{'\x81', static_cast<char>(0x80 | text.size()), 0, 0, 0, 0} + text;
}
const std::string kNormalClose = "\x88\x02\x03\xe8";

/// A client that has been through the WebSocket handshake.
struct SocketClient : HttpClientConnection {
  boost::asio::io_context& io;

  SocketClient(Gateway& server, const std::string& path)
      : HttpClientConnection(server.io, server.site), io(server.io) {
    send(upgrade_to(path));
    read();
    await("\r\n\r\n");
    REQUIRE_THAT(answer, StartsWith("HTTP/1.1 101 "));
  }
  void await(const std::string& bytes) {
    while (answer.find(bytes) == std::string::npos)
      REQUIRE(io.run_one() == 1);
  }
};

}  // namespace

TEST_CASE("A method answers JSON with JSON", "[kvstore][gateway]") {
  Gateway server;
  server.methods.add("/etcdserverpb.KV/Range", Rule::anyone, {.answer = answer_range});
  const std::string path = GENERATE("/v3/kv/range", "/v3beta/kv/range");
  const std::string head = kClose + "authorization: T\r\nGrpc-Metadata-hasleader: L\r\n";
  const std::string answer = server.ask(post(path, R"({"key":"Zm9v","limit":5} more)", head));
  CHECK_THAT(answer, StartsWith("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"));
  CHECK(body_of(answer) == R"({"kvs":[{"key":"Zm9vVEw="}],"count":"5"})");
}

TEST_CASE("A failed call has the status of HTTP and the code of gRPC", "[kvstore][gateway]") {
  Gateway server;
  server.methods.add("/etcdserverpb.KV/Range", Rule::anyone, {.answer = answer_range});
  const auto [path, body, status, text] =
      GENERATE(table<std::string, std::string, int, std::string>({
          {"/v3/kv/range", "", 400, R"({"error":"no \"key\"","message":"no \"key\"","code":11})"},
          {"/v3/kv/range", R"({"key":"Zm9v")", 400, R"(,"code":3})"},
          {"/v3/kv/range", "[]", 400, R"(,"code":3})"},
          {"/v3/kv/put", "{}", 501, R"(,"code":12})"},
          {"/v3/auth/enable", "{}", 501, R"(,"code":12})"},
          {"/v3/kv/ranges", "{}", 404, "Not Found\n"},
      }));
  const std::string answer = server.ask(post(path, body, kClose));
  CHECK_THAT(answer, StartsWith("HTTP/1.1 " + std::to_string(status)));
  CHECK_THAT(answer, EndsWith(text));
}

TEST_CASE("Only POST calls a method", "[kvstore][gateway]") {
  const std::string answer =
      Gateway().ask("GET /v3/kv/range HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
  CHECK_THAT(answer, StartsWith("HTTP/1.1 405 Method Not Allowed"));
}

TEST_CASE("Large messages pass in both directions, and the answer is one chunk",
          "[kvstore][gateway]") {
  Gateway server;
  server.methods.add("/etcdserverpb.KV/Range", Rule::anyone, {.answer = answer_range});
  const std::string key(1'500'000, 'A');  // in base64
  const std::string answer =
      server.ask(post("/v3/kv/range", R"({"key":")" + key + R"("})", kClose));
  std::size_t size = 0;
  std::string chunk;
  std::istringstream(body_of(answer)) >> std::hex >> size >> chunk;
  CHECK(size == chunk.size());
  CHECK((chunk == R"({"kvs":[{"key":")" + key + R"("}]})"));
}

TEST_CASE("An answer that fails in its middle does not look complete", "[kvstore][gateway]") {
  boost::asio::io_context io;
  Methods methods;
  methods.add("/etcdserverpb.KV/Range",
              Rule::anyone,
              {.answer = [](const std::shared_ptr<Call>& call, std::string_view) {
                etcdserverpb::RangeResponse response;
                response.add_kvs()->set_value(std::string(200'000, 'v'));
                const auto bytes = raftkit::Bytes::copy_of(response.SerializeAsString());
                call->begin_message(bytes.size(), call->text_counter(bytes.size())(bytes.view()));
                call->send_piece(bytes.slice(0, 100'000));
                call->finish({StatusCode::data_loss, "damaged"});
              }});
  Readers readers({});
  JsonGateway gateway(io.get_executor(), methods, readers);
  gateway.open();
  const HttpSite site{{}, &gateway};
  HttpClientConnection client(io, site);

  client.send(post("/v3/kv/range", "{}", kClose));
  client.read();
  io.run();

  CHECK_THAT(client.answer, Catch::Contains("Transfer-Encoding: chunked"));
  CHECK_THAT(client.answer, !Catch::EndsWith("0\r\n\r\n"));
  CHECK(readers.used_bytes() == 0);
}

TEST_CASE("A stream has an answer on each line, in order, and an error last",
          "[kvstore][gateway]") {
  Gateway server;
  Echo::Log log;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  // The first one is converted elsewhere.
  const std::string answer = server.ask(
      "POST /v3/watch HTTP/1.0\r\nContent-Length: 144\r\n\r\n"
      R"({"create_request":{"watch_id":1,"start_revision":99999}}{"create_request":{"watch_id":2}})"
      "\n"
      R"({"create_request":{"watch_id":-1}}                    )");
  const std::string first =
      R"({"result":{"watch_id":"1","cancel_reason":")" + std::string(99'999, 'x') + "\"}}\n";
  const std::string second = R"({"result":{"watch_id":"2"}})";
  const std::string error = R"({"error":{"grpc_code":14,"http_code":503,"message":"no leader",)"
                            R"("http_status":"Service Unavailable"}})";
  CHECK(body_of(answer) == first + second + "\n" + error + "\n");
  CHECK(log.ends == 1);
}

TEST_CASE("A stream that fails at once says so in its status", "[kvstore][gateway]") {
  Gateway server;
  Echo::Log log;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  const std::string answer =
      server.ask(post("/v3/watch", R"({"create_request":{"watch_id":-1}})", kClose));
  CHECK_THAT(answer, StartsWith("HTTP/1.1 503 Service Unavailable"));
}

TEST_CASE("A call whose answer waits ends with its client, or with the server",
          "[kvstore][gateway]") {
  Gateway server;
  bool is_over = false;
  server.methods.add("/v3lockpb.Lock/Lock",
                     Rule::anyone,
                     {.answer = [&](const std::shared_ptr<Call>& call,
                                    std::string_view) { call->on_over([&] { is_over = true; }); },
                      .waits = true});
  HttpClientConnection client(server.io, server.site);
  client.send(post("/v3/lock/lock", "{}", kClose));
  client.read();
  server.io.run_for(std::chrono::milliseconds(50));
  CHECK_FALSE(is_over);

  const bool client_goes = GENERATE(true, false);
  client_goes ? client.close() : server.gateway.drain({StatusCode::unavailable, "stopped"});
  server.io.run();
  CHECK(is_over);
  CHECK(client_goes == client.answer.empty());
}

TEST_CASE("What a stream says is sent at once, and asks for more", "[kvstore][gateway]") {
  Gateway server;
  Echo::Log log;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  HttpClientConnection client(server.io, server.site);
  client.send(post("/v3/watch", R"({"create_request":{"watch_id":3}})"));
  client.read();
  while (client.answer.find("\r\n1c\r\n{\"result\":{\"watch_id\":\"3\"}}\n\r\n") ==
         std::string::npos)
    server.io.run_one();
  while (log.writable_count == 0)
    server.io.run_one();
  CHECK(log.ended_requests == 1);
  CHECK(log.ends == 0);

  SECTION("until the client goes") {
    client.close();
    server.io.run();
    CHECK(log.ends == 1);
  }
  SECTION("until the server stops") {
    server.gateway.drain({StatusCode::unavailable, "stopped"});
    while (log.ends == 0 || client.answer.find(R"("message":"stopped")") == std::string::npos)
      server.io.run_one();
  }
}

TEST_CASE("A stream is asked for more once the client has taken a large answer",
          "[kvstore][gateway]") {
  Gateway server;
  Echo::Log log;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  HttpClientConnection client(server.io, server.site);
  client.send(post("/v3/watch", R"({"create_request":{"start_revision":99999}})"));
  client.read();
  while (client.answer.find("\"}}\n\r\n") == std::string::npos)
    server.io.run_one();
  server.io.poll();
  CHECK(log.writable_count > 0);
  client.close();
  server.io.run();
}

TEST_CASE("A body with many requests reaches its method a few at a time", "[kvstore][gateway]") {
  Echo::Log log;
  Gateway server;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  std::string body;
  for (int i = 0; i < 2000; ++i)
    body += "{}";
  HttpClientConnection client(server.io, server.site);
  client.send(post("/v3/watch", body));
  client.read();
  while (log.ended_requests == 0) {
    const int before = log.requests;
    server.io.run_one();
    REQUIRE(log.requests - before <= 256);
  }
  CHECK(log.requests == 2000);
}

TEST_CASE("A stopping gateway is done when the calls under way have their answers",
          "[kvstore][gateway]") {
  Gateway server;
  std::shared_ptr<Call> kept;
  server.methods.add(
      "/etcdserverpb.KV/Put",
      Rule::anyone,
      {.answer = [&](std::shared_ptr<Call> call, std::string_view) { kept = std::move(call); }});
  const HttpClientConnection idle(server.io, server.site);
  HttpClientConnection client(server.io, server.site);
  client.send(post("/v3/kv/put", "{}"));
  client.read();
  while (kept == nullptr)
    server.io.run_one();

  const bool is_answered = GENERATE(true, false);
  bool is_done = false;
  server.gateway.drain({StatusCode::unavailable, "stopped"},
                       is_answered ? std::chrono::nanoseconds::max() : std::chrono::nanoseconds(1),
                       [&] { is_done = true; });
  if (is_answered) {
    server.io.poll();
    CHECK_FALSE(is_done);
    kept->finish({});
  }
  while (!is_done)
    server.io.run_one();
  server.io.poll();
  CHECK(client.answer.starts_with("HTTP/1.1 200 OK") == is_answered);
}

TEST_CASE("Over a WebSocket a stream takes requests for as long as it is open",
          "[kvstore][gateway]") {
  Echo::Log log;
  Gateway server;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  SocketClient client(server, "/v3/watch");
  for (const std::string id : {"1", "2"}) {
    client.send(from_client(R"({"create_request":{"watch_id":)" + id + "}}"));
    client.await(from_server(R"({"result":{"watch_id":")" + id + R"("}})"));
  }
  CHECK(log.ended_requests == 0);

  client.close();
  server.io.run();
  CHECK(log.ends == 1);
}

TEST_CASE("A WebSocket that the server ends is told why", "[kvstore][gateway]") {
  Echo::Log log;
  Gateway server;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  SocketClient client(server, "/v3/watch");
  client.send(from_client(R"({"create_request":{"watch_id":1}})"));
  client.await(from_server(R"({"result":{"watch_id":"1"}})"));

  SECTION("the server stops") {
    server.gateway.drain({StatusCode::unavailable, "stopped"});
    client.await(kNormalClose);
    CHECK_THAT(client.answer, Catch::Contains(R"("message":"stopped")"));
  }
  SECTION("a request cannot be read") {
    client.send(from_client("{"));
    client.await(kNormalClose);
    CHECK_THAT(client.answer, Catch::Contains(R"("grpc_code":3)"));
  }
  SECTION("a message is too long") {
    client.send(std::string("\x81\xff\0\0\0\0\1\0\0\0\0\0\0\0", 14));
    server.io.run();
    CHECK_THAT(client.answer, EndsWith("\x88\x02\x03\xf1"));
    CHECK(log.ends == 1);
  }
}

TEST_CASE("Over a WebSocket a call gets its answer and then the end", "[kvstore][gateway]") {
  Gateway server;
  server.methods.add("/etcdserverpb.KV/Range", Rule::anyone, {.answer = answer_range});
  SocketClient client(server, "/v3/kv/range");
  client.send(from_client(R"({"key":"Zm9v"})"));
  client.await(kNormalClose);
  CHECK_THAT(body_of(client.answer),
             StartsWith(from_server(R"({"kvs":[{"key":"Zm9v"}]})") + kNormalClose));
}

TEST_CASE("A WebSocket is subject to the rules for hosts and for pages", "[kvstore][gateway]") {
  const auto [host, path, head, status] =
      GENERATE(table<std::string, std::string, std::string, std::string>({
          {"a", "/v3/watch", "", "101"},
          {"a", "/v3/watch", "Origin: http://a\r\n", "101"},
          {"a", "/v3/watch", "Origin: http://listed\r\n", "101"},
          {"a", "/v3/watch", "Origin: http://other.a\r\n", "403"},
          {"b", "/v3/watch", "", "421"},
          {"a", "/v3/nothing", "", "404"},
          {"a", "/v3/kv/put", "", "501"},
      }));
  Echo::Log log;
  Gateway server;
  server.methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, echo(log));
  server.site.access = HttpAccess({host}, {"http://listed:80"});
  HttpClientConnection client(server.io, server.site);
  client.send_last(upgrade_to(path, head));
  client.read();
  server.io.run();
  CHECK_THAT(client.answer, StartsWith("HTTP/1.1 " + status));
}

}  // namespace kvstore::test::gateway_test

// What a client gets for its calls.
#include <zlib.h>

#include <catch2/catch.hpp>

#include "client.hpp"
#include "proto/kv.pb.h"

namespace kvstore::test {

namespace {

mvccpb::KeyValue message_with(std::string_view key) {
  mvccpb::KeyValue message;
  message.set_key(std::string(key));
  return message;
}

/// Sends each message back.
class Echo final : public StreamHandler {
 public:
  explicit Echo(Call& call) : call_(call) {}

  void receive(std::string_view message) override { call_.send(message_with(message)); }
  void receive_end() override { call_.finish({}); }

 private:
  Call& call_;
};

Methods echoing() {
  Methods methods;
  methods.add("/test/Echo",
              Rule::anyone,
              {.answer = [](const std::shared_ptr<Call>& call, std::string_view message) {
                call->send(message_with(message));
                call->finish({});
              }});
  methods.add("/test/Fail",
              Rule::anyone,
              {.answer = [](const std::shared_ptr<Call>& call, std::string_view) {
                call->finish({StatusCode::not_found, "not here: 100 % sch\xc3\xb6n"});
              }});
  methods.add("/test/Token",
              Rule::anyone,
              {.answer = [](const std::shared_ptr<Call>& call, std::string_view) {
                call->send(message_with(call->metadata("token")));
                call->finish({});
              }});
  methods.add("/test/Stream", Rule::anyone, {.open = [](Call& call) {
                return std::make_unique<Echo>(call);
              }});
  return methods;
}

std::string echoed(std::string_view message) {
  return framed(message_with(message).SerializeAsString());
}

std::string zipped(const std::string& text) {
  constexpr int with_header = 15 + 16;
  std::string out(text.size() + 100, '\0');
  z_stream stream{};
  REQUIRE(::deflateInit2(&stream, 6, Z_DEFLATED, with_header, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  stream.next_in = const_cast<Bytef*>(reinterpret_cast<const Bytef*>(text.data()));
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  REQUIRE(::deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  ::deflateEnd(&stream);
  return out;
}

}  // namespace

TEST_CASE("A connection may send any amount of requests, one after the other", "[kvstore][grpc]") {
  constexpr int calls = 80;  // more than may be there at once
  const Methods methods = echoing();
  Client client(methods);
  const std::string message = framed(std::string(std::size_t{1} << 20, 'x'));
  std::int32_t last = 0;
  for (int i = 0; i < calls; ++i) {
    last = client.call("/test/Fail", message);
    client.run();
  }
  CHECK(client.answer(last).status() == "5");
}

TEST_CASE("A call gets its answer and then its status", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto good = client.call("/test/Echo", framed("hello"));
  const auto bad = client.call("/test/Fail", framed(""));
  client.run();

  CHECK(client.answer(good).bytes == echoed("hello"));
  CHECK(client.answer(good).status() == "0");
  CHECK(client.answer(good).is_closed);
  CHECK(client.answer(bad).status() == "5");
  CHECK(client.answer(bad).text() == "not here: 100 %25 sch%C3%B6n");
}

TEST_CASE("An aborted call frees its answer at once, and the connection goes on",
          "[kvstore][grpc]") {
  Methods methods = echoing();
  const auto answer = std::make_shared<const std::string>(std::size_t{20} << 20, 'x');
  std::shared_ptr<Call> late;
  methods.add("/test/Large",
              Rule::anyone,
              {.answer = [&](const std::shared_ptr<Call>& call, std::string_view) {
                late = call;
                call->send(*answer, answer);
                call->finish({});
              }});
  Client client(methods);
  client.set_window(1000);
  const auto large = client.call("/test/Large", framed(""));
  client.run();
  REQUIRE(answer.use_count() == 2);

  late->abort();

  CHECK(answer.use_count() == 1);
  const auto next = client.call("/test/Echo", framed("a"));
  client.run();
  CHECK(client.answer(large).error == NGHTTP2_ENHANCE_YOUR_CALM);
  CHECK(client.answer(next).bytes == echoed("a"));
}

TEST_CASE("What cannot be served is refused, and says why", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto refused = [&](std::string_view path, const std::string& bytes) {
    const auto id = client.call(path, bytes);
    client.run();
    return client.answer(id).status() + " " + client.answer(id).text();
  };

  CHECK(refused("/test/No", framed("")) ==
        "12 kvstore: /test/No is not implemented in this version");
  CHECK(refused("/test/Echo", "") == "13 grpc: this method takes exactly one message");
  CHECK(refused("/test/Echo", framed("a") + framed("b")) ==
        "13 grpc: this method takes exactly one message");
  CHECK(refused("/test/Echo", framed(std::string(2'097'153, 'x'))) ==
        "8 grpc: received message larger than max (2097153 vs. 2097152)");
  CHECK(refused("/test/Echo", framed("a", true)) ==
        "13 grpc: compressed flag set with identity or empty encoding");
}

TEST_CASE("How long a message may be is the server's choice", "[kvstore][grpc]") {
  Methods methods = echoing();
  methods.set_max_message_bytes(3);
  Client client(methods);
  const auto longest = client.call("/test/Echo", framed("abc"));
  const auto longer = client.call("/test/Echo", framed("abcd"));
  client.run();

  CHECK(client.answer(longest).bytes == echoed("abc"));
  CHECK(client.answer(longer).text() == "grpc: received message larger than max (4 vs. 3)");
}

TEST_CASE("What is no call of gRPC's gets a status of HTTP's", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto got = client.call("/test/Echo", "", {{":method", "GET"}});
  const auto page = client.call("/test/Echo", "", {{"content-type", "text/html"}});
  client.run();
  CHECK(client.answer(got).fields.at(":status") == "405");
  CHECK(client.answer(page).fields.at(":status") == "415");
}

TEST_CASE("Clients may name the host as a URL, as etcdctl does", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto id = client.call("/test/Echo", framed("a"), {{":authority", "http://127.0.0.1:2379"}});
  client.run();
  CHECK(client.answer(id).status() == "0");
}

TEST_CASE("A call has its metadata", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto id = client.call("/test/Token", framed(""), {{"token", "abc"}});
  const auto without = client.call("/test/Token", framed(""));
  const auto too_much =
      client.call("/test/Token",
                  framed(""),
                  {{"token", std::string(60'000, 'x')}, {"b", std::string(6'000, 'x')}});
  client.run();
  CHECK(client.answer(id).bytes == echoed("abc"));
  CHECK(client.answer(without).bytes == echoed(""));
  CHECK(client.answer(too_much).status() == "8");
}

TEST_CASE("Metadata may be far longer than the 8 KiB that gRPC allows", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto id = client.call(
      "/test/Token", framed(""), {{"baggage", std::string(60'000, 'x')}, {"token", "abc"}});
  client.run();
  CHECK(client.answer(id).status() == "0");
  CHECK(client.answer(id).bytes == echoed("abc"));
}

TEST_CASE("Each header field counts 32 bytes beside its name and value", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto with_empty_fields = [&](int count) {
    Client::Fields fields;
    for (int name = 1000; name < 1000 + count; ++name)
      fields.emplace_back(std::to_string(name), "");
    const auto id = client.call("/test/Token", framed(""), fields);
    client.run();
    return client.answer(id).status();
  };
  CHECK(with_empty_fields(1800) == "0");
  CHECK(with_empty_fields(1830) == "8");
}

TEST_CASE("Compressed messages are read, and bombs are not", "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const Client::Fields gzip = {{"grpc-encoding", "gzip"}};
  const auto good = client.call("/test/Echo", framed(zipped("hello"), true), gzip);
  const auto bomb =
      client.call("/test/Echo", framed(zipped(std::string(3'000'000, 'x')), true), gzip);
  const auto broken = client.call("/test/Echo", framed("no gzip", true), gzip);
  client.run();
  CHECK(client.answer(good).bytes == echoed("hello"));
  CHECK(client.answer(bomb).status() == "8");
  CHECK(client.answer(broken).status() == "13");
}

TEST_CASE("Requests that decompress to much are served one in each turn of the loop",
          "[kvstore][grpc]") {
  Methods methods;
  int served = 0;
  methods.add("/test/Count",
              Rule::anyone,
              {.answer = [&](const std::shared_ptr<Call>& call, std::string_view) {
                ++served;
                call->finish({});
              }});
  Client client(methods);
  const std::string message = framed(zipped(std::string(100'000, 'x')), true);
  for (int i = 0; i < 10; ++i)
    client.call("/test/Count", message, {{"grpc-encoding", "gzip"}});
  client.send_all();
  CHECK(served == 1);
  client.run();
  CHECK(served == 10);
}

TEST_CASE("A stream answers each message as it comes, and ends when the client does",
          "[kvstore][grpc]") {
  const Methods methods = echoing();
  Client client(methods);
  const auto id = client.call("/test/Stream", framed("a") + framed("b").substr(0, 3), false);
  client.run();
  CHECK(client.answer(id).bytes == echoed("a"));

  client.send(id, framed("b").substr(3), false);
  client.run();
  CHECK(client.answer(id).bytes == echoed("a") + echoed("b"));
  CHECK_FALSE(client.answer(id).is_closed);

  client.send(id, "", true);
  client.run();
  CHECK(client.answer(id).status() == "0");
  CHECK(client.answer(id).is_closed);
}

}  // namespace kvstore::test

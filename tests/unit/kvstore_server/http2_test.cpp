// Pages and the JSON gateway over HTTP/2.
#include <future>
#include <memory>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "../kvstore_grpc/client.hpp"
#include "gateway/json_gateway.hpp"
#include "proto/rpc.pb.h"
#include "server/http2_site.hpp"

namespace kvstore::test::http2_requests {

namespace {

class Idle final : public StreamHandler {
 public:
  void receive(std::string_view /*message*/) override {}
  void receive_end() override {}
};

/// A site whose methods keep their calls, and a client of it.
struct Site {
  Methods methods;
  std::vector<std::shared_ptr<Call>> calls;
  HttpSite site{{{"/health", constant_page({boost::beast::http::status::ok, "text/plain", "ok"})}}};
  std::shared_ptr<Readers> readers = std::make_shared<Readers>(Readers::Limits{});
  Client client;
  JsonGateway gateway{client.io.get_executor(), methods, *readers};

  explicit Site(http2::SessionOptions options = {}, const ConnectionRules& rules = {})
      : client(with_methods(rules), with_site(std::move(options))) {
    site.gateway = &gateway;
    gateway.open();
  }

  std::int32_t request(const std::string& method,
                       const std::string& path,
                       const std::string& body = "",
                       Client::Fields fields = {}) {
    fields.insert(fields.end(), {{":method", method}, {"content-type", "application/json"}});
    const auto id = client.call(path, body, fields);
    client.run();
    return id;
  }
  std::string field(std::int32_t id, const std::string& name) {
    const auto& fields = client.answer(id).fields;
    return fields.contains(name) ? fields.at(name) : "";
  }
  std::string status(std::int32_t id) { return field(id, ":status"); }
  /// A large answer is made on other threads.
  void run_until_answered(std::int32_t id) {
    while (status(id).empty())
      client.run();
  }

 private:
  const Methods& with_methods(const ConnectionRules& rules) {
    methods.set_connection_rules(rules);
    methods.add("/etcdserverpb.KV/Put",
                Rule::anyone,
                {.answer = [this](std::shared_ptr<Call> call, std::string_view) {
                  calls.push_back(std::move(call));
                }});
    methods.add("/etcdserverpb.Watch/Watch", Rule::anyone, {.open = [this](Call& call) {
                  calls.push_back(call.shared_from_this());
                  return std::make_unique<Idle>();
                }});
    return methods;
  }
  http2::SessionOptions with_site(http2::SessionOptions options) const {
    boost::asio::io_context unused;
    options.plain = http2_site(site, tcp::socket(unused));
    return options;
  }
};

}  // namespace

TEST_CASE("Pages are served over HTTP/2", "[kvstore][server][http]") {
  Site server;
  const auto get = server.request("GET", "/health?serializable=true");
  CHECK(server.status(get) == "200");
  CHECK(server.field(get, "content-type") == "text/plain");
  CHECK(server.client.answer(get).bytes == "ok");
  CHECK(server.client.answer(get).is_closed);

  const auto head = server.request("HEAD", "/health");
  CHECK(server.client.answer(head).fields == server.client.answer(get).fields);
  CHECK(server.client.answer(head).bytes.empty());
}

TEST_CASE("An HTTP/2 request that cannot be served is told why", "[kvstore][server][http]") {
  Site server;
  CHECK(server.status(server.request("GET", "/other")) == "404");
  CHECK(server.status(server.request("PUT", "/health")) == "405");
  CHECK(server.status(server.request("GET", "/%zz")) == "400");
  CHECK(server.status(server.request("", "/health")) == "400");
  CHECK(server.status(server.request("GET", "/health", "", {{":authority", ""}})) == "400");
  CHECK(server.status(server.request("GET", "/health", "", Client::Fields(2000, {"x", ""}))) ==
        "431");
  const auto too_long = server.request("POST", "/v3/kv/put", std::string(3'000'000, ' '));
  CHECK(server.status(too_long) == "413");
  CHECK(server.client.unsent(too_long) == 0);  // the stream was not reset
  CHECK(server.status(server.request("GET", "/health")) == "200");
}

TEST_CASE("The rules for hosts hold over HTTP/2", "[kvstore][server][http]") {
  Site server;
  server.site.access = HttpAccess({"db"}, {"http://a.b:80"});
  CHECK(server.status(server.request("GET", "/health")) == "421");
  CHECK(server.status(server.request("POST", "/v3/kv/put", "{}", {{"host", "db"}})) == "421");
  CHECK(server.calls.empty());
}

TEST_CASE("The rules for origins hold over HTTP/2", "[kvstore][server][http]") {
  Site server;
  server.site.access = HttpAccess({"db"}, {"http://a.b:80"});
  const auto allowed_origin = [&](const std::string& origin) {
    const auto id =
        server.request("GET", "/health", "", {{":authority", "db:2379"}, {"origin", origin}});
    const std::string status = server.status(id);
    return status + server.field(id, "access-control-allow-origin");
  };
  CHECK(allowed_origin("http://a.b") == "200http://a.b");
  CHECK(allowed_origin("http://c.d") == "403");
}

TEST_CASE("A port for HTTP alone calls no method for a gRPC request", "[kvstore][server][http]") {
  Site server({.offers_grpc = false});
  const auto id = server.client.call("/etcdserverpb.KV/Put", framed(""));
  server.client.run();
  CHECK(server.status(id) == "404");
  CHECK(server.calls.empty());
}

TEST_CASE("Probes are answered over HTTP/2 while gRPC calls are held", "[kvstore][server][http]") {
  Site server({.holds_calls = true});
  server.client.call("/etcdserverpb.KV/Put", framed(""));
  CHECK(server.status(server.request("GET", "/health")) == "200");
  CHECK(server.calls.empty());
}

TEST_CASE("A large JSON request is answered over HTTP/2", "[kvstore][gateway]") {
  Site server;
  const auto id = server.request("POST",
                                 "/v3/kv/put",
                                 R"({"key":")" + std::string(200'000, 'A') + R"("})",
                                 {{"authorization", "T"}});
  const auto until_the_workers_are_done = boost::asio::make_work_guard(server.client.io);
  server.client.io.restart();
  while (server.calls.empty())
    server.client.io.run_one();
  CHECK(server.calls.front()->metadata("token") == "T");

  etcdserverpb::PutResponse response;
  response.mutable_header()->set_revision(2);
  server.calls.front()->send(response);
  server.calls.front()->finish({});
  server.client.run();
  CHECK(server.client.answer(id).bytes == R"({"header":{"revision":"2"}})");
}

TEST_CASE("A half-read answer does not hold up the other HTTP/2 requests", "[kvstore][gateway]") {
  Site server;
  server.client.set_window(1000);
  const auto large = server.request("POST", "/v3/kv/put", "{}");
  etcdserverpb::PutResponse response;
  response.mutable_prev_kv()->set_value(std::string(std::size_t{20} << 20, 'v'));
  server.calls.front()->send(response);
  server.calls.front()->finish({});
  server.run_until_answered(large);

  CHECK(server.status(server.request("GET", "/health")) == "200");
}

TEST_CASE("An unread JSON stream has only a slice of its message as text", "[kvstore][gateway]") {
  Site server;
  server.client.set_window(1000);
  const auto stream = server.request("POST", "/v3/watch", "{}");
  etcdserverpb::WatchResponse response;
  response.add_events()->mutable_kv()->set_value(std::string(std::size_t{1} << 20, 'v'));
  server.calls.front()->send(response);
  server.run_until_answered(stream);

  CHECK(server.readers->used_bytes() > 0);
  CHECK(server.readers->used_bytes() < 200'000);
  CHECK(server.calls.front()->waiting_bytes() < 1'100'000);
}

TEST_CASE("JSON streams over HTTP/2 are waiting calls, and end with their client",
          "[kvstore][gateway]") {
  Site server({}, {.max_calls = 1, .max_waiting_calls = 2});
  const auto first = server.request("POST", "/v3/watch", "{}");
  server.request("POST", "/v3/watch", "{}");
  CHECK(server.status(server.request("POST", "/v3/watch", "{}")) == "429");
  REQUIRE(server.calls.size() == 2);

  server.calls.front()->send(etcdserverpb::WatchResponse());
  server.client.run();
  CHECK(server.client.answer(first).bytes == "{\"result\":{}}\n");

  server.client.cancel(first);
  server.client.run();
  CHECK(server.calls.front()->is_over());
  CHECK_FALSE(server.calls.back()->is_over());
}

}  // namespace kvstore::test::http2_requests

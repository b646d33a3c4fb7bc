// What load balancers, browsers and proxies ask of the client port.
#include <catch2/catch.hpp>

#include "http/target.hpp"
#include "http_client.hpp"

namespace kvstore::test {

namespace {

const HttpAnswer kPage{boost::beast::http::status::ok, "application/json", R"({"etcdserver":"3"})"};

/// Everything that is answered to `request` on one connection.
std::string answer_to(const std::string& request, const HttpAccess& access = {}) {
  boost::asio::io_context io;
  const HttpSite site{
      {{"/version", constant_page(kPage)}, {"/health", constant_page(kPage)}}, nullptr, access};
  HttpClientConnection client(io, site);
  client.send_last(request);
  client.read();
  io.run();
  return client.answer;
}

bool begins(const std::string& answer, const std::string& line) {
  return answer.starts_with(line + "\r\n");
}

}  // namespace

TEST_CASE("Load balancers find a member that serves", "[kvstore][server][http]") {
  const std::string request = GENERATE("OPTIONS / HTTP/1.0\r\n\r\n",
                                       "OPTIONS * HTTP/1.0\r\n\r\n",
                                       "HEAD /health HTTP/1.0\r\n\r\n",
                                       "GET /health HTTP/1.0\r\n\r\n",
                                       "GET /health?serializable=true HTTP/1.0\r\n\r\n",
                                       "GET http://10.0.0.1:2379/health HTTP/1.0\r\n\r\n");
  CHECK(begins(answer_to(request), "HTTP/1.0 200 OK"));
}

TEST_CASE("HEAD gives what GET gives, without the content", "[kvstore][server][http]") {
  const std::string head = answer_to("HEAD /version HTTP/1.1\r\nHost: a\r\n\r\n");
  const std::string get = answer_to("GET /version HTTP/1.1\r\nHost: a\r\n\r\n");
  CHECK(get == head + R"({"etcdserver":"3"})");
}

TEST_CASE("A request that cannot be served is told why", "[kvstore][server][http]") {
  const std::string host = " HTTP/1.1\r\nHost: a\r\n";
  const auto [request, status] = GENERATE_COPY(table<std::string, std::string>({
      {"GET /other" + host + "\r\n", "404 Not Found"},
      {"PUT /health" + host + "Content-Length: 0\r\n\r\n", "405 Method Not Allowed"},
      {"GET /health HTTP/1.1\r\n\r\n", "400 Bad Request"},
      {"GET /%zz" + host + "\r\n", "400 Bad Request"},
      {"no request\r\n\r\n", "400 Bad Request"},
      {"GET /health" + host + "Cookie: " + std::string(100'000, 'x') + "\r\n\r\n",
       "431 Request Header Fields Too Large"},
      {"POST /health" + host + "Content-Length: 3000000\r\n\r\n", "413 Payload Too Large"},
  }));
  CHECK(begins(answer_to(request), "HTTP/1.1 " + status));
}

TEST_CASE("Header fields count as over HTTP/2, and trailers are bounded",
          "[kvstore][server][http]") {
  const auto with_empty_fields = [](int count) {
    std::string request = "GET /health HTTP/1.1\r\nHost: a\r\n";
    for (int i = 0; i < count; ++i)
      request += "x:\r\n";
    return answer_to(request + "\r\n");
  };
  const std::string too_large = "HTTP/1.1 431 Request Header Fields Too Large";
  CHECK(begins(with_empty_fields(1980), "HTTP/1.1 200 OK"));
  CHECK(begins(with_empty_fields(1990), too_large));
  CHECK(begins(
      answer_to("POST /health HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nx: " +
                std::string(100'000, 'x') + "\r\n\r\n"),
      too_large));
}

TEST_CASE("One connection takes many requests", "[kvstore][server][http]") {
  const std::string get = "GET /version HTTP/1.1\r\nHost: a\r\n\r\n";
  CHECK(answer_to(get + get) == answer_to(get) + answer_to(get));
}

TEST_CASE("A client that asks before it sends is invited", "[kvstore][server][http]") {
  const std::string post =
      "POST /health HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n{}";
  CHECK(begins(answer_to(post), "HTTP/1.1 100 Continue"));
}

TEST_CASE("A host that the server is not known by is refused", "[kvstore][server][http]") {
  const HttpAccess access({"db.example", "::1"}, {});
  const auto get = [&](const std::string& host) {
    return answer_to("GET /version HTTP/1.1\r\nHost: " + host + "\r\n\r\n", access);
  };
  CHECK(begins(get("db.example"), "HTTP/1.1 200 OK"));
  CHECK(begins(get("db.example:2379"), "HTTP/1.1 200 OK"));
  CHECK(begins(get("[::1]:2379"), "HTTP/1.1 200 OK"));
  CHECK(begins(get("evil.example"), "HTTP/1.1 421 Misdirected Request"));
  CHECK_THAT(get("evil.example"), Catch::Contains("--host-whitelist"));
  CHECK(HttpAccess({"a", "*"}, {}).admits("b"));
}

TEST_CASE("Pages of other sites are served only if they are listed", "[kvstore][server][http]") {
  const std::string header = "Access-Control-Allow-Origin: ";
  const auto get = [&](const std::string& origin, const HttpAccess& access) {
    return answer_to("GET /version HTTP/1.1\r\nHost: a\r\nOrigin: " + origin + "\r\n\r\n", access);
  };
  CHECK_THAT(get("http://a.b", {}), Catch::StartsWith("HTTP/1.1 403") && !Catch::Contains(header));
  CHECK_THAT(get("http://a.b", {{}, {"*"}}), Catch::Contains(header + "*\r\n"));

  const HttpAccess access({}, {"http://a.b:80", "https://c.d:443", "http://[::1]:80"});
  for (const std::string origin : {"http://a.b", "https://c.d", "http://a.b:80", "http://[::1]"})
    CHECK_THAT(get(origin, access), Catch::Contains(header + origin));
  for (const std::string origin : {"https://a.b", "http://a.b:8080", "null", ""})
    CHECK_THAT(get(origin, access), !Catch::Contains(header));
}

TEST_CASE("The server's own origin is admitted only under a name that no stranger can own",
          "[kvstore][server][http]") {
  const HttpAccess access({}, {}, {"db.example"});
  for (const std::string host :
       {"10.0.0.1:2379", "[::1]:2379", "[::1]", "localhost:1", "db.example"})
    CHECK(access.admits_page("http://" + host, host));
  CHECK_FALSE(access.admits_page("http://rebound.example:2379", "rebound.example:2379"));
  CHECK_FALSE(access.admits_page("http://localhost:8080", "localhost:2379"));
  CHECK_FALSE(access.admits_page("null", "localhost:2379"));
  CHECK(access.admits_page("", "rebound.example:2379"));
}

TEST_CASE("Of a target, the path counts", "[kvstore][server][http]") {
  CHECK(path_of("/health") == "/health");
  CHECK(path_of("/%76ersion?x=/") == "/version");
  CHECK(path_of("http://host:2379/health?x") == "/health");
  CHECK(path_of("http://host:2379") == "/");
  CHECK(path_of("/a://b") == "/a://b");
  CHECK(path_of("*") == "*");
  CHECK_FALSE(path_of("/%7"));
  CHECK_FALSE(path_of("/%g1"));
}

TEST_CASE("A query may name a value more than once", "[kvstore][server][http]") {
  using Values = std::vector<std::string>;
  const std::string query = "exclude=a%62&verbose&exclude=c&exclude2=d&exclude=%";
  CHECK(query_values(query, "exclude") == Values{"ab", "c"});
  CHECK(query_values(query, "verbose") == Values{""});
  CHECK(query_values(query, "other").empty());
}

}  // namespace kvstore::test

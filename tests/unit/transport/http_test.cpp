#include "transport/http/http.hpp"

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "support/property.hpp"

using namespace raftkit;             // NOLINT(google-build-using-namespace): its value types
using namespace raftkit::transport;  // NOLINT(google-build-using-namespace)

namespace {

std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text.data(), text.size()));
}

std::string text_of(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace

TEST_CASE("A request is read byte by byte, and what follows it is left alone",
          "[transport][http]") {
  const std::string text = "GET /members HTTP/1.1\r\nHost: a:1\r\nX-One:  1 \r\n\r\n";
  HttpRequestReader reader;
  for (const char& c : text.substr(0, text.size() - 1)) {
    const auto read = reader.feed(bytes_of({&c, 1}));
    REQUIRE(read);
    REQUIRE_FALSE(*read);
  }
  const auto read = reader.feed(bytes_of("\nRK frames"));
  REQUIRE(read);
  REQUIRE(*read);
  CHECK((*read)->method == "GET");
  CHECK((*read)->target == "/members");
  CHECK((*read)->headers.find("x-ONE") == "1");
  CHECK((*read)->headers.find("x-two").empty());
  CHECK(text_of(reader.rest()) == "RK frames");
}

TEST_CASE("What is no HTTP request is refused at its first bytes", "[transport][http]") {
  const std::string_view start = GENERATE(std::string_view("\x16\x03\x01", 3),  // TLS
                                          std::string_view("RK\x01", 3),        // a frame
                                          std::string_view("\0\0\0", 3),
                                          std::string_view("get", 3));
  HttpRequestReader reader;
  CHECK(reader.feed(bytes_of(start)).error() == Errc::malformed);
}

TEST_CASE("Requests that are not as they should be are refused", "[transport][http]") {
  const std::string_view text =
      GENERATE("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
               "GET /\r\n\r\n",
               "GET / HTTP/1.1\r\nHost: a\r\nno colon\r\n\r\n",
               "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n",
               "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n",
               "GET /%6 HTTP/1.1\r\nHost: a\r\n\r\n",
               "GET /%6gmembers HTTP/1.1\r\nHost: a\r\n\r\n",
               "GET / HTTP/1.1\r\n\r\n",
               "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n");
  HttpRequestReader reader;
  CHECK_FALSE(reader.feed(bytes_of(text)));
}

TEST_CASE("A page is asked for by its path, however that is written", "[transport][http]") {
  const std::string target = GENERATE("/members",
                                      "/members?",
                                      "/members?url=http://a/b",
                                      "/%6dembers",
                                      "/%6Dembers",
                                      "http://10.0.0.1:2380/members",
                                      "http://a/members?x=1");
  HttpRequestReader reader;
  const auto read = reader.feed(bytes_of("GET " + target + " HTTP/1.1\r\nHost: a\r\n\r\n"));
  REQUIRE(read);
  REQUIRE(*read);
  CHECK((*read)->target == "/members");
}

TEST_CASE("A whole URL without a path asks for the root", "[transport][http]") {
  const std::string target = GENERATE("http://a:1", "http://a:1?x=/members", "http://a:1/");
  HttpRequestReader reader;
  const auto read = reader.feed(bytes_of("GET " + target + " HTTP/1.1\r\nHost: a\r\n\r\n"));
  REQUIRE(read);
  REQUIRE(*read);
  CHECK((*read)->target == "/");
}

TEST_CASE("A request is complete without its body", "[transport][http]") {
  const std::string field = GENERATE("Content-Length: 5", "Transfer-Encoding: chunked");
  HttpRequestReader reader;
  const auto read = reader.feed(bytes_of("POST / HTTP/1.1\r\nHost: a\r\n" + field + "\r\n\r\n"));
  REQUIRE(read);
  REQUIRE(*read);
  CHECK((*read)->has_body);
}

TEST_CASE("HTTP/1.0 needs no Host", "[transport][http]") {
  HttpRequestReader reader;
  const auto read = reader.feed(bytes_of("GET / HTTP/1.0\r\n\r\n"));
  REQUIRE(read);
  REQUIRE(*read);
  CHECK_FALSE((*read)->has_body);
}

TEST_CASE("A header that never ends is refused at the limit", "[transport][http]") {
  HttpRequestReader reader;
  REQUIRE(reader.feed(bytes_of("GET / HTTP/1.1\r\n")));
  const std::string line = "X-Filler: " + std::string(500, 'x') + "\r\n";
  std::size_t lines = 0;
  while (lines < 1000) {
    const auto read = reader.feed(bytes_of(line));
    ++lines;
    if (read) continue;
    CHECK(read.error() == Errc::message_too_large);
    break;
  }
  CHECK(lines <= kMaxHttpHeaderBytes / line.size() + 1);
}

TEST_CASE("Random bytes never harm the readers", "[transport][http]") {
  raftkit::test::check_property("an error, a message, or a wish for more", [] {
    const auto text = *rc::gen::container<std::string>(rc::gen::weightedOneOf<char>(
        {{3, rc::gen::arbitrary<char>()}, {1, rc::gen::element('\r', '\n', ':', ' ')}}));
    HttpRequestReader request;
    (void)request.feed(bytes_of("GET " + text + "\r\n\r\n"));
    HttpResponseReader response;
    (void)response.feed(bytes_of("HTTP/1.1 200 OK\r\n" + text + "\r\n\r\n"));
    (void)response.finish();
  });
}

TEST_CASE("A response is read with the body that it announces", "[transport][http]") {
  const HttpResponse sent{200, {{"X-One", "1"}}, "hello"};
  HttpResponseReader reader;
  std::optional<HttpResponse> response;
  for (const char& c : to_text(sent)) {
    auto read = reader.feed(bytes_of({&c, 1}));
    REQUIRE(read);
    if (*read) response = std::move(*read);
  }
  REQUIRE(response);
  CHECK(response->status == 200);
  CHECK(response->body == "hello");
  CHECK(response->headers.find("connection") == "close");
}

TEST_CASE("A response without length ends with its connection", "[transport][http]") {
  HttpResponseReader reader;
  auto read = reader.feed(bytes_of("HTTP/1.1 200 OK\r\n\r\nhello"));
  REQUIRE(read);
  CHECK_FALSE(*read);
  const auto response = reader.finish();
  REQUIRE(response);
  CHECK(response->body == "hello");
}

TEST_CASE("A response that breaks off is refused", "[transport][http]") {
  HttpResponseReader nothing;
  CHECK(nothing.finish().error() == Errc::malformed);
  HttpResponseReader half;
  REQUIRE(half.feed(bytes_of("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhello")));
  CHECK(half.finish().error() == Errc::malformed);
}

TEST_CASE("A body over the limit is refused", "[transport][http]") {
  const std::string rest = GENERATE(as<std::string>{},
                                    "Content-Length: 1048577\r\n\r\n",
                                    "Content-Length: 1048577\r\n\r\n[",
                                    "Transfer-Encoding: chunked\r\n\r\n100001\r\n[",
                                    "\r\n" + std::string(1048577, ' '));
  const std::string response = "HTTP/1.1 200 OK\r\n" + rest;
  CHECK_FALSE(HttpResponseReader().feed(bytes_of(response)));
}

TEST_CASE("What comes behind an upgrade belongs to the next protocol", "[transport][http]") {
  HttpResponseReader reader;
  const auto read =
      reader.feed(bytes_of("HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\nRK frames"));
  REQUIRE(read);
  REQUIRE(*read);
  CHECK((*read)->status == 101);
  CHECK(text_of(reader.rest()) == "RK frames");
}

TEST_CASE("A response that arrives in pieces has the same limits", "[transport][http]") {
  const std::string chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::vector<std::pair<std::string, std::string>> endless = {
      {"HTTP/1.1 200 OK\r\na", ":\r\na"},
      {chunked + "1;", "extension"},
      {chunked + "0\r\na", ":\r\na"}};
  for (const auto& [begin, piece] : endless) {
    HttpResponseReader reader;
    REQUIRE(reader.feed(bytes_of(begin)));
    std::size_t sent = 0;
    while (sent < 100'000 && reader.feed(bytes_of(piece)))
      sent += piece.size();
    CHECK(sent < 100'000);
  }
}

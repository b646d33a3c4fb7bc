#include "transport/http/http.hpp"

#include <algorithm>

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "raftkit/detail/text.hpp"

namespace raftkit::transport {

namespace http = boost::beast::http;

namespace {

constexpr std::string_view kHeaderEnd = "\r\n\r\n";

std::string_view as_text(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

Error translated(const boost::system::error_code& ec) {
  const bool too_large = ec == http::error::header_limit || ec == http::error::body_limit ||
                         ec == http::error::buffer_overflow;
  return {too_large ? Errc::message_too_large : Errc::malformed, "HTTP: " + ec.message()};
}

template <class Fields>
HttpHeaders headers_of(const Fields& fields) {
  HttpHeaders headers;
  for (const auto& field : fields)
    headers.add(std::string(field.name_string()), std::string(field.value()));
  return headers;
}

/// Whether this can become HTTP at all. Says no to TLS, to random bytes and to frames at once,
/// instead of waiting for a header that never ends.
bool looks_like_http(std::string_view text) {
  const auto token = text.substr(0, std::min<std::size_t>(text.size(), 3));
  return std::all_of(token.begin(), token.end(), [](char c) { return c >= 'A' && c <= 'Z'; });
}

/// The path in "/members", "/members?x=1", "/%6dembers" and "http://host:2380/members", which all
/// mean the same. [RFC 9112, section 3.2]
std::optional<std::string> path_in(std::string_view target) {
  if (const auto scheme = target.find("://"); scheme != 0 && scheme < target.find_first_of("/?")) {
    target.remove_prefix(scheme + 3);
    target.remove_prefix(std::min(target.find_first_of("/?"), target.size()));
    if (!target.starts_with('/')) return "/";
  }
  return percent_decoded(target.substr(0, target.find_first_of("?#")));
}

void append_headers(std::string& text, const HttpHeaders& headers) {
  for (const auto& [name, value] : headers.fields())
    text += name + ": " + value + "\r\n";
}

}  // namespace

std::string_view HttpHeaders::find(std::string_view name) const {
  const auto at = std::find_if(fields_.begin(), fields_.end(), [&](const auto& field) {
    return boost::beast::iequals({field.first.data(), field.first.size()},
                                 {name.data(), name.size()});
  });
  return at == fields_.end() ? std::string_view() : at->second;
}

Result<std::optional<HttpRequest>> HttpRequestReader::feed(std::span<const std::byte> bytes) {
  const std::size_t searched = buffer_.size() - std::min(buffer_.size(), kHeaderEnd.size() - 1);
  buffer_.append(as_text(bytes));
  if (!looks_like_http(buffer_)) return Error(Errc::malformed, "not an HTTP request");
  const std::size_t end = buffer_.find(kHeaderEnd, searched);
  if (std::min(end, buffer_.size()) > kMaxHttpHeaderBytes)
    return Error(Errc::message_too_large, "the HTTP request header is larger than 8 KiB");
  if (end == std::string::npos) return std::optional<HttpRequest>();

  header_bytes_ = end + kHeaderEnd.size();
  http::request_parser<http::empty_body> parser;
  parser.skip(true);
  boost::system::error_code ec;
  parser.put(boost::asio::buffer(buffer_.data(), header_bytes_), ec);
  if (ec) return translated(ec);
  const auto& message = parser.get();
  if (message.version() >= 11 && message.count(http::field::host) != 1)
    return Error(Errc::malformed, "the HTTP request must have exactly one Host header");
  auto path = path_in({message.target().data(), message.target().size()});
  if (!path) return Error(Errc::malformed, "the URL of the HTTP request cannot be decoded");
  return std::optional(HttpRequest{std::string(message.method_string()),
                                   *std::move(path),
                                   headers_of(message),
                                   parser.chunked() || parser.content_length().value_or(0) > 0,
                                   {},
                                   message.keep_alive()});
}

std::span<const std::byte> HttpRequestReader::rest() const {
  return std::as_bytes(std::span(buffer_)).subspan(header_bytes_);
}

struct HttpResponseReader::Parser {
  http::response_parser<http::string_body> parser;
  std::size_t taken_bytes = 0;
};

HttpResponseReader::HttpResponseReader(std::size_t max_body_bytes)
    : parser_(std::make_unique<Parser>()) {
  parser_->parser.header_limit(static_cast<std::uint32_t>(kMaxHttpHeaderBytes));
  parser_->parser.body_limit(max_body_bytes);
  // Not eager: Beast 1.74 would ignore the limit if a part of the body arrives with the header.
}
HttpResponseReader::HttpResponseReader(HttpResponseReader&&) noexcept = default;
HttpResponseReader& HttpResponseReader::operator=(HttpResponseReader&&) noexcept = default;
HttpResponseReader::~HttpResponseReader() = default;

Result<std::optional<HttpResponse>> HttpResponseReader::feed(std::span<const std::byte> bytes) {
  buffer_.append(as_text(bytes));
  auto& parser = parser_->parser;
  while (!parser.is_done() && !buffer_.empty()) {
    boost::system::error_code ec;
    const std::size_t taken = parser.put(boost::asio::buffer(buffer_), ec);
    buffer_.erase(0, taken);
    parser_->taken_bytes += taken;
    if (ec == http::error::need_more || (!ec && taken == 0)) break;
    if (ec) return translated(ec);
  }
  // Beast limits neither the fields that it has consumed, nor the lines around chunks.
  const std::size_t framing =
      parser_->taken_bytes - parser.get().body().size() + (parser.is_done() ? 0 : buffer_.size());
  if (framing > kMaxHttpHeaderBytes * (parser.is_header_done() ? 8 : 1))
    return translated(http::error::header_limit);
  if (!parser.is_done()) return std::optional<HttpResponse>();
  auto response = finish();
  if (!response) return std::move(response).error();
  return std::optional(*std::move(response));
}

Result<HttpResponse> HttpResponseReader::finish() {
  auto& parser = parser_->parser;
  if (!parser.is_done()) {
    boost::system::error_code ec;
    if (!parser.got_some())
      return Error(Errc::malformed, "the connection was closed without a response");
    parser.put_eof(ec);
    if (ec) return translated(ec);
  }
  auto& message = parser.get();
  return HttpResponse{message.result_int(), headers_of(message), std::move(message.body())};
}

std::span<const std::byte> HttpResponseReader::rest() const {
  return std::as_bytes(std::span(buffer_));
}

std::string to_text(const HttpRequest& request) {
  std::string text = request.method + " " + request.target + " HTTP/1.1\r\n";
  append_headers(text, request.headers);
  if (request.has_body) text += format_text("Content-Length: {}\r\n", request.body.size());
  return std::move(text) + "\r\n" + request.body;
}

std::string to_text(const HttpResponse& response) {
  const bool upgrades = response.status == 101;
  const std::string reason(http::obsolete_reason(http::int_to_status(response.status)));
  std::string text = format_text("HTTP/1.1 {} {}\r\n", response.status, reason);
  append_headers(text, response.headers);
  if (!upgrades) {
    text += format_text("Content-Length: {}\r\n", response.body.size());
    if (response.headers.find("Connection").empty()) text += "Connection: close\r\n";
  }
  return std::move(text) + "\r\n" + response.body;
}

HttpResponse refusal(const Error& error) {
  return {error == Errc::message_too_large ? 431U : 400U,
          {{"Content-Type", "text/plain; charset=utf-8"}},
          error.message() + "\n"};
}

}  // namespace raftkit::transport

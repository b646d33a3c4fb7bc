// HTTP/1.1 as far as raftkit's ports speak it: the head of a request, one response, and the bytes
// behind them. Does no I/O. Keeps Beast out of all other headers.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::transport {

inline constexpr std::size_t kMaxHttpHeaderBytes = 8192;
inline constexpr std::size_t kMaxHttpBodyBytes = std::size_t{1} << 20;

class HttpHeaders {
 public:
  HttpHeaders() = default;
  HttpHeaders(std::initializer_list<std::pair<std::string, std::string>> fields)
      : fields_(fields) {}

  void add(std::string name, std::string value) {
    fields_.emplace_back(std::move(name), std::move(value));
  }
  /// The first value of that name, whatever its case; empty if there is none.
  [[nodiscard]] std::string_view find(std::string_view name) const;
  [[nodiscard]] const std::vector<std::pair<std::string, std::string>>& fields() const {
    return fields_;
  }

 private:
  std::vector<std::pair<std::string, std::string>> fields_;
};

struct HttpRequest {
  std::string method;
  std::string target;  ///< when read: the decoded path, without host and query
  HttpHeaders headers;
  bool has_body = false;  ///< which HttpRequestReader does not read
  std::string body = {};
  bool keeps_alive = false;  ///< when read: the client may send another request
};

struct HttpResponse {
  unsigned status = 0;
  HttpHeaders headers;
  std::string body;
};

/// Collects one request. Owner: one connection.
class HttpRequestReader {
 public:
  /// Takes in more bytes; the request, once its header is complete. Errors: malformed, also without
  /// the Host that HTTP/1.1 requires · message_too_large.
  [[nodiscard]] Result<std::optional<HttpRequest>> feed(std::span<const std::byte> bytes);
  /// What has come behind the request.
  [[nodiscard]] std::span<const std::byte> rest() const;

 private:
  std::string buffer_;
  std::size_t header_bytes_ = 0;
};

/// Collects one response. Owner: one connection.
class HttpResponseReader {
 public:
  explicit HttpResponseReader(std::size_t max_body_bytes = kMaxHttpBodyBytes);
  HttpResponseReader(HttpResponseReader&&) noexcept;
  HttpResponseReader& operator=(HttpResponseReader&&) noexcept;
  ~HttpResponseReader();

  /// Takes in more bytes; the response, once it is complete. Errors: malformed · message_too_large.
  [[nodiscard]] Result<std::optional<HttpResponse>> feed(std::span<const std::byte> bytes);
  /// The other side closed: the response, if that is how its end was to be told. Errors: malformed.
  [[nodiscard]] Result<HttpResponse> finish();
  /// What has come behind the response.
  [[nodiscard]] std::span<const std::byte> rest() const;

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
  std::string buffer_;  ///< not yet taken by the parser
};

[[nodiscard]] std::string to_text(const HttpRequest& request);
/// Adds Content-Length and, unless it is an upgrade or has that header, Connection: close.
[[nodiscard]] std::string to_text(const HttpResponse& response);

/// The answer to what is no request, in the words of the error.
[[nodiscard]] HttpResponse refusal(const Error& error);

}  // namespace raftkit::transport

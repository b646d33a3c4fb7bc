// An HTTP/2 request that is not a gRPC call, such as GET /health.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "grpc/exchange.hpp"

namespace kvstore::http2 {

class PlainRequest;

/// What a connection does with such requests.
struct PlainService {
  /// Gets each request once it is complete. Empty: they are refused with 405 or 415.
  std::function<void(const std::shared_ptr<PlainRequest>&)> serve = nullptr;
  std::size_t max_body_bytes = 0;  ///< a longer request is refused with 413
};

/// Driven by a Session. Output after the stream has closed is dropped. Owner: the connection's
/// thread.
class PlainRequest final : public Exchange, public std::enable_shared_from_this<PlainRequest> {
 public:
  /// Neither is called inside a call to the request. Both are destroyed when the stream closes.
  struct Listener {
    std::function<void()> on_writable = nullptr;  ///< the client has taken nearly all output
    std::function<void()> on_close = nullptr;     ///< the response is sent, or the client is gone
  };

  /// `service` must outlive the stream.
  PlainRequest(ConnectionState& connection,
               std::int32_t id,
               RequestHead head,
               const PlainService& service);

  // Valid during PlainService::serve.
  [[nodiscard]] const RequestHead& head() const { return head_; }
  [[nodiscard]] std::string take_body() { return std::move(body_); }
  [[nodiscard]] const Call::Executor& executor() const { return connection()->executor; }
  [[nodiscard]] const std::string& client() const { return *connection()->client; }

  void listen(Listener listener) { listener_ = std::move(listener); }
  /// Declares, before any output, that the response may take for ever. False: the connection has
  /// too many such streams, or this one is closed.
  [[nodiscard]] bool wait();
  /// `fields` have names in lower case.
  void begin(unsigned status, const std::vector<Field>& fields);
  /// `held` is kept until the client has the bytes.
  void write(std::string bytes, std::shared_ptr<const void> held);
  void end();
  /// Breaks the response off, and frees what the client has not taken.
  void abort();
  /// The body no longer counts against the connection's budget. Implied by the end of the response.
  void release_request();
  /// What the client has not taken.
  [[nodiscard]] std::size_t waiting_bytes() const { return unsent_bytes(); }

  // Exchange
  void receive(std::string_view bytes) override;
  void advance() override;
  void on_writable() override;
  /// After a reset curl reports a broken stream in place of the status, so the rest is discarded.
  [[nodiscard]] bool cuts_request_short() const override { return false; }

 private:
  void on_close() override;
  void refuse(std::string_view status);
  void forget_request();

  const PlainService& service_;
  RequestHead head_;
  std::string body_;
  Listener listener_;
  bool is_taken_ = false;  // it was served or refused
};

}  // namespace kvstore::http2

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

/// The handler for the plain requests of a connection.
struct PlainService {
  /// Receives each request once it is complete. If empty, requests are refused with 405 or 415.
  std::function<void(const std::shared_ptr<PlainRequest>&)> serve = nullptr;
  std::size_t max_body_bytes = 0;  ///< a longer request is refused with 413
};

/// Driven by a Session. Output after the stream has closed is dropped. Owner: the connection's
/// thread.
class PlainRequest final : public Exchange, public std::enable_shared_from_this<PlainRequest> {
 public:
  /// Neither function is called from within a call to the request. Both are destroyed when the
  /// stream closes.
  struct Listener {
    std::function<void()> on_writable = nullptr;  ///< The client has read nearly all output.
    std::function<void()> on_close = nullptr;     ///< The response is sent, or the client is gone.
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
  [[nodiscard]] const std::string& client() const { return connection()->client->name; }

  void listen(Listener listener) { listener_ = std::move(listener); }
  /// Declares, before any output, that the response may take indefinitely long. Returns false if
  /// the connection has too many such streams, or if this stream is closed.
  [[nodiscard]] bool wait();
  /// `fields` have names in lower case.
  void begin(unsigned status, const std::vector<Field>& fields);
  /// `held` is kept alive until the bytes have been sent.
  void write(std::string bytes, std::shared_ptr<const void> held);
  void end();
  /// Resets the stream and frees the unread output.
  void abort();
  /// Releases the body's part of the connection's budget. The end of the response does this too.
  void release_request();
  /// Does the same while the body stays in memory. Resets the stream if that is too much.
  void keep_request();
  /// The number of bytes that the client has not read yet.
  [[nodiscard]] std::size_t waiting_bytes() const { return unsent_bytes(); }

  // Exchange
  void receive(std::string_view bytes) override;
  void advance() override;
  void on_writable() override;
  /// After a reset curl reports a broken stream in place of the status, so the rest of the request
  /// is discarded instead.
  [[nodiscard]] bool cuts_request_short() const override { return false; }

 private:
  void on_close() override;
  void refuse(std::string_view status);
  void forget_request();

  const PlainService& service_;
  RequestHead head_;
  std::string body_;
  std::size_t body_bytes_ = 0;  // of the request that is being served
  Listener listener_;
  bool is_taken_ = false;  // The request was served or refused.
};

}  // namespace kvstore::http2

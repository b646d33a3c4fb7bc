// A gRPC call on an HTTP/2 stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "grpc/exchange.hpp"
#include "grpc/message_reader.hpp"

namespace kvstore::http2 {

/// Driven by a Session. Owner: the connection's thread.
class Http2Call final : public Call, public Exchange {
 public:
  /// Moves the fields out of `head`. The call's timeout starts at `now`.
  Http2Call(ConnectionState& connection, std::int32_t id, RequestHead& head, Clock::time_point now);

  /// Starts the call. Until then the request is only buffered.
  void start();

  // Call
  [[nodiscard]] std::string_view metadata(std::string_view name) const override;
  void send(const google::protobuf::MessageLite& message) override;
  void send(std::string_view message, std::shared_ptr<const void> owner) override;
  void begin_message(std::size_t bytes, std::size_t text_bytes) override;
  void send_piece(const raftkit::Bytes& piece) override;
  void release_request() override;
  void finish(Status status) override;
  void abort() override;
  [[nodiscard]] std::size_t waiting_bytes() const override { return unsent_bytes(); }

  // Exchange
  void receive(std::string_view bytes) override;
  void advance() override;
  void on_writable() override;
  void tick(Clock::time_point now) override;
  void drain(const Status& why) override;

 private:
  void on_close() override;
  void check(const RequestHead& head);
  void refuse(std::string_view http_status);
  [[nodiscard]] std::optional<std::string_view> next_message();
  void deliver();
  void answer();
  [[nodiscard]] bool prepare_to_send();

  const Method* method_;
  std::unique_ptr<StreamHandler> handler_;
  std::vector<Field> metadata_;
  Clock::time_point deadline_ = Clock::time_point::max();
  MessageReader in_;
  ObservedCall observed_;
  std::size_t kept_bytes_ = 0;  // of the request that a unary method has received
  bool is_started_ = false;
  bool is_delivered_ = false;  // The method has received the whole request.
  bool is_finished_ = false;
};

}  // namespace kvstore::http2

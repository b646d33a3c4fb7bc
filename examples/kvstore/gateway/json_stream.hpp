// A gateway call that may stay open indefinitely: a stream, or a unary call that blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/json_call.hpp"
#include "grpc/methods.hpp"
#include "http/reply.hpp"

namespace kvstore {

/// Encoded messages in one block of memory: a request body can hold a million empty ones. Owner:
/// one thread at a time.
class MessageList {
 public:
  void add(std::string_view message) {
    bytes_ += message;
    ends_.push_back(static_cast<std::uint32_t>(bytes_.size()));
  }
  [[nodiscard]] std::size_t size() const { return ends_.size(); }
  [[nodiscard]] std::string_view at(std::size_t index) const {
    const std::size_t begin = index == 0 ? 0 : ends_[index - 1];
    return std::string_view(bytes_).substr(begin, ends_[index] - begin);
  }

 private:
  std::string bytes_;
  std::vector<std::uint32_t> ends_;
};

/// The HttpReply of the call owns this object. Owner: the call's thread.
class JsonStream final : public HttpSource, public std::enable_shared_from_this<JsonStream> {
 public:
  /// The stream stays in `all` until it is destroyed or abandoned.
  JsonStream(std::set<JsonStream*>& all, std::shared_ptr<JsonCall> call);
  JsonStream(const JsonStream&) = delete;
  JsonStream& operator=(const JsonStream&) = delete;
  JsonStream(JsonStream&&) = delete;
  JsonStream& operator=(JsonStream&&) = delete;
  ~JsonStream() override;  // Finishes the call.

  /// Opens a streaming method. Must be called before deliver() and end_requests().
  void open(const Method& method) { handler_ = method.open(*call_); }
  /// Passes `messages` to the method, a few in each turn of the event loop and only while the
  /// client reads the responses. Then calls `then`, unless the call has finished.
  void deliver(MessageList messages, std::function<void(JsonStream&)> then);
  /// Tells the method that the client sends no more messages.
  void end_requests() { handler_->receive_end(); }

  void on_writable() override;
  void finish(const Status& why) { call_->finish(why); }
  /// Must be called if the gateway is destroyed before the stream.
  void abandon();

 private:
  [[nodiscard]] bool is_open() const { return handler_ != nullptr && !call_->is_finished(); }
  void deliver_some();
  void end();

  std::set<JsonStream*>* all_;
  std::shared_ptr<JsonCall> call_;
  std::unique_ptr<StreamHandler> handler_;
  MessageList messages_;
  std::size_t delivered_ = 0;
  std::function<void(JsonStream&)> on_delivered_;  // Empty when there are no messages.
  bool is_scheduled_ = false;
};

}  // namespace kvstore

// A gateway call that may stay open for ever: a stream, or a call whose only answer waits.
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

/// Its reply owns it. Owner: the call's thread.
class JsonStream final : public HttpSource, public std::enable_shared_from_this<JsonStream> {
 public:
  /// It is in `all` until it is destroyed or abandoned.
  JsonStream(std::set<JsonStream*>& all, std::shared_ptr<JsonCall> call);
  JsonStream(const JsonStream&) = delete;
  JsonStream& operator=(const JsonStream&) = delete;
  JsonStream(JsonStream&&) = delete;
  JsonStream& operator=(JsonStream&&) = delete;
  ~JsonStream() override;  // ends the call

  /// For a method with many messages; the next two need it.
  void open(const Method& method) { handler_ = method.open(*call_); }
  /// Gives `messages` to the method, a few in each turn of the loop and only while the client takes
  /// the answers. Then calls `then`, unless the call has ended.
  void deliver(MessageList messages, std::function<void(JsonStream&)> then);
  /// The client sends no more.
  void end_requests() { handler_->receive_end(); }

  void on_writable() override;
  void finish(const Status& why) { call_->finish(why); }
  /// The gateway ends before it.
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
  std::function<void(JsonStream&)> on_delivered_;  // empty: there are no messages
  bool is_scheduled_ = false;
};

}  // namespace kvstore

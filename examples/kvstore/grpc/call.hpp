// One call of a client, whichever way it came.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/io_context.hpp>
#include <google/protobuf/message_lite.h>

#include "grpc/status.hpp"

namespace kvstore {

/// To be answered with any number of messages and then a status. Answers that come after the call
/// has ended are dropped. Owner: the thread of executor(), unless said otherwise.
class Call : public std::enable_shared_from_this<Call> {
 public:
  using Executor = boost::asio::io_context::executor_type;

  Call(Executor executor, std::string client)
      : Call(std::move(executor), std::make_shared<const std::string>(std::move(client))) {}
  /// For thousands of calls of one client.
  Call(Executor executor, std::shared_ptr<const std::string> client)
      : executor_(std::move(executor)), client_(std::move(client)) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  Call(Call&&) = delete;
  Call& operator=(Call&&) = delete;
  virtual ~Call() = default;

  /// Threads: any.
  [[nodiscard]] const Executor& executor() const { return executor_; }
  /// Names the connection. Threads: any.
  [[nodiscard]] const std::string& client() const { return *client_; }
  /// The client does not wait for an answer any more. Threads: any.
  [[nodiscard]] bool is_over() const { return is_over_; }
  /// Calls `then` once, when the client does not wait any more: also after it has its answer.
  void on_over(std::function<void()> then) {
    if (is_over_) return then();
    then_ = std::move(then);
  }

  /// What the client sent under `name` beside its messages; empty: nothing.
  [[nodiscard]] virtual std::string_view metadata(std::string_view name) const = 0;

  virtual void send(const google::protobuf::MessageLite& message) = 0;
  /// An encoded message, which stays where it is until the client has it: `owner` keeps it there.
  virtual void send(std::string_view message, std::shared_ptr<const void> owner) = 0;
  virtual void finish(Status status) = 0;
  /// Ends the call, also after finish(), and frees what the client has not taken.
  virtual void abort() {}
  /// What the client has not taken.
  [[nodiscard]] virtual std::size_t waiting_bytes() const = 0;

 protected:
  void set_over() {
    is_over_ = true;
    if (const auto then = std::exchange(then_, nullptr)) then();
  }

 private:
  const Executor executor_;
  const std::shared_ptr<const std::string> client_;
  std::atomic<bool> is_over_ = false;
  std::function<void()> then_;
};

}  // namespace kvstore

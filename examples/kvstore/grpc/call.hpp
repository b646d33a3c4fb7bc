// The server's side of one RPC, independent of its transport (gRPC, JSON or in-process).
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>
#include <google/protobuf/message_lite.h>

#include "raftkit/bytes.hpp"

#include "auth/caller.hpp"
#include "grpc/status.hpp"

namespace kvstore {

/// What the server knows about the other end of a connection.
struct ClientInfo {
  std::string name;          ///< Unique among the open connections.
  std::string address = {};  ///< The IP address without the port, or "unix".
  /// The common name of the client's verified certificate, if certificates identify users.
  std::string certificate_name = {};
};

/// The value of Call::client() for the server's own calls and watchers. The limits for clients do
/// not apply to them.
inline constexpr const char* kServerAsClient = "the server itself";

/// A method answers a call with any number of messages and then a status. Messages that are sent
/// after the call has finished are dropped. Owner: the thread of executor(), unless noted
/// otherwise.
class Call : public std::enable_shared_from_this<Call> {
 public:
  using Executor = boost::asio::io_context::executor_type;

  Call(Executor executor, std::string client)
      : Call(std::move(executor),
             std::make_shared<const ClientInfo>(ClientInfo{std::move(client)})) {}
  /// Shares `client`, because one client can have thousands of calls.
  Call(Executor executor, std::shared_ptr<const ClientInfo> client)
      : executor_(std::move(executor)), client_(std::move(client)) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  Call(Call&&) = delete;
  Call& operator=(Call&&) = delete;
  virtual ~Call() = default;

  /// Threads: any.
  [[nodiscard]] const Executor& executor() const { return executor_; }
  /// Identifies the connection. Threads: any.
  [[nodiscard]] const std::string& client() const { return client_->name; }
  /// Threads: any.
  [[nodiscard]] const ClientInfo& client_info() const { return *client_; }
  /// Who makes this call. It is anonymous until set_caller(). Threads: any, once it is set.
  [[nodiscard]] const auth::Caller& caller() const { return caller_; }
  [[nodiscard]] bool has_caller() const { return has_caller_; }
  void set_caller(auth::Caller caller) {
    caller_ = std::move(caller);
    has_caller_ = true;
  }
  /// The method's path, for log lines. `path` must outlive the call.
  [[nodiscard]] std::string_view path() const { return path_; }
  void set_path(std::string_view path) { path_ = path; }
  /// Whether the client has stopped waiting for a response. Threads: any.
  [[nodiscard]] bool is_over() const { return is_over_; }
  /// Calls `then` once, when the client stops waiting. This includes a call that was answered.
  void on_over(std::function<void()> then) {
    if (is_over_) return then();
    then_ = std::move(then);
  }

  /// Returns the value of the metadata `name`, or an empty string if the client sent none.
  [[nodiscard]] virtual std::string_view metadata(std::string_view name) const = 0;

  virtual void send(const google::protobuf::MessageLite& message) = 0;
  /// Sends an encoded message without copying it. `owner` keeps it alive until it has been sent.
  virtual void send(std::string_view message, std::shared_ptr<const void> owner) = 0;
  /// Begins a message of `bytes`, which follow by send_piece(). If the call finishes before the
  /// last piece, the client discards the message. `text_bytes` is the result of text_counter(), if
  /// that is not null. By default the pieces are joined for send().
  virtual void begin_message(std::size_t bytes, std::size_t /*text_bytes*/) {
    joined_ = std::make_shared<std::pair<std::string, std::size_t>>("", bytes);
  }
  /// Takes the pieces of a message, and returns the length of its text so far.
  using TextCounter = std::function<std::size_t(std::string_view piece)>;
  /// Returns null unless the call must be told that length. Threads: any.
  [[nodiscard]] virtual TextCounter text_counter(std::size_t /*message_bytes*/) const { return {}; }
  virtual void send_piece(const raftkit::Bytes& piece) {
    joined_->first += piece.view();
    if (joined_->first.size() < joined_->second) return;
    const auto joined = std::move(joined_);
    send(joined->first, joined);
  }
  /// Declares that a unary method has freed its request, although its response is not complete.
  virtual void release_request() {}
  virtual void finish(Status status) = 0;
  /// Aborts the call, also after finish(), and frees its unread output.
  virtual void abort() {}
  /// The number of bytes that the client has not read yet.
  [[nodiscard]] virtual std::size_t waiting_bytes() const = 0;
  /// Calls `then` once, when the client has read nearly all output or is over. Some output must be
  /// waiting.
  void when_writable(std::function<void()> then) { on_writable_ = std::move(then); }

 protected:
  void set_writable() {
    if (const auto then = std::exchange(on_writable_, nullptr)) then();
  }
  void set_over() {
    is_over_ = true;
    set_writable();
    if (const auto then = std::exchange(then_, nullptr)) then();
  }

 private:
  const Executor executor_;
  const std::shared_ptr<const ClientInfo> client_;
  auth::Caller caller_;
  bool has_caller_ = false;
  std::string_view path_;
  std::atomic<bool> is_over_ = false;
  std::function<void()> then_;
  std::function<void()> on_writable_;
  std::shared_ptr<std::pair<std::string, std::size_t>> joined_;  // with its final size
};

}  // namespace kvstore

// etcd's JSON gateway, which offers the gRPC methods to plain HTTP and WebSocket clients.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio
#include <variant>

#include <boost/asio/steady_timer.hpp>

#include "raftkit/result.hpp"

#include "gateway/json_call.hpp"
#include "gateway/json_stream.hpp"
#include "grpc/methods.hpp"
#include "http/reply.hpp"
#include "platform/thread_pool.hpp"

namespace kvstore {

/// Owner: the thread of its executor.
class JsonGateway {
 public:
  using Request = HttpRequest;

  /// `methods` and `readers` must outlive the gateway.
  JsonGateway(Call::Executor executor, const Methods& methods, Readers& readers);
  JsonGateway(const JsonGateway&) = delete;
  JsonGateway& operator=(const JsonGateway&) = delete;
  JsonGateway(JsonGateway&&) = delete;
  JsonGateway& operator=(JsonGateway&&) = delete;
  ~JsonGateway();  // Closes all streams. Nothing may run on the executor meanwhile.

  /// Starts serving clients. Until then, requests are refused with UNAVAILABLE.
  void open() { is_open_ = true; }
  /// Serves `request`, whose `path` must be a gateway path.
  void serve(const std::string& path,
             Request request,
             ClientInfo client,
             const std::shared_ptr<HttpReply>& reply);
  /// Like serve(), for a client that sends its requests as messages of `reply` after `upgrade`.
  void serve_messages(const std::string& path,
                      const Request& upgrade,
                      ClientInfo client,
                      const std::shared_ptr<DuplexReply>& reply);
  /// Finishes the calls that might never finish, and refuses new requests. Calls `done`, if it is
  /// set, when the other calls have been answered or after `limit`, whichever comes first.
  void drain(const Status& why,
             std::chrono::nanoseconds limit = {},
             std::function<void()> done = nullptr);

  /// Returns the error response if no call at `path` would be served now.
  [[nodiscard]] std::optional<HttpAnswer> refusal(const std::string& path) const;
  /// The size in JSON of the largest message that the methods accept.
  [[nodiscard]] std::size_t max_request_bytes() const;

 private:
  /// The method that a request calls.
  struct Target {
    const Method* method = nullptr;
    const google::protobuf::MethodDescriptor* descriptor = nullptr;

    [[nodiscard]] bool is_endless() const { return method->open || method->waits; }
  };
  using Messages = raftkit::Result<MessageList>;
  using Clock = std::chrono::steady_clock;

  [[nodiscard]] std::variant<Target, HttpAnswer> find(const std::string& path,
                                                      boost::beast::http::verb verb) const;
  /// Parses a short text inline and a long one on the workers. `then` runs on the executor.
  void parse(const Target& target, std::string text, std::function<void(Messages)> then);
  void serve_body(const Target& target,
                  std::string body,
                  JsonCall::Caller caller,
                  const std::shared_ptr<HttpReply>& reply);
  void start(const Target& target,
             MessageList messages,
             const JsonCall::Caller& caller,
             const std::shared_ptr<HttpReply>& reply);
  [[nodiscard]] std::shared_ptr<JsonCall> make_call(const Target& target,
                                                    const JsonCall::Caller& caller,
                                                    const std::shared_ptr<HttpReply>& reply);
  /// Returns null if the call was refused and has finished.
  [[nodiscard]] std::shared_ptr<JsonStream> make_stream(const std::shared_ptr<JsonCall>& call,
                                                        HttpReply& reply);
  void read_messages(const Target& target,
                     const std::weak_ptr<JsonStream>& stream,
                     const std::weak_ptr<DuplexReply>& reply);
  void await_replies(Clock::time_point since,
                     std::chrono::nanoseconds limit,
                     std::function<void()> done);

  const Call::Executor executor_;
  const Methods& methods_;
  Readers& readers_;
  std::set<JsonStream*> streams_;  // The live streams, which their replies own.
  // Each active reply holds one of these two pointers, so their use counts count the replies.
  const std::shared_ptr<const void> answering_ = std::make_shared<int>();
  const std::shared_ptr<const void> streaming_ = std::make_shared<int>();
  boost::asio::steady_timer timer_{executor_};
  std::optional<Status> draining_;
  bool is_open_ = false;
  platform::ThreadPool workers_{"kvstore-json", 2};
};

/// Returns the token that a request with these fields carries, or an empty string.
[[nodiscard]] std::string token_of(const boost::beast::http::fields& fields);

}  // namespace kvstore

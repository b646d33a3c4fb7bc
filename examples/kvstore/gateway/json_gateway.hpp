// etcd's JSON gateway: the methods of gRPC for plain HTTP and WebSocket clients.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12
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

  /// Both must outlive it.
  JsonGateway(Call::Executor executor, const Methods& methods, Readers& readers);
  JsonGateway(const JsonGateway&) = delete;
  JsonGateway& operator=(const JsonGateway&) = delete;
  JsonGateway(JsonGateway&&) = delete;
  JsonGateway& operator=(JsonGateway&&) = delete;
  ~JsonGateway();  // ends all streams; nothing may run on the executor meanwhile

  /// From now on clients are served; before, they are told to come back.
  void open() { is_open_ = true; }
  /// `path` is the request's, one of the gateway's. `client` names the connection.
  void serve(const std::string& path,
             Request request,
             std::string client,
             const std::shared_ptr<HttpReply>& reply);
  /// The same for a client that sends its requests as messages of `reply`, after `upgrade`.
  void serve_messages(const std::string& path,
                      const Request& upgrade,
                      std::string client,
                      const std::shared_ptr<DuplexReply>& reply);
  /// Ends the calls that might go on for ever, and takes no more requests. Calls `done`, if there
  /// is one, as soon as the other calls have their answers, and after `limit` at the latest.
  void drain(const Status& why,
             std::chrono::nanoseconds limit = {},
             std::function<void()> done = nullptr);

  /// Why no call at `path` would be served now.
  [[nodiscard]] std::optional<HttpAnswer> refusal(const std::string& path) const;
  /// What the largest message that the methods take needs as JSON.
  [[nodiscard]] std::size_t max_request_bytes() const;

 private:
  /// What a request asks for.
  struct Target {
    const Method* method = nullptr;
    const google::protobuf::MethodDescriptor* descriptor = nullptr;

    [[nodiscard]] bool is_endless() const { return method->open || method->waits; }
  };
  using Messages = raftkit::Result<MessageList>;
  using Clock = std::chrono::steady_clock;

  [[nodiscard]] std::variant<Target, HttpAnswer> find(const std::string& path,
                                                      boost::beast::http::verb verb) const;
  /// A short text is read at once, a long one on the workers. `then` runs on the executor.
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
  /// Null: the call was refused and has ended.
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
  std::set<JsonStream*> streams_;  // that are there: their replies own them
  // Each reply that is under way holds one of the two, so that their use counts tell how many are.
  const std::shared_ptr<const void> answering_ = std::make_shared<int>();
  const std::shared_ptr<const void> streaming_ = std::make_shared<int>();
  boost::asio::steady_timer timer_{executor_};
  std::optional<Status> draining_;
  bool is_open_ = false;
  platform::ThreadPool workers_{"kvstore-json", 2};
};

}  // namespace kvstore

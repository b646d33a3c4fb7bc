// Unary calls, which have one request and one response.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/bytes.hpp"

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"
#include "rpc/status.hpp"

namespace kvstore {

/// Whether the client accepts responses only from a member that has a leader. Without this option,
/// a partitioned member could return stale data.
[[nodiscard]] bool requires_leader(const Call& call);
/// Returns an error if the call requires a leader and this member has had none for an election
/// timeout. A follower of etcd believes in a dead leader for that long.
[[nodiscard]] std::optional<Status> refusal(const Call& call, const ServiceContext& context);

/// Encodes `response` on the calling thread, which may be any, and finishes the call with it. A
/// large response counts against the memory limit until the client has read it. The client is
/// dropped if it reads nothing while others wait for that memory.
void answer(const std::shared_ptr<Call>& call,
            const google::protobuf::MessageLite& response,
            Readers& readers);
/// Finishes the call with an error, from any thread.
void answer(const std::shared_ptr<Call>& call, Status error);

/// Owner: one thread at a time, which may be any.
template <class RequestType, class ResponseType>
class UnaryCall {
 public:
  using Request = RequestType;
  using Response = ResponseType;

  UnaryCall(const ServiceContext& context, std::shared_ptr<Call> call)
      : context_(context), call_(std::move(call)) {}

  Request request;
  Response response;

  [[nodiscard]] const std::shared_ptr<Call>& untyped() const { return call_; }
  /// Identifies the connection.
  [[nodiscard]] const std::string& client() const { return call_->client(); }
  /// Whether the client has stopped waiting for the response.
  [[nodiscard]] bool is_over() const { return call_->is_over(); }
  /// See Call::on_over() and Call::executor().
  void on_over(std::function<void()> then) { call_->on_over(std::move(then)); }
  [[nodiscard]] const Call::Executor& executor() const { return call_->executor(); }

  // Exactly one of the following functions must be called, once.

  void finish(Status error) { answer(call_, std::move(error)); }
  void finish() {
    context_.complete(*response.mutable_header(), context_.replica.status());
    answer(call_, response, context_.readers);
  }
  /// For the few responses whose header etcd leaves out.
  void finish_without_header() { answer(call_, response, context_.readers); }

 private:
  const ServiceContext& context_;
  std::shared_ptr<Call> call_;
};

/// Returns a method that parses each request and passes a shared pointer to its UnaryCall to
/// `serve`, which must finish the call.
template <class Request, class Response, class Serve>
[[nodiscard]] Method unary(const ServiceContext& context, Serve serve) {
  return {.answer = [&context, serve](std::shared_ptr<Call> call, std::string_view message) {
    auto typed = std::make_shared<UnaryCall<Request, Response>>(context, call);
    if (!typed->request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
      return call->finish({StatusCode::internal, "grpc: error unmarshalling request"});
    }
    if (auto refused = refusal(*call, context)) return call->finish(*std::move(refused));
    serve(std::move(typed));
  }};
}

[[nodiscard]] inline Method limiting_its_responses(Method method) {
  method.limits_its_responses = true;
  return method;
}

}  // namespace kvstore

// Calls with one request and one response.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"
#include "rpc/status.hpp"

namespace kvstore {

/// The client wants answers only of a member that knows a leader. Without that, a member that is
/// cut off would give it old data.
[[nodiscard]] bool requires_leader(const Call& call);
/// Why a call may not be answered, whatever it asks: it requires a leader, and this member has
/// known none for an election timeout. For so long a follower of etcd believes in a leader that has
/// died.
[[nodiscard]] std::optional<Status> refusal(const Call& call, const ServiceContext& context);

/// Encodes `response` on this thread, which may be any, and finishes the call with it. What is
/// large counts as held for the client until that has taken it.
void answer(const std::shared_ptr<Call>& call,
            const google::protobuf::MessageLite& response,
            Readers& readers);
/// The same for an error.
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

  /// Names the connection.
  [[nodiscard]] const std::string& client() const { return call_->client(); }
  /// The client waits no more for the answer.
  [[nodiscard]] bool is_over() const { return call_->is_over(); }
  /// Call::on_over(), executor().
  void on_over(std::function<void()> then) { call_->on_over(std::move(then)); }
  [[nodiscard]] const Call::Executor& executor() const { return call_->executor(); }

  // Exactly one of these, once.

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

/// A method whose calls `serve` finishes, which it is given as shared pointers to UnaryCall.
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

}  // namespace kvstore

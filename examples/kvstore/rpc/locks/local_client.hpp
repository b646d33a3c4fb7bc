// An in-process client, for services that are built on other services.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/post.hpp>

#include "grpc/methods.hpp"
#include "proto/rpc.pb.h"

namespace kvstore {

/// A call that the server makes on behalf of a client. It has that client's identity and address,
/// and so exactly its permissions.
class CallOnBehalf : public Call {
 public:
  struct Origin {
    explicit Origin(const Call& call)
        : executor(call.executor()),
          client(std::make_shared<const ClientInfo>(
              ClientInfo{kServerAsClient, call.client_info().address})),
          caller(call.caller()) {}

    Executor executor;
    std::shared_ptr<const ClientInfo> client;
    auth::Caller caller;
  };

  explicit CallOnBehalf(const Origin& origin) : Call(origin.executor, origin.client) {
    set_caller(origin.caller);
  }

  [[nodiscard]] std::string_view metadata(std::string_view /*name*/) const final { return {}; }
  [[nodiscard]] std::size_t waiting_bytes() const final { return 0; }
};

/// The client's side of a unary call. Owner: the thread of its executor.
template <class Response>
class LocalCall final : public CallOnBehalf {
 public:
  using Done = std::function<void(const Status&, const Response&)>;

  LocalCall(const Origin& origin, Done done) : CallOnBehalf(origin), done_(std::move(done)) {}

  void send(const google::protobuf::MessageLite& message) override {
    response_.CheckTypeAndMergeFrom(message);
  }
  void send(std::string_view message, std::shared_ptr<const void> /*owner*/) override {
    (void)response_.ParseFromArray(message.data(), static_cast<int>(message.size()));
  }
  void finish(Status status) override {
    if (is_over()) return;
    set_over();
    // etcd's services lose the status code in their own in-process client.
    if (!status.is_ok()) status.code = StatusCode::unknown;
    boost::asio::post(executor(), [self = shared_from_this(), this, status = std::move(status)] {
      done_(status, response_);
    });
  }

 private:
  Done done_;
  Response response_;
};

/// One in-process watcher. Destroying it cancels the watch, and `on_event` may destroy it. Owner:
/// the thread of its executor.
class LocalWatch {
 public:
  /// An error status, or a response with `canceled` set, is the last event.
  using OnEvent = std::function<void(const Status&, const etcdserverpb::WatchResponse&)>;

  LocalWatch(const Methods& methods,
             const CallOnBehalf::Origin& origin,
             const etcdserverpb::WatchCreateRequest& request,
             OnEvent on_event);
  LocalWatch(const LocalWatch&) = delete;
  LocalWatch& operator=(const LocalWatch&) = delete;
  LocalWatch(LocalWatch&&) = delete;
  LocalWatch& operator=(LocalWatch&&) = delete;
  ~LocalWatch();

 private:
  class Stream;

  std::shared_ptr<Stream> call_;
  std::unique_ptr<StreamHandler> handler_;  // Destroyed before its call.
};

/// Owner: the thread of the client's call.
class LocalClient {
 public:
  /// Acts on behalf of the client of `call`. `methods` must outlive it and all that it starts.
  LocalClient(const Methods& methods, const Call& call) : methods_(&methods), origin_(call) {}

  /// Returns a client with the server's own identity, which may do everything.
  [[nodiscard]] LocalClient as_server() const {
    LocalClient client = *this;
    client.origin_.caller = auth::Caller::server();
    return client;
  }

  /// Calls the unary method at `path`. `done` runs on the executor, never from within this call.
  template <class Response, class Request>
  void call(std::string_view path,
            const Request& request,
            typename LocalCall<Response>::Done done) const {
    const auto started = std::make_shared<LocalCall<Response>>(origin_, std::move(done));
    const Method* method = methods_->find(path);
    if (method == nullptr) return started->finish({StatusCode::unimplemented, std::string(path)});
    method->answer(started, request.SerializeAsString());
  }
  /// Starts a watch. `on_event` runs like `done` above. The first response confirms the watcher's
  /// creation.
  [[nodiscard]] std::unique_ptr<LocalWatch> watch(const etcdserverpb::WatchCreateRequest& request,
                                                  LocalWatch::OnEvent on_event) const {
    return std::make_unique<LocalWatch>(*methods_, origin_, request, std::move(on_event));
  }

 private:
  const Methods* methods_;
  CallOnBehalf::Origin origin_;
};

}  // namespace kvstore

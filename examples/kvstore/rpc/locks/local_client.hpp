// An in-process client, for services that are built on other services.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/post.hpp>

#include "grpc/methods.hpp"
#include "proto/rpc.pb.h"
#include "rpc/watch_service.hpp"

namespace kvstore {

/// The client's side of a unary call. Owner: the thread of its executor.
template <class Response>
class LocalCall final : public Call {
 public:
  using Done = std::function<void(const Status&, const Response&)>;

  LocalCall(Executor executor, Done done)
      : Call(std::move(executor), kServerAsClient), done_(std::move(done)) {}

  [[nodiscard]] std::string_view metadata(std::string_view /*name*/) const override { return {}; }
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
  [[nodiscard]] std::size_t waiting_bytes() const override { return 0; }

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
             const Call::Executor& executor,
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

/// Owner: the thread of `executor`.
class LocalClient {
 public:
  /// `methods` must outlive it and all that it starts.
  LocalClient(const Methods& methods, Call::Executor executor)
      : methods_(&methods), executor_(std::move(executor)) {}

  /// Calls the unary method at `path`. `done` runs on the executor, never from within this call.
  template <class Response, class Request>
  void call(std::string_view path,
            const Request& request,
            typename LocalCall<Response>::Done done) const {
    const auto started = std::make_shared<LocalCall<Response>>(executor_, std::move(done));
    const Method* method = methods_->find(path);
    if (method == nullptr) return started->finish({StatusCode::unimplemented, std::string(path)});
    method->answer(started, request.SerializeAsString());
  }
  /// Starts a watch. `on_event` runs like `done` above. The first response confirms the watcher's
  /// creation.
  [[nodiscard]] std::unique_ptr<LocalWatch> watch(const etcdserverpb::WatchCreateRequest& request,
                                                  LocalWatch::OnEvent on_event) const {
    return std::make_unique<LocalWatch>(*methods_, executor_, request, std::move(on_event));
  }

 private:
  const Methods* methods_;
  Call::Executor executor_;
};

}  // namespace kvstore

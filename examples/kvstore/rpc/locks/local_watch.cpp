#include "rpc/locks/local_client.hpp"

namespace kvstore {

using etcdserverpb::WatchResponse;

/// The Call that the Watch service sees. It delivers responses asynchronously, so that their
/// receiver may destroy the watcher.
class LocalWatch::Stream final : public CallOnBehalf {
 public:
  Stream(const Origin& origin, OnEvent on_event)
      : CallOnBehalf(origin), on_event_(std::move(on_event)) {}

  void send(const google::protobuf::MessageLite& message) override {
    WatchResponse response;
    response.CheckTypeAndMergeFrom(message);
    tell({}, std::move(response));
  }
  void send(std::string_view message, std::shared_ptr<const void> /*owner*/) override {
    WatchResponse response;
    (void)response.ParseFromArray(message.data(), static_cast<int>(message.size()));
    tell({}, std::move(response));
  }
  void finish(Status status) override {
    // Without an error it would end as well.
    if (status.is_ok()) status = {StatusCode::unavailable, "etcdserver: server stopped"};
    tell(std::move(status), {});
  }

  void end() { set_over(); }

 private:
  void tell(Status status, WatchResponse response) {
    boost::asio::post(executor(),
                      [self = shared_from_this(),
                       this,
                       status = std::move(status),
                       response = std::move(response)] {
                        if (!is_over()) on_event_(status, response);
                      });
  }

  OnEvent on_event_;
};

LocalWatch::LocalWatch(const Methods& methods,
                       const CallOnBehalf::Origin& origin,
                       const etcdserverpb::WatchCreateRequest& request,
                       OnEvent on_event)
    : call_(std::make_shared<Stream>(origin, std::move(on_event))) {
  const Method* method = methods.find("/etcdserverpb.Watch/Watch");
  if (method == nullptr) {
    call_->finish({StatusCode::unimplemented, "the Watch service is not available"});
    return;
  }
  handler_ = method->open(*call_);
  if (handler_ == nullptr) return;  // it was refused
  etcdserverpb::WatchRequest first;
  *first.mutable_create_request() = request;
  handler_->receive(first.SerializeAsString());
}

LocalWatch::~LocalWatch() {
  handler_.reset();
  call_->end();
}

}  // namespace kvstore

#include "rpc/watch_service.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include <boost/asio/post.hpp>

#include "auth/watch_permit.hpp"
#include "rpc/access.hpp"

namespace kvstore {

using etcdserverpb::WatchRequest;

namespace {

// The rest waits in the dispatcher, which knows when a client is too slow.
constexpr std::size_t kMaxWaitingBytes = std::size_t{64} << 10;
// Of answers to a client that sends requests faster than it reads; its next requests wait.
constexpr std::size_t kMaxUnreadAnswerBytes = std::size_t{1} << 20;

/// Formats a refusal as Go prints a gRPC error. Clients compare this text.
std::string cancel_reason_of(const Status& refusal) {
  return "rpc error: code = " + std::string(name_of(refusal.code)) + " desc = " + refusal.text;
}

/// Moves messages from the dispatcher to the client as fast as the client reads them.
class Pump : public std::enable_shared_from_this<Pump> {
 public:
  Pump(const ServiceContext& context, Call& call)
      : context_(context), call_(call), permit_(context.state_machine.policy()) {}

  void start(watch::Dispatcher& dispatcher) {
    const auto on_ready = [weak = weak_from_this(), executor = call_.executor()] {
      boost::asio::post(executor, [weak] {
        if (const auto pump = weak.lock())
          pump->stream_->is_overdue() ? pump->give_up() : pump->run();
      });
    };
    const bool is_own = call_.client() == kServerAsClient;
    stream_ = dispatcher.open(on_ready, is_own ? watch::Owner::server : watch::Owner::client);
    run();
  }
  void stop() { stream_->close(); }
  [[nodiscard]] bool can_receive() const { return stream_->answer_bytes() < kMaxUnreadAnswerBytes; }

  void receive(std::string_view message) {
    WatchRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size())))
      return call_.finish({StatusCode::internal, "grpc: error unmarshalling request"});
    if (!renew_permit()) return;
    const Status refusal =
        request.has_create_request() ? judge(request.create_request()) : Status{};
    refusal.is_ok() ? stream_->receive(request)
                    : stream_->refuse_watcher(cancel_reason_of(refusal));
    run();
  }

  void run() {
    while (call_.waiting_bytes() < kMaxWaitingBytes) {
      watch::EncodedResponse tail;
      const auto message = stream_->take(&tail);
      // The store publishes a revocation before any later event, so the check must follow take().
      if (!message || !renew_permit()) return;
      if (tail == nullptr) {
        call_.send(**message, *message);
      } else {
        call_.send_pieces(
            {**message, *tail},
            std::make_shared<std::vector<watch::EncodedResponse>>(std::vector{*message, tail}));
      }
    }
  }

  /// Ends the call and returns false if the client has lost a permission that it was using. Clients
  /// log in again and resume their watches after UNAVAILABLE, so only the affected watchers fail.
  bool renew_permit() {
    if (has_lost_permit_) return false;
    if (permit_.renew(context_.state_machine.policy(), call_.caller())) return true;
    has_lost_permit_ = true;
    stream_->close();
    call_.finish({StatusCode::unavailable,
                  "kvstore: the permissions or credentials of this stream have changed; log in "
                  "again and reopen it"});
    // The dispatcher could no longer take back the memory of a client that does not read.
    if (context_.memory.limit_bytes && call_.waiting_bytes() >= kMaxWaitingBytes) call_.abort();
    return false;
  }

 private:
  /// A client that wakes up again resumes its watches.
  void give_up() {
    stream_->close();
    call_.finish({StatusCode::unavailable,
                  "kvstore: this stream was not read while the member lacked memory; reopen it"});
    call_.abort();
  }

  Status judge(const etcdserverpb::WatchCreateRequest& request) {
    return report(
        context_, call_, permit_.admit(call_.caller(), request.key(), request.range_end()));
  }

  const ServiceContext& context_;
  Call& call_;
  auth::WatchPermit permit_;
  bool has_lost_permit_ = false;
  std::shared_ptr<watch::Stream> stream_;
};

class WatchHandler final : public StreamHandler {
 public:
  WatchHandler(const ServiceContext& context, watch::Dispatcher& dispatcher, Call& call)
      : pump_(std::make_shared<Pump>(context, call)) {
    pump_->start(dispatcher);
  }
  WatchHandler(const WatchHandler&) = delete;
  WatchHandler& operator=(const WatchHandler&) = delete;
  WatchHandler(WatchHandler&&) = delete;
  WatchHandler& operator=(WatchHandler&&) = delete;
  ~WatchHandler() override { pump_->stop(); }

  void receive(std::string_view message) override { pump_->receive(message); }
  void receive_end() override {}  // it may go on to listen, as with etcd
  void on_writable() override { pump_->run(); }
  void on_policy_change() override { (void)pump_->renew_permit(); }
  [[nodiscard]] bool can_receive() const override { return pump_->can_receive(); }

 private:
  std::shared_ptr<Pump> pump_;
};

}  // namespace

void add_watch_methods(Methods& methods,
                       const ServiceContext& context,
                       watch::Dispatcher& dispatcher) {
  methods.add("/etcdserverpb.Watch/Watch",
              Rule::by_request,
              {.open = [&](Call& call) -> std::unique_ptr<StreamHandler> {
                 return std::make_unique<WatchHandler>(context, dispatcher, call);
               },
               .outlasts_outages = true});
}

}  // namespace kvstore

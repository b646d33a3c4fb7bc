#include "rpc/kv/watch_service.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include <boost/asio/post.hpp>

#include "auth/watch_permit.hpp"
#include "rpc/access.hpp"
#include "rpc/kv/message_sender.hpp"
#include "watch/large_revision.hpp"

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
        if (const auto pump = weak.lock()) pump->run();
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

  void on_writable() {
    stream_->note_progress();
    run();
  }

  void run() {
    while (!is_streaming_ && has_room()) {
      const auto message = stream_->take();
      // The store publishes a revocation before any later event, so the check must follow take().
      if (!message || !renew_permit()) return;
      if (message->large != nullptr) return stream(*message->large, *message->bytes);
      if (message->tail == nullptr) {
        call_.send(*message->bytes, message->bytes);
      } else {
        const std::size_t bytes = message->bytes->size() + message->tail->size();
        const Call::TextCounter count = call_.text_counter(bytes);
        if (count) count(*message->bytes);
        call_.begin_message(bytes, count ? count(*message->tail) : 0);
        for (const watch::EncodedResponse& piece : {message->bytes, message->tail})
          call_.send_piece(raftkit::Bytes::aliasing(piece, std::as_bytes(std::span(*piece))));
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
    return false;
  }

 private:
  [[nodiscard]] bool has_room() const {
    const std::size_t waiting = call_.waiting_bytes();
    return waiting == 0 || (waiting < kMaxWaitingBytes && !stream_->lacks_memory());
  }

  void stream(const watch::LargeRevision& revision, const std::string& head) {
    is_streaming_ = true;
    // After UNAVAILABLE, etcd's clients resume their watchers from the last events that they have.
    const auto status_of = [](const raftkit::Error& error) {
      return request_error(error) == RequestError::compacted
                 ? Status{StatusCode::unavailable,
                          "kvstore: a compaction has removed events that this stream did not read "
                          "in time; reopen it"}
                 : to_status(error);
    };
    send_messages(context_,
                  {.call = call_.shared_from_this(), .is_accepted = true},
                  {.source = revision.messages(head),
                   .view = revision.view,
                   .status_of = status_of,
                   .then = [weak = weak_from_this()] {
                     if (const auto pump = weak.lock()) {
                       pump->is_streaming_ = false;
                       pump->run();
                     }
                   }});
  }

  Status judge(const etcdserverpb::WatchCreateRequest& request) {
    return report(
        context_, call_, permit_.admit(call_.caller(), request.key(), request.range_end()));
  }

  const ServiceContext& context_;
  Call& call_;
  auth::WatchPermit permit_;
  bool has_lost_permit_ = false;
  bool is_streaming_ = false;  // a LargeRevision is being sent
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
  void on_writable() override { pump_->on_writable(); }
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

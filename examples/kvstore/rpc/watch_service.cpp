#include "rpc/watch_service.hpp"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include <boost/asio/post.hpp>

namespace kvstore {

using etcdserverpb::WatchRequest;

namespace {

// The rest waits in the hub, which knows when a client is too slow.
constexpr std::size_t kMaxWaitingBytes = std::size_t{64} << 10;
// Of answers to a client that sends requests faster than it reads; its next requests wait.
constexpr std::size_t kMaxUnreadAnswerBytes = std::size_t{1} << 20;

/// Moves messages from the hub to the client as fast as the client reads them.
class Pump : public std::enable_shared_from_this<Pump> {
 public:
  explicit Pump(Call& call) : call_(call) {}

  void start(watch::Hub& hub) {
    const auto on_ready = [weak = weak_from_this(), executor = call_.executor()] {
      boost::asio::post(executor, [weak] {
        if (const auto pump = weak.lock()) pump->run();
      });
    };
    const bool is_own = call_.client() == kServerAsClient;
    stream_ = hub.open(on_ready, is_own ? watch::Owner::server : watch::Owner::client);
    run();
  }
  void stop() { stream_->close(); }
  [[nodiscard]] bool can_receive() const { return stream_->answer_bytes() < kMaxUnreadAnswerBytes; }

  void receive(std::string_view message) {
    WatchRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size())))
      return call_.finish({StatusCode::internal, "grpc: error unmarshalling request"});
    stream_->receive(request);
    run();
  }

  void run() {
    while (call_.waiting_bytes() < kMaxWaitingBytes) {
      const auto message = stream_->take();
      if (!message) return;
      call_.send(**message, *message);
    }
  }

 private:
  Call& call_;
  std::shared_ptr<watch::Stream> stream_;
};

class WatchHandler final : public StreamHandler {
 public:
  WatchHandler(watch::Hub& hub, Call& call) : pump_(std::make_shared<Pump>(call)) {
    pump_->start(hub);
  }
  WatchHandler(const WatchHandler&) = delete;
  WatchHandler& operator=(const WatchHandler&) = delete;
  WatchHandler(WatchHandler&&) = delete;
  WatchHandler& operator=(WatchHandler&&) = delete;
  ~WatchHandler() override { pump_->stop(); }

  void receive(std::string_view message) override { pump_->receive(message); }
  void receive_end() override {}  // it may go on to listen, as with etcd
  void on_writable() override { pump_->run(); }
  [[nodiscard]] bool can_receive() const override { return pump_->can_receive(); }

 private:
  std::shared_ptr<Pump> pump_;
};

}  // namespace

void add_watch_methods(Methods& methods, watch::Hub& hub) {
  methods.add("/etcdserverpb.Watch/Watch",
              {.open = [&](Call& call) -> std::unique_ptr<StreamHandler> {
                return std::make_unique<WatchHandler>(hub, call);
              }});
}

}  // namespace kvstore

#include "grpc/connections.hpp"

#include <string>

namespace kvstore::http2 {

namespace {

constexpr std::chrono::seconds kTick{1};
constexpr std::chrono::milliseconds kDrainTick{10};

}  // namespace

Connections::~Connections() {
  for (const auto& each : connections_) {
    if (const auto connection = each.lock()) connection->close();
  }
}

void Connections::serve(raftkit::Stream stream, SessionOptions options) {
  const bool is_late = methods_.is_out_of_service() && !std::exchange(options.holds_calls, true);
  auto connection = std::make_shared<Connection>(std::move(stream),
                                                 methods_,
                                                 io_.get_executor(),
                                                 std::to_string(++last_number_),
                                                 std::move(options));
  connection->start();
  if (draining_) connection->drain(*draining_);
  if (is_late) greet_late(connection);
  add(connection);
}

/// A client that was turned away connects again at once. The pause keeps it from picking this
/// connection for the repeated call, and is short enough for an operator's command or a probe.
void Connections::greet_late(const std::shared_ptr<Connection>& connection) {
  constexpr std::chrono::milliseconds pause{500};
  const auto timer = std::make_shared<boost::asio::steady_timer>(io_, pause);
  timer->async_wait([timer, weak = std::weak_ptr(connection)](boost::system::error_code) {
    if (const auto waiting = weak.lock()) waiting->release_calls();
  });
}

void Connections::release_calls() {
  for (const auto& each : connections_) {
    if (const auto connection = each.lock()) connection->release_calls();
  }
}

void Connections::drain(const Status& why,
                        std::chrono::nanoseconds limit,
                        std::function<void()> done) {
  draining_ = why;
  draining_since_ = Clock::now();
  drain_limit_ = limit;
  done_ = std::move(done);
  for (const auto& each : connections_) {
    if (const auto connection = each.lock()) connection->drain(why);
  }
  timer_.cancel();
  is_waiting_ = false;
  wait();
}

void Connections::add(const std::shared_ptr<Connection>& connection) {
  connections_.push_back(connection);
  wait();
}

/// All connections share one timer, which is not set while there is no client.
void Connections::wait() {
  if (std::exchange(is_waiting_, true)) return;
  timer_.expires_after(draining_ ? kDrainTick : kTick);
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (cancelled) return;
    is_waiting_ = false;
    tick();
  });
}

void Connections::tick() {
  const bool is_late = draining_ && Clock::now() - draining_since_ >= drain_limit_;
  std::erase_if(connections_, [&](const std::weak_ptr<Connection>& each) {
    const auto connection = each.lock();
    if (connection == nullptr) return true;
    is_late ? connection->close() : connection->tick();
    return false;
  });
  if (!connections_.empty()) return wait();
  if (const auto done = std::exchange(done_, nullptr)) done();
}

}  // namespace kvstore::http2

#include "transport/peer/peer_meter.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::transport {

namespace {

/// Modulo 2^32.
std::uint32_t ping_microseconds(PeerMeter::Time::duration time) {
  return static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(time).count());
}

/// Clocks that run at different rates can make a short round trip look negative by this much.
constexpr std::chrono::milliseconds kClockDrift{10};

}  // namespace

void PeerMeter::set_outbound(bool is_open) {
  has_outbound_ = is_open;
  update_active();
}

void PeerMeter::set_inbound(bool is_open) {
  has_inbound_ = is_open;
  if (!is_open) held_.reset();
  update_active();
}

void PeerMeter::update_active() {
  const bool was_active = std::exchange(is_active_, has_outbound_ && has_inbound_);
  if (sink_ == nullptr || was_active == is_active_) return;
  sink_->set_active(is_active_);
  if (was_active) sink_->add(PeerCounterMetric::disconnections, 1);
}

wire::PingTimes PeerMeter::next_ping(Time now) {
  if (!first_ping_) first_ping_ = now;
  wire::PingTimes times{ping_microseconds(now.time_since_epoch()), 0};
  if (const auto held = std::exchange(held_, std::nullopt))
    times.echo = held->sent + ping_microseconds(now - held->arrived);
  return times;
}

void PeerMeter::on_ping(wire::PingTimes times, Time now) {
  if (times.sent == 0) return;
  held_ = {times.sent, now};
  if (times.echo == 0 || !first_ping_) return;
  const std::chrono::microseconds took(
      static_cast<std::int32_t>(ping_microseconds(now.time_since_epoch()) - times.echo));
  // Anything else echoes a ping that this node sent before it restarted.
  if (sink_ != nullptr && took >= -kClockDrift && took <= now - *first_ping_)
    sink_->observe_round_trip(std::max(std::chrono::duration<double>(took).count(), 0.0));
}

}  // namespace raftkit::transport

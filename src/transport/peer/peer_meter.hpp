// The metrics of one peer: traffic, failures, whether it is active, and round-trip times.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "raftkit/metrics_sink.hpp"

#include "wire/framing.hpp"

namespace raftkit::transport {

/// Measures round-trip times with the pings that both sides send anyway. Each ping carries its
/// sender's timestamp. It also echoes the timestamp of the other side's last ping, plus the time
/// since that ping arrived. Pings therefore need no reply, and the clocks need not be synchronised.
///
/// The class reads no clock. Owner: the transport's executor.
class PeerMeter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// `sink` may be null. Pings are still echoed then.
  explicit PeerMeter(std::unique_ptr<PeerMetricsSink> sink) : sink_(std::move(sink)) {}

  void add(PeerCounterMetric counter, std::uint64_t amount) {
    if (sink_ != nullptr) sink_->add(counter, amount);
  }

  /// Records whether the connection to the peer is established.
  void set_outbound(bool is_open);
  /// Records whether the connection from the peer is established.
  void set_inbound(bool is_open);

  /// Returns the timestamps for a ping that is sent now.
  [[nodiscard]] wire::PingTimes next_ping(Time now);
  void on_ping(wire::PingTimes times, Time now);

 private:
  struct HeldPing {
    std::uint32_t sent = 0;
    Time arrived;
  };

  void update_active();

  std::unique_ptr<PeerMetricsSink> sink_;
  bool has_outbound_ = false;
  bool has_inbound_ = false;
  bool is_active_ = false;
  std::optional<HeldPing> held_;  ///< not echoed yet
  std::optional<Time> first_ping_;
};

}  // namespace raftkit::transport

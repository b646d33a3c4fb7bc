// The metrics of one peer: traffic, failures, whether it is active, and round-trip times.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "raftkit/metrics_sink.hpp"

#include "wire/framing.hpp"

namespace raftkit::transport {

/// Round trips are measured with the pings that both sides send anyway. Each ping carries the time
/// of its sender, and returns the time of the last ping from the other side, advanced by how long
/// that was held. So no ping needs an answer of its own, and the clocks need not agree.
///
/// Reads no clock. Owner: the transport's executor.
class PeerMeter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// `sink` may be null; pings are echoed all the same.
  explicit PeerMeter(std::unique_ptr<PeerMetricsSink> sink) : sink_(std::move(sink)) {}

  void add(PeerCounterMetric counter, std::uint64_t amount) {
    if (sink_ != nullptr) sink_->add(counter, amount);
  }

  /// Whether the connection to the peer is established.
  void set_outbound(bool is_open);
  /// Whether the connection from the peer is established.
  void set_inbound(bool is_open);

  /// The times for a ping that is sent now.
  [[nodiscard]] wire::PingTimes next_ping(Time now);
  void on_ping(wire::PingTimes times, Time now);

  /// True for an active peer whose pings have no times, because it runs 0.2.0 or older.
  [[nodiscard]] bool needs_estimate() const {
    return sink_ != nullptr && is_active_ && !has_times_;
  }
  void observe_round_trip(std::chrono::microseconds time);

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
  bool has_times_ = false;
  std::optional<HeldPing> held_;  ///< not echoed yet
  std::optional<Time> first_ping_;
};

}  // namespace raftkit::transport

// Lease expiry: the leader's proposals to revoke expired leases.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/steady_timer.hpp>

#include "raftkit/node.hpp"

#include "lease/lessor.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Owner: the only thread that runs `io`.
class LeaseExpiry {
 public:
  /// `io` and `context` must outlive this object, which must outlive the last run of `io`.
  LeaseExpiry(boost::asio::io_context& io,
              const ServiceContext& context,
              std::shared_ptr<lease::Lessor> lessor)
      : context_(context), lessor_(std::move(lessor)), timer_(io) {}

  /// Must be called for each change of leader.
  void on_status(const raftkit::NodeStatus& status);
  /// Proposes to revoke the expired leases, and sets the timer for the next expiry. Must be called
  /// when the next expiry has become earlier.
  void check();
  /// Makes the expiry wait for an election timeout after the process was paused, so that it first
  /// reads the renewals in its sockets.
  void mind_pauses() { minds_pauses_ = true; }
  void stop();

 private:
  enum class Timer : std::uint8_t { off, set, after_pause };

  void check_at(std::chrono::steady_clock::time_point time, Timer state);
  void propose_end(std::int64_t id, raftkit::Term term);

  const ServiceContext& context_;
  const std::shared_ptr<lease::Lessor> lessor_;
  boost::asio::steady_timer timer_;
  bool is_stopped_ = false;
  bool minds_pauses_ = false;
  Timer timer_state_ = Timer::off;
};

}  // namespace kvstore

// The leader's proposals to end the leases that have expired.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/steady_timer.hpp>

#include "raftkit/node.hpp"

#include "lease/lessor.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Owner: the thread that runs `io`, alone.
class LeaseExpiry {
 public:
  /// `io` and `context` must outlive it, and it must outlive the last run of `io`.
  LeaseExpiry(boost::asio::io_context& io,
              const ServiceContext& context,
              std::shared_ptr<lease::Lessor> lessor)
      : context_(context), lessor_(std::move(lessor)), timer_(io) {}

  /// To be called for each change of who leads.
  void on_status(const raftkit::NodeStatus& status);
  /// Ends what has expired, and waits for the next. To be called when that has become earlier.
  void check();
  void stop();

 private:
  void propose_end(std::int64_t id, raftkit::Term term);

  const ServiceContext& context_;
  const std::shared_ptr<lease::Lessor> lessor_;
  boost::asio::steady_timer timer_;
  bool is_stopped_ = false;
};

}  // namespace kvstore

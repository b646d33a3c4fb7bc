// Lease checkpoints: the leader's proposals that record the remaining TTLs, or remove such records.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/steady_timer.hpp>

#include "lease/lessor.hpp"
#include "proto/kvstore.pb.h"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Keeps one command in flight at a time, so that each command is built from the state to which it
/// will be applied. Owner: the only thread that runs `io`.
class LeaseCheckpointer {
 public:
  using Done = std::function<void(raftkit::error_code)>;

  /// `io` and `context` must outlive this object, which must outlive the last run of `io`.
  LeaseCheckpointer(boost::asio::io_context& io,
                    const ServiceContext& context,
                    std::shared_ptr<lease::Lessor> lessor)
      : context_(context), lessor_(std::move(lessor)), timer_(io) {}

  /// Must be called for each change of leader, after the lessor has been notified.
  void on_status(const raftkit::NodeStatus& status);
  /// Implements lease::RemoveCheckpoint.
  void remove(raftkit::Term term, std::int64_t id, Done done);
  /// Records the checkpoints that are due now; the timer calls it.
  void record();
  void stop();

 private:
  struct Removal {
    std::int64_t id = 0;
    Done done;
  };

  void begin_term(raftkit::Term term);
  void wait();
  void propose_next();
  void propose_command(Command& command, Done done);

  const ServiceContext& context_;
  const std::shared_ptr<lease::Lessor> lessor_;
  boost::asio::steady_timer timer_;

  // These describe the terms of any leader, as this member has observed them.
  raftkit::Term newest_term_;
  lease::Clock::time_point term_began_ = lease::Clock::now();
  lease::Clock::duration previous_term_lasted_{0};

  // The term in which this member leads. The fields below belong to that term.
  std::optional<raftkit::Term> term_;
  std::deque<Removal> removals_;
  int passes_due_ = 0;
  bool is_in_flight_ = false;
  bool is_outcome_unknown_ = false;  // the last command may yet be applied
};

}  // namespace kvstore

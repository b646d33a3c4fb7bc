// The sizes of the messages that the other members can receive.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raftkit/message.hpp"

#include "driver/driver_state.hpp"
#include "driver/peers/outgoing.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class LogRetention;
class ReportExchange;

/// A transport closes a connection over which a message above its limit comes, and the sender
/// would repeat it for ever. This class carries out the rules S3 and S4 of docs/protocol.md.
/// Owner: driver.
class PayloadLimits {
 public:
  struct Needs {
    Proposals& proposals;
    Outgoing& outgoing;
    const ReportExchange& reports;
    LogRetention& retention;
    Ports& ports;
  };

  PayloadLimits(const DriverState& state, const Needs& needs)
      : state_(state),
        proposals_(needs.proposals),
        outgoing_(needs.outgoing),
        reports_(needs.reports),
        retention_(needs.retention),
        ports_(needs.ports) {}

  /// The members, or their limits, have changed.
  void review();
  /// Returns whether `envelope` is an append that may be too large, and so needs send().
  [[nodiscard]] bool concerns(const Envelope& envelope) const {
    const auto* append = std::get_if<AppendRequest>(&envelope.message);
    return append != nullptr && !append->entries.empty() &&
           (are_unequal_ || !proposals_.fits(append->entries.front().payload));
  }
  /// Queues an append in as many parts as its receiver needs.
  void send(Envelope envelope);

  [[nodiscard]] std::size_t limit_of(NodeId member) const;

 private:
  void bypass_log(NodeId follower, const Entry& entry);

  const DriverState& state_;
  Proposals& proposals_;
  Outgoing& outgoing_;
  const ReportExchange& reports_;
  LogRetention& retention_;
  Ports& ports_;
  bool are_unequal_ = false;
  std::uint64_t next_bypass_ = 0;  // in ticks
  Index reported_;                 // the last entry that was logged as too large
};

}  // namespace raftkit::driver

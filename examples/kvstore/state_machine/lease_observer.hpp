// The interface through which the state machine reports changes of leases.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "raftkit/result.hpp"

#include "mvcc/leases.hpp"
#include "mvcc/view.hpp"

namespace kvstore {

/// The state of a lease after a command. `lease` is empty if the lease was revoked.
struct LeaseChange {
  std::int64_t id = 0;
  std::optional<mvcc::Lease> lease;
};

/// The state machine calls these functions on the apply worker.
class LeaseObserver {
 public:
  LeaseObserver() = default;
  LeaseObserver(const LeaseObserver&) = delete;
  LeaseObserver& operator=(const LeaseObserver&) = delete;
  LeaseObserver(LeaseObserver&&) = delete;
  LeaseObserver& operator=(LeaseObserver&&) = delete;
  virtual ~LeaseObserver() = default;

  /// Reports changes in log order, before the clients that requested them get their responses.
  virtual void on_changes(std::span<const LeaseChange> changes) = 0;
  /// Reports that a snapshot has replaced the store. `view` holds the new set of leases.
  /// Errors: io_error, corrupt_data. An error stops the node.
  [[nodiscard]] virtual raftkit::Result<void> on_replaced(const mvcc::View& view) = 0;
};

}  // namespace kvstore

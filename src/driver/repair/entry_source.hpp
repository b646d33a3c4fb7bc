// How a member sends entries to another one whose log was damaged.
#pragma once

#include <vector>

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"

namespace raftkit::driver {

class PayloadLimits;
class ReportExchange;

/// Answers the requests of a LogRepair from the stored log. It needs no leader, and no sound state
/// or whole log of its own. Owner: Repairs.
class EntrySource {
 public:
  EntrySource(const DriverState& state,
              ReportExchange& reports,
              const PayloadLimits& payload_limits,
              Ports& ports)
      : state_(state), reports_(reports), payload_limits_(payload_limits), ports_(ports) {}

  /// `member` asks for the entries from `first` to `last`.
  void on_request(NodeId member, EntryId first, Index last);
  /// Returns false if the core has asked for these entries.
  [[nodiscard]] bool on_fetched(FetchId id, const Result<std::vector<Entry>>& entries);

 private:
  struct Request {
    NodeId member;
    EntryId first;
  };

  void answer(const Request& request, const std::vector<Entry>& entries);

  const DriverState& state_;
  ReportExchange& reports_;
  const PayloadLimits& payload_limits_;
  Ports& ports_;
  std::vector<Request> requests_;  // that are being read; at most one of each member
};

}  // namespace raftkit::driver

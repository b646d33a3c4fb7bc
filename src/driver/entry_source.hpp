// How a member sends entries to another one whose log was damaged.
#pragma once

#include <vector>

#include "driver/ports.hpp"

namespace raftkit::driver {

class Driver;

/// Answers the requests of a LogRepair from the stored log. It needs no leader, and no sound state
/// or whole log of its own. Owner: Repairs.
class EntrySource {
 public:
  EntrySource(Driver& driver, Ports& ports) : driver_(driver), ports_(ports) {}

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

  Driver& driver_;
  Ports& ports_;
  std::vector<Request> requests_;  // that are being read; at most one of each member
};

}  // namespace raftkit::driver

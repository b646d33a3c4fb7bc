// The checks that read one group's state or its stored snapshot through.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "runtime/scans.hpp"

namespace raftkit::runtime {

class Group;

/// The Scrubber sets the pace. Owner: the strand.
class StateChecks {
 public:
  explicit StateChecks(Group& group) : group_(group) {}

  /// Takes this group's turn in a round of checks.
  void take_turn();
  void step(std::size_t bytes);
  /// As in driver::GroupPorts.
  void compute_digest(const SnapshotMeta& state, std::uint64_t round);
  void on_transfer_failed(const Error& error);

 private:
  /// Reads what the next start, or a follower, would get.
  void verify_stored_state();
  void scan_state(const SnapshotMeta& state, std::optional<std::uint64_t> round);
  /// `open` runs on the apply worker, and `done` on the strand.
  void scan(std::function<Result<std::unique_ptr<DigestSource>>()> open, Scans::Done done);
  /// Any thread.
  void request_step();

  Group& group_;
  bool was_compared_ = false;  // since the last turn
};

}  // namespace raftkit::runtime

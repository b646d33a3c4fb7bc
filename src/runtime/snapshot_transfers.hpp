// The snapshots that one group sends to other members, and receives from them.
#pragma once

#include <atomic>
#include <memory>

#include "driver/repair/repairs.hpp"
#include "runtime/snapshot_gate.hpp"

namespace raftkit::runtime {

class Group;

/// Thread-safe: the transport's threads and the apply worker call it.
class SnapshotTransfers {
 public:
  /// `restores_by_copy`: the state machine writes a snapshot to the disk once more.
  SnapshotTransfers(Group& group, bool restores_by_copy)
      : group_(group), restores_by_copy_(restores_by_copy) {}

  /// Sends what the apply worker has opened for `request`.
  void send(Envelope request, SnapshotGate::Source source);
  /// `slot` is held while the snapshot is being received.
  [[nodiscard]] SnapshotGate::Sink accept(const Envelope& envelope, std::shared_ptr<void> slot);
  /// Returns whether a SnapshotRequest may be delivered: the group has stored that snapshot since
  /// its start, or does not need it. A start removes what was stored before it.
  [[nodiscard]] bool admit(EntryId last);
  void close(std::function<void()> done) { gate_->close(std::move(done)); }

  /// Copies what the transport's threads must know.
  void follow(const driver::Repairs& repairs) {
    wants_state_.store(repairs.wants_state(), std::memory_order_relaxed);
    lacks_entries_.store(repairs.lacks_entries(), std::memory_order_relaxed);
  }
  [[nodiscard]] bool is_receiving_state() const { return receiving_state_.use_count() > 1; }

 private:
  /// Runs on the strand.
  void begin(Envelope request, SnapshotGate::Source source);

  Group& group_;
  const std::shared_ptr<SnapshotGate> gate_ = std::make_shared<SnapshotGate>();
  /// A snapshot that is being received for a repair holds a copy.
  const std::shared_ptr<char> receiving_state_ = std::make_shared<char>();
  std::atomic<bool> wants_state_ = false;
  std::atomic<bool> lacks_entries_ = false;
  const bool restores_by_copy_;
};

}  // namespace raftkit::runtime

// How a member gets back the entries that were damaged in its log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"
#include "driver/reports/data_loss.hpp"

namespace raftkit::driver {

class ReportExchange;

/// The ID of the write that ends the repair.
inline constexpr PersistId kLogRepair{kLossRecord.value - 1};

/// Carries out the rules L2 to L4 of docs/protocol.md. The driver's core holds only the log before
/// the damage, and gets no input. A new driver replaces it when the log is whole. Owner: Repairs.
class LogRepair {
 public:
  LogRepair(const DriverState& state, LostEntries lost, ReportExchange& reports, Ports& ports);

  /// Call it only until is_complete().
  void tick();
  void receive(const Envelope& envelope);
  /// Adds a source that the readable part of the log does not name.
  void note_newcomer(NodeId peer);

  [[nodiscard]] Error describe() const;
  [[nodiscard]] const LostEntries& lost() const { return lost_; }
  /// Returns whether the repair is being written.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  /// The state that replaces the lost entries, if any, and its sender.
  [[nodiscard]] const SnapshotMeta& state() const { return snapshot_; }
  [[nodiscard]] NodeId state_source() const { return state_source_; }

 private:
  [[nodiscard]] std::vector<NodeId> sources() const;
  void ask_for_entries(NodeId source);
  void try_next_source();
  void take_entries(NodeId source, const AppendRequest& answer);
  void take_state(NodeId source, const SnapshotMeta& state);
  [[nodiscard]] bool holds(const EntryId& entry) const;
  [[nodiscard]] bool covers_loss(const EntryId& state) const;

  const DriverState& state_;
  ReportExchange& reports_;
  Ports& ports_;
  LostEntries lost_;
  std::size_t missing_ = 0;  // the position of the first entry in the tail that is still lost
  Index least_state_;
  std::set<NodeId> newcomers_;      // have joined after the last entry that this member can read
  std::uint64_t turn_ = 0;          // selects the source
  std::uint64_t futile_turns_ = 0;  // since the last entry has arrived
  std::uint64_t ticks_in_turn_ = 0;
  bool is_complete_ = false;
  SnapshotMeta snapshot_;
  NodeId state_source_;
};

}  // namespace raftkit::driver

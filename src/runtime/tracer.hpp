// The interfaces through which the simulator's checks watch an engine and its groups.
#pragma once

#include "driver/driver.hpp"
#include "hub/ports.hpp"

namespace raftkit::runtime {

class Group;

/// Gets a copy of the group's reports, before they have any effect.
class GroupTracer : public base::Interface {
 public:
  /// `group` has no replica until this has returned.
  virtual void on_recovered(Group& group, const driver::Recovered& recovered) = 0;
  /// May change the batch, to inject a fault.
  virtual void on_write(PersistBatch& batch) = 0;
  virtual void on_applied(const driver::ApplyBatch& batch) = 0;
  virtual void on_restored(const SnapshotMeta& snapshot) = 0;
  /// A damaged state machine has missed the entries up to `last`.
  virtual void on_skipped(Index last) = 0;
  virtual void on_replayed(const driver::ApplyBatch& batch) = 0;
  virtual void on_rebuilt(Index last) = 0;
  virtual void on_saved(const SnapshotMeta& snapshot, const Result<void>& outcome) = 0;
  virtual void on_event(const Event& event) = 0;
  virtual void on_stall(const driver::StallReport& report) = 0;
  virtual void on_status_changed() = 0;
  virtual void on_flushed() = 0;
  virtual void on_failed(const Error& error) = 0;
};

/// The same for what the groups share.
class EngineTracer : public base::Interface {
 public:
  [[nodiscard]] virtual GroupTracer& tracer_of(GroupId group) = 0;
  virtual void before_tick() = 0;
  virtual void after_turn(std::size_t awake_before) = 0;
  virtual void on_maintenance(const hub::LogMaintenance& maintenance) = 0;
  virtual void on_event(const hub::HostEvent& event) = 0;
};

}  // namespace raftkit::runtime

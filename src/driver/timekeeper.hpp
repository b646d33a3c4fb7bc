// The clock of a group whose commands carry a time, as the driver sees it.
#pragma once

#include <cstdint>

#include "raftkit/ready.hpp"

#include "base/interface.hpp"

namespace raftkit::driver {

/// The time that a replica would give a command that follows the end of its log.
struct ClockReading {
  EntryId last;
  std::uint64_t time = 0;
};

/// Carries out the rules T1 to T3 of docs/protocol.md. Owner: driver.
class Timekeeper : public base::Interface {
 public:
  /// The replica starts with a log that ends at `last`.
  virtual void begin(EntryId last) = 0;
  /// Gives the present time to a command that this replica is about to append as the leader of
  /// `term`.
  virtual void stamp(Bytes& command, Term term) = 0;
  /// Call it for everything that enters the log.
  virtual void on_write(const PersistBatch& batch) = 0;
  /// Takes another replica's time if that is later, and holds for this replica's log.
  virtual void take(const ClockReading& reading) = 0;

  /// Returns false while the time depends on commands that are not applied yet.
  [[nodiscard]] virtual bool can_stamp(Index applied) const = 0;
  [[nodiscard]] virtual ClockReading read() const = 0;
  /// Returns whether a command has entered the log since begin().
  [[nodiscard]] virtual bool has_seen_stamp() const = 0;
};

}  // namespace raftkit::driver

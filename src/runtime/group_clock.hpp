// Makes one clock of the ClusterClocks of a group's replicas.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "raftkit/sessions.hpp"

#include "driver/timekeeper.hpp"

namespace raftkit::runtime {

/// The replica's time is never more than the stamp of a command in its log, plus the time that has
/// passed since that command was stamped. Whichever replica leads next can therefore stamp its own
/// time. Owner: the engine's strand.
class GroupClock final : public driver::Timekeeper {
 public:
  /// Errors: invalid_argument, if the clock has the time of another group.
  [[nodiscard]] static Result<void> claim(ClusterClock& clock, ClusterId cluster, GroupId group);

  explicit GroupClock(std::shared_ptr<ClusterClock> clock);
  GroupClock(const GroupClock&) = delete;
  GroupClock(GroupClock&&) = delete;
  GroupClock& operator=(const GroupClock&) = delete;
  GroupClock& operator=(GroupClock&&) = delete;
  ~GroupClock() override;

  void begin(EntryId last) override;
  void stamp(Bytes& command, Term term) override;
  [[nodiscard]] bool can_stamp(Index applied) const override {
    return applied >= anchor_ || clock_->now() + 1'000 < horizon();
  }
  void on_write(const PersistBatch& batch) override;
  void take(const driver::ClockReading& reading) override;
  [[nodiscard]] driver::ClockReading read() const override { return {last_, clock_->now()}; }
  [[nodiscard]] bool has_seen_stamp() const override { return has_seen_stamp_; }

  /// Returns the latest time to which one command can advance the state.
  [[nodiscard]] std::uint64_t horizon() const;

 private:
  /// A reading from a log that is ahead of this replica's. The entries in between may make it
  /// valid, or set the clock back to an old stamp.
  struct Early {
    driver::ClockReading reading;
    std::uint64_t local_time = 0;  // at which the reading was current
  };

  [[nodiscard]] driver::ClockReading as_of_now(const Early& early) const;
  void anchor_at(EntryId entry);
  void follow_log(const PersistBatch& batch);

  std::shared_ptr<ClusterClock> clock_;
  Index anchor_;             // No later entry of the log has a stamp.
  std::vector<Term> terms_;  // The leaders of these terms have had the entry at `anchor_`.
  EntryId last_;
  Term stamped_in_;
  std::optional<Early> early_;  // Its sender may be gone when the log has caught up.
  bool has_seen_stamp_ = false;
};

}  // namespace raftkit::runtime

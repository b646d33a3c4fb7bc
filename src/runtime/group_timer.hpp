// Proposes the command that a state machine has named for its next deadline.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "raftkit/result.hpp"
#include "raftkit/state_machine.hpp"

namespace raftkit::runtime {

class Group;

/// Only a leader that has applied an entry of its own term proposes, and only in that term. So it
/// has seen what every earlier leader's timer has done. Owner: the engine's strand, unless a method
/// says otherwise.
class GroupTimer {
 public:
  struct Next {
    std::uint64_t at = 0;
    Bytes request;
    std::uint32_t version = 0;
    Term term;  ///< of the last entry that was applied
  };
  using Answer = Result<std::optional<Next>>;

  explicit GroupTimer(Group& group) : group_(group) {}

  /// Entries are passed to the state machine.
  void on_dispatch(bool leads) { is_wanted_.store(leads, std::memory_order_relaxed); }
  /// The apply worker calls it when it has applied an entry of `term`.
  [[nodiscard]] Answer ask(Term term) const;
  void set(Answer answer);
  /// Proposes the command if it is due, and otherwise has the engine call again when it may be.
  void review() {
    if (next_ && !is_proposing_) maybe_propose(*next_);
  }
  [[nodiscard]] const std::optional<Next>& next() const { return next_; }
  /// Returns the milliseconds since the next deadline, or 0 if it has not come.
  [[nodiscard]] std::uint64_t overdue() const;

 private:
  [[nodiscard]] Answer ask_once(Term term) const;
  void maybe_propose(const Next& next);
  void on_outcome(const Next& sent, error_code failed);

  Group& group_;
  std::atomic<bool> is_wanted_ = false;
  std::optional<Next> next_;
  bool is_proposing_ = false;
  Index idle_up_to_;  // The last store of the time gets this index if no command comes first.
  std::uint64_t repetitions_ = 0;  // of one command for one deadline
  std::uint64_t idle_since_ = 0;   // as the cluster time, and so is the next one
  std::uint64_t store_at_ = 0;
  bool has_warned_ = false;
  EntryId unsettled_;               // A command that has failed may still be in the log up to here.
  std::uint64_t paused_until_ = 0;  // as Engine::now(), and so is the next one
  std::uint64_t planned_ = 0;
};

}  // namespace raftkit::runtime

// The places in a replica's log at which backups of one instant want its state.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "raftkit/raw_node.hpp"

#include "base/unique_function.hpp"

namespace raftkit::driver {

/// It ends when its owner destroys it. The owner must have the driver flushed when a hold ends.
struct Cut {
  EntryId last;
  bool holds_proposals = true;
  /// The driver calls it before it passes a later entry to the state machine. After an election or
  /// a snapshot, the state may then end with another entry than `last`.
  base::UniqueFunction<void()> capture = {};
};

/// Owner: driver.
class Cuts {
 public:
  void add(const std::shared_ptr<Cut>& cut) {
    std::erase_if(cuts_, [](const auto& each) { return each.expired(); });
    cuts_.push_back(cut);
  }

  /// Returns whether a leader must append nothing.
  [[nodiscard]] bool hold_proposals() const {
    return any([](const Cut& each) { return each.holds_proposals; });
  }
  /// Returns whether pass() has a capture to call before that entry.
  [[nodiscard]] bool lie_before(Index next) const {
    return any([next](const Cut& each) { return each.capture && each.last.index < next; });
  }
  void pass(Index next) {
    for (const auto& each : cuts_) {
      if (const auto cut = each.lock(); cut != nullptr && cut->last.index < next) cut->capture();
    }
  }

  /// Keeps a forwarded proposal until the hold ends, unless there is none. A refusal would cost its
  /// sender a whole tick. The senders limit the bytes that they have forwarded.
  [[nodiscard]] bool maybe_keep(Envelope& forwarded, bool leads) {
    if (kept_.empty() && !(leads && hold_proposals())) return false;
    kept_.push_back(std::move(forwarded));
    return true;
  }
  [[nodiscard]] bool has_kept() const { return !kept_.empty(); }
  [[nodiscard]] std::vector<Envelope> take_kept() { return std::exchange(kept_, {}); }

 private:
  template <class Predicate>
  [[nodiscard]] bool any(const Predicate& holds) const {
    return std::ranges::any_of(cuts_, [&holds](const std::weak_ptr<Cut>& each) {
      const auto cut = each.lock();
      return cut != nullptr && holds(*cut);
    });
  }

  std::vector<std::weak_ptr<Cut>> cuts_;
  std::vector<Envelope> kept_;
};

}  // namespace raftkit::driver

// How much of its log a leader sends to witnesses.
#pragma once

#include <algorithm>
#include <cstdint>

#include "raftkit/types.hpp"

namespace raftkit::core {

/// Decides when a leader leans on its witnesses, and when it stops. These are the rules W4, W5, W8
/// and W9 of docs/protocol.md.
///
/// Owner: the leader.
class Reliance {
 public:
  /// What the leader sees at a tick.
  struct View {
    Index last;
    Index commit;
    Index stored;            ///< the highest index that is durable on a quorum of data voters
    bool hears_data_quorum;  ///< the data voters that answer are a quorum
  };

  void tick(const View& view, std::uint32_t election_timeout_ticks);
  void lean();
  /// Lets the witnesses have the entries up to `index`.
  void release(Index index) { limit_ = std::max(limit_, index); }

  /// Returns the last entry that a witness may get.
  [[nodiscard]] Index limit() const { return limit_; }
  [[nodiscard]] bool is_leaning() const { return phase_ == Phase::leaning; }
  /// Returns whether some entries may be committed without a quorum of data voters.
  [[nodiscard]] bool relies() const { return phase_ != Phase::in_step; }

 private:
  enum class Phase : std::uint8_t { in_step, leaning, returning };

  void await(Index goal);

  Index limit_;
  Index goal_;                // what the data voters have to store next
  std::uint32_t waited_ = 0;  // ticks since the goal was set
  Phase phase_ = Phase::in_step;
};

}  // namespace raftkit::core

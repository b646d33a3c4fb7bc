// What a member tells its group about itself: its name, its data directory, its level, and where
// its state comes from.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "driver/driver_state.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class FailurePort;

/// Returns the member of whose state that of `member` is an unconfirmed copy, or 0.
[[nodiscard]] NodeId origin_of(const Member& member);

/// Proposes the member's description after a start, and again when the group has another level on
/// record for it. base/level.hpp has the rules of levels. Owner: driver.
class Publication {
 public:
  struct Needs {
    Proposals& proposals;
    FailurePort& failures;
    Ports& ports;
  };

  /// `self` is DriverOptions::self, whose level this object sets.
  Publication(const DriverState& state, Member& self, const Needs& needs)
      : state_(state),
        proposals_(needs.proposals),
        failures_(needs.failures),
        ports_(needs.ports),
        self_(self) {}

  /// As Node::hold_level().
  void hold_level(std::optional<std::uint32_t> level);
  /// Records the member of whose state this one's is a copy (R8), or 0 once that is confirmed.
  void set_origin(NodeId origin);
  [[nodiscard]] NodeId origin() const { return origin_of(self_); }
  /// Publishes the member again if the group has another level or other settings on record for it.
  void check_level();
  /// Proposes the description if it is due, and admits the proposals that the level allows.
  void flush();

  [[nodiscard]] bool is_done() const { return stage_ == Stage::done; }

 private:
  enum class Stage : std::uint8_t { due, proposed, done };

  void publish();
  /// Returns whether the publication is unnecessary, or must wait until that is known.
  [[nodiscard]] bool maybe_skip();
  void on_applied();

  const DriverState& state_;
  Proposals& proposals_;
  FailurePort& failures_;
  Ports& ports_;
  Member& self_;
  Stage stage_ = Stage::due;
  std::uint64_t done_at_ = 0;  // in ticks
};

}  // namespace raftkit::driver

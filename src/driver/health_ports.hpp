// What a driver needs from the world to compare and repair its replica.
#pragma once

#include <cstdint>
#include <string>

#include "raftkit/health.hpp"
#include "raftkit/message.hpp"

namespace raftkit::driver {

/// Returns whether an error of the state machine's worker can be mended with another member's
/// state. Only the stores report corrupt_data and not_found there.
[[nodiscard]] inline bool is_damage(const Error& error) {
  return error == Errc::damaged || error == Errc::corrupt_data || error == Errc::not_found;
}

/// A snapshot for a repair is sent in this term. It claims no leadership, and never reaches the
/// core.
inline constexpr Term kRepairTerm{0};

/// One step, for the operator's log.
struct HealthReport {
  enum class Kind : std::uint8_t {
    damaged,
    suspended,
    no_source,
    no_space,
    not_compared,
    installing,
    repaired,
    refused,
    snapshot_damaged,
    disputed
  };
  Kind kind = Kind::damaged;
  std::string detail = {};
};

/// The rules are those of Ports. The state machine's worker carries out the first two.
class HealthPorts {
 public:
  HealthPorts() = default;
  HealthPorts(const HealthPorts&) = delete;
  HealthPorts(HealthPorts&&) = delete;
  HealthPorts& operator=(const HealthPorts&) = delete;
  HealthPorts& operator=(HealthPorts&&) = delete;
  virtual ~HealthPorts() = default;

  /// Restores the stored snapshot, and applies the log after it up to `last`. Ends in
  /// Repairs::rebuilt().
  virtual void rebuild_state(const SnapshotMeta& snapshot, EntryId last) = 0;
  /// Ends in Comparisons::answer().
  virtual void compute_digest(const SnapshotMeta& state, std::uint64_t round) = 0;
  /// Returns whether a snapshot for a repair is arriving.
  [[nodiscard]] virtual bool is_receiving_state() const = 0;
  virtual void observe_health(const HealthReport& report) = 0;
};

}  // namespace raftkit::driver

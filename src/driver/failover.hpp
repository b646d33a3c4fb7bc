// Fast failover: early elections after the leader's process has died, or the leader has left.
#pragma once

#include <cstdint>
#include <optional>

#include "base/random.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class Driver;

/// If the connection to the leader breaks and its host refuses a new one, the leader's process has
/// exited. Its followers then need not wait for an election timeout. They campaign a few times,
/// after short random delays that grow, and then fall back to the election timeout. With leases
/// each voter has promised to wait, so nothing happens early.
///
/// Owner: driver.
class Failover {
 public:
  enum class FirstCampaign : std::uint8_t { now, after_jitter };

  Failover(Driver& driver, RawNode& node, Proposals& proposals, Ports& ports);

  /// The leader is known to be gone, so the node may vote for another at once.
  void abandon_leader() { node_.forget_leader(); }
  /// Begins the campaigns, unless a leader is known.
  void campaign_early(FirstCampaign first);

  void on_peer(const PeerReport& report);
  void on_leader(std::optional<NodeId> leader);
  /// `before` is the membership without the entries that were just dispatched.
  void on_members_changed(const Membership& before);
  void tick();
  void alarm();

  [[nodiscard]] bool follows_departed_leader() const;
  [[nodiscard]] bool is_idle() const { return !departure_; }

 private:
  /// A leader that was removed or demoted in the term that it led.
  struct Departure {
    NodeId leader;
    Term term;
    std::uint64_t at = 0;  // in ticks
  };
  static constexpr std::uint32_t kCampaigns = 5;

  void replace_leader();
  void set_alarm();

  Driver& driver_;
  RawNode& node_;
  Proposals& proposals_;
  Ports& ports_;
  base::Random random_;
  std::optional<NodeId> lost_leader_;  // until it is back, or another node leads
  std::optional<Departure> departure_;
  std::uint32_t campaigns_left_ = 0;
};

}  // namespace raftkit::driver

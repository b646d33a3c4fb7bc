// Fast failover: early elections after the leader's process has died, or the leader has left.
#pragma once

#include <cstdint>
#include <optional>

#include "base/random.hpp"
#include "driver/driver_state.hpp"
#include "driver/lease.hpp"
#include "driver/ports.hpp"
#include "driver/proposals.hpp"

namespace raftkit::driver {

class LeaderHandover;
class LogRetention;
class Probation;
class ReportExchange;

/// If the connection to the leader breaks and its host refuses a new one, the leader's process has
/// exited. Its followers then need not wait for an election timeout. They campaign a few times,
/// one after another, and then fall back to the election timeout. With leases each voter has
/// promised to wait, so nothing happens early. Followers also try to replace a blocked leader (C6).
///
/// Owner: driver.
class Failover {
 public:
  enum class FirstCampaign : std::uint8_t { now, after_jitter };

  struct Needs {
    RawNode& node;
    const Promise& promise;
    Proposals& proposals;
    const LeaderHandover& handover;
    const ReportExchange& reports;
    const LogRetention& retention;
    const Probation& probation;
    Ports& ports;
  };

  Failover(const DriverState& state, const Needs& needs);

  /// The leader is known to be gone, so the node may vote for another at once.
  void abandon_leader() { node_.forget_leader(); }
  /// Begins the campaigns, unless a leader is known.
  void campaign_early(FirstCampaign first);

  void on_peer(const PeerReport& report);
  void on_leader(std::optional<NodeId> leader);
  /// `before` is the membership without the entries that were just dispatched.
  void on_members_changed(const Membership& before);
  void on_vote_request(const Envelope& envelope, const VoteRequest& request);
  /// Returns whether this member would help to replace its leader, if that is blocked.
  [[nodiscard]] bool defies_leader() const;
  /// Returns whether it is asking for pre-votes against a blocked leader.
  [[nodiscard]] bool is_challenging() const;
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
  void challenge_blocked_leader();
  /// Sets the alarm for this member's slot, after so many rounds in which each voter has one.
  void set_alarm(std::uint32_t rounds);

  const DriverState& state_;
  RawNode& node_;
  const Promise& promise_;
  Proposals& proposals_;
  const LeaderHandover& handover_;
  const ReportExchange& reports_;
  const LogRetention& retention_;
  const Probation& probation_;
  Ports& ports_;
  base::Random random_;
  std::optional<NodeId> lost_leader_;  // until it is back, or another node leads
  std::optional<Departure> departure_;
  std::optional<NodeId> last_leader_;
  std::uint32_t campaigns_left_ = 0;
  Term split_term_;                  // in which this candidate has heard of a rival
  std::uint64_t challenged_at_ = 0;  // in ticks; 0: no blocked leader is being challenged
};

}  // namespace raftkit::driver

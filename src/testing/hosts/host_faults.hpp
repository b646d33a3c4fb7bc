// The faults of a simulation of hosts.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "testing/hosts/host_fleet.hpp"
#include "testing/hosts/placement.hpp"

namespace raftkit::testing {

/// Injects faults at random times. Each seed enables some kinds. Every fault records which groups
/// it disturbs; the others must not hold an election. Owner: the simulation.
class HostFaults {
 public:
  HostFaults(HostWorld& world, HostFleet& fleet, Placement& placement);

  void start();
  /// Ends all faults. Hosts that are down start again, except HostFleet::dead.
  void heal();
  /// Crashes a host, which then stays down.
  void kill_for_good(SimHost& host);
  /// Asks for the first number of members in each site again, where a change has left another.
  void restore_layouts();

 private:
  /// Where a fault strikes, and until when. Each kind uses what it needs.
  struct Target {
    SimHost& host;  // it is responsive
    NodeId other;   // another host
    GroupId group;
    SimTime end;
  };
  enum class Scope : std::uint8_t { group, process, disk, network };
  struct Kind {
    std::string_view name;
    Scope scope;
    /// Returns false if the fault cannot strike now.
    bool (HostFaults::*inject)(const Target&);
  };

  [[nodiscard]] static std::span<const Kind> kinds();
  void enable_host_kinds();
  void plan_next();
  void inject(const Kind& kind);
  void disturb_all(SimTime end);
  /// Disturbs only the groups that cannot do without the host, if nothing else is wrong.
  void disturb_by_loss(const SimHost& host, SimTime end);
  void go_down(SimHost& host, SimNetwork::Farewell farewell, SimTime end);
  /// Runs `action` at `end`, unless all faults have ended before.
  void at(SimTime end, SimAction action);

  // host_faults.cpp: processes and disks
  bool kill(const Target& target);
  bool cut_power(const Target& target);
  bool kill_several(const Target& target);
  bool kill_amid(const Target& target);
  bool stop(const Target& target);
  bool pause(const Target& target);
  bool change_clock(const Target& target);
  bool upgrade(const Target& target);
  bool wipe(const Target& target);
  bool duplicate(const Target& target);
  bool slow_disk(const Target& target);
  bool hang_disk(const Target& target);
  bool fill_disk(const Target& target);
  bool break_disk(const Target& target);
  bool fail_sync(const Target& target);
  bool damage_disk(const Target& target);
  [[nodiscard]] bool can_lose(const SimHost& host) const;
  void replace(SimHost& host);
  void start_impostor(NodeId id, SimHost::Kind kind, SimTime end);

  // network_faults.cpp
  bool split(const Target& target);
  bool isolate(const Target& target);
  bool mute(const Target& target);
  bool deafen(const Target& target);
  bool cut_pair(const Target& target);
  bool flap(const Target& target);
  bool slow_path(const Target& target);
  bool reset(const Target& target);
  bool corrupt(const Target& target);
  bool replay(const Target& target);
  bool oversize(const Target& target);
  bool garble(const Target& target);
  /// Returns the number of a new fault of paths, which heals at `end`.
  [[nodiscard]] SimNetwork::Fault path_fault(SimTime end);

  // group_faults.cpp
  bool end_group(const Target& target);
  bool stop_group(const Target& target);
  bool lose_notices(const Target& target);
  bool end_group_silently(const Target& target);
  bool hang_state_machine(const Target& target);
  bool fail_state_machine(const Target& target);
  bool spoil_batch(const Target& target);
  bool transfer(const Target& target);
  bool move(const Target& target);
  bool move_while_away(const Target& target);
  bool demote(const Target& target);
  bool start_erased(const Target& target);
  /// Returns a replica of the group, often its leader, and disturbs the group. Null if it has none.
  [[nodiscard]] SimReplica* strike(const Target& target);
  [[nodiscard]] bool can_change(GroupId group) const;
  void move_back(GroupId group, NodeId host);

  // site_faults.cpp
  [[nodiscard]] static std::span<const Kind> site_kinds();
  void enable_site_kinds();
  bool lose_site(const Target& target);
  bool lose_witness(const Target& target);
  bool restart_last_site(const Target& target);
  bool cut_sites(const Target& target);
  bool slow_site(const Target& target);
  bool change_members(const Target& target);
  bool change_while_relying(const Target& target);
  bool ask_for_bad_change(const Target& target);
  void take_down(Site site, SimTime end);
  [[nodiscard]] std::vector<NodeId> wanted_in(GroupId group, Site site) const;
  void want_another(GroupId group, Site site);
  /// Returns false if the group has its first layout already.
  bool restore_layout(GroupId group);

  HostWorld& world_;
  HostFleet& fleet_;
  Placement& placement_;
  std::vector<const Kind*> enabled_;
  SimTime longest_pause_{0};  // between two faults
  bool is_healed_ = false;
  bool has_impostor_ = false;
  SimTime hosts_faulty_until_{0};
  SimNetwork::Fault last_path_fault_ = 0;
};

}  // namespace raftkit::testing

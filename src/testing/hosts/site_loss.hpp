// The loss of one site of groups that are in step, and the check of how long writes stop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "testing/hosts/group_clients.hpp"

namespace raftkit::testing {

/// Owner: the simulation.
class SiteLoss {
 public:
  SiteLoss(HostWorld& world, HostFleet& fleet, GroupClients& clients)
      : world_(world), fleet_(fleet), clients_(clients) {}

  /// Loses a site at a random moment under load, and requires that each group acknowledges a new
  /// write within three election timeouts. The remaining data site may then lose power, and has to
  /// serve again by itself. Call it when all goals are met. HostFaults::heal() ends the loss.
  void run();

 private:
  enum class Manner : std::uint8_t { power_cut, kill, cut_off };

  void spread_sites();
  void await_calm();
  [[nodiscard]] bool is_in_step(GroupId group) const;
  void lose(Site site, Manner manner);
  void measure_gaps(Manner manner);
  void restart_survivors();
  /// Writes to each group at every tick until it has acknowledged one of these writes. Returns
  /// false if that takes a group longer than `limit`.
  [[nodiscard]] bool await_writes(SimTime limit);
  void write(GroupId group);
  void run_for(SimTime time);

  HostWorld& world_;
  HostFleet& fleet_;
  GroupClients& clients_;
  Site lost_ = Site::first;
  SimTime writing_since_{0};
  std::map<GroupId, SimTime> waited_;  // for the first acknowledgement since then
};

}  // namespace raftkit::testing

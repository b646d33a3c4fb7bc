#include "jepsen-lite/fault.hpp"

#include <algorithm>
#include <numeric>

namespace raftkit::jepsen {

const std::vector<FaultKind>& fault_kinds() {
  static const std::vector<FaultKind> kinds = {
      {"members", Equipment::none, true, make_replacement},
      {"late-member", Equipment::none, true, make_late_member},
      {"certificates", Equipment::certificates, false, make_new_certificates},
      {"partition", Equipment::network, false, make_partition},
      {"loss", Equipment::network, false, make_loss},
      {"delay", Equipment::network, false, make_delay},
      {"reset", Equipment::network, false, make_reset},
      {"bandwidth", Equipment::network, false, make_bandwidth},
      {"firewall", Equipment::network, false, make_firewall},
      {"slow-log", Equipment::slow_disks, false, make_slow_log},
      {"slow-disk", Equipment::slow_disks, false, make_slow_disk},
      {"hanging-disk", Equipment::slow_disks, false, make_hanging_disk},
      {"clock", Equipment::clocks, false, make_clock_jump},
      {"pause", Equipment::none, false, make_pause},
      {"full-disk", Equipment::disks, true, make_full_disk},
      {"kill", Equipment::none, true, make_kill},
      {"power", Equipment::disks, true, make_power_cut},
      {"site", Equipment::network_and_disks, true, make_site_loss, true},
  };
  return kinds;
}

std::vector<std::size_t> choose_members(Cluster& cluster, Random& random) {
  std::vector<std::size_t> members(cluster.size());
  std::iota(members.begin(), members.end(), std::size_t{0});
  std::shuffle(members.begin(), members.end(), random);
  const std::size_t majority = members.size() / 2 + 1;
  switch (random() % 6) {
    case 0:
    case 1:
      if (const auto leader = cluster.leader()) members = {*leader};
      members.resize(1);
      break;
    case 2:
      members.resize(1);
      break;
    case 3:
      members.resize(members.size() - majority);
      break;
    case 4:
      members.resize(majority);
      break;
    default:
      break;
  }
  return members;
}

std::string names_of(const std::vector<std::size_t>& members) {
  std::string names;
  for (const std::size_t member : members)
    names += (names.empty() ? "n" : " n") + std::to_string(member);
  return names;
}

}  // namespace raftkit::jepsen

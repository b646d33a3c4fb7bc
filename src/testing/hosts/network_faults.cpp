// The faults of the paths and connections between hosts.
#include <set>

#include "testing/hosts/host_faults.hpp"

namespace raftkit::testing {

SimNetwork::Fault HostFaults::path_fault(SimTime end) {
  at(end, [this, fault = ++last_path_fault_] { world_.network.heal(fault); });
  return last_path_fault_;
}

bool HostFaults::split(const Target& target) {
  std::set<NodeId> half{target.host.id()};
  for (const auto& [id, host] : fleet_.hosts) {
    if (id != target.other && chance(world_.random, 50)) half.insert(id);
  }
  const SimNetwork::Fault fault = path_fault(target.end);
  for (const auto& [from, sender] : fleet_.hosts) {
    for (const auto& [to, receiver] : fleet_.hosts) {
      if (half.contains(from) != half.contains(to)) world_.network.cut(from, to, fault);
    }
  }
  return true;
}

bool HostFaults::isolate(const Target& target) {
  const SimNetwork::Fault fault = path_fault(target.end);
  for (const auto& [id, host] : fleet_.hosts)
    world_.network.cut(target.host.id(), id, fault);
  return deafen(target);
}

bool HostFaults::mute(const Target& target) {
  world_.network.cut(target.host.id(), target.other, path_fault(target.end));
  return true;
}

bool HostFaults::deafen(const Target& target) {
  const SimNetwork::Fault fault = path_fault(target.end);
  for (const auto& [id, host] : fleet_.hosts)
    world_.network.cut(id, target.host.id(), fault);
  return true;
}

/// The other hosts are bridges between the two.
bool HostFaults::cut_pair(const Target& target) {
  world_.network.cut(target.other, target.host.id(), path_fault(target.end));
  return mute(target);
}

bool HostFaults::flap(const Target& target) {
  const auto period = [this] {
    return between(world_.random, milliseconds(50), milliseconds(500));
  };
  const SimTime healed = world_.clock.now() + period();
  const SimTime next = healed + period();
  if (next >= target.end) return false;
  world_.network.cut(target.host.id(), target.other, path_fault(healed));
  at(next, [this, target] { flap(target); });
  return true;
}

bool HostFaults::slow_path(const Target& target) {
  const SimTime extra = milliseconds(50U << world_.random.below(6));
  world_.network.slow(target.host.id(), target.other, extra, path_fault(target.end));
  // What was sent before the end arrives after it.
  world_.paths_faulty_until = std::max(world_.paths_faulty_until, target.end + extra);
  disturb_all(target.end + extra);
  return true;
}

bool HostFaults::reset(const Target& target) {
  world_.network.reset(target.host.id(), target.other);
  return true;
}

bool HostFaults::corrupt(const Target& target) {
  world_.network.corrupt(target.host.id(), target.other);
  return true;
}

bool HostFaults::replay(const Target& target) {
  return world_.network.replay(target.host.id(), target.other, world_.random.below(1'000));
}

bool HostFaults::oversize(const Target& target) {
  return target.host.transport().announce_too_much(target.other, world_.random.below(4));
}

bool HostFaults::garble(const Target& /*target*/) {
  return world_.network.garble_next_record(world_.random.below(1'000));
}

}  // namespace raftkit::testing

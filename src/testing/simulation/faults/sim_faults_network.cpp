// The faults of the paths and connections between hosts.
#include <algorithm>
#include <string>
#include <vector>

#include "testing/simulation/sim_faults.hpp"

namespace raftkit::testing {

SimNetwork::Fault SimFaults::path_fault(SimTime lasts) {
  disturb_paths(lasts);
  after(lasts, [this, fault = ++last_path_fault_] { world_.network.heal(fault); });
  return last_path_fault_;
}

bool SimFaults::cut(SimTime lasts, const Paths& is_cut) {
  const SimNetwork::Fault fault = path_fault(lasts);
  victims_.clear();
  for (const auto& [from, sender] : world_.hosts) {
    std::string receivers;
    for (const auto& [to, receiver] : world_.hosts) {
      if (from == to || !is_cut(*sender, *receiver)) continue;
      world_.network.cut(from, to, fault);
      receivers += ' ' + std::to_string(to.value);
    }
    if (!receivers.empty())
      victims_ += (victims_.empty() ? "" : "; ") + std::to_string(from.value) + " to" + receivers;
  }
  return !victims_.empty();
}

void SimFaults::flap(const Target& target, SimTime left) {
  if (world_.is_healed || left <= SimTime(0)) return;
  const SimTime broken = between(world_.random, milliseconds(50), milliseconds(500));
  const SimTime period = broken + between(world_.random, milliseconds(50), milliseconds(500));
  Target once = target;
  once.fault = target.b / 16 % 2 == 0 ? SimFault::cut_link : SimFault::mute;
  once.lasts = std::chrono::duration_cast<milliseconds>(std::min(broken, left));
  strike_paths(once);
  after(period, [this, target, rest = left - period] { flap(target, rest); });
}

namespace {

bool are_apart_in_ring(const SimGroup& group, const SimHost& one, const SimHost& other) {
  const std::vector<SimReplica*> ring = group.members();
  const auto place = [&](const SimHost& host) {
    return std::ranges::find_if(ring,
                                [&](const SimReplica* each) { return &each->host() == &host; });
  };
  const auto distance = std::abs(place(one) - place(other));
  return place(one) != ring.end() && place(other) != ring.end() && distance > 1 &&
         distance < std::ssize(ring) - 1;
}

}  // namespace

bool SimFaults::strike_paths(const Target& target) {
  const NodeId one = target.host.id();
  const NodeId other = target.other.id();
  const auto cut_if = [&](const auto& is_cut) {
    return cut(target.lasts,
               [&](const SimHost& from, const SimHost& to) { return is_cut(from.id(), to.id()); });
  };
  const auto are_apart = [&](NodeId from, NodeId to) {
    return (target.a >> from.value % 16 & 1U) != (target.a >> to.value % 16 & 1U);
  };

  switch (target.fault) {
    case SimFault::split:
      return cut_if(are_apart);
    case SimFault::bridge:
      return cut_if([&](NodeId from, NodeId to) {
        return are_apart(from, to) && from != other && to != other;
      });
    case SimFault::isolate_leader:
      return cut_if([&](NodeId from, NodeId to) { return from == one || to == one; });
    case SimFault::deafen:
    case SimFault::deafen_leader:
      return cut_if([&](NodeId /*from*/, NodeId to) { return to == one; });
    case SimFault::mute:
      return cut_if([&](NodeId from, NodeId to) { return from == one && to == other; });
    case SimFault::cut_link:
      return cut_if(
          [&](NodeId from, NodeId to) { return std::minmax(from, to) == std::minmax(one, other); });
    case SimFault::ring:
      return cut(target.lasts, [&](const SimHost& from, const SimHost& to) {
        return are_apart_in_ring(target.in, from, to);
      });
    case SimFault::flap:
      flap(target, target.lasts);
      return one != other;
    case SimFault::slow_path:
      victims_ += " to " + std::to_string(other.value);
      world_.network.slow(one, other, milliseconds(1 + target.a % 1500), path_fault(target.lasts));
      return one != other;
    case SimFault::thin_link: {
      const SimNetwork::Fault fault = path_fault(target.lasts);
      const bool is_inward = target.b % 2 == 0;
      for (const auto& [id, host] : world_.hosts)
        world_.network.throttle(
            is_inward ? id : one, is_inward ? one : id, 50U << target.b / 2 % 4, fault);
      return true;
    }
    default:
      return false;
  }
}

bool SimFaults::strike_connection(const Target& target) {
  const NodeId from = target.host.id();
  const NodeId to = target.other.id();
  if (target.fault == SimFault::garble) {
    victims_ = "the next snapshot";
    return world_.network.garble_next_record(target.b);
  }
  if (from == to) return false;
  victims_ += " to " + std::to_string(to.value);
  disturb_paths(target.lasts);

  if (target.fault == SimFault::replay) return world_.network.replay(from, to, target.b / 16);
  if (target.fault == SimFault::oversize)
    return target.host.is_up() && target.host.transport().announce_too_much(to, target.b / 16);
  target.fault == SimFault::corrupt ? world_.network.corrupt(from, to)
                                    : world_.network.reset(from, to);
  return true;
}

}  // namespace raftkit::testing

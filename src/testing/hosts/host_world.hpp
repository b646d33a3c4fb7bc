// The state that all parts of a simulation of hosts share.
#pragma once

#include <cstdint>
#include <iomanip>
#include <map>
#include <optional>
#include <ostream>
#include <set>
#include <string_view>

#include "driver/recovery.hpp"
#include "hub/options.hpp"
#include "testing/hosts/host_simulation.hpp"
#include "testing/simulation/sim_checks.hpp"
#include "testing/simulation/sim_trace.hpp"
#include "testing/simulation/sim_transport.hpp"

namespace raftkit::testing {

inline constexpr SimTime kHostTick = milliseconds(100);

/// Where a host stands. The hosts of the third site run only witnesses, and the others none.
enum class Site : std::uint8_t { first, second, third };

/// The settings that the seed chooses for all hosts.
struct HostSettings {
  hub::HubOptions hub;
  driver::DriverOptions driver;
  transport::PeerLinkOptions link;
  std::size_t socket_bytes = std::size_t{1} << 20;
  SimTime turn_delay{0};  ///< the longest time from an input to the next turn
  SimTime apply_delay = microseconds(200);
  std::uint32_t max_padding_bytes = 0;  ///< of a command
  SimTime client_pause{0};              ///< the longest
  std::uint32_t members_per_site = 0;   ///< a group's data members; only with sites
  bool are_single_nodes = false;        ///< each host is a single Node; only with sites
};

/// What the simulation knows about a group, across all hosts.
struct SimGroup {
  explicit SimGroup(const MembershipPtr& first_members)
      : founders(first_members), checks({driver::kBootstrap, first_members}) {}

  [[nodiscard]] const Membership& members() const { return *checks.oracle().newest_members(); }
  /// A fault may cause elections in this group until `end`.
  void disturb(SimTime end) {
    keeps_term = keeps_quiet = false;
    steady_since = std::max(steady_since, end);
  }

  MembershipPtr founders;
  SimChecks checks;
  bool is_on_disk = false;          ///< its state machines keep their own store
  std::set<NodeId> wanted;          ///< the hosts that should have a voter
  std::set<NodeId> dismissed;       ///< members that have reported Errc::removed
  std::map<NodeId, NodeId> erased;  ///< members, and the hosts that have erased them

  SimTime steady_since{0};   ///< since then all members have followed one leader, without a fault
  bool keeps_term = false;   ///< no member may begin a new term
  bool keeps_quiet = false;  ///< no member may even ask for pre-votes
  bool is_restless = false;  ///< it cannot sleep, so its messages do not count against rest
};

/// Owner: the simulation.
class HostWorld {
 public:
  enum class Layout : std::uint8_t { groups, sites };

  HostWorld(Layout layout, std::uint64_t seed, std::ostream* out)
      : random(seed), layout_(layout), out_(out) {}

  /// Adds a line to the trace. `what` is a literal.
  void note(std::string_view what,
            NodeId host,
            std::optional<GroupId> group = std::nullopt,
            std::uint64_t first = 0,
            std::uint64_t second = 0) {
    trace_.note(what, host, first ^ (group ? group->value << 32 : 0), second);
    if (out_ == nullptr) return;
    const auto micros = std::chrono::duration_cast<microseconds>(clock.now()).count();
    *out_ << micros / 1000 << '.' << std::setfill('0') << std::setw(3) << micros % 1000 << "ms h"
          << host.value;
    if (group) *out_ << " g" << group->value;
    *out_ << ' ' << what << ' ' << first << ' ' << second << '\n';
  }
  /// The same for a fault or a rare situation, which the report counts.
  void mark(std::string_view what, NodeId host, std::optional<GroupId> group = std::nullopt) {
    ++counts[what];
    note(what, host, group);
  }
  [[nodiscard]] std::uint64_t trace_hash() const { return trace_.hash(); }

  [[nodiscard]] SimGroup& group(GroupId id) {
    last_group = id;
    return groups.at(id);
  }

  [[nodiscard]] bool has_sites() const { return layout_ == Layout::sites; }
  [[nodiscard]] bool runs_witnesses(NodeId host) const {
    return has_sites() && sites.at(host) == Site::third;
  }

  SimClock clock;
  base::Random random;
  SimNetwork network{clock, random};
  SimDirectory directory;
  SimMarks marks;
  HostSettings settings;
  std::map<GroupId, SimGroup> groups;
  std::map<NodeId, Site> sites;  ///< of all hosts there have been
  GroupId last_group;            ///< whose checks ran last; a failure names it
  HostCounts counts;
  WriteGaps gaps;
  SimTime paths_faulty_until{0};
  /// The time of the last message other than a beat, in a group that can sleep.
  SimTime last_message{0};

 private:
  Layout layout_;
  SimTrace trace_{clock, nullptr};
  std::ostream* out_;
};

}  // namespace raftkit::testing

// The state that all parts of a simulation share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "hub/notices.hpp"
#include "testing/simulation/checks/sim_cluster_time.hpp"
#include "testing/simulation/checks/sim_states.hpp"
#include "testing/simulation/sim_checks.hpp"
#include "testing/simulation/sim_history.hpp"
#include "testing/simulation/sim_marks.hpp"
#include "testing/simulation/sim_network.hpp"
#include "testing/simulation/sim_settings.hpp"
#include "testing/simulation/sim_trace.hpp"
#include "testing/simulation/sim_transport.hpp"

namespace raftkit::testing {

class SimClients;
class SimHost;
class SimImages;
class SimLastingFaults;
class SimPlacement;
class SimReplica;
class SimReturns;
struct SimBackup;

/// The one bound of convergence: how long a healed cluster may take for anything that is awaited.
inline constexpr SimTime kConvergence = seconds(300);
/// How long a call may take that could be served.
inline constexpr SimTime kLongestCall = seconds(30);

/// Where a host stands. The hosts of the third site run only witnesses, and the others none.
enum class Site : std::uint8_t { first, second, third };

/// What the simulation knows about a group, across all hosts.
struct SimGroup {
  SimGroup(const SimClock& true_time, GroupId group, const SnapshotMeta& beginning)
      : clock(true_time), id(group), first(beginning), checks(beginning) {}

  /// As of the last committed entry.
  [[nodiscard]] const Membership& membership() const { return *checks.oracle().newest_members(); }
  /// Returns its replicas, except those whose hosts are lost or forsaken.
  [[nodiscard]] std::vector<SimReplica*> members() const;
  /// Returns those of them that are up and have a state machine.
  [[nodiscard]] std::vector<SimReplica*> serving() const;
  /// Returns the replica that leads in the highest term, or null.
  [[nodiscard]] SimReplica* leader() const;
  /// Returns it only if all members follow it.
  [[nodiscard]] SimReplica* settled_leader() const;
  /// Returns whether no change is under way, and all members would know the last one after a crash.
  [[nodiscard]] bool is_membership_settled() const;
  /// Returns whether some member is a single Node, which neither sleeps nor knows about hosts.
  [[nodiscard]] bool has_single_node() const;

  /// Returns whether a change that the operator has asked for may still take effect.
  [[nodiscard]] bool may_have_open_order() const;
  /// Checks that the entries that were committed since the last call bring no member ID back.
  void check_member_ids();

  /// Something has happened that may cause an election.
  void disturb() {
    keeps_term = keeps_quiet = false;
    steady_since = clock.now();
  }

  const SimClock& clock;
  GroupId id;
  SnapshotMeta first;       ///< what the founders' logs continue
  MembershipPtr bootstrap;  ///< the founders, as the application names them
  bool is_on_disk = false;  ///< its built-in state machines keep their own store
  bool has_sessions = false;
  /// Each request for a membership change holds a copy until it is answered.
  std::shared_ptr<char> open_orders = std::make_shared<char>();
  std::uint32_t unconfirmed_orders = 0;  ///< Their outcome is not known.
  SimTime last_order{0};
  std::set<NodeId> former_members;
  Index checked_ids = first.last.index;
  bool is_damaged = false;  ///< until all replicas are whole again; it counts in `faults`
  SimChecks checks;
  SimMarks marks;
  SimHistory history{clock};
  SimReplay replay;
  SimClusterTime time;
  SimClients* clients = nullptr;
  std::map<NodeId, SimReplica*> replicas;  ///< all that there have been, by member ID

  std::uint32_t faults = 0;  ///< that last, and strike only this group
  SimTime steady_since{0};   ///< since then all members have followed one leader, without a fault
  bool keeps_term = false;   ///< no member may begin a new term
  bool keeps_quiet = false;  ///< no member may even ask for pre-votes
  bool was_in_step = false;  ///< when the newest fault began, which was then the only one
  SimTime last_message{0};   ///< other than a host's beat
};

/// An invitation, an inquiry or a dismissal that one host has sent to another.
struct SimNotice {
  NodeId from;
  NodeId to;
  hub::Notice notice;

  friend bool operator==(const SimNotice&, const SimNotice&) = default;
};

/// Owner: the simulation.
class SimWorld {
 public:
  /// Makes the groups and their hosts. `backup` is what they start from, or null.
  SimWorld(const SimulationOptions& given, const SimBackup* backup);
  SimWorld(const SimWorld&) = delete;
  SimWorld(SimWorld&&) = delete;
  SimWorld& operator=(const SimWorld&) = delete;
  SimWorld& operator=(SimWorld&&) = delete;
  ~SimWorld();

  /// Adds a host with the next free ID. The operator starts it.
  SimHost& add_host(Site site);
  /// Gives the group its first members. In a placed cluster it has none until a host founds it, and
  /// each of its founders must name the same ones.
  void found(SimGroup& group, const MembershipPtr& bootstrap, std::uint32_t level);

  /// Lets time pass, unless SimulationOptions::until_event comes first.
  void run_until(SimTime end);
  void run_for(SimTime time) { run_until(now() + time); }
  /// Lets time pass until `is_done`. That should happen within `budget`, and must within `bound`.
  void await(SimTime budget,
             const char* otherwise,
             const std::function<bool()>& is_done,
             SimTime bound = kConvergence);
  /// A check of a budget. A miss is recorded, and the run goes on.
  template <class... Parts>
  void expect(bool condition, const Parts&... parts) {
    if (!condition) miss_budget(message_from(parts...));
  }
  void miss_budget(const std::string& message);
  /// Runs a check inside a call whose exceptions the runtime would catch.
  void guarded(const std::function<void()>& check);

  /// Returns a command of no client, so that what becomes of it does not matter. For the built-in
  /// workload, `padding` adds that many bytes.
  [[nodiscard]] Bytes spare_command(const SimReplica& through, std::size_t padding = 0);
  /// The same without the envelope of the sessions, which a placed host adds itself.
  [[nodiscard]] Bytes bare_spare_command(const SimReplica& through, std::size_t padding = 0);
  /// Asks the embedder's generator.
  [[nodiscard]] Bytes make_command(const SimCall& call) const {
    return options.client_command ? options.client_command(call) : options.command(call.number);
  }
  /// Returns the place of a host in the order of their creation, from 1 on.
  [[nodiscard]] std::size_t ordinal_of(NodeId host) const {
    return host.value - hosts.begin()->first.value + 1;
  }

  [[nodiscard]] SimTime now() const { return clock.now(); }
  [[nodiscard]] bool is_cut_short() const {
    return has_lost_last_copy || (options.until_event && clock.events() >= *options.until_event);
  }
  [[nodiscard]] bool has_hosts() const { return options.groups > 0; }
  [[nodiscard]] std::size_t client_groups() const {
    return groups.size() - (options.placed ? 1 : 0);
  }
  [[nodiscard]] SimGroup& group(GroupId id) { return groups.at(last_group = id); }
  /// Returns the running replica of `group` on `host`, or null.
  [[nodiscard]] SimReplica* find(NodeId host, GroupId group) const;
  /// Returns whether no fault of a host or path has lasted for `time`.
  [[nodiscard]] bool is_calm_for(SimTime time) const {
    return faults == 0 && now() >= faults_ended + time;
  }
  [[nodiscard]] bool were_paths_whole_for(SimTime time) const {
    return path_faults == 0 && now() >= path_faults_ended + time;
  }
  [[nodiscard]] bool are_tickets_reliable() const;
  /// A capture that waits for a blocked state machine may outlast its ticket.
  void delay_captures(SimTime lasts) {
    tickets_disturbed = std::max(tickets_disturbed, now() + lasts);
  }
  /// Returns a line per replica.
  [[nodiscard]] std::string describe() const;

  const SimulationOptions& options;
  const SimBackup* const origin;
  const SimSettings settings;
  base::Random random;
  SimClock clock;
  SimTrace trace{clock, options.trace};
  SimNetwork network{clock, random};
  SimDirectory directory;
  SimMarks marks;
  std::map<GroupId, SimGroup> groups;  ///< In a placed cluster, the last is the list of hosts.
  GroupId last_group;                  ///< whose checks ran last; a failure names it
  std::map<NodeId, std::unique_ptr<SimHost>> hosts;  ///< all that there have been
  std::vector<std::unique_ptr<SimHost>> impostors;
  std::vector<SimNotice> notices;    ///< all that were sent between hosts that own their replicas
  std::uint64_t client_alarms = 0;   ///< the events at which a client's patience has ended
  std::uint64_t next_operation = 1;  ///< the number of a client's next command or read

  std::uint32_t faults = 0;       ///< of hosts and paths, that last
  std::uint32_t path_faults = 0;  ///< those of them that may delay a message
  SimTime faults_ended = -seconds(60);
  SimTime path_faults_ended = -seconds(60);
  SimTime tickets_disturbed =
      -seconds(60);                 ///< by a host that fell silent without a fault of a path
  bool has_lost_last_copy = false;  ///< of some group, which cuts the run short
  bool is_healed = false;
  bool do_timers_run = true;  ///< The last checks need groups in which nothing is proposed.
  std::vector<std::string> missed_budgets;  ///< the first miss of each property
  /// Disks have returned to older images, so Raft promises nothing. Only SimImages checks the
  /// members.
  SimImages* images = nullptr;
  SimPlacement* placement = nullptr;  ///< with SimulationOptions::placed
  SimReturns* returns = nullptr;      ///< It has taken over from `placement`, and has set `images`.
  SimLastingFaults* lasting = nullptr;  ///< once its episodes have begun

  bool is_level_held = options.previous_release && origin == nullptr;
  std::uint32_t previous_version = 0;  ///< of SimulationOptions::previous_release, once it has run

 private:
  [[nodiscard]] MembershipPtr choose_founders(GroupId id);
  void add_group(GroupId id);

  std::uint64_t next_spare_;
};

}  // namespace raftkit::testing

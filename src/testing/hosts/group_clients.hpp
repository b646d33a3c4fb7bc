// The clients of a simulation of hosts, and the history of each group.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "testing/history/list_model.hpp"
#include "testing/hosts/host_fleet.hpp"

namespace raftkit::testing {

/// Clients append to and read one list per group, through any replica. Some groups are busy, some
/// are used now and then, and some only at the beginning. Owner: the simulation.
class GroupClients {
 public:
  GroupClients(HostWorld& world, const HostFleet& fleet) : world_(world), fleet_(fleet) {}

  void start();
  /// No client begins another operation.
  void stop() { is_stopped_ = true; }
  /// Appends to the group through a random replica, unless an earlier probe is still pending.
  void probe(GroupId group);
  /// Appends through this replica. Calls `on_success` if that is acknowledged.
  void append_through(SimReplica& replica, std::function<void()> on_success);

  void on_ended(NodeId host, GroupId group) const;
  void on_down(NodeId host);

  /// Returns the groups in which a probe has succeeded since forget_probes().
  [[nodiscard]] const std::set<GroupId>& probed() const { return probed_; }
  void forget_probes() { probed_.clear(); }
  [[nodiscard]] std::size_t pending() const { return pending_.size(); }
  void check_histories();

 private:
  struct Pending {
    NodeId host;
    GroupId group;
    Index seen;  // the highest index that any client knew when the operation began
    bool is_probe = false;
    ListOperation operation = {};
    std::function<void()> on_success = {};
  };
  struct GroupHistory {
    std::vector<ListOperation> operations;
    Index seen;
  };

  void plan_next();
  [[nodiscard]] GroupId choose_group();
  void begin(GroupId group, bool is_probe);
  [[nodiscard]] std::uint64_t add_pending(const SimReplica& replica);
  void append(std::uint64_t id, SimReplica& replica);
  void read(std::uint64_t id, SimReplica& replica);
  [[nodiscard]] Pending take(std::uint64_t id);
  void succeeded(std::uint64_t id, Index position, const ListValue& value);
  void failed(std::uint64_t id, error_code code);

  HostWorld& world_;
  const HostFleet& fleet_;
  bool is_stopped_ = false;
  std::uint64_t next_id_ = 1;  // of operations, and what they append
  std::map<std::uint64_t, Pending> pending_;
  std::map<GroupId, GroupHistory> histories_;
  std::set<GroupId> probed_;
};

}  // namespace raftkit::testing

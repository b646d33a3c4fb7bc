// Everything that a host of many groups decides.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "raftkit/metrics_sink.hpp"
#include "raftkit/shared_log.hpp"

#include "driver/driver.hpp"
#include "hub/catalog.hpp"
#include "hub/context.hpp"
#include "hub/hosted_replica.hpp"
#include "hub/log_keeper.hpp"

namespace raftkit::hub {

/// What a shared log holds at the start.
struct StoredLog {
  LogCatalog catalog;
  std::uint64_t bytes = 0;
};

/// The result of one write to the log.
struct WriteReport {
  struct Batch {
    GroupId group;
    PersistId id;
    bool is_awaited = true;  ///< false for a commit index alone
  };
  std::vector<Batch> batches;
  Result<void> outcome;
  std::vector<GroupId> skipped = {};  ///< see SharedLog::write_groups()
  std::uint64_t log_bytes = 0;
};

/// HostStatus describes the fields.
struct HubStatus {
  std::size_t groups = 0;
  std::size_t leaders = 0;
  std::size_t leaderless = 0;
  std::size_t awake = 0;
  std::size_t waiting = 0;
  std::size_t held_bytes = 0;
  std::uint64_t log_bytes = 0;
  bool log_full = false;
  std::vector<GroupId> holding_log;
};

/// Connects the drivers of all groups to one transport, one log and one clock. It is pure like the
/// driver, so the same object runs under Asio and in a simulation.
///
/// Inputs only take note. turn() then flushes the groups that had input, and makes one send and one
/// write for all of them.
///
/// A group is started by Catalog::reserve(), create_log() if it is new, driver::recover(), add()
/// and Replica::start(). It is stopped by Replica::begin_stop(), Replica::end_stop() and remove().
///
/// Owner: the host's strand.
class Hub {
 public:
  Hub(HubOptions options, const StoredLog& stored, HostPorts& ports, MetricsSink& metrics);
  Hub(const Hub&) = delete;
  Hub(Hub&&) = delete;
  Hub& operator=(const Hub&) = delete;
  Hub& operator=(Hub&&) = delete;
  ~Hub() = default;

  // --- groups. Each handler is called from inside the call, or from maintained().

  [[nodiscard]] Catalog& catalog() { return catalog_; }
  /// Writes the first record of a new replica of a reserved group. Errors: those of
  /// Catalog::creating() and SharedLog::begin().
  void create_log(NewReplica replica, LogHandler done);
  /// Erases the stored replica of a reserved group. Errors: not_found · those of
  /// SharedLog::erase().
  /// It also stores tombstones for the `departures`, in the same write.
  void erase_log(GroupId group, LogHandler done, const std::vector<NodeId>& departures = {});
  /// Writes the tombstone of departure_of(), also for a group that is not stored.
  void record_departure(GroupId group, NodeId departure = departure_of(0));
  /// Makes this host one of the cluster with that origin. Repeat it until the catalog has it.
  void store_origin(std::uint64_t origin);
  /// The caller owns the result, and must keep it until remove() has completed.
  /// Errors: those of Driver::create() · the hub's failure.
  [[nodiscard]] Result<std::unique_ptr<Replica>> add(GroupId group,
                                                     driver::DriverOptions options,
                                                     const driver::Recovered& recovered,
                                                     ReplicaPorts& ports);
  /// Completes when the disk has nothing left to do for a replica that has ended. The group stays
  /// reserved.
  void remove(Replica& replica, LogHandler done);
  /// Returns the group's replica unless it has ended; otherwise null.
  [[nodiscard]] Replica* find(GroupId group) const;
  /// The replicas that still wait for their turn to stop claim no leadership from now on.
  void begin_stop() { context_.is_stopping = true; }
  /// From now on the list of hosts writes into the reserve of a full log. So does any other group
  /// whose quorum needs this host, but it takes no commands. The log must be a base::ReserveLog.
  void open_reserve() { has_reserve_ = true; }
  [[nodiscard]] Links& links() { return context_.links; }
  [[nodiscard]] Leaders& leaders() { return context_.leaders; }
  /// Sends `inquire` to all hosts.
  void inquire(const Notice& notice) { context_.links.notify_all(notice); }

  // --- time

  void tick();
  void alarm();
  /// Returns true if work is left, so that another turn must follow after other inputs had theirs.
  [[nodiscard]] bool turn();

  // --- the transport's reports. Nodes are named by their host IDs.

  void receive(Envelope&& envelope, StoreId store);
  void on_notices(NodeId host, StoreId store, const Bytes& bytes);
  void on_peer(const PeerReport& report);
  /// Any host of the cluster is let in, and each group decides on its members. A single Node is a
  /// member of group 0.
  [[nodiscard]] Result<void> admit(const Introduction& peer);
  [[nodiscard]] Index knows_up_to() const;

  /// The snapshot of ReplicaPorts::open_snapshot() is open, or has failed to open. If this returns
  /// true, end_transfer() must follow, even if the group ends. Otherwise drop the snapshot.
  [[nodiscard]] bool begin_transfer(GroupId group, NodeId host);
  void end_transfer(NodeId host, const Result<void>& outcome);

  // --- the disk's reports

  void written(const WriteReport& report);
  void maintained(const MaintenanceReport& report);
  /// Follows every write that finds the disk full. It is held, with all later ones.
  void log_is_full(const Error& error);
  /// No write is held any more.
  void log_has_room();
  /// Stops all groups.
  void fail(const Error& error);

  // --- queries

  [[nodiscard]] HubStatus status() const;
  [[nodiscard]] bool is_empty() const { return replicas_.empty(); }
  [[nodiscard]] std::size_t awake_groups() const { return context_.wake_queue.awake().size(); }
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }

 private:
  struct GroupHash {
    std::size_t operator()(GroupId group) const noexcept { return group.value; }
  };

  /// The order of a hash table depends on the standard library, and must not become that of
  /// messages.
  [[nodiscard]] std::vector<Replica*> sorted_replicas() const;
  template <class Visit>
  void for_each_replica(const Visit& visit) {
    for (Replica* replica : sorted_replicas()) {
      if (replica->state() != Replica::State::ended) visit(*replica);
    }
  }
  template <class Visit>
  void for_each_hosted(const Visit& visit) {
    for_each_replica([&visit](Replica& replica) {
      if (HostedReplica* hosted = replica.hosted()) visit(*hosted);
    });
  }
  /// Returns the replica that `notice` or a message is for. Otherwise tells the sender.
  [[nodiscard]] Replica* find_or_deny(NodeId host, const Notice& notice);
  void on_notice(NodeId host, StoreId store, const Notice& notice);
  void serve_queues();

  // hub_log.cpp
  void tick_log();
  void share_room();
  void end_compactions(const std::vector<LogCompaction>& compactions,
                       const MaintenanceReport& report);
  void free_log(const std::vector<LogHolder>& oldest, const Result<void>& moved);

  Context context_;
  Catalog catalog_;
  LogKeeper keeper_{context_.options};
  std::unordered_map<GroupId, Replica*, GroupHash> replicas_;  // until remove() has completed
  std::size_t removing_ = 0;
  std::vector<GroupId> flushing_;
  // By group and host, the members that have called a replica that was not running. They sleep on
  // the answer `absent`. A replica that does not know them yet could not tell them of its start.
  std::map<GroupId, std::map<NodeId, NodeId>> early_callers_;
  std::set<std::pair<GroupId, NodeId>> denied_;  // members told `absent` in this election timeout
  std::set<GroupId> reserve_users_;
  bool has_reserve_ = false;
  bool has_shortage_ = false;  // in any group
  bool is_hung_ = false;
  bool was_unfit_ = false;
  bool could_not_write_ = false;  // as of the last tick
  std::optional<Error> failure_;
};

}  // namespace raftkit::hub

// The state machines and Nodes of a host that owns its replicas.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>

#include "raftkit/host.hpp"

#include "driver/recovery.hpp"
#include "runtime/engine.hpp"

namespace raftkit::runtime {

class GroupManager;

/// Does with a GroupManager what the application otherwise does. The orders for one group are
/// carried out one after the other. Owner: the engine's strand, unless a method says otherwise.
class ReplicaOwner {
 public:
  struct Order {
    std::optional<ReplicaOptions> start = {};  ///< empty: erase
    detail::Completion<Result<void>> done = {};
    std::optional<NodeId> only_if_stored =
        {};                              ///< the order is void unless this member is the stored one
    bool only_if_idle = false;           ///< or if the group has another order
    std::optional<Member> invited = {};  ///< the member that a leader has added on this host
  };

  ReplicaOwner(GroupManager& manager, Engine& engine, const HostParts& parts)
      : manager_(manager),
        engine_(engine),
        make_state_machine_(parts.state_machine),
        tune_(parts.tune_group) {}

  void add(GroupId group, Order order);
  void tick();
  void on_status(const NodeStatus& status);
  void on_stopped(GroupId group);
  void on_placement(NodeId host, const hub::Notice& notice);
  /// Returns why a replica that the group has added could not be created, or 0.
  [[nodiscard]] Errc failure_of(const ReplicaId& replica) const;
  /// Returns whether the group has removed the stored replica, which now waits to be erased.
  [[nodiscard]] bool is_removed(GroupId group) const;
  /// Refuses all orders that have not begun, now and later.
  void stop();
  /// Destroys the state machines, after Engine::close().
  void close();

  /// Returns whether a worker may be in the application's code.
  [[nodiscard]] bool is_working() const { return jobs_ > 0; }
  /// Returns a running replica, unless it is hidden. Any thread.
  [[nodiscard]] std::shared_ptr<Node> lend(GroupId group) const;
  /// Returns the limit that a replica of the group would get. Any thread.
  [[nodiscard]] std::size_t max_command_bytes_of(GroupId group) const;
  /// Returns the stopped replicas that have long been waiting for a holder, with those ticks.
  [[nodiscard]] std::map<GroupId, std::uint64_t> held() const;
  /// Replaces the set of hidden replicas. Any thread.
  void hide(const std::set<GroupId>& groups);

 private:
  struct Replica {
    std::unique_ptr<StateMachine> machine;  // null for a witness
    std::unique_ptr<Node> node;
    std::atomic<bool> is_lent = false;  // a result of find() may exist
  };
  struct Slot {
    std::list<Order> orders;
    bool is_busy = false;  // with the first order, or with destroying the replica
    std::shared_ptr<Replica> replica;
    bool has_run = false;                 // the stored replica, in this process
    std::uint64_t seeded_generation = 0;  // of the last call with a seed
  };
  /// A stored replica that does not take part in its group, and may have missed its removal.
  struct Doubt {
    hub::Notice inquiry;
    std::uint64_t since = 0;   // the tick of the last inquiry, or at which the doubt began
    bool is_refused = false;   // It has stopped, because its members take it for removed.
    bool is_unlisted = false;  ///< its own log does not have it as a member
  };
  /// The restarts of a replica that has failed. The times are in ticks.
  struct Restarts {
    std::uint64_t pause = 0;
    std::uint64_t at = 0;
    bool is_planned = false;
  };
  /// What a worker finds out and makes for a start.
  struct Preparation {
    ReplicaOptions given;
    std::optional<Member> invited;
    std::optional<NodeId> stored;
    std::optional<driver::StoredMember> described = {};
    GroupOptions options = {};
    Result<void> outcome = {};
  };

  [[nodiscard]] std::shared_ptr<Node> find(GroupId group) const;
  void advance(GroupId group);
  /// Returns the outcome of an order that needs no work.
  [[nodiscard]] std::optional<Result<void>> settle(GroupId group, const Order& order) const;
  void begin_start(GroupId group, Slot& slot);
  /// Runs on a worker.
  [[nodiscard]] Result<void> prepare(GroupId group, Preparation& start, Replica& replica) const;
  void launch(GroupId group, Preparation& start);
  void end_start(GroupId group, Result<std::shared_ptr<Group>> started);
  void end_order(GroupId group, Result<void> outcome);
  /// Destroys the Node and the state machine on a worker.
  void destroy(GroupId group, const std::function<void()>& then);
  void release_stopped();
  void restart_failed();
  /// Returns whether a recovery has begun a later history than that of the replica.
  [[nodiscard]] bool is_superseded(const Doubt& doubt) const;
  void restart_refused();
  void in_background(std::function<void()> work, std::function<void()> then);
  void doubt(const ReplicaId& replica, const driver::StoredMember& known);
  void doubt(const NodeStatus& status);
  void erase_removed(const ReplicaId& replica, std::optional<NodeId> on_word_of);
  [[nodiscard]] std::uint64_t patience_ticks() const;

  GroupManager& manager_;
  Engine& engine_;
  const decltype(HostParts::state_machine) make_state_machine_;
  const decltype(HostParts::tune_group) tune_;

  std::map<GroupId, Slot> slots_;
  std::map<GroupId, std::uint64_t>
      stopped_;  // replicas that are yet to be destroyed, and since when
  std::map<GroupId, Doubt> doubts_;
  std::map<GroupId, Restarts> restarts_;
  std::map<GroupId, std::pair<NodeId, Errc>> not_created_;
  std::uint64_t now_ = 0;  // in ticks
  std::size_t jobs_ = 0;
  std::atomic<bool> is_stopping_ = false;  // Workers read it.

  mutable std::mutex mutex_;  // guards what follows: written by the strand, read by any thread
  std::map<GroupId, std::shared_ptr<Node>> running_;
  std::set<GroupId> hidden_;
};

}  // namespace raftkit::runtime

// The insides of a Host: an engine, and the starts and erasures of its groups.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "raftkit/host.hpp"

#include "runtime/engine.hpp"
#include "runtime/group.hpp"
#include "runtime/observers.hpp"
#include "runtime/replica_owner.hpp"

namespace raftkit::runtime {

/// `options` must be valid.
[[nodiscard]] EngineOptions engine_options(const HostOptions& options);
[[nodiscard]] NodeOptions node_options_of(const HostOptions& host);

/// Checks a group's options, and that they agree with the host's. Errors: invalid_option.
[[nodiscard]] Result<void> check_group_options(const NodeOptions& group, const HostOptions& host);

/// A part that works above a host's groups. Owner: the engine's strand.
class HostLayer : public base::Interface {
 public:
  virtual void tick() = 0;
  /// The host is stopping. Returns whether it may disconnect, and is otherwise called again.
  [[nodiscard]] virtual bool stop() = 0;
  /// Answers all callers, and lets go of the state machines, after Engine::close().
  virtual void close() = 0;
  /// Returns the highest era that the group is known to have had. A recovery must exceed it.
  [[nodiscard]] virtual std::uint64_t era_of(GroupId group) const = 0;
  /// Returns whether a leader's invitation may create a replica of the group.
  [[nodiscard]] virtual bool takes_invitation(GroupId group) const = 0;
  /// Fills in what only the layer knows about an order to start a replica.
  virtual void complete(GroupId group, ReplicaOptions& start) = 0;
  /// Returns the era in which a founder with a seed or a generation begins.
  [[nodiscard]] virtual std::uint64_t era_of_restored(GroupId group,
                                                      std::uint64_t founding_digest) const = 0;
};

/// Owner: the engine's strand, unless a method says otherwise.
class GroupManager final : private EngineListener,
                           public std::enable_shared_from_this<GroupManager> {
 public:
  using StartCompletion = base::UniqueFunction<void(Result<std::shared_ptr<Group>>)>;
  using EraseCompletion = base::UniqueFunction<void(Result<void>)>;

  GroupManager(std::shared_ptr<Engine> engine,
               HostOptions options,
               std::unique_ptr<GroupStores> stores);

  [[nodiscard]] static GroupManager& of(Host& host) { return *host.impl_; }

  /// Makes the host own its replicas. Call it before start().
  void own_replicas(const HostParts& parts) { owner_.emplace(*this, *engine_, parts); }
  /// Removes what an interrupted erasure has left, and listens. Called by Host::create().
  [[nodiscard]] Result<void> start();
  /// As Engine::close().
  void close();

  // Any thread.
  void start_group(GroupId group,
                   GroupOptions options,
                   StateMachine& machine,
                   StartCompletion done);
  void erase_group(GroupId group, EraseCompletion done, std::vector<NodeId> departures = {});
  /// Requires owns_replicas().
  void order(GroupId group, ReplicaOwner::Order order);
  [[nodiscard]] bool owns_replicas() const { return owner_.has_value(); }
  [[nodiscard]] std::shared_ptr<Node> find(GroupId group) const {
    return owner_ ? owner_->lend(group) : nullptr;
  }
  /// Requires owns_replicas(). It runs the application's code.
  [[nodiscard]] std::size_t max_command_bytes_of(GroupId group) const {
    return owner_->max_command_bytes_of(group);
  }
  /// Makes find() return null for these groups. Requires owns_replicas().
  void hide(const std::set<GroupId>& groups) { owner_->hide(groups); }
  [[nodiscard]] std::vector<NodeStatus> replicas() const;
  void stop(detail::Completion<error_code> done);
  void hold_level(std::optional<std::uint32_t> level);
  /// Sets a second hold, which no call of the application ends. Only on the strand.
  void set_cluster_hold(std::optional<std::uint32_t> level);
  /// It is in host_drain.cpp.
  void drain(NodeId from, std::vector<Member> to, detail::Completion<Result<void>> done);
  [[nodiscard]] std::vector<GroupId> stored_groups() const;
  [[nodiscard]] bool is_stored(GroupId group) const;
  [[nodiscard]] HostStatus status() const;
  Subscription subscribe(boost::asio::any_io_executor on,
                         std::function<void(GroupId, const NodeStatus&)> observer);
  [[nodiscard]] const HostOptions& options() const { return options_; }
  [[nodiscard]] const boost::asio::any_io_executor& executor() const { return engine_->executor(); }
  /// Runs `work` on the strand. This object lives until then.
  void in_strand(Engine::Work work) { engine_->in_strand({shared_from_this(), std::move(work)}); }
  [[nodiscard]] Engine& engine() const { return *engine_; }
  /// Returns a completion that runs `handler` on the strand, and keeps this object until then.
  template <class... Values, class Handler>
  [[nodiscard]] detail::Completion<Values...> back_in_strand(Handler handler) {
    return {[self = shared_from_this(), handler = std::move(handler)](Values... values) mutable {
              handler(std::move(values)...);
            },
            engine_->strand()};
  }
  void set_layer(std::shared_ptr<HostLayer> layer) {
    in_strand([this, layer = std::move(layer)] { layer_ = layer; });
  }
  /// As ReplicaOwner::held(). On the strand.
  [[nodiscard]] std::map<GroupId, std::uint64_t> held_replicas() const {
    return owner_ ? owner_->held() : std::map<GroupId, std::uint64_t>();
  }
  /// It may be null. On the strand.
  [[nodiscard]] HostLayer* layer() const { return layer_.get(); }

 private:
  friend class ReplicaOwner;

  /// A group that is being started. Its steps run one after the other, each on one thread.
  struct Start {
    GroupId group;
    GroupOptions options;
    GroupParts parts;
    StartCompletion done;
    std::optional<PersistBatch> first = {};  ///< of a new replica
    std::optional<driver::Recovered> recovered = {};
    std::optional<EntryId> seed = {};  ///< its snapshot, while the log certainly does not need it
  };
  using Step = void (GroupManager::*)(Start&);

  // EngineListener
  void on_tick() override;
  void on_placement(NodeId host, const hub::Notice& notice) override;
  [[nodiscard]] Errc failure_of(const ReplicaId& replica) const override;
  void on_status(const NodeStatus& status) override;
  void on_stopped(GroupId group) override;
  void on_failed() override;

  void publish_status();
  void begin_stop();
  void go_on_stopping();

  // host_groups.cpp
  /// Claims the group for a start or an erasure. Errors: stopped · already_exists.
  [[nodiscard]] Result<void> reserve(GroupId group);
  void unreserve(GroupId group);
  void note_stored(GroupId group);
  /// Records why a stored replica could not start.
  void note_failure(GroupId group, const Error& error);
  [[nodiscard]] bool has_failed(GroupId group) const { return failed_.contains(group); }
  void begin_start(Start& start);
  /// Goes on with `next` on the strand, unless `outcome` or a stop ends the start. Any thread.
  void then(Start& start, Result<void> outcome, Step next);
  void create_log(Start& start);
  void recover(Start& start);
  void force(Start& start);
  void run(Start& start);
  void end_start(Start& start, Result<std::shared_ptr<Group>> result);
  [[nodiscard]] Result<void> open_stores(Start& start);
  void remove_files(GroupId group);
  void end_erasure(GroupId group, Result<void> outcome);

  const HostOptions options_;
  std::unique_ptr<GroupStores> stores_;
  const std::shared_ptr<Engine> engine_;
  std::optional<ReplicaOwner> owner_;
  std::shared_ptr<HostLayer> layer_;

  std::map<GroupId, Start> starts_;
  std::map<GroupId, EraseCompletion> erasures_;
  std::map<GroupId, FailedReplica> failed_;
  Observers observers_;
  std::optional<std::optional<std::uint32_t>> held_level_;  // once hold_level() has been called
  std::optional<std::uint32_t> cluster_hold_;

  bool is_stopping_ = false;
  std::vector<GroupId> left_to_stop_;
  std::set<GroupId> stopping_;
  bool is_disconnected_ = false;
  bool is_closed_ = false;
  std::vector<detail::Completion<error_code>> stop_done_;

  mutable std::mutex mutex_;  // guards what follows: written by the strand, read by any thread
  std::set<GroupId> stored_;
  HostStatus status_;
};

}  // namespace raftkit::runtime

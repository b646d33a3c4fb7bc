// One host's part in a cluster that looks after itself.
#pragma once

#include <atomic>
#include <mutex>

#include "placement/agent.hpp"
#include "placement/coordinator.hpp"
#include "placement/cut_orders.hpp"
#include "placement/founding.hpp"
#include "placement/router.hpp"
#include "placement/state_streams.hpp"
#include "placement/sweeper.hpp"
#include "placement/watches.hpp"

namespace raftkit::placement {

/// The default of HostOptions::restart_pause on a host with a placement.
inline constexpr std::chrono::milliseconds kRestartPause{2'000};

/// The host's GroupManager owns it. Owner: the engine's strand, except for the public methods,
/// which any thread may call while the host exists.
class Placement final : public runtime::HostLayer {
 public:
  /// Adds the list of hosts to the factory and the settings of a host that is about to be made.
  static void prepare(HostParts& parts);
  [[nodiscard]] static Placement& attach(runtime::GroupManager& host, Setup setup);

  Placement(runtime::GroupManager& host, Setup setup) : local_host_(host, std::move(setup)) {}

  [[nodiscard]] const boost::asio::any_io_executor& executor() const {
    return local_host_.executor();
  }
  [[nodiscard]] LogSink& log() const { return local_host_.log(); }
  [[nodiscard]] std::chrono::milliseconds election_timeout() const {
    return local_host_.election_timeout();
  }
  [[nodiscard]] runtime::Calls& calls() { return router_; }
  void watch(runtime::WatchCall call, std::chrono::milliseconds retry_for);
  /// Commits the change, and completes when this host knows the new list.
  void change(const ListChange& change, detail::Completion<Result<void>> done);
  /// Gives Coordinator::forecast(). Errors: not_supported, from a coordinator of 0.8.0 · others.
  void forecast(const ListChange& change, detail::Completion<Result<Overview>> done);
  /// Has the cluster store or release a hold, and repeats that until it has succeeded.
  void hold_level(std::optional<std::uint32_t> level);
  /// Tries once to cut these groups at one instant. fetch() gives their states.
  void cut(std::set<GroupId> groups, CutOrders::Done done);
  /// The cut ends unless this is called again within so many election timeouts.
  void keep(const ClusterCutPtr& cut, std::uint64_t timeouts);
  /// Asks `host` for a piece, or any replica if that is 0. `done` gets the host that was asked.
  void fetch(NodeId host,
             StateRequest request,
             std::function<void(NodeId, Result<StatePiece>)> done);
  /// Gives the hosts of a group's voters, with the leader first if it has one.
  void locate(GroupId group, detail::Completion<Result<std::vector<Member>>> done);
  [[nodiscard]] ClusterStatus status() const;
  [[nodiscard]] Overview overview() const;
  [[nodiscard]] HostListPtr list() const;
  [[nodiscard]] runtime::Engine& engine() const { return local_host_.engine(); }
  [[nodiscard]] const PlacementOptions& options() const { return local_host_.setup().options; }
  [[nodiscard]] const base::Heritage& heritage() const { return local_host_.setup().heritage; }

  // Only the strand may call these six.
  [[nodiscard]] bool is_read_by_backup(GroupId group) const { return streams_.holds(group); }
  [[nodiscard]] Greeting greeting() const { return founding_.greeting(); }
  /// Returns whether the cluster has listed this host's directory, and a coordinator has polled it.
  [[nodiscard]] bool has_joined() const;
  [[nodiscard]] bool is_left_behind(GroupId group) const {
    return local_host_.is_left_behind(group);
  }
  /// Returns why the host serves nothing, or an empty text.
  [[nodiscard]] std::string_view refusal() const;
  [[nodiscard]] std::optional<DiskUse> disk_use() const;

 private:
  void tick() override;
  [[nodiscard]] bool stop() override;
  void close() override;
  [[nodiscard]] std::uint64_t era_of(GroupId group) const override {
    return local_host_.list().history_of(group).era;
  }
  [[nodiscard]] bool takes_invitation(GroupId group) const override;
  void complete(GroupId group, ReplicaOptions& start) override;
  [[nodiscard]] std::uint64_t era_of_restored(GroupId group,
                                              std::uint64_t founding_digest) const override;

  void start();
  [[nodiscard]] Result<Bytes> on_poll(NodeId coordinator, const Bytes& request);
  [[nodiscard]] Result<std::vector<Member>> hosts_of(GroupId group, NodeId leader);
  void seek_list();
  void enlist();
  void store_hold();
  void publish(const Overview& overview);

  LocalHost local_host_;
  Founding founding_{local_host_};
  DiskWatch disk_{local_host_};
  Agent agent_{local_host_, disk_};
  LocalCalls local_{local_host_};
  Router router_{local_host_, local_};
  Watches watches_{local_host_, local_, router_};
  StateStreams streams_{local_host_, local_};
  CutKeeper kept_cuts_{local_host_, local_, streams_};
  CutOrders ordered_cuts_{local_host_};
  Sweeper sweeper_{local_host_, disk_};
  std::shared_ptr<Coordinator> coordinator_;
  std::optional<std::uint64_t> polled_at_;
  NodeId polled_by_;
  EntryId polled_for_;                     // the version of the list in that poll
  std::optional<ListChange> wanted_hold_;  // until it is sent
  bool is_storing_hold_ = false;
  std::uint64_t stop_deadline_ = 0;
  std::size_t searches_ = 0;
  bool is_enlisting_ = false;
  bool is_new_ = false;  // Its directory had never seen a list when this process began.
  std::string logged_refusal_;

  mutable std::mutex mutex_;  // guards what follows: written by the strand, read by any thread
  HostListPtr shown_list_ = local_host_.shared_list();
  Overview shown_{.waiting = {"this host is starting"}};
};

}  // namespace raftkit::placement

// The port through which the placement uses its host, and the list of hosts as known there.
#pragma once

#include <chrono>
#include <limits>

#include "raftkit/placement.hpp"

#include "base/heritage.hpp"
#include "placement/join_policy.hpp"
#include "placement/plan.hpp"
#include "runtime/group_manager.hpp"

namespace raftkit::placement {

/// Saves the state of a running replica, and its entries that are not applied. It completes with
/// the place of the files once they are durable. It is called on the strand.
using SetAside = std::function<void(runtime::Group&, detail::Completion<Result<std::string>>)>;

struct DiskSpace {
  std::uint64_t free_bytes = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t used_bytes = 0;           ///< also by other programs
  std::uint64_t reserve_bytes = 0;        ///< With less free space, the log takes no commands.
  std::vector<std::uint64_t> sizes = {};  ///< of the files of the groups that were asked for
  std::uint64_t set_aside_bytes = 0;
};
/// Measures the disk that holds the replicas. It may block.
using MeasureDisk = std::function<DiskSpace(const std::vector<GroupId>&)>;

/// Returns the hosts that a search has found since the last call, and lets the search go on. It
/// does not block.
using FindHosts = std::function<std::vector<FoundHost>()>;

struct Setup {
  PlacementOptions options;
  std::vector<Member> founding_hosts;
  std::vector<PeerAddress> contacts = {};      ///< the hosts through which this one joins
  std::map<GroupId, SeedFactory> backup = {};  ///< or the seeds that the cluster starts from
  bool balances_leaders = true;
  SetAside set_aside = {};
  std::set<GroupId> removed = {};  ///< before the backup was taken
  MeasureDisk measure = {};
  /// The replicas start before the host has a list, so it keeps a copy of LocalHost::ceiling().
  std::optional<std::uint32_t> held_level = {};
  std::function<Result<void>(std::optional<std::uint32_t>)> store_held_level = {};  ///< may block
  FindHosts find_hosts = {};
  /// The range that a list has last accepted. With it, the host serves before it has a list.
  std::optional<GroupRange> accepted_range = {};
  std::function<Result<void>(GroupRange)> store_range = {};  ///< may block
  /// Hosts with the same text here run on one machine. It may be empty.
  std::string kernel = {};
  ServiceMark service = {};       ///< by this host's options
  ServiceMark proven = {};        ///< the parts of it that are sure to be the cluster's
  std::uint64_t given_token = 0;  ///< `service.token`, unless that is the default
  bool founds_alone = false;      ///< by its options, even if it has joined
  bool has_listened = false;      ///< for the calls of a cluster, before this first start
  /// The hosts' IDs and URLs from the last list. A group's own record of them may be older.
  HostList addresses = {};
  std::function<Result<void>(const HostList&)> store_addresses = {};  ///< may block
  /// Keeps this directory from starting again. It may block.
  std::function<void()> mark_as_clone = [] {};
  std::function<void()> mark_as_replaced = [] {};  ///< may block
  base::Heritage heritage = {};
};

[[nodiscard]] History history_of(const driver::Driver& replica);

/// The other parts of the placement reach single replicas through it, but neither the engine nor
/// the manager of groups. Owner: the engine's strand, unless a method says otherwise.
class LocalHost final : private base::StandingPort {
 public:
  LocalHost(runtime::GroupManager& host, Setup given);

  // --- what never changes

  [[nodiscard]] const Setup& setup() const { return setup_; }
  [[nodiscard]] const ListedHost& self() const { return self_; }
  [[nodiscard]] NodeId id() const { return self_.member.id; }
  [[nodiscard]] const Rules& rules() const { return rules_; }
  [[nodiscard]] std::size_t max_held_bytes() const { return manager_.options().max_held_bytes; }
  [[nodiscard]] LogSink& log() const { return engine_.log_sink(); }

  // --- time and life

  void start();
  void tick();
  [[nodiscard]] std::uint64_t now() const { return now_; }  ///< in ticks
  [[nodiscard]] std::chrono::nanoseconds clock() const {
    return std::chrono::nanoseconds(engine_.now());
  }
  [[nodiscard]] std::chrono::milliseconds election_timeout() const {
    return manager_.options().election_timeout;
  }
  [[nodiscard]] std::chrono::milliseconds heartbeat_interval() const {
    return manager_.options().heartbeat_interval;
  }
  [[nodiscard]] std::uint64_t timeout_ticks() const {
    return engine_.options().hub.election_timeout_ticks;
  }
  [[nodiscard]] std::uint64_t ticks_in(std::chrono::nanoseconds time) const;
  [[nodiscard]] std::uint64_t draw_number() { return engine_.draw_number(); }
  /// Returns whether that is news.
  bool begin_stop() { return !std::exchange(is_stopping_, true); }
  [[nodiscard]] runtime::Engine& engine() const { return engine_; }
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  /// Returns whether the other hosts have had their chance to tell this one of a recovery.
  [[nodiscard]] bool is_informed() const { return is_informed_; }
  [[nodiscard]] bool is_finished() const { return engine_.is_finished(); }
  void fail(const Error& error) { engine_.hub().fail(error); }
  [[nodiscard]] const JoinPolicy& join_policy() const { return join_policy_; }
  [[nodiscard]] JoinPolicy::Directory directory() const;
  [[nodiscard]] bool is_impostor() const {
    return join_policy_.standing() != JoinPolicy::Standing::member;
  }
  /// Returns whether the application may call, because the options name the cluster's groups.
  [[nodiscard]] bool has_right_range() const;
  /// Returns why they do not, once that is certain. Otherwise the text is empty.
  [[nodiscard]] std::string_view objection() const {
    return is_list_current_ ? objection_ : std::string_view();
  }
  /// Returns the random ID of the cluster from which this host has first had a list, or 0.
  [[nodiscard]] std::uint64_t origin() const { return links().origin(); }

  // --- threads; any thread may call these

  [[nodiscard]] const boost::asio::any_io_executor& executor() const { return engine_.executor(); }
  [[nodiscard]] boost::asio::any_io_executor strand() const { return engine_.strand(); }
  /// Returns an owner of the host, and so of the placement.
  [[nodiscard]] std::shared_ptr<void> keep_alive() const { return manager_.shared_from_this(); }
  /// Returns the limit that a replica of the group would have here. It runs the application's code.
  [[nodiscard]] std::size_t max_command_bytes(GroupId group) const {
    return manager_.max_command_bytes_of(group);
  }
  void in_strand(runtime::Engine::Work work) { manager_.in_strand(std::move(work)); }
  template <class... Values, class Handler>
  [[nodiscard]] detail::Completion<Values...> back_in_strand(Handler handler) {
    return manager_.back_in_strand<Values...>(std::move(handler));
  }

  // --- the other hosts

  [[nodiscard]] const HostList& list() const { return *list_; }
  [[nodiscard]] const HostListPtr& shared_list() const { return list_; }
  /// Takes the list if it is a newer one of this cluster, and connects to its hosts.
  void adopt(const Result<Bytes>& encoded);
  /// Takes the list and the verdict of a coordinator.
  void on_polled(const Poll& poll);
  /// Looks for the other hosts, which may have addresses that no list has, and connects to them.
  void search();
  /// Returns whether the search has met a founded cluster with another ID.
  [[nodiscard]] bool has_found_other_cluster() const { return has_found_other_cluster_; }
  /// Adopts the list of this host's replica. `done` learns whether there was one.
  enum class Freshness : std::uint8_t { local, linearizable };
  void read_list(Freshness freshness, const std::function<void(bool)>& done);
  /// Adopts that host's list if it is newer. `done` learns whether it has answered.
  void ask_for_list(NodeId host, const std::function<void(bool)>& done = [](bool) {});
  /// Returns the linked hosts, except foreign ones and former founders, which may become foreign.
  [[nodiscard]] std::vector<NodeId> peers() const;
  [[nodiscard]] runtime::HostRequests& requests() { return engine_.host_requests(); }
  [[nodiscard]] const hub::Links& links() const { return engine_.hub().links(); }
  [[nodiscard]] std::size_t max_message_bytes() const { return engine_.max_message_bytes(); }

  // --- this host's replicas

  /// Returns whether the list has a newer history than the group's replica here.
  [[nodiscard]] bool is_left_behind(GroupId group) const;
  /// Returns the group's replica if it runs here and may serve, and otherwise null.
  [[nodiscard]] std::shared_ptr<runtime::Group> running(GroupId group) const;
  /// Returns it whatever the list says.
  [[nodiscard]] std::shared_ptr<runtime::Group> find(GroupId group) const;
  /// Keeps these replicas, and no others, from the application's own calls.
  void hide(const std::set<GroupId>& groups) { manager_.hide(groups); }
  /// The host keeps the replica's state machine for as long as the result exists.
  [[nodiscard]] std::shared_ptr<Node> borrow(GroupId group) const { return manager_.find(group); }
  [[nodiscard]] runtime::WatchBudget& watch_budget() { return engine_.watch_budget(); }
  [[nodiscard]] const hub::Catalog& catalog() const { return engine_.hub().catalog(); }
  [[nodiscard]] bool is_stored(GroupId group) const { return manager_.is_stored(group); }
  [[nodiscard]] std::size_t failed_replicas() const { return manager_.status().failed.size(); }
  void order(GroupId group, runtime::ReplicaOwner::Order order) {
    manager_.order(group, std::move(order));
  }
  /// Records durably that the group lives elsewhere. Its leader can still invite this host.
  void never_found(GroupId group);
  [[nodiscard]] std::uint64_t log_bytes() const { return engine_.hub().status().log_bytes; }
  /// Runs a short job on the thread that reads and removes files.
  void with_files(std::function<void()> job) { engine_.in_background(std::move(job)); }
  /// Runs work that may block on one of the host's threads.
  template <class Work>
  void in_background(Work work) {
    engine_.apply_pool().write(std::move(work));
  }

 private:
  [[nodiscard]] Rules make_rules() const;
  void connect();
  void ask_for_news();
  void store_origin(std::uint64_t origin);
  /// Returns the highest level to which a group may rise now.
  [[nodiscard]] std::optional<std::uint32_t> ceiling() const;
  void follow_held_level();
  void store_range();
  void store_addresses();
  void stop_if_clone();
  [[nodiscard]] base::Standing standing() const override;
  [[nodiscard]] bool is_former_founder(NodeId peer) const override;
  void contest(NodeId peer, const Error& why) override;
  void stop_with_mark(const std::function<void()>& mark, const Error& error);

  runtime::GroupManager& manager_;
  runtime::Engine& engine_;
  const Setup setup_;
  const ListedHost self_;
  const Rules rules_;
  std::uint64_t now_ = 0;
  bool is_stopping_ = false;
  JoinPolicy join_policy_{self_.member, setup_.service};
  bool has_found_other_cluster_ = false;
  bool is_marked_ = false;
  bool has_run_before_ = false;
  HostList addresses_ = setup_.addresses;
  bool is_informed_ = false;
  std::optional<std::uint32_t> stored_level_ = setup_.held_level;
  bool is_storing_level_ = false;
  bool is_list_current_ = false;
  std::string objection_;  // of `list_`
  std::optional<GroupRange> stored_range_ = setup_.accepted_range;
  std::map<NodeId, bool> has_answered_;  // of the hosts that were asked since the start
  HostListPtr list_ = std::make_shared<const HostList>();
  std::vector<PeerAddress> contacts_ = setup_.contacts;
  std::vector<PeerAddress> linked_;
};

}  // namespace raftkit::placement

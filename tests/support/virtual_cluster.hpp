// Hosts with the production runtime and placement, on the simulator's threads, sockets, disks and
// clock. A test scripts them, and minutes pass in milliseconds.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "placement/placement.hpp"
#include "support/log_lines.hpp"
#include "support/results.hpp"
#include "testing/simulation/hosts/sim_system.hpp"
#include "testing/simulation/sim_files.hpp"
#include "testing/simulation/sim_transport.hpp"

namespace raftkit::test {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::SimTime;

class VirtualCluster;

/// The result of a call that has begun. It is empty until the call ends.
template <class T>
using Pending = std::shared_ptr<std::optional<Result<T>>>;

using Flag = std::shared_ptr<std::atomic<bool>>;

/// One machine, which outlives its process. Owner: the test's thread.
class VirtualHost {
 public:
  struct Troubles {
    bool is_stuck = false;  ///< Its state machines do nothing.
    bool can_set_aside = true;
    SimTime write_time = milliseconds(1);
    SimTime command_time{0};                   ///< for applying one
    SimTime snapshot_time = milliseconds(10);  ///< for storing one that it has received
  };
  /// What the disk of a stopped host holds.
  struct Image {
    StoreId store;
    testing::DiskImage files;
  };

  VirtualHost(VirtualCluster& cluster, NodeId id);
  VirtualHost(const VirtualHost&) = delete;
  VirtualHost(VirtualHost&&) = delete;
  VirtualHost& operator=(const VirtualHost&) = delete;
  VirtualHost& operator=(VirtualHost&&) = delete;
  ~VirtualHost();

  // --- the process and its disk

  /// Starts with the cluster's present options.
  VirtualHost& start();
  void stop();
  void kill();
  /// These three need a host that is down.
  void wipe();
  [[nodiscard]] Image image() const { return {store_, files_->image()}; }
  void restore(const Image& image);
  void forget_ceiling() { stored_ceiling_.reset(); }
  void fill_disk();
  void set_disk_room(std::uint64_t bytes);
  /// It takes effect at the next start.
  void move_to(std::string url);

  // --- calls. With a placement they are routed, and otherwise the host's own replica takes them.

  // NOLINTNEXTLINE(modernize-use-nodiscard): a test may ignore the result
  Pending<ProposeResult> begin_proposal(GroupId group, const Bytes& command) const;
  Result<ProposeResult> propose(GroupId group, std::string_view command);
  /// Returns the answer to a command that must succeed.
  std::string ask(GroupId group, std::string_view command = "a");
  Result<std::string> query(GroupId group, std::string_view question = "");
  [[nodiscard]] Pending<Bytes> begin_watch(GroupId group,
                                           std::string_view question,
                                           std::string_view known,
                                           Flag* is_unchanged = nullptr) const;
  Result<void> start_replica(GroupId group, ReplicaOptions options);
  Result<void> erase_replica(GroupId group);
  void take_leadership(GroupId group);

  // --- these need a placement

  Result<ProposeResult> forward(GroupId group, const SessionRequest& request);
  Result<void> change(const placement::ListChange& change);
  /// Returns the hosts of the group's voters, with the leader first, or none.
  std::vector<NodeId> locate(GroupId group);
  [[nodiscard]] ClusterStatus status() const { return placement().status(); }
  /// Returns this host as its own status shows it.
  [[nodiscard]] ClusterStatus::Host listed() const;
  /// Returns whether the status waits for something with these words.
  [[nodiscard]] bool says(std::string_view words) const;

  // --- queries

  [[nodiscard]] NodeId id() const { return id_; }
  [[nodiscard]] Member self() const;
  /// Returns the URLs that its transport has for another host.
  [[nodiscard]] std::vector<std::string> urls_of(const VirtualHost& other) const;
  [[nodiscard]] bool is_up() const { return run_ != nullptr; }
  /// Returns the application's groups of which it stores a replica.
  [[nodiscard]] std::vector<GroupId> stored_groups() const;
  /// Returns the running replica, or null.
  [[nodiscard]] std::shared_ptr<runtime::Group> replica(GroupId group) const;
  [[nodiscard]] bool leads(GroupId group) const;
  [[nodiscard]] runtime::GroupManager& manager() const;
  [[nodiscard]] placement::Placement& placement() const;
  [[nodiscard]] bool is_placed() const;

  Troubles troubles;
  std::string kernel;
  placement::ServiceMark service = {1, "counter"};
  std::uint64_t given_token = 0;
  std::optional<placement::GroupRange> accepted_range;  ///< as if it were on the disk
  std::vector<GroupId> set_aside;
  std::vector<GroupId> measured;  ///< each group whose size the placement has asked for
  std::shared_ptr<Lines> log = std::make_shared<Lines>();

 private:
  friend class VirtualCluster;
  struct Run;

  [[nodiscard]] placement::Setup make_setup();
  void take_outside_work();

  VirtualCluster& cluster_;
  NodeId id_;
  StoreId store_;
  std::unique_ptr<testing::SimFiles> files_;
  std::optional<std::uint32_t> stored_ceiling_;
  bool is_full_ = false;
  std::unique_ptr<Run> run_;
};

/// Hosts are numbered from 0. The first ones are founders, and the others join through host 0.
/// Owner: the test's thread.
class VirtualCluster {
 public:
  using Factory = std::function<std::unique_ptr<StateMachine>()>;
  static constexpr SimTime kPatience = seconds(120);
  static constexpr SimTime kElectionTimeout = seconds(1);

  /// Its state machines count their commands, and answer an empty query with the count.
  explicit VirtualCluster(std::size_t founders, std::uint64_t groups = 1);
  VirtualCluster(const VirtualCluster&) = delete;
  VirtualCluster(VirtualCluster&&) = delete;
  VirtualCluster& operator=(const VirtualCluster&) = delete;
  VirtualCluster& operator=(VirtualCluster&&) = delete;
  ~VirtualCluster();

  VirtualHost& operator[](std::size_t number);
  /// Starts the founders, and gives each group its first command unless that is empty.
  void found(std::string_view command = "a");
  [[nodiscard]] std::vector<Member> founders();
  /// Waits until no host's status waits for anything.
  void settle();
  VirtualHost& leader_of(GroupId group);

  [[nodiscard]] SimTime now() const { return clock_.now(); }
  void pass(SimTime time);
  /// Looks every 20 ms, and fails the test unless the condition comes to hold within kPatience.
  void await(const std::function<bool()>& condition);
  /// The same, but it looks after each event. The condition must not let time pass.
  void await_event(const std::function<bool()>& condition);
  template <class T>
  Result<T> get(const Pending<T>& pending) {
    await_event([&] { return pending->has_value(); });
    return pending->value();
  }
  /// Runs blocking work on another thread, which may post to the hosts, and lets time pass until it
  /// has returned.
  void run_outside(const std::function<void()>& work);
  /// Cuts the paths between a host and all others.
  void cut_off(const VirtualHost& host);
  /// Cuts the path from one host to another, but not the way back.
  void mute(const VirtualHost& from, const VirtualHost& to) { network_.cut(from.id(), to.id(), 1); }
  void heal() { network_.heal_all(); }

  // What a host starts with.
  std::optional<PlacementOptions> placement;
  HostOptions host_options;
  std::function<void(NodeOptions&)> tune = [](NodeOptions&) {};
  Factory machine;
  bool has_sessions = true;

  std::uint64_t skipped_milliseconds = 0;  ///< The clocks of the state machines are so far ahead.

 private:
  friend class VirtualHost;

  std::size_t founders_;
  base::Random random_{1};
  testing::SimClock clock_;
  testing::SimLocalClock local_clock_{clock_};
  testing::SimNetwork network_{clock_, random_};
  testing::SimDirectory directory_;
  testing::SimMarks marks_;
  std::deque<VirtualHost> hosts_;
};

}  // namespace raftkit::test

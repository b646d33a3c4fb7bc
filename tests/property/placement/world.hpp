// Simulated hosts with the production runtime and placement, and their clients.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "placement/placement.hpp"
#include "testing/disk/memory_disk.hpp"
#include "testing/simulation/sim_system.hpp"
#include "testing/simulation/sim_transport.hpp"

namespace raftkit::testing::placed {

class World;

/// Outlives its process. Owner: the world.
class Machine final : private LogSink {
 public:
  Machine(World& world, NodeId number, std::string in_zone)
      : id(number), zone(std::move(in_zone)), world_(world) {}
  Machine(const Machine&) = delete;
  Machine(Machine&&) = delete;
  Machine& operator=(const Machine&) = delete;
  Machine& operator=(Machine&&) = delete;
  ~Machine() override { end_process(); }

  void start();
  void crash();
  [[nodiscard]] bool is_up() const { return run_ != nullptr; }
  [[nodiscard]] placement::Placement& layer() const { return *run_->layer; }
  [[nodiscard]] runtime::GroupManager& host() const { return *run_->manager; }

  const NodeId id;
  const std::string zone;
  NodeId contact;  ///< 0 for a founding host
  MemoryDisk disk;
  bool is_retired = false;
  bool is_failing = false;  ///< It cannot create a state machine.

 private:
  struct Run {
    explicit Run(World& world);

    SimLocalClock clock;
    SimSystem system;
    SimTap tap;
    SimTransport* transport = nullptr;
    std::shared_ptr<runtime::GroupManager> manager;
    placement::Placement* layer = nullptr;
  };

  [[nodiscard]] bool enabled(LogLevel level) const override;
  void write(const LogRecord& record) override;
  [[nodiscard]] HostParts factories();
  void end_process();

  World& world_;
  std::unique_ptr<Run> run_;
};

/// Owner: one run.
class World {
 public:
  World(std::uint64_t seed, bool prints) : random(seed), is_verbose(prints) {}

  /// Adds a host, which joins through a running one unless none runs yet.
  Machine& add(const std::string& zone);
  [[nodiscard]] std::vector<Machine*> running() const;
  /// Returns those of them that are not retired.
  [[nodiscard]] std::vector<Machine*> active() const;
  Machine& any_of(const std::vector<Machine*>& some) {
    return *some.at(random.below(static_cast<std::uint32_t>(some.size())));
  }

  void run_for(SimTime time);
  void await(const std::string& what,
             const std::function<bool()>& holds,
             SimTime limit = seconds(150));
  /// Waits until the cluster says that it has nothing left to do.
  void settle();
  void change(const placement::ListChange& change);
  void note(const std::string& text) const;

  /// Proposes a command, or makes a query, and checks its answer. `done` learns if there was one.
  void call(Machine& through, GroupId group, bool is_query, const std::function<void(bool)>& done);
  /// Requires that each running host can write and read each group.
  void require_service(const std::vector<Machine*>& through);
  /// Any replica calls this for each command.
  void on_applied(GroupId group, std::uint64_t position, const std::string& command);

  /// What the leader with the highest term has last shown.
  struct Seen {
    Term term;
    NodeId leader;
    std::set<NodeId> voters;
    bool has_learner = false;
    std::vector<std::string> commands;
    std::uint64_t acknowledged = 0;
  };

  base::Random random;
  const bool is_verbose;
  SimClock clock;
  SimNetwork network{clock, random};
  SimDirectory directory;
  SimMarks marks;
  PlacementOptions options;
  bool are_zones_machines = false;  ///< The hosts give their zone as PlacementOptions::machine.
  bool has_sessions = true;
  std::map<GroupId, Seen> groups;
  std::set<std::pair<GroupId, NodeId>> replicas;  ///< all members that there have been
  std::size_t most_learners = 0;                  ///< at one time
  std::map<NodeId, std::unique_ptr<Machine>> machines;

 private:
  void observe();

  std::set<std::string> applied_;
  std::set<std::string> refused_;
  std::uint64_t calls_ = 0;
  std::string failure_;  // found inside a call whose exceptions the runtime catches
};

}  // namespace raftkit::testing::placed

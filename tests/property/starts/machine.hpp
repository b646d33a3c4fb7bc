// A machine whose process goes through the real launch() or launch_host(), in virtual time.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "assembly/surroundings.hpp"
#include "placement/placement.hpp"
#include "testing/disk/memory_disk.hpp"
#include "testing/simulation/hosts/sim_system.hpp"
#include "testing/simulation/sim_transport.hpp"

namespace raftkit::starts {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::SimTime;

class World;

/// The result of a call that has begun. It is empty until the call ends.
template <class T>
using Pending = std::shared_ptr<std::optional<Result<T>>>;

/// Its state machines keep their commands, and answer a query with all of them. Owner: its world.
class Machine {
 public:
  static constexpr const char* kBackup = "/backups/last";

  Machine(World& world, std::size_t number);
  Machine(const Machine&) = delete;
  Machine(Machine&&) = delete;
  Machine& operator=(const Machine&) = delete;
  Machine& operator=(Machine&&) = delete;
  ~Machine();

  /// Starts with `unit`. Time passes for the other machines while the start asks and listens.
  void start();
  /// Cuts the power, unless it is down already.
  void kill();
  /// Kills it, and removes its data directory.
  void wipe();

  [[nodiscard]] Pending<void> write(GroupId group, const std::string& word);
  [[nodiscard]] Pending<Bytes> read(GroupId group);

  /// Returns what its peer port says to GET /members.
  [[nodiscard]] Result<assembly::PeerAnswer> answer() const;
  /// Takes note of a call, if a start listens.
  void overhear(const transport::Hello& hello);

  [[nodiscard]] bool is_up() const { return run_ != nullptr; }
  /// Returns why its process would have ended by now, if it would.
  [[nodiscard]] std::optional<Error> failure() const;
  [[nodiscard]] bool is_empty();
  /// These need a running process, and the last two the right kind of it.
  [[nodiscard]] const LocalIdentity& identity() const;
  [[nodiscard]] runtime::Engine& engine() const;
  [[nodiscard]] Node& node() const;
  [[nodiscard]] placement::Placement& placement() const;

  std::string name;
  std::string url;
  config::MemberOptions unit;  ///< the options of its service unit
  testing::MemoryDisk disk;
  bool is_cut_off = false;                    ///< Two machines reach each other if this is equal.
  std::map<std::string, SimTime> last_calls;  ///< by URL

 private:
  struct Run;
  class Port;

  template <class Options>
  [[nodiscard]] Options launch_options();
  [[nodiscard]] std::unique_ptr<Transport> make_transport(const base::Heritage& heritage);
  void on_call(const std::string& callee, transport::Hello& hello);
  [[nodiscard]] Result<void> launch();

  World& world_;
  std::unique_ptr<Run> run_;
  std::optional<std::vector<assembly::Caller>> callers_;  // while a start listens
};

/// Five machines and their network. Owner: one run.
class World {
 public:
  static constexpr std::size_t kMachines = 5;

  struct Rules {
    bool is_placed = false;
    /// The handshakes say nothing about histories, and a quorum of the founders begins.
    bool are_those_of_0_8 = false;
    bool awaits_all_founders = true;
    bool is_verbose = false;
  };

  World(std::uint64_t seed, const Rules& given);
  World(const World&) = delete;
  World(World&&) = delete;
  World& operator=(const World&) = delete;
  World& operator=(World&&) = delete;
  ~World();

  [[nodiscard]] std::uint64_t groups() const { return rules.is_placed ? 3 : 1; }
  /// Returns null if no machine has that address, or if `caller` is cut off from it.
  [[nodiscard]] Machine* reach(const Machine& caller, const std::string& url);
  /// Connects the ID of a process that starts to its machine.
  void plug_in(NodeId id, Machine& machine);
  /// Carries out the changes of Machine::is_cut_off.
  void rewire();

  void pass(SimTime time);
  /// Lets time pass until the condition holds, and returns whether it came to that.
  bool await(SimTime limit, const std::function<bool()>& condition);
  void note(const std::string& line);

  Rules rules;
  base::Random random;
  testing::SimClock clock;
  testing::SimLocalClock local_clock{clock};
  testing::SimNetwork network{clock, random};
  testing::SimDirectory directory;
  testing::SimMarks marks;
  std::deque<Machine> machines;
  std::string diary;

 private:
  void cut_where_needed(NodeId id);

  std::map<NodeId, const Machine*> homes_;  // An ID never moves to another machine.
};

}  // namespace raftkit::starts

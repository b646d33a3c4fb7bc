// The clients of a simulated group that wait for changes.
#pragma once

#include <list>
#include <memory>
#include <stop_token>

#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// With the built-in state machine, one of them watches the spare list. That hardly changes before
/// the faults have ended, so its watch must last through all of them. Owner: the simulation.
class SimWatchers {
 public:
  SimWatchers(SimWorld& world, SimGroup& group);

  /// While they rest, a watch that has failed is not made again, so that the group can sleep.
  void set_resting(bool is_resting) { is_resting_ = is_resting; }
  /// The commands have ended. Each must come to know the final answer, and then gives up its watch.
  void finish();

 private:
  struct Watcher {
    std::uint64_t number = 0;
    Bytes question;
    Bytes known = {};
    std::weak_ptr<char> call = {};  // It expires with the handler, which a crash destroys.
    bool has_failed = false;
  };

  void look_after();
  void begin(Watcher& watcher);
  void on_answer(Watcher& watcher, SimTime began, const Result<Bytes>& answer);

  SimWorld& world_;
  SimGroup& group_;
  std::list<Watcher> watchers_;
  std::stop_source stop_;
  bool is_resting_ = false;
};

}  // namespace raftkit::testing

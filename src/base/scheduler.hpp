// The interface through which a simulation runs the jobs of worker threads.
#pragma once

#include <cstddef>
#include <cstdint>

#include "raftkit/types.hpp"

#include "base/unique_function.hpp"

namespace raftkit::base {

/// A worker that has a scheduler starts no thread. It takes each job when a thread would, and the
/// scheduler decides when the job runs, and so how long it has taken. Owner: the simulation.
class Scheduler {
 public:
  struct Task {
    enum class Kind : std::uint8_t { wake_up, log, background, apply, restore, save };
    Kind kind = Kind::wake_up;
    GroupId group = {};        ///< of `apply`, `restore` and `save`
    std::size_t commands = 0;  ///< of `apply`

    [[nodiscard]] bool is_of(GroupId other) const { return kind >= Kind::apply && group == other; }
  };

  Scheduler() = default;
  Scheduler(const Scheduler&) = delete;
  Scheduler(Scheduler&&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;
  Scheduler& operator=(Scheduler&&) = delete;
  virtual ~Scheduler() = default;

  /// Calls `job` later, unless the simulated process ends first.
  virtual void run(Task task, UniqueFunction<void()> job) = 0;
  /// Runs the group's pending jobs now. This stands for waiting until they have returned.
  virtual void join(GroupId group) = 0;
};

}  // namespace raftkit::base

// The event loop, threads and clock of one simulated process.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "runtime/event_loop.hpp"
#include "testing/simulation/sim_clock.hpp"

namespace raftkit::testing {

/// A machine's own clock, which may run too fast or too slow.
class SimLocalClock {
 public:
  explicit SimLocalClock(const SimClock& clock) : clock_(clock) {}

  void set_rate(std::uint32_t percent) {
    reading_ = now();
    base_ = clock_.now();
    percent_ = percent;
  }

  [[nodiscard]] std::uint32_t percent() const { return percent_; }
  [[nodiscard]] SimTime now() const { return reading_ + (clock_.now() - base_) / 100 * percent_; }

 private:
  const SimClock& clock_;
  std::uint32_t percent_ = 100;
  SimTime base_{0};     // when the rate was set,
  SimTime reading_{0};  // and what the clock showed then
};

/// A worker's job takes effect all at once, when its time is over. Owner: its host.
class SimSystem final : public runtime::SimulatedSystem {
 public:
  struct Timing {
    SimTime loop_delay;  ///< the longest time that the event loop is busy with other work
    std::function<SimTime(Task)> begin;  ///< returns how long the task takes
    std::function<bool(Task)> hangs;
  };

  SimSystem(SimClock& clock, const SimLocalClock& local, base::Random& random, Timing timing)
      : process_(clock), local_(local), random_(random), timing_(std::move(timing)) {}

  void run(Task task, SimAction job) override;
  void join(GroupId group) override {
    finish_now([group](Task task) { return task.is_of(group); });
  }
  void post(SimAction handler) override;
  void post_at(SimTime time, SimAction handler) override;
  [[nodiscard]] SimTime now() const override { return local_.now(); }
  [[nodiscard]] std::uint64_t draw_number() override { return random_.next(); }

  /// Runs the pending jobs that `is_chosen`, even in a process that has ended.
  void finish_now(const std::function<bool(Task)>& is_chosen);
  /// Destroys all pending jobs and handlers.
  void clear();

  [[nodiscard]] bool is_busy(Task task) const;
  [[nodiscard]] SimProcess& process() { return process_; }

 private:
  struct Job {
    Task task;
    SimAction action;
  };

  void finish(std::uint64_t number);
  void run_handlers();

  SimProcess process_;
  const SimLocalClock& local_;
  base::Random& random_;
  Timing timing_;
  std::deque<SimAction> handlers_;
  bool is_loop_due_ = false;
  std::map<std::uint64_t, Job> jobs_;
  std::uint64_t next_job_ = 0;
};

/// Its handlers run in the system's event loop. It must not be used after the system.
[[nodiscard]] boost::asio::any_io_executor executor_of(runtime::SimulatedSystem& system);

}  // namespace raftkit::testing

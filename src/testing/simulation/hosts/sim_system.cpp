#include "testing/simulation/hosts/sim_system.hpp"

#include <algorithm>
#include <vector>

namespace raftkit::testing {

boost::asio::any_io_executor executor_of(runtime::SimulatedSystem& system) {
  return runtime::SimulatedExecutor{&system};
}

void SimSystem::post(SimAction handler) {
  handlers_.push_back(std::move(handler));
  if (std::exchange(is_loop_due_, true)) return;
  process_.post(between(random_, SimTime(0), timing_.loop_delay), [this] { run_handlers(); });
}

void SimSystem::run_handlers() {
  constexpr std::size_t most = 100'000;
  for (std::size_t count = 0; !handlers_.empty(); ++count) {
    require(count < most, "no spin: an event loop never runs out of work");
    handlers_.front()();
    handlers_.pop_front();
  }
  is_loop_due_ = false;
}

void SimSystem::post_at(SimTime time, SimAction handler) {
  process_.post(std::max(time - now(), SimTime(0)) * 100 / local_.percent(), std::move(handler));
}

void SimSystem::run(Task task, SimAction job) {
  jobs_.emplace(next_job_, Job{task, std::move(job)});
  process_.post(timing_.begin(task), [this, number = next_job_++] { finish(number); });
}

void SimSystem::finish(std::uint64_t number) {
  const auto job = jobs_.find(number);
  if (job == jobs_.end()) return;
  if (timing_.hangs(job->second.task))
    return process_.post(milliseconds(50), [this, number] { finish(number); });
  SimAction action = std::move(job->second.action);
  jobs_.erase(job);
  action();
}

void SimSystem::finish_now(const std::function<bool(Task)>& is_chosen) {
  std::vector<SimAction> chosen;
  for (auto& [number, job] : jobs_) {
    if (is_chosen(job.task)) chosen.push_back(std::move(job.action));
  }
  std::erase_if(jobs_, [](const auto& each) { return !each.second.action; });
  for (SimAction& action : chosen)
    action();
}

void SimSystem::clear() {
  // A destructor may answer a caller, which posts another handler.
  while (!jobs_.empty() || !handlers_.empty()) {
    const auto jobs = std::exchange(jobs_, {});
    const auto handlers = std::exchange(handlers_, {});
  }
}

bool SimSystem::is_busy(Task task) const {
  return std::ranges::any_of(jobs_, [task](const auto& each) {
    return each.second.task.kind == task.kind && each.second.task.group == task.group;
  });
}

}  // namespace raftkit::testing

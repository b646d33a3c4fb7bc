#include "runtime/query_threads.hpp"

#include <mutex>
#include <utility>

namespace raftkit::runtime {

void QueryThreads::Gate::pass(const std::function<void()>& job) {
  if (is_closed_) return;
  const std::shared_lock lock(mutex_);
  if (!is_closed_) job();
}

void QueryThreads::Gate::close() {
  is_closed_ = true;
  const std::lock_guard lock(mutex_);
}

bool QueryThreads::run(std::function<void()> job) {
  constexpr std::size_t most_threads = 8;
  Thread* chosen = nullptr;
  for (const auto& each : threads_) {
    if (chosen == nullptr || each->jobs < chosen->jobs) chosen = each.get();
  }
  if ((chosen == nullptr || chosen->jobs > 0) && threads_.size() < most_threads) {
    auto added = std::make_unique<Thread>(scheduler_);
    if (added->worker.started()) chosen = threads_.emplace_back(std::move(added)).get();
  }
  if (chosen == nullptr) return false;
  ++chosen->jobs;
  chosen->worker.add([chosen, job = std::move(job)] {
    job();
    --chosen->jobs;
  });
  return true;
}

void QueryThreads::stop() {
  for (const auto& each : threads_)
    each->worker.stop();
}

}  // namespace raftkit::runtime

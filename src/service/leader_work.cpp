#include "service/leader_work.hpp"

#include <algorithm>
#include <vector>

#include "base/thread_posix.hpp"

namespace raftkit::serving {

/// A request to stop runs the application's stop callbacks, so it is made without the mutex.
void LeaderWork::on_status(const NodeStatus& status) {
  const bool leads = status.role == Role::leader && !status.failure;
  const std::optional<Term> term = leads ? std::optional(status.term) : std::nullopt;
  std::unique_lock lock(mutex_);
  Slot& slot = slots_[status.group];
  if (is_stopping_ || std::exchange(slot.leads_in, term) == term) return;
  std::stop_source ended = std::exchange(slot.stop, std::stop_source());
  slot.is_due = leads;
  if (slot.thread.joinable() && !slot.asked_to_stop_at)
    slot.asked_to_stop_at = std::chrono::steady_clock::now();
  lock.unlock();
  ended.request_stop();
}

bool LeaderWork::maybe_start(GroupId group) {
  const std::lock_guard lock(mutex_);
  Slot& slot = slots_.at(group);
  if (!slot.is_due || slot.thread.joinable()) return true;
  try {
    slot.thread = base::start_thread("raft-leader", [this, group] { run(group); });
  } catch (const std::system_error&) {
    return false;
  }
  return true;
}

void LeaderWork::run(GroupId group) {
  std::unique_lock lock(mutex_);
  Slot& slot = slots_.at(group);
  while (std::exchange(slot.is_due, false)) {
    const Term term = slot.leads_in.value_or(Term());
    const std::stop_token stop = slot.stop.get_token();
    slot.asked_to_stop_at.reset();
    lock.unlock();
    work_(group, term, stop);
    lock.lock();
  }
  slot.asked_to_stop_at.reset();
  std::thread previous = std::exchange(last_ended_, std::move(slot.thread));
  has_ended_.notify_all();
  lock.unlock();
  if (previous.joinable()) previous.join();
}

std::map<GroupId, std::chrono::seconds> LeaderWork::overdue() {
  const auto now = std::chrono::steady_clock::now();
  std::map<GroupId, std::chrono::seconds> late;
  const std::lock_guard lock(mutex_);
  for (const auto& [group, slot] : slots_) {
    if (slot.asked_to_stop_at)
      late[group] = std::chrono::floor<std::chrono::seconds>(now - *slot.asked_to_stop_at);
  }
  return late;
}

void LeaderWork::request_stop() {
  std::vector<std::stop_source> running;
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  for (auto& [group, slot] : slots_) {
    slot.is_due = false;
    running.push_back(slot.stop);
  }
  lock.unlock();
  for (std::stop_source& each : running)
    each.request_stop();
}

void LeaderWork::join() {
  std::unique_lock lock(mutex_);
  has_ended_.wait(lock, [this] {
    return std::ranges::none_of(slots_,
                                [](const auto& each) { return each.second.thread.joinable(); });
  });
  std::thread last = std::move(last_ended_);
  lock.unlock();
  if (last.joinable()) last.join();
}

}  // namespace raftkit::serving

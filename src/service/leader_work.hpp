// The threads that run ServiceOptions::while_leading.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>

#include "raftkit/node_types.hpp"

namespace raftkit::serving {

/// A group has a thread only while its work runs. Thread-safe.
class LeaderWork {
 public:
  using Work = std::function<void(GroupId, Term, const std::stop_token&)>;

  explicit LeaderWork(Work work) : work_(std::move(work)) {}

  void on_status(const NodeStatus& status);
  /// Starts the group's work if that is due. Returns false if the system has no thread left.
  [[nodiscard]] bool maybe_start(GroupId group);
  /// Returns for how long each group's work has gone on since it was asked to stop.
  [[nodiscard]] std::map<GroupId, std::chrono::seconds> overdue();
  /// Asks all work to stop, and starts no more.
  void request_stop();
  /// It must follow request_stop(), and precede the destructor.
  void join();

 private:
  struct Slot {
    std::optional<Term> leads_in;
    std::stop_source stop{std::nostopstate};  // of the work for that term
    bool is_due = false;
    std::thread thread;
    std::optional<std::chrono::steady_clock::time_point> asked_to_stop_at;  // of the running work
  };

  void run(GroupId group);

  const Work work_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable has_ended_;
  std::map<GroupId, Slot> slots_;
  std::thread last_ended_;  // Each thread joins the one that has ended before it.
  bool is_stopping_ = false;
};

}  // namespace raftkit::serving

// The backups that a node owns.
#pragma once

#include <memory>
#include <mutex>
#include <set>

#include "raftkit/backup.hpp"

namespace raftkit::runtime {

/// Dropping a task cancels it and waits for its thread, so that happens outside the mutex.
/// Thread-safe.
class BackupTasks {
 public:
  /// A task can end before its starter has stored it, so its place is added first.
  using Place = std::shared_ptr<std::unique_ptr<BackupTask>>;

  [[nodiscard]] Place add() {
    const std::lock_guard lock(mutex_);
    return *places_.insert(std::make_shared<Place::element_type>()).first;
  }
  void drop(const Place& place) {
    const std::lock_guard lock(mutex_);
    places_.erase(place);
  }
  void drop_all() {
    std::set<Place> dropped;
    const std::lock_guard lock(mutex_);
    dropped.swap(places_);
  }

 private:
  std::mutex mutex_;  // guards places_
  std::set<Place> places_;
};

}  // namespace raftkit::runtime

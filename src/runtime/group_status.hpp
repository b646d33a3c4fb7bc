// The status of one group, as other threads and observers get it.
#pragma once

#include <memory>
#include <mutex>

#include "runtime/observers.hpp"

namespace raftkit::runtime {

class Group;

/// Owner: the strand, unless a method says otherwise.
class GroupStatus {
 public:
  explicit GroupStatus(Group& group) : group_(group) {}

  /// Copies the driver's status, and tells the observers if they have news.
  void publish();
  void set_has_news(bool has_news) { has_news_ = has_news; }
  void add(const std::weak_ptr<Observer>& observer) { observers_.add(observer, status_); }

  /// Only the strand writes the status, so it needs no mutex to read it.
  [[nodiscard]] const NodeStatus& latest() const { return status_; }
  /// Any thread.
  [[nodiscard]] NodeStatus copy() const {
    const std::lock_guard lock(mutex_);
    return status_;
  }

 private:
  Group& group_;
  mutable std::mutex mutex_;  // guards status_
  NodeStatus status_;
  Observers observers_;
  bool has_news_ = false;
};

}  // namespace raftkit::runtime

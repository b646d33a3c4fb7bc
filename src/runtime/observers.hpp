// Who wants to know about status changes.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "raftkit/node.hpp"

#include "runtime/asio.hpp"

namespace raftkit::runtime {

/// One call at a time, in order, also if several threads run the executor. Not a strand: that must
/// not outlive the executor's context, and an observer may. Thread-safe.
class Observer : public std::enable_shared_from_this<Observer> {
 public:
  Observer(boost::asio::any_io_executor executor, std::function<void(const NodeStatus&)> call)
      : executor_(std::move(executor)), call_(std::move(call)) {}

  void tell(const NodeStatus& status) {
    {
      const std::lock_guard lock(mutex_);
      waiting_.push_back(status);
      if (waiting_.size() > most_waiting_) drop_outdated();
      if (std::exchange(is_busy_, true)) return;
    }
    call_next();
  }

  /// As Subscription::end().
  void end() {
    std::unique_lock lock(mutex_);
    has_ended_ = true;
    returned_.wait(lock, [this] {
      return caller_ == std::thread::id() || caller_ == std::this_thread::get_id();
    });
  }

 private:
  static constexpr std::size_t kMostOutdated = 65'536;

  /// An observer that is far behind gets only the newest status of each group.
  void drop_outdated() {
    std::set<GroupId> seen;
    std::deque<NodeStatus> newest;
    for (auto at = waiting_.rbegin(); at != waiting_.rend(); ++at) {
      if (seen.insert(at->group).second) newest.push_front(std::move(*at));
    }
    waiting_ = std::move(newest);
    most_waiting_ = waiting_.size() + kMostOutdated;
  }
  void call_next() {
    boost::asio::post(executor_, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      const Turn turn{*self};
      if (const auto status = self->next()) self->call_(*status);
    });
  }
  /// Its end lets the next call begin, also if this one throws.
  struct Turn {
    Observer& observer;
    explicit Turn(Observer& whose) : observer(whose) {}
    ~Turn() {
      if (observer.has_more()) observer.call_next();
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;
  };
  std::optional<NodeStatus> next() {
    const std::lock_guard lock(mutex_);
    if (has_ended_) return std::nullopt;
    caller_ = std::this_thread::get_id();
    NodeStatus status = std::move(waiting_.front());
    waiting_.pop_front();
    return status;
  }
  bool has_more() {
    const std::lock_guard lock(mutex_);
    caller_ = {};
    returned_.notify_all();
    is_busy_ = !has_ended_ && !waiting_.empty();
    return is_busy_;
  }

  const boost::asio::any_io_executor executor_;
  const std::function<void(const NodeStatus&)> call_;
  std::mutex mutex_;  // guards what follows
  std::deque<NodeStatus> waiting_;
  std::size_t most_waiting_ = kMostOutdated;
  bool is_busy_ = false;  // a call is planned, or runs
  bool has_ended_ = false;
  std::thread::id caller_;  // while a call runs
  std::condition_variable returned_;
};

/// Owner: node strand.
class Observers {
 public:
  void add(const std::weak_ptr<Observer>& observer, const NodeStatus& now) {
    add(observer);
    if (const auto alive = observer.lock()) alive->tell(now);
  }

  /// Adds an observer that is not told anything yet.
  void add(const std::weak_ptr<Observer>& observer) {
    // A quiet group notifies nobody, and would keep all subscriptions that have ended.
    if (observers_.size() == observers_.capacity()) forget_ended();
    observers_.push_back(observer);
  }

  void notify(const NodeStatus& status) {
    forget_ended();
    for (const auto& observer : observers_) {
      if (const auto alive = observer.lock()) alive->tell(status);
    }
  }

 private:
  void forget_ended() {
    std::erase_if(observers_, [](const auto& observer) { return observer.expired(); });
  }

  std::vector<std::weak_ptr<Observer>> observers_;
};

}  // namespace raftkit::runtime

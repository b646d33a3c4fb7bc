// A collector of the events of changes that are not committed yet.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>

#include "mvcc/observer.hpp"

namespace kvstore::mvcc {

/// Collects nothing until start() is called. Owner: a Writer.
class EventCollector {
 public:
  void start(std::size_t max_bytes) {
    max_bytes_ = max_bytes;
    is_started_ = true;
    events_.emplace();
  }
  [[nodiscard]] bool is_collecting() const { return events_.has_value(); }
  /// Observers will have to read the events of this batch from the store.
  void give_up() { events_.reset(); }
  void add(Event event) {
    if (!events_) return;
    bytes_ += sizeof(Event) + event.now.value.size() +
              (event.previous ? event.previous->value.size() : 0);
    events_->push_back(std::move(event));
    // One transaction can replace a huge amount of data. Observers then read it from the store.
    if (bytes_ > max_bytes_) give_up();
  }
  void end_revision() { kept_ = events_ ? events_->size() : 0; }
  void rollback() {
    if (events_) events_->resize(kept_);
  }
  /// Returns all events since the last call, or nothing if they were not collected.
  [[nodiscard]] std::optional<Events> take() {
    auto taken = std::exchange(events_, std::nullopt);
    if (is_started_) events_.emplace();
    kept_ = bytes_ = 0;
    return taken;
  }

 private:
  std::size_t max_bytes_ = 0;
  bool is_started_ = false;
  std::optional<Events> events_;
  std::size_t kept_ = 0;  // the number of events that belong to finished revisions
  std::size_t bytes_ = 0;
};

}  // namespace kvstore::mvcc

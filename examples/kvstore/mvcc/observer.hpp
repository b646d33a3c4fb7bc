// The interface through which the store reports committed changes.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "mvcc/types.hpp"
#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// One change of one key.
struct Event {
  KeyValue now;                      ///< a deletion has only the key and the revision
  std::optional<KeyValue> previous;  ///< the version that it superseded

  [[nodiscard]] std::int64_t revision() const { return now.info.mod_revision; }
  [[nodiscard]] bool is_deletion() const { return now.info.version == 0; }
};

/// Events in the order in which they happened, which is also the order of their revisions.
using Events = std::vector<Event>;

class Observer {
 public:
  Observer() = default;
  Observer(const Observer&) = delete;
  Observer& operator=(const Observer&) = delete;
  Observer(Observer&&) = delete;
  Observer& operator=(Observer&&) = delete;
  virtual ~Observer() = default;

  /// Returns whether the store should collect the events of the next batch of changes.
  [[nodiscard]] virtual bool wants_events() const = 0;
  /// Called when Store::view() has reached `position`. `events` holds all events since the last
  /// call, except those of large deletions that are not carried out yet. It has no value if the
  /// events were not collected, or if a snapshot has replaced the store.
  /// Threads: the writing thread, one call at a time.
  virtual void committed(const View::Position& position, std::optional<Events> events) = 0;
};

}  // namespace kvstore::mvcc

// The state that the registry keeps for each watch stream and each watcher.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "watch/dispatcher.hpp"
#include "watch/outbox.hpp"
#include "watch/subscription.hpp"

namespace kvstore::watch {

struct StreamState;

/// One watcher of a stream. Owner: the holder of the registry's mutex.
struct Watcher {
  enum class State : std::uint8_t {
    gone,     ///< removed, or not placed yet
    live,     ///< receives each commit from revision `next` on
    behind,   ///< needs a history read
    reading,  ///< a history read for it is running
    waiting,  ///< needs a history read, but the stream's outbox is full
  };

  Watcher(StreamState& its_stream, std::int64_t its_id, Subscription wanted)
      : stream(its_stream),
        id(its_id),
        subscription(std::make_shared<const Subscription>(std::move(wanted))) {}

  StreamState& stream;
  const std::int64_t id;
  const std::shared_ptr<const Subscription> subscription;
  /// The first revision that the watcher has not seen. It is not advanced while the watcher is
  /// live.
  std::int64_t next = 0;
  std::int64_t future_start = 0;  ///< its entry in StreamState::future_starts, or 0
  std::uint32_t place = 0;        ///< for IntervalIndex
  State state = State::gone;
  bool has_news = false;              ///< it received events since the last progress notification
  std::chrono::nanoseconds due = {};  ///< when the next progress notification is due; 0: never
};

/// The outbox and the watchers of one Watch call.
struct StreamState : std::enable_shared_from_this<StreamState> {
  StreamState(std::function<void()> on_ready, std::size_t max_held_bytes, Owner its_owner)
      : owner(its_owner), outbox(std::move(on_ready), max_held_bytes) {}

  const Owner owner;
  Outbox outbox;
  // The registry's mutex guards the following members.
  std::map<std::int64_t, std::shared_ptr<Watcher>> watchers;  // by watch_id
  std::int64_t next_id = 0;
  std::size_t behind = 0;  // watchers that are not live
  std::size_t watcher_bytes = 0;
  /// The start revisions that were in the future when their watchers were created.
  std::multiset<std::int64_t> future_starts;
  /// Set while watchers wait for space in the outbox. A client that keeps up frees space before
  /// this time.
  std::optional<std::chrono::nanoseconds> room_due;
  bool is_open = true;
};

}  // namespace kvstore::watch

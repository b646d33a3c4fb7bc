// A client's stream and its watchers, as the registry sees them.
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

#include "watch/hub.hpp"
#include "watch/outbox.hpp"
#include "watch/subscription.hpp"

namespace kvstore::watch {

struct StreamState;

/// Owner: the registry's lock.
struct Watcher {
  enum class State : std::uint8_t {
    gone,     ///< or not placed yet
    live,     ///< gets what is committed, from `next` on
    behind,   ///< needs the history
    reading,  ///< that is being read for it
    waiting,  ///< needs the history, but the client has no room
  };

  Watcher(StreamState& its_stream, std::int64_t its_id, Subscription wanted)
      : stream(its_stream),
        id(its_id),
        subscription(std::make_shared<const Subscription>(std::move(wanted))) {}

  StreamState& stream;
  const std::int64_t id;
  const std::shared_ptr<const Subscription> subscription;
  std::int64_t next =
      0;  ///< the first revision that it has not seen; if it is live, or a later one
  std::int64_t future_start = 0;  ///< its entry in StreamState::future_starts; 0: it has none
  std::uint32_t place = 0;        ///< for IntervalIndex
  State state = State::gone;
  bool has_news = false;              ///< since the last notification of progress
  std::chrono::nanoseconds due = {};  ///< the next one; 0: it wants none
};

struct StreamState : std::enable_shared_from_this<StreamState> {
  StreamState(std::function<void()> on_ready, std::size_t max_held_bytes, Owner its_owner)
      : owner(its_owner), outbox(std::move(on_ready), max_held_bytes) {}

  const Owner owner;
  Outbox outbox;
  // Owner: the registry's lock.
  std::map<std::int64_t, std::shared_ptr<Watcher>> watchers;  // by watch_id
  std::int64_t next_id = 0;
  std::size_t behind = 0;  // watchers that are not live
  std::size_t watcher_bytes = 0;
  /// The start revisions that lay in the future when their watchers were created.
  std::multiset<std::int64_t> future_starts;
  /// While watchers wait for room: when a client that keeps up will have made some.
  std::optional<std::chrono::nanoseconds> room_due;
  bool is_open = true;
};

}  // namespace kvstore::watch

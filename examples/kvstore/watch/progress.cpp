// The part of Registry that sends progress notifications.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "watch/registry.hpp"

namespace kvstore::watch {

using State = Watcher::State;

/// Returns whether all events up to revision_ are queued for `watcher`. It is false for a watcher
/// that starts later, because its client would resume from an older revision after a notification.
bool Registry::is_in_step(const Watcher& watcher) const {
  return watcher.state == State::live && watcher.next <= revision_ + 1;
}

void Registry::send_progress(StreamState& stream, std::int64_t watch_id) {
  etcdserverpb::WatchResponse response;
  *response.mutable_header() = header(revision_);
  response.set_watch_id(watch_id);
  send_response(stream, response);
}

void Registry::answer_progress() {
  for (auto at = asking_.begin(); at != asking_.end();)
    at = answer_progress(*at->first, at->second) ? asking_.erase(at) : std::next(at);
}

/// Returns whether the request is answered for the whole stream.
bool Registry::answer_progress(StreamState& stream, ProgressRequest& request) {
  if (request.revision > revision_ || stream.behind > 0 || !stream.outbox.ask_for_room())
    return false;
  if (stream.future_starts.empty() || *stream.future_starts.rbegin() <= revision_ + 1) {
    send_progress(stream, -1);
    return true;
  }
  // After an answer for the stream, a client that reconnects would resume a watcher before its
  // start revision. That revision may never come, so the other watchers are told one by one.
  if (std::exchange(request.is_answered_in_part, true)) return false;
  for (const auto& [id, watcher] : stream.watchers) {
    if (is_in_step(*watcher)) send_progress(stream, id);
  }
  return false;
}

std::chrono::nanoseconds Registry::progress_interval() const {
  // The shortest is etcd's. The longest keeps sums of times from overflowing.
  return std::clamp<std::chrono::nanoseconds>(
      options_.progress_interval, std::chrono::milliseconds(100), std::chrono::years(100));
}

std::chrono::nanoseconds Registry::tick_interval() const {
  return std::min<std::chrono::nanoseconds>(progress_interval() / 10, std::chrono::seconds(1));
}

/// Adds an evenly spread jitter of up to a tenth of the interval, so that clients that connected
/// together are not all notified together.
void Registry::schedule_progress(Watcher& watcher, std::chrono::nanoseconds after) {
  constexpr std::uint32_t golden_section = 2'654'435'769;
  constexpr std::int64_t parts = 1000;
  const std::uint32_t spread = ++notifications_ * golden_section;
  const std::int64_t part = spread / (UINT32_MAX / parts + 1);
  watcher.due = after + progress_interval() + progress_interval() / (10 * parts) * part;
  watcher.has_news = false;
  due_.emplace(watcher.due, &watcher);
}

void Registry::tick(std::chrono::steady_clock::time_point now) {
  const Lock lock(*this);
  if (last_tick_) elapsed_ += now - *last_tick_;
  last_tick_ = now;
  if (is_ended_) return;
  release_history();
  for (auto at = due_.begin(); at != due_.end() && at->first <= elapsed_;) {
    Watcher& watcher = *at->second;
    const bool can_be_told = is_in_step(watcher) && watcher.stream.outbox.has_room();
    if (!watcher.has_news && !can_be_told) {
      ++at;  // try again at the next tick
      continue;
    }
    if (!watcher.has_news) send_progress(watcher.stream, watcher.id);
    at = due_.erase(at);
    // The next interval starts when this one was due, so that waiting for a tick does not lengthen
    // it.
    const bool is_late = elapsed_ - watcher.due >= progress_interval();
    schedule_progress(watcher, is_late ? elapsed_ : watcher.due);
  }
}

}  // namespace kvstore::watch

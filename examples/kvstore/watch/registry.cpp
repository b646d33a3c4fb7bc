#include "watch/registry.hpp"

#include <chrono>
#include <memory>
#include <utility>

namespace kvstore::watch {

using etcdserverpb::ResponseHeader;
using etcdserverpb::WatchResponse;
using State = Watcher::State;

namespace {

// A client keeps up if it reads its backlog within this time plus one second for each MiB.
constexpr std::chrono::seconds kTimeToMakeRoom{3};

}  // namespace

/// A history read that was passed to DispatcherOptions::run. If it is dropped without running, the
/// release of a later Lock schedules another.
class Registry::ScheduledRead {
 public:
  explicit ScheduledRead(std::shared_ptr<Registry> registry) : registry_(std::move(registry)) {}
  ScheduledRead(const ScheduledRead&) = delete;
  ScheduledRead& operator=(const ScheduledRead&) = delete;
  ScheduledRead(ScheduledRead&&) = delete;
  ScheduledRead& operator=(ScheduledRead&&) = delete;
  ~ScheduledRead() {
    if (registry_ == nullptr) return;
    const std::lock_guard lock(registry_->mutex_);
    registry_->reading_ = Reading::none;
  }

  void run() { std::exchange(registry_, nullptr)->read(); }

 private:
  std::shared_ptr<Registry> registry_;  // null once it has run
};

Registry::Lock::~Lock() {
  Registry& registry = registry_;
  if (!registry.asking_.empty() && !registry.is_ended_) registry.answer_progress();
  const auto ready = std::exchange(registry.ready_, {});
  registry.header_.reset();
  const bool has_to_read = registry.reading_ == Reading::none && !registry.is_ended_ &&
                           !registry.watchers_.behind().empty();
  if (has_to_read) {
    registry.reading_ = Reading::scheduled;
    ++registry.scheduling_;
  }
  lock_.unlock();
  for (const auto& stream : ready)
    stream->outbox.wake();
  if (!has_to_read) return;
  registry.options_.run(
      [read = std::make_shared<ScheduledRead>(registry.shared_from_this())] { read->run(); });
  lock_.lock();
  --registry.scheduling_;
  registry.can_end_.notify_all();
}

std::shared_ptr<StreamState> Registry::open(std::function<void()> on_ready, Owner owner) {
  auto stream =
      std::make_shared<StreamState>(std::move(on_ready), options_.held_bytes_per_stream, owner);
  const std::lock_guard lock(mutex_);
  streams_.insert(stream.get());
  return stream;
}

void Registry::close(StreamState& stream) {
  {
    const Lock lock(*this);
    stream.is_open = false;
    while (!stream.watchers.empty())
      remove(*stream.watchers.begin()->second);
    asking_.erase(&stream);
    streams_.erase(&stream);
  }
  stream.outbox.close();
}

void Registry::end() {
  std::unique_lock lock(mutex_);
  is_ended_ = true;
  can_end_.wait(lock, [this] { return reading_ != Reading::running && scheduling_ == 0; });
  retained_.clear();
}

DispatcherCounters Registry::counters() const {
  const std::lock_guard lock(mutex_);
  DispatcherCounters counters = {streams_.size(), watchers_.size(), watchers_.slow(), events_, 0};
  for (const StreamState* each : streams_)
    counters.pending_events += each->outbox.events();
  return counters;
}

const ResponseHeader& Registry::header(std::int64_t revision) {
  if (!header_) {
    header_.emplace();
    if (!is_ended_) options_.complete(*header_);
  }
  header_->set_revision(revision);
  return *header_;
}

void Registry::wake_after_unlock(StreamState& stream, Outbox::Outcome outcome) {
  if (outcome == Outbox::Outcome::queued_first) ready_.push_back(stream.shared_from_this());
}

void Registry::send_response(StreamState& stream, const WatchResponse& response) {
  auto bytes = std::make_shared<const std::string>(response.SerializeAsString());
  wake_after_unlock(stream, stream.outbox.push({std::move(bytes), 0}, 0));
}

/// Makes a watcher that needs revision `next` live, lagging or waiting. Cancels it if that revision
/// is compacted.
void Registry::resume_from(Watcher& watcher, std::int64_t next) {
  if (next < oldest_revision()) return cancel_compacted(watcher);
  if (next > revision_) return watchers_.place(watcher, State::live, next);
  if (!watcher.stream.outbox.ask_for_room()) return wait_for_room(watcher, next);
  watchers_.place(watcher, State::behind, next);
}

void Registry::wait_for_room(Watcher& watcher, std::int64_t next) {
  watchers_.place(watcher, State::waiting, next);
  StreamState& stream = watcher.stream;
  if (stream.room_due) return;
  const auto mebibytes = static_cast<std::int64_t>(stream.outbox.backlog_bytes() >> 20);
  stream.room_due = elapsed_ + kTimeToMakeRoom + std::chrono::seconds(mebibytes);
}

/// This call may destroy `watcher`.
void Registry::remove(Watcher& watcher) {
  watchers_.place(watcher, State::gone, watcher.next);
  due_.erase({watcher.due, &watcher});
  StreamState& stream = watcher.stream;
  if (watcher.future_start != 0)
    stream.future_starts.erase(stream.future_starts.find(watcher.future_start));
  if (stream.owner == Owner::client) {
    const std::size_t bytes = watcher_bytes(*watcher.subscription);
    stream.watcher_bytes -= bytes;
    watcher_bytes_ -= bytes;
  }
  stream.watchers.erase(watcher.id);
}

void Registry::cancel_compacted(Watcher& watcher) {
  WatchResponse response;
  *response.mutable_header() = header(0);
  response.set_watch_id(watcher.id);
  response.set_canceled(true);
  response.set_compact_revision(compacted_);
  send_response(watcher.stream, response);
  remove(watcher);
}

}  // namespace kvstore::watch

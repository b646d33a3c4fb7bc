// The registry of a dispatcher's streams and watchers, which tracks the position of each watcher.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "mvcc/observer.hpp"
#include "proto/rpc.pb.h"
#include "state_machine/kv_state_machine.hpp"
#include "watch/dispatcher.hpp"
#include "watch/history_batch.hpp"
#include "watch/recent_events.hpp"
#include "watch/stream_state.hpp"
#include "watch/watcher_table.hpp"

namespace kvstore::watch {

/// A watcher is either live or lagging. A live watcher receives the events of each commit. For a
/// lagging watcher, a reader loads events from the store, one HistoryBatch at a time, until the
/// watcher is live. docs/decisions/0009-watches.md explains the design. Thread-safe.
class Registry final : public mvcc::Observer, public std::enable_shared_from_this<Registry> {
 public:
  Registry(KvStateMachine& machine, DispatcherOptions options)
      : machine_(machine), options_(std::move(options)) {}

  [[nodiscard]] std::shared_ptr<StreamState> open(std::function<void()> on_ready, Owner owner);
  void close(StreamState& stream);
  /// Stops all reading and sending. Waits for a running history read.
  void end();

  void receive(StreamState& stream, const etcdserverpb::WatchRequest& request);
  void refuse_watcher(StreamState& stream, const std::string& reason);
  /// Resumes the watchers that were waiting for space in the stream's outbox.
  void resume(StreamState& stream);
  void tick(std::chrono::steady_clock::time_point now);
  [[nodiscard]] std::chrono::nanoseconds tick_interval() const;
  [[nodiscard]] DispatcherCounters counters() const;
  [[nodiscard]] Outbox::Admission admission_now() const;

  [[nodiscard]] bool wants_events() const override;
  void committed(const mvcc::View::Position& position, std::optional<mvcc::Events> events) override;

 private:
  class Lock;
  class ScheduledRead;
  enum class Reading : std::uint8_t { none, scheduled, running };
  /// The view at the commit of a compaction. It still holds the history that the compaction
  /// removes.
  struct Retained {
    History history;
    std::shared_ptr<const void> postponed_merges;
    std::chrono::nanoseconds since;
  };
  struct ProgressRequest {
    std::int64_t revision = 0;  ///< the store's revision when the request arrived
    bool is_answered_in_part = false;
  };

  // registry.cpp: functions that the other files share.
  [[nodiscard]] const etcdserverpb::ResponseHeader& header(std::int64_t revision);
  void wake_after_unlock(StreamState& stream, Outbox::Outcome outcome);
  void send_response(StreamState& stream, const etcdserverpb::WatchResponse& response);
  void resume_from(Watcher& watcher, std::int64_t next);
  void wait_for_room(Watcher& watcher, std::int64_t next);
  void remove(Watcher& watcher);
  void cancel_compacted(Watcher& watcher);

  // receiving.cpp
  void create(StreamState& stream, const etcdserverpb::WatchCreateRequest& request);
  /// Returns the reason why the watcher cannot be created, or an empty string if it can.
  [[nodiscard]] std::string refusal(const StreamState& stream,
                                    std::int64_t watch_id,
                                    const std::optional<Subscription>& subscription) const;
  void send_refusal(StreamState& stream, const std::string& reason);
  void cancel(StreamState& stream, std::int64_t watch_id);

  // publishing.cpp
  void publish(const mvcc::Events& events, const mvcc::View::Position& position);
  void pass_deletion(const mvcc::Deletion& deletion);
  void skip_to(std::int64_t revision);
  void announce(const IntervalIndex<Watcher>& index,
                std::int64_t revision,
                std::span<const mvcc::Event> events);
  [[nodiscard]] bool deliver(Watcher& watcher,
                             const Messages& messages,
                             Outbox::Admission admission);

  // catching_up.cpp
  void read();
  [[nodiscard]] std::vector<LaggingWatcher> choose_lagging(History& history);
  void deliver_batch(const std::vector<LaggingWatcher>& lagging, Outbox::Admission admission);
  void handle_failed_read(const std::vector<LaggingWatcher>& lagging, const raftkit::Error& error);
  /// The events of one revision above this size are not loaded now, but sent as a LargeRevision.
  [[nodiscard]] std::size_t max_loaded_bytes() const;
  void make_live(const std::vector<Watcher*>& watchers);

  // retaining.cpp
  void note_store(const mvcc::View::Position& position, bool may_be_replaced);
  [[nodiscard]] std::int64_t oldest_revision() const;
  [[nodiscard]] const Retained* retained_for(std::int64_t revision) const;
  [[nodiscard]] bool is_needed(const Retained& oldest) const;
  void release_history();

  // progress.cpp
  [[nodiscard]] std::chrono::nanoseconds progress_interval() const;
  [[nodiscard]] bool is_in_step(const Watcher& watcher) const;
  void schedule_progress(Watcher& watcher, std::chrono::nanoseconds after);
  void answer_progress();
  [[nodiscard]] bool answer_progress(StreamState& stream, ProgressRequest& request);
  void send_progress(StreamState& stream, std::int64_t watch_id);

  KvStateMachine& machine_;
  const DispatcherOptions options_;
  // The size of the messages with events that clients have not consumed yet.
  const SharedCount history_bytes_ = std::make_shared<std::atomic<std::size_t>>(0);
  // Guards everything below, every Watcher, and the marked members of every StreamState.
  mutable std::mutex mutex_;
  std::condition_variable can_end_;
  bool is_ended_ = false;
  std::size_t scheduling_ = 0;  // calls of `run` that have not returned
  Reading reading_ = Reading::none;
  std::size_t rounds_alone_ = 0;  // after a failed read, this many reads serve one watcher each
  bool takes_nearest_ = false;

  std::int64_t revision_ = 0;  // the last revision delivered to live watchers
  std::int64_t compacted_ = -1;
  const mvcc::Database* database_ = nullptr;  // only compared, to detect a restored snapshot
  std::deque<Retained> retained_;             // oldest first, without a gap up to compacted_
  RecentEvents recent_;                       // events since the running read began

  std::set<StreamState*> streams_;
  WatcherTable watchers_;
  std::uint64_t events_ = 0;
  std::size_t watcher_bytes_ = 0;  // excludes the server's own watchers

  std::map<StreamState*, ProgressRequest> asking_;  // unanswered progress requests
  std::set<std::pair<std::chrono::nanoseconds, Watcher*>> due_;
  std::chrono::nanoseconds elapsed_ = {};
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
  std::uint32_t notifications_ = 0;

  // These are reset when a Lock is released.
  std::optional<etcdserverpb::ResponseHeader> header_;
  std::vector<std::shared_ptr<StreamState>> ready_;
};

/// A scoped lock of the registry's mutex. After unlocking, its destructor does the work that must
/// not run under the mutex: it wakes clients and schedules a history read.
class Registry::Lock {
 public:
  explicit Lock(Registry& registry) : registry_(registry), lock_(registry.mutex_) {}
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;
  Lock(Lock&&) = delete;
  Lock& operator=(Lock&&) = delete;
  ~Lock();

 private:
  Registry& registry_;
  std::unique_lock<std::mutex> lock_;
};

}  // namespace kvstore::watch

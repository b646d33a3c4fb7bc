// The bounded queue of outgoing messages of one watch stream.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "watch/message.hpp"

namespace kvstore::watch {

/// Thread-safe.
class Outbox {
 public:
  /// Dispatcher::open() describes `on_ready`.
  Outbox(std::function<void()> on_ready, std::size_t max_held_bytes)
      : on_ready_(std::move(on_ready)), max_held_bytes_(max_held_bytes) {}

  enum class Outcome : std::uint8_t {
    queued,
    queued_first,  ///< the client is waiting: call wake() with no lock held
    refused,       ///< the queue is full; take() reports when it has space again
  };
  enum class Admission : std::uint8_t { unless_full, only_if_empty };
  [[nodiscard]] Outcome offer(const Messages& messages, std::int64_t watch_id, Admission admission);
  /// Like offer(), but queues the message even if the queue is full.
  [[nodiscard]] Outcome push(const Message& message, std::int64_t watch_id);
  /// Returns whether the queue has space. If it has none, take() reports when it has space again.
  [[nodiscard]] bool ask_for_room();
  [[nodiscard]] bool has_room() const;

  struct Taken {
    std::optional<Message> message;
    std::int64_t watch_id = 0;    ///< is not in the message yet, which many watchers may share
    bool has_room_again = false;  ///< set only after a refusal
  };
  [[nodiscard]] Taken take();

  /// Calls `on_ready` if the client is waiting and a message has arrived.
  void wake();
  /// Tells the views of the queued large revisions that the client makes progress.
  void keep_views() const;
  /// Drops the queued messages. `on_ready` is not called after close() has returned.
  void close();

  [[nodiscard]] std::uint64_t events() const;
  /// The size of the queued messages that carry no events.
  [[nodiscard]] std::size_t answer_bytes() const;
  /// The size of the queued messages plus the last one taken, which may still be in transit.
  [[nodiscard]] std::size_t backlog_bytes() const;

 private:
  struct Item {
    Message message;
    std::int64_t watch_id = 0;
  };

  [[nodiscard]] bool is_full() const { return held_bytes_ >= max_held_bytes_ && !is_empty(); }
  [[nodiscard]] bool is_empty() const { return first_ == items_.size(); }
  void add(const Message& message, std::int64_t watch_id);
  [[nodiscard]] Outcome outcome();
  void remove_first();

  const std::function<void()> on_ready_;
  const std::size_t max_held_bytes_;
  mutable std::mutex mutex_;  // guards everything below; locked after the Registry's mutex
  std::atomic<std::thread::id> caller_;  // the thread that is running on_ready_, if any
  std::vector<Item> items_;              // a vector, so that an idle stream allocates no memory
  std::size_t first_ = 0;                // earlier items were taken
  std::size_t held_bytes_ = 0;
  std::size_t answer_bytes_ = 0;
  std::size_t last_taken_bytes_ = 0;
  std::uint64_t events_ = 0;  // events in the queue
  bool is_awaited_ = false;   // take() found the queue empty
  bool is_due_ = false;       // on_ready_ must be called
  bool wants_room_ = false;
  bool is_closed_ = false;
};

}  // namespace kvstore::watch

// What waits for one client.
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
  /// `on_ready`: Hub::open().
  Outbox(std::function<void()> on_ready, std::size_t max_held_bytes)
      : on_ready_(std::move(on_ready)), max_held_bytes_(max_held_bytes) {}

  enum class Outcome : std::uint8_t {
    queued,
    queued_first,  ///< the client waits for it: call wake(), without locks held
    refused,       ///< enough waits already; take() says when there is room again
  };
  enum class Admission : std::uint8_t { unless_full, only_if_empty };
  [[nodiscard]] Outcome offer(const Messages& messages, std::int64_t watch_id, Admission admission);
  /// The same for a message that is never refused.
  [[nodiscard]] Outcome push(const Message& message, std::int64_t watch_id);
  /// Whether offer() would queue something; if not, take() says when it will.
  [[nodiscard]] bool ask_for_room();
  [[nodiscard]] bool has_room() const;

  struct Taken {
    std::optional<EncodedResponse> message;
    bool has_room_again = false;  ///< after something was refused
  };
  [[nodiscard]] Taken take();

  /// Calls `on_ready` if the client waits, and something for it.
  void wake();
  /// After it returned `on_ready` is not called any more.
  void close();

  [[nodiscard]] std::uint64_t events() const;
  /// Of the messages without events that wait.
  [[nodiscard]] std::size_t answer_bytes() const;
  /// Of the messages that wait and the last one taken, which may still be on its way.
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
  mutable std::mutex mutex_;  // guards everything below; taken after that of the Registry
  std::atomic<std::thread::id> caller_;  // of on_ready, while it is called
  std::vector<Item> items_;  // an empty one takes no memory, which idle streams are to save
  std::size_t first_ = 0;    // those before were taken
  std::size_t held_bytes_ = 0;
  std::size_t answer_bytes_ = 0;
  std::size_t last_taken_bytes_ = 0;
  std::uint64_t events_ = 0;  // that wait
  bool is_awaited_ = false;   // take() had nothing
  bool is_due_ = false;       // on_ready is to be called
  bool wants_room_ = false;
  bool is_closed_ = false;
};

}  // namespace kvstore::watch

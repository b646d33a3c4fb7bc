#include "watch/outbox.hpp"

#include <utility>

#include "watch/response_builder.hpp"

namespace kvstore::watch {

namespace {

// An empty queue keeps capacity for this many items.
constexpr std::size_t kKeptItems = 4;
// The queue is shifted to the front of the vector after at least this many items were taken.
constexpr std::size_t kManyTaken = 64;

/// A LargeRevision has not been measured yet. It counts as enough to fill the queue, and to give
/// its client the longest time that a compaction allows.
constexpr std::size_t kLargeRevisionBytes = std::size_t{32} << 20;

std::size_t bytes_of(const Message& message) {
  return message.large == nullptr ? message.bytes->size() : kLargeRevisionBytes;
}

}  // namespace

Outbox::Outcome Outbox::offer(const Messages& messages,
                              std::int64_t watch_id,
                              Admission admission) {
  const std::lock_guard lock(mutex_);
  if (admission == Admission::unless_full ? is_full() : !is_empty()) {
    wants_room_ = true;
    return Outcome::refused;
  }
  for (const Message& message : messages)
    add(message, watch_id);
  return outcome();
}

Outbox::Outcome Outbox::push(const Message& message, std::int64_t watch_id) {
  const std::lock_guard lock(mutex_);
  add(message, watch_id);
  return outcome();
}

void Outbox::add(const Message& message, std::int64_t watch_id) {
  if (is_closed_) return;
  held_bytes_ += sizeof(Item) + bytes_of(message);
  events_ += message.events;
  if (message.events == 0) answer_bytes_ += sizeof(Item) + message.bytes->size();
  items_.push_back({message, watch_id});
}

Outbox::Outcome Outbox::outcome() {
  if (!is_awaited_ || is_closed_) return Outcome::queued;
  is_awaited_ = false;
  is_due_ = true;
  return Outcome::queued_first;
}

bool Outbox::ask_for_room() {
  const std::lock_guard lock(mutex_);
  wants_room_ = wants_room_ || is_full();
  return !is_full();
}

bool Outbox::has_room() const {
  const std::lock_guard lock(mutex_);
  return !is_full();
}

Outbox::Taken Outbox::take() {
  Item item;
  Taken taken;
  {
    const std::lock_guard lock(mutex_);
    is_due_ = false;  // the client needs no wake-up any more
    is_awaited_ = is_empty();
    if (is_awaited_) return taken;
    item = std::move(items_[first_]);
    held_bytes_ -= sizeof(Item) + bytes_of(item.message);
    events_ -= item.message.events;
    remove_first();
    last_taken_bytes_ = bytes_of(item.message);
    if (item.message.events == 0) answer_bytes_ -= sizeof(Item) + last_taken_bytes_;
    // Wait until the queue is half empty, because each resumption costs a read of the history.
    taken.has_room_again = wants_room_ && held_bytes_ <= max_held_bytes_ / 2;
    if (taken.has_room_again) wants_room_ = false;
  }
  taken.message = std::move(item.message);
  taken.watch_id = item.watch_id;
  return taken;
}

void Outbox::remove_first() {
  ++first_;
  if (is_empty()) {
    items_.clear();
    if (items_.capacity() > kKeptItems) items_.shrink_to_fit();
    first_ = 0;
  } else if (first_ >= kManyTaken && 2 * first_ >= items_.size()) {
    items_.erase(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
}

void Outbox::wake() {
  std::unique_lock lock(mutex_);
  // If on_ready is being called, that thread calls it again.
  while (is_due_ && !is_closed_ && caller_.load() == std::thread::id()) {
    is_due_ = false;
    caller_ = std::this_thread::get_id();
    lock.unlock();
    on_ready_();
    lock.lock();
    caller_ = std::thread::id();
    caller_.notify_all();
  }
}

void Outbox::keep_views() const {
  const std::lock_guard lock(mutex_);
  for (std::size_t item = first_; held_bytes_ >= kLargeRevisionBytes && item < items_.size();
       ++item) {
    if (const auto& large = items_[item].message.large) (void)large->view->use();
  }
}

void Outbox::close() {
  std::thread::id caller;
  {
    const std::lock_guard lock(mutex_);
    caller = caller_;
    is_closed_ = true;
    items_ = std::vector<Item>();
    first_ = held_bytes_ = answer_bytes_ = 0;
    events_ = 0;
  }
  if (caller == std::thread::id() || caller == std::this_thread::get_id()) return;
  caller_.wait(caller);
  const std::lock_guard lock(mutex_);  // unlocking it is that thread's last access
}

std::uint64_t Outbox::events() const {
  const std::lock_guard lock(mutex_);
  return events_;
}

std::size_t Outbox::answer_bytes() const {
  const std::lock_guard lock(mutex_);
  return answer_bytes_;
}

std::size_t Outbox::backlog_bytes() const {
  const std::lock_guard lock(mutex_);
  return held_bytes_ + last_taken_bytes_;
}

}  // namespace kvstore::watch

#include "rpc/readers.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

#include <boost/asio/post.hpp>

#include "platform/heap.hpp"

namespace kvstore {

using raftkit::Errc;

namespace {

/// Returning memory to the system briefly blocks allocations, so it is done only for this much.
constexpr std::size_t kWorthGivingBack = std::size_t{32} << 20;
/// A tick looks at every read that waits, so more frequent ones are ignored.
constexpr std::chrono::milliseconds kShortestReadersTick{500};

}  // namespace

Readers::Held::Held(std::weak_ptr<Readers> readers,
                    std::string client,
                    std::size_t bytes,
                    Deadline deadline)
    : readers_(std::move(readers)),
      client_(std::move(client)),
      bytes_(bytes),
      deadline_(std::move(deadline)) {}

Readers::Held::~Held() {
  if (const auto readers = readers_.lock()) readers->release(client_, bytes_, deadline_);
}

Readers::Readers(const Limits& limits)
    : limits_(limits),
      keys_("kvstore-key", limits.threads),
      ranges_("kvstore-range", limits.threads) {}

Readers::~Readers() {
  stop();
  join();
}

void Readers::join() {
  keys_.pool.join();
  ranges_.pool.join();
  history_.pool.join();
}

void Readers::async_read(Kind kind, const std::string& client, Read read, Hooks hooks) {
  std::unique_lock lock(mutex_);
  if (is_stopped_ || waiting_ >= limits_.max_waiting) {
    const Errc why = is_stopped_ ? Errc::stopped : Errc::overloaded;
    lock.unlock();
    return read(why);
  }
  Lane& lane = lane_of(kind);
  ++waiting_;
  lane.queue.push_back({client, std::move(read), std::move(hooks)});
  wake(lane);
}

void Readers::async_read_for_server(Kind kind, Read read) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return read(Errc::stopped);
  }
  Lane& lane = lane_of(kind);
  lane.of_server.push_back(std::move(read));
  wake(lane);
}

std::unique_ptr<Readers::Held> Readers::hold(const std::string& client,
                                             std::size_t bytes,
                                             std::function<void()> drop) {
  const std::chrono::seconds for_size(static_cast<std::int64_t>(bytes / limits_.bytes_per_second));
  std::unique_lock lock(mutex_);
  const Deadline deadline = {elapsed_ + limits_.time_to_take + for_size, ++holds_};
  holders_.emplace(deadline, Holder{bytes, std::move(drop)});
  held_bytes_ += bytes;
  clients_[client].held_bytes += bytes;
  lock.unlock();
  return std::make_unique<Held>(weak_from_this(), client, bytes, deadline);
}

void Readers::tick(std::chrono::steady_clock::time_point now) {
  std::vector<Read> given_up;
  std::vector<Holder> overdue;
  {
    const std::lock_guard lock(mutex_);
    if (last_tick_ && now - *last_tick_ < kShortestReadersTick) return;
    elapsed_ += now - last_tick_.value_or(now);
    last_tick_ = now;
    given_up = take_out(
        [](const Waiting& each) { return each.hooks.is_given_up && each.hooks.is_given_up(); });
    overdue = take_overdue();
    has_trimmed_since_tick_ = false;
    maybe_trim_heap();
  }
  for (const Read& read : given_up)
    read(Errc::timed_out);
  for (const Holder& each : overdue) {
    if (each.drop) each.drop();
  }
}

void Readers::stop() {
  std::vector<Read> ended;
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
    ended = take_out([](const Waiting&) { return true; });
    for (Lane* lane : {&keys_, &ranges_, &history_}) {
      std::move(lane->of_server.begin(), lane->of_server.end(), std::back_inserter(ended));
      lane->of_server.clear();
    }
  }
  for (const Read& read : ended)
    read(Errc::stopped);
}

std::vector<Readers::Read> Readers::take_out(const std::function<bool(const Waiting&)>& is_chosen) {
  std::vector<Read> taken;
  const auto take = [&](Waiting& each) {
    if (!is_chosen(each)) return false;
    taken.push_back(std::move(each.read));
    return true;
  };
  for (Lane* lane : {&keys_, &ranges_, &history_}) {
    std::erase_if(lane->waiting_for_memory, take);
    std::erase_if(lane->queue, take);
  }
  for (auto& [name, client] : clients_)
    std::erase_if(client.parked, [&](auto& each) { return take(each.second); });
  waiting_ -= taken.size();
  return taken;
}

/// Removes only as many responses as it takes to get below the limit, and none unless a range
/// waits.
std::vector<Readers::Holder> Readers::take_overdue() {
  std::vector<Holder> overdue;
  if (ranges_.waiting_for_memory.empty()) return overdue;
  while (!has_memory(ranges_) && !holders_.empty() && holders_.begin()->first.first <= elapsed_) {
    overdue.push_back(std::move(holders_.extract(holders_.begin()).mapped()));
    held_bytes_ -= overdue.back().bytes;
  }
  wake(ranges_);
  return overdue;
}

Readers::Lane& Readers::lane_of(Kind kind) {
  if (kind == Kind::history) return history_;
  return kind == Kind::key ? keys_ : ranges_;
}

bool Readers::has_memory(const Lane& lane) const {
  return &lane != &ranges_ || held_bytes_ < limits_.held_bytes;
}

void Readers::wake(Lane& lane) {
  const bool has_work = !lane.of_server.empty() || !lane.queue.empty() ||
                        (has_memory(lane) && !lane.waiting_for_memory.empty());
  if (lane.idle_threads == 0 || !has_work) return;
  --lane.idle_threads;
  boost::asio::post(lane.pool, [this, &lane] { work(lane); });
}

void Readers::work(Lane& lane) {
  for (;;) {
    std::optional<Next> next;
    {
      const std::lock_guard lock(mutex_);
      next = take_next(lane);
      if (!next) {
        ++lane.idle_threads;
        return;
      }
      wake(lane);
    }
    next->must_be_small ? answer_or_wait_for_memory(std::move(next->waiting))
                        : next->waiting.read({});
  }
}

void Readers::answer_or_wait_for_memory(Waiting range) {
  if (std::exchange(range.hooks.answer_if_small, nullptr)()) return;
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return range.read(Errc::stopped);
  }
  ++waiting_;
  ranges_.waiting_for_memory.push_back(std::move(range));
}

std::optional<Readers::Next> Readers::take_next(Lane& lane) {
  if (!lane.of_server.empty()) {
    Next next = {.waiting = {"", std::move(lane.of_server.front())}};
    lane.of_server.pop_front();
    return next;
  }
  const bool may_be_large = has_memory(lane);
  for (;;) {
    auto& queue =
        may_be_large && !lane.waiting_for_memory.empty() ? lane.waiting_for_memory : lane.queue;
    if (queue.empty()) return std::nullopt;
    Waiting next = std::move(queue.front());
    queue.pop_front();
    const auto client = clients_.find(next.client);
    if (client != clients_.end() && client->second.held_bytes >= limits_.held_bytes_per_client) {
      client->second.parked.emplace_back(&lane, std::move(next));
    } else if (may_be_large || next.hooks.answer_if_small) {
      --waiting_;
      return Next{std::move(next), !may_be_large};
    } else {
      lane.waiting_for_memory.push_back(std::move(next));
    }
  }
}

void Readers::release(const std::string& client, std::size_t bytes, const Deadline& deadline) {
  const std::lock_guard lock(mutex_);
  if (holders_.erase(deadline) > 0) held_bytes_ -= bytes;
  released_bytes_ += bytes;
  const auto found = clients_.find(client);
  found->second.held_bytes -= bytes;
  if (found->second.held_bytes < limits_.held_bytes_per_client) {
    for (auto& [lane, waiting] : found->second.parked)
      lane->queue.push_back(std::move(waiting));
    found->second.parked.clear();
  }
  if (found->second.held_bytes == 0) clients_.erase(found);
  for (Lane* lane : {&keys_, &ranges_, &history_})
    wake(*lane);
  maybe_trim_heap();
}

/// A client that lists without a pause needs the same memory again at once, and would pay a page
/// fault for each page that was returned. The heap is therefore trimmed at most once per tick.
void Readers::maybe_trim_heap() {
  if (has_trimmed_since_tick_ || held_bytes_ > 0 || released_bytes_ < kWorthGivingBack) return;
  has_trimmed_since_tick_ = true;
  released_bytes_ = 0;
  boost::asio::post(ranges_.pool, [] { platform::trim_heap(); });
}

}  // namespace kvstore

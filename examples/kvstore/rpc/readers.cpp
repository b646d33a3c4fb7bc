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

Readers::Readers(const Limits& limits)
    : max_waiting_(limits.max_waiting),
      pieces_(platform::MemoryPool::make(limits.piece_bytes)),
      whole_(platform::MemoryPool::make(limits.whole_bytes)),
      lanes_{Lane("kvstore-key", limits.threads),
             Lane("kvstore-lookup", 1 + limits.threads / 2),
             Lane("kvstore-page", 1 + limits.threads / 2),
             Lane("kvstore-range", limits.threads),
             Lane("kvstore-history", 1),
             Lane("kvstore-write", 2)} {}

Readers::~Readers() {
  stop();
  join();
}

void Readers::join() {
  for (Lane& lane : lanes_)
    lane.pool.join();
}

void Readers::async_read(
    Kind kind, const std::string& client, Read read, IsGivenUp is_given_up, Admission admission) {
  Lane& lane = lane_of(kind);
  std::unique_lock lock(mutex_);
  if (is_stopped_ || (lane.waiting >= max_waiting_ && admission == Admission::unless_full)) {
    const Errc why = is_stopped_ ? Errc::stopped : Errc::overloaded;
    lock.unlock();
    return read(why);
  }
  const auto [queue, is_new] = lane.queues.try_emplace(client);
  if (is_new) lane.turns.push_back(queue);
  queue->second.push_back({std::move(read), std::move(is_given_up)});
  ++lane.waiting;
  wake(lane);
}

void Readers::async_read_for_server(Kind kind, Read read) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return read(Errc::stopped);
  }
  lane_of(kind).of_server.push_back(std::move(read));
  wake(lane_of(kind));
}

platform::Reservation Readers::room_for_piece(std::size_t bytes, std::size_t held_bytes) {
  const std::size_t after = held_bytes + bytes;
  const std::size_t for_small_pieces = after > 4 * kSmallBytes ? pieces_->limit_bytes() / 8 : 0;
  return pieces_->try_take(bytes, for_small_pieces + after / 2);
}

std::size_t Readers::waiting_scans() const {
  const std::size_t for_memory = whole_->waiting();
  const std::lock_guard lock(mutex_);
  return for_memory + lanes_.at(static_cast<std::size_t>(Kind::page)).waiting +
         lanes_.at(static_cast<std::size_t>(Kind::range)).waiting;
}

std::size_t Readers::used_bytes() const {
  return pieces_->used_bytes() + whole_->used_bytes();
}

void Readers::tick(std::chrono::steady_clock::time_point now) {
  whole_->tick(now);
  std::vector<Read> given_up;
  {
    const std::lock_guard lock(mutex_);
    if (last_tick_ && now - *last_tick_ < kShortestReadersTick) return;
    last_tick_ = now;
    given_up = take_out([](const Waiting& each) { return each.is_given_up && each.is_given_up(); });
    maybe_trim_heap();
  }
  for (const Read& read : given_up)
    read(Errc::timed_out);
}

void Readers::stop() {
  std::vector<Read> ended;
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
    ended = take_out([](const Waiting&) { return true; });
    for (Lane& lane : lanes_) {
      std::ranges::move(lane.of_server, std::back_inserter(ended));
      lane.of_server.clear();
    }
  }
  whole_->stop();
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
  for (Lane& lane : lanes_) {
    for (auto& [client, queue] : lane.queues)
      lane.waiting -= queue.remove_if(take);
    lane.turns.remove_if([](const auto& queue) { return queue->second.empty(); });
    std::erase_if(lane.queues, [](const auto& queue) { return queue.second.empty(); });
  }
  return taken;
}

void Readers::wake(Lane& lane) {
  if (lane.idle_threads == 0 || (lane.of_server.empty() && lane.waiting == 0)) return;
  --lane.idle_threads;
  boost::asio::post(lane.pool, [this, &lane] { work(lane); });
}

void Readers::work(Lane& lane) {
  for (;;) {
    std::unique_lock lock(mutex_);
    const Read next = take_next(lane);
    if (!next) {
      ++lane.idle_threads;
      return;
    }
    wake(lane);
    lock.unlock();
    next({});
  }
}

Readers::Read Readers::take_next(Lane& lane) {
  if (!lane.of_server.empty()) {
    Read next = std::move(lane.of_server.front());
    lane.of_server.pop_front();
    return next;
  }
  if (lane.turns.empty()) return {};
  const auto turn = lane.turns.begin();
  std::list<Waiting>& queue = (*turn)->second;
  Read next = std::move(queue.front().read);
  queue.pop_front();
  --lane.waiting;
  if (queue.empty()) {
    lane.queues.erase(*turn);
    lane.turns.erase(turn);
  } else {
    lane.turns.splice(lane.turns.end(), lane.turns, turn);
  }
  return next;
}

/// A client that lists without a pause needs the same memory again at once, and would pay a page
/// fault for each page that was returned. The heap is therefore trimmed only when all is read.
void Readers::maybe_trim_heap() {
  peak_bytes_ = std::max(peak_bytes_, pieces_->take_peak_bytes() + whole_->take_peak_bytes());
  if (used_bytes() > 0 || peak_bytes_ < kWorthGivingBack) return;
  peak_bytes_ = 0;
  boost::asio::post(lane_of(Kind::range).pool, [] { platform::trim_heap(); });
}

}  // namespace kvstore

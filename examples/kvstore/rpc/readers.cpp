#include "rpc/readers.hpp"

#include <algorithm>
#include <iterator>
#include <numeric>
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

Readers::Building::Building(Readers& readers) : readers_(readers) {
  const std::lock_guard lock(readers.mutex_);
  bytes_ = readers.building_.emplace(readers.building_.end());
}

Readers::Building::~Building() {
  const std::lock_guard lock(readers_.mutex_);
  readers_.building_.erase(bytes_);
  readers_.may_grow_.notify_all();
}

bool Readers::Building::may_grow_to(std::size_t bytes) const {
  const auto& all = readers_.building_;
  if (bytes <= *bytes_ || readers_.limits_.building_bytes == kUnlimited) return true;
  if (bytes_ == all.begin()) return readers_.has_memory(Kind::range);
  return std::accumulate(std::next(all.begin()), all.end(), bytes - *bytes_) <=
         readers_.limits_.building_bytes;
}

raftkit::error_code Readers::Building::resize(std::size_t bytes, const IsGivenUp& is_given_up) {
  std::unique_lock lock(readers_.mutex_);
  ++readers_.blocked_builders_;
  readers_.may_grow_.wait(
      lock, [&] { return readers_.is_stopped_ || is_given_up() || may_grow_to(bytes); });
  --readers_.blocked_builders_;
  if (readers_.is_stopped_) return Errc::stopped;
  if (is_given_up()) return Errc::timed_out;
  *bytes_ = bytes;
  return {};
}

Readers::Readers(const Limits& limits)
    : limits_(limits),
      lanes_{Lane("kvstore-key", limits.threads),
             Lane("kvstore-lookup", 1 + limits.threads / 2),
             Lane("kvstore-page", 1 + limits.threads / 2),
             Lane("kvstore-range", limits.threads),
             Lane("kvstore-history", 1),
             Lane("kvstore-write", 2),
             Lane("kvstore-result", 1)} {}

Readers::~Readers() {
  stop();
  join();
}

void Readers::join() {
  for (Lane& lane : lanes_)
    lane.pool.join();
}

void Readers::async_read(
    Kind kind, const std::string& client, Read read, IsGivenUp is_given_up, Purpose purpose) {
  Line& line = purpose == Purpose::write ? lane_of(kind).writes : lane_of(kind).reads;
  std::unique_lock lock(mutex_);
  if (is_stopped_ || line.waiting >= limits_.max_waiting) {
    const Errc why = is_stopped_ ? Errc::stopped : Errc::overloaded;
    lock.unlock();
    return read(why);
  }
  const auto [queue, is_new] = line.queues.try_emplace(client);
  if (is_new) line.turns.push_back(queue);
  queue->second.push_back({std::move(read), std::move(is_given_up)});
  ++line.waiting;
  wake(kind);
}

void Readers::async_read_for_server(Kind kind, Read read) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return read(Errc::stopped);
  }
  lane_of(kind).of_server.push_back(std::move(read));
  wake(kind);
}

bool Readers::has_room(const std::string& client) const {
  const std::lock_guard lock(mutex_);
  return has_memory(Kind::page) && !is_over_its_limit(client);
}

std::size_t Readers::waiting_scans() const {
  const std::lock_guard lock(mutex_);
  return waiting(Kind::page) + waiting(Kind::range);
}

std::size_t Readers::used_bytes() const {
  const std::lock_guard lock(mutex_);
  return std::accumulate(building_.begin(), building_.end(), held_bytes_);
}

std::unique_ptr<Readers::Held> Readers::hold(const std::string& client,
                                             std::size_t bytes,
                                             std::function<void()> drop) {
  const std::chrono::seconds for_size(static_cast<std::int64_t>(bytes / limits_.bytes_per_second));
  std::unique_lock lock(mutex_);
  const Deadline deadline = {elapsed_ + limits_.time_to_take + for_size, ++holds_};
  holders_.emplace(deadline, Holder{bytes, std::move(drop)});
  held_bytes_ += bytes;
  if (bytes <= kPageBytes) held_page_bytes_ += bytes;
  clients_[client] += bytes;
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
    given_up = take_out([](const Waiting& each) { return each.is_given_up && each.is_given_up(); });
    overdue = take_overdue();
    wake_for_memory();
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
    for (Lane& lane : lanes_) {
      std::ranges::move(lane.of_server, std::back_inserter(ended));
      lane.of_server.clear();
    }
    may_grow_.notify_all();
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
  for (Lane& lane : lanes_) {
    for (Line* line : {&lane.reads, &lane.writes}) {
      for (auto& [client, queue] : line->queues)
        line->waiting -= queue.remove_if(take);
      line->turns.remove_if([](const auto& queue) { return queue->second.empty(); });
      std::erase_if(line->queues, [](const auto& queue) { return queue.second.empty(); });
    }
  }
  return taken;
}

/// Removes only as many responses as it takes to get below the limits, and none unless a read
/// waits.
std::vector<Readers::Holder> Readers::take_overdue() {
  std::vector<Holder> overdue;
  for (auto next = holders_.begin(); next != holders_.end() && next->first.first <= elapsed_;) {
    const auto each = next++;
    const bool blocks_range =
        waiting(Kind::range) + blocked_builders_ > 0 && !has_memory(Kind::range);
    const bool blocks_page =
        waiting(Kind::page) > 0 && !has_memory(Kind::page) && each->second.bytes <= kPageBytes;
    if (!blocks_range && !blocks_page) continue;
    stop_counting(each->second.bytes);
    overdue.push_back(std::move(each->second));
    holders_.erase(each);
  }
  return overdue;
}

void Readers::stop_counting(std::size_t bytes) {
  held_bytes_ -= bytes;
  if (bytes <= kPageBytes) held_page_bytes_ -= bytes;
}

bool Readers::has_memory(Kind kind) const {
  if (kind == Kind::page) return held_page_bytes_ < limits_.held_page_bytes;
  return kind != Kind::range || held_bytes_ < limits_.held_bytes;
}

bool Readers::is_over_its_limit(const std::string& client) const {
  const auto found = clients_.find(client);
  return found != clients_.end() && found->second >= limits_.held_bytes_per_client;
}

void Readers::wake(Kind kind) {
  Lane& lane = lane_of(kind);
  const bool has_work = !lane.of_server.empty() || (waiting(kind) > 0 && has_memory(kind));
  if (lane.idle_threads == 0 || !has_work) return;
  --lane.idle_threads;
  boost::asio::post(lane.pool, [this, kind] { work(kind); });
}

void Readers::wake_for_memory() {
  wake(Kind::page);
  wake(Kind::range);
  may_grow_.notify_all();
}

void Readers::work(Kind kind) {
  for (;;) {
    std::unique_lock lock(mutex_);
    const Read next = take_next(kind);
    if (!next) {
      ++lane_of(kind).idle_threads;
      return;
    }
    wake(kind);
    lock.unlock();
    next({});
  }
}

Readers::Read Readers::take_next(Kind kind) {
  Lane& lane = lane_of(kind);
  if (!lane.of_server.empty()) {
    Read next = std::move(lane.of_server.front());
    lane.of_server.pop_front();
    return next;
  }
  if (!has_memory(kind)) return {};
  for (const bool is_write : {lane.prefers_writes, !lane.prefers_writes}) {
    if (Read next = take_turn(kind, is_write ? lane.writes : lane.reads)) {
      lane.prefers_writes = !is_write;
      return next;
    }
  }
  return {};
}

Readers::Read Readers::take_turn(Kind kind, Line& line) const {
  const auto turn = std::ranges::find_if(line.turns, [&](const auto& queue) {
    return (kind != Kind::page && kind != Kind::range) || !is_over_its_limit(queue->first);
  });
  if (turn == line.turns.end()) return {};
  std::list<Waiting>& queue = (*turn)->second;
  Read next = std::move(queue.front().read);
  queue.pop_front();
  --line.waiting;
  if (queue.empty()) {
    line.queues.erase(*turn);
    line.turns.erase(turn);
  } else {
    line.turns.splice(line.turns.end(), line.turns, turn);
  }
  return next;
}

void Readers::release(const std::string& client, std::size_t bytes, const Deadline& deadline) {
  const std::lock_guard lock(mutex_);
  if (holders_.erase(deadline) > 0) stop_counting(bytes);
  released_bytes_ += bytes;
  const auto found = clients_.find(client);
  found->second -= bytes;
  if (found->second == 0) clients_.erase(found);
  wake_for_memory();
  maybe_trim_heap();
}

/// A client that lists without a pause needs the same memory again at once, and would pay a page
/// fault for each page that was returned. The heap is therefore trimmed at most once per tick.
void Readers::maybe_trim_heap() {
  if (has_trimmed_since_tick_ || held_bytes_ > 0 || released_bytes_ < kWorthGivingBack) return;
  has_trimmed_since_tick_ = true;
  released_bytes_ = 0;
  boost::asio::post(lane_of(Kind::range).pool, [] { platform::trim_heap(); });
}

}  // namespace kvstore

#include "rpc/auth/login_queue.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

#include <boost/asio/ip/address_v6.hpp>

namespace kvstore {

namespace {

constexpr std::chrono::seconds kSweepInterval{10};
constexpr std::size_t kSharedLane = 0;

}  // namespace

void LoginQueue::add(const std::string& address, const std::string& user, Attempt attempt) {
  Lanes& lanes = lanes_of(address);
  const LanePtr lane = lane_of(lanes, user);
  const auto is_full = [&] {
    std::size_t waiting = 0;
    for (const auto& [name, each] : lanes)
      waiting += each->waiting.size();
    return waiting >= kMaxWaitingPerAddress;
  };
  if (is_full() || lane->is_slowed()) drop_given_up(*lane);
  if (is_full() || lane->is_closed) return attempt.refuse();
  lane->waiting.push_back(std::move(attempt));
  if (lane->is_slowed()) drop_surplus_guesses(*lane);
  advance(lane);
}

LoginQueue::Lanes& LoginQueue::lanes_of(const std::string& address) {
  if (const auto now = time_.now(); now - last_sweep_ >= kSweepInterval) {
    last_sweep_ = now;
    for (auto at = addresses_.begin(); at != addresses_.end();) {
      forget_idle(at->second);
      at = at->second.empty() ? addresses_.erase(at) : std::next(at);
    }
  }
  const bool has_room = addresses_.size() < kMaxAddresses || addresses_.contains(address);
  return addresses_[has_room ? address : std::string()];
}

LoginQueue::LanePtr LoginQueue::lane_of(Lanes& lanes, const std::string& user) const {
  forget_idle(lanes);
  const std::size_t name = std::hash<std::string>()(user);
  const bool has_room = lanes.size() < kMaxLanesPerAddress || lanes.contains(name);
  LanePtr& lane = lanes[has_room ? name : kSharedLane];
  if (lane == nullptr) lane = std::make_shared<Lane>();
  return lane;
}

void LoginQueue::forget_idle(Lanes& lanes) const {
  const auto now = time_.now();
  std::erase_if(lanes, [&](const auto& each) {
    const Lane& lane = *each.second;
    return !lane.is_busy && lane.waiting.empty() &&
           (lane.failures == 0 || now - lane.last_failure >= kMemory);
  });
}

/// A loop rather than recursion, because thousands of attempts may complete at once.
void LoginQueue::advance(const LanePtr& lane) {
  if (std::exchange(lane->is_advancing, true)) return;
  while (!lane->is_busy && !lane->waiting.empty()) {
    const Attempt attempt = std::move(lane->waiting.front());
    lane->waiting.pop_front();
    if (attempt.is_given_up()) {
      attempt.refuse();
      continue;
    }
    lane->is_busy = true;
    attempt.run([weak = weak_from_this(), lane](bool has_succeeded) {
      if (const auto self = weak.lock()) self->on_done(lane, has_succeeded);
    });
  }
  lane->is_advancing = false;
}

void LoginQueue::on_done(const LanePtr& lane, bool has_succeeded) {
  const auto resume = [weak = weak_from_this(), lane] {
    lane->is_busy = false;
    lane->is_closed = false;
    if (const auto self = weak.lock()) self->advance(lane);
  };
  if (has_succeeded) return resume();
  constexpr int most_doublings = 8;
  lane->failures = std::min(lane->failures + 1, kFreeFailures + most_doublings);
  lane->last_failure = time_.now();
  if (!lane->is_slowed()) return resume();
  drop_surplus_guesses(*lane);
  time_.after(std::min(kFirstPause * (1 << (lane->failures - kFreeFailures)), kLongestPause),
              resume);
}

void LoginQueue::drop_surplus_guesses(Lane& lane) {
  if (lane.waiting.size() <= kMaxWaitingWhenSlowed) return;
  std::vector<std::string> kept;
  const auto surplus = std::ranges::find_if(lane.waiting, [&](const Attempt& attempt) {
    if (attempt.guess.empty() || !std::ranges::contains(kept, attempt.guess))
      kept.push_back(attempt.guess);
    return kept.size() > kMaxWaitingWhenSlowed;
  });
  if (surplus == lane.waiting.end()) return;
  lane.is_closed = true;
  std::for_each(surplus, lane.waiting.end(), [](const Attempt& attempt) { attempt.refuse(); });
  lane.waiting.erase(surplus, lane.waiting.end());
}

void LoginQueue::drop_given_up(Lane& lane) {
  std::erase_if(lane.waiting, [](const Attempt& attempt) {
    const bool is_given_up = attempt.is_given_up();
    if (is_given_up) attempt.refuse();
    return is_given_up;
  });
}

std::string network_of(const std::string& address) {
  constexpr std::ptrdiff_t network_bytes = 8;
  boost::system::error_code is_other;
  auto bytes = boost::asio::ip::make_address_v6(address, is_other).to_bytes();
  if (is_other) return address;
  std::fill(bytes.begin() + network_bytes, bytes.end(), 0);
  return boost::asio::ip::address_v6(bytes).to_string();
}

}  // namespace kvstore

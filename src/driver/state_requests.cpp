// Requests that concern only this node's applied state, and therefore need no leader.
#include <cstddef>
#include <utility>

#include "driver/driver.hpp"

namespace raftkit::driver {

Result<SnapshotMeta> Driver::state_to_capture() const {
  if (!life_.takes_requests()) return Errc::stopped;
  if (!is_sound()) return Errc::damaged;
  // A member that joins knows no entry and no membership until the leader's snapshot arrives.
  if (dispatched_.last.index == Index{0}) return Errc::not_caught_up;
  return dispatched_;
}

void Driver::wait_applied(Index index, std::uint64_t timeout_ticks, AppliedWaits::Handler handler) {
  if (!life_.takes_requests()) return handler(Errc::stopped, {});
  if (is_witness()) return handler(Errc::is_witness, {});
  if (!is_sound()) return handler(Errc::damaged, {});
  if (index <= applied_) return handler({}, applied_);
  if (timeout_ticks == 0) return handler(Errc::timed_out, {});
  // The next tick may be due at once, so it does not count.
  applied_waits_.add(index, now_ + timeout_ticks + 1, std::move(handler));
}

void Driver::request_snapshot(SnapshotHandler handler) {
  constexpr std::size_t most_requests = 1'000;
  const auto state = state_to_capture();
  if (!state) return handler(state.error().code(), {});
  if (snapshot_waiters_.size() >= most_requests) return handler(Errc::overloaded, {});
  snapshot_waiters_.push_back({state->last.index, std::move(handler)});
}

void Driver::settle_snapshot_requests() {
  if (snapshot_waiters_.empty() || life_.is_over()) return;
  const Index in_log = snapshot_files_.in_log().index;
  answer_snapshot_requests(in_log, {});
  if (snapshot_waiters_.empty()) return;
  // A snapshot that is being saved may be too old for the last request. Then the next one begins
  // when that one has ended.
  if (snapshotter_.can_begin(snapshot_waiters_.back().goal)) save_snapshot();
}

void Driver::answer_snapshot_requests(Index up_to, error_code code) {
  while (!snapshot_waiters_.empty() && snapshot_waiters_.front().goal <= up_to) {
    SnapshotHandler handler = std::move(snapshot_waiters_.front().handler);
    snapshot_waiters_.pop_front();
    handler(code, code ? Index{} : up_to);
  }
}

void Driver::fail_state_requests(Errc reason) {
  applied_waits_.fail_all(reason);
  for (SnapshotWaiter& waiter : std::exchange(snapshot_waiters_, {}))
    waiter.handler(reason, {});
}

}  // namespace raftkit::driver

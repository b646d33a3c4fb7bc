// The callers that wait until the state machine has applied an index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "raftkit/detail/call.hpp"
#include "raftkit/error.hpp"
#include "raftkit/types.hpp"

#include "base/unique_function.hpp"
#include "driver/erase.hpp"

namespace raftkit::driver {

/// Answers each caller exactly once. Owner: driver.
class AppliedWaits {
 public:
  using Handler = base::UniqueFunction<void(error_code, Index)>;

  explicit AppliedWaits(std::size_t limit) : limit_(limit) {}

  /// `deadline` is in ticks. Answers with `overloaded` at once if too many callers wait.
  void add(Index index, std::uint64_t deadline, Handler handler, detail::CallPtr call = {}) {
    if (waiters_.size() >= limit_) return handler(Errc::overloaded, {});
    waiters_.emplace(index, Waiter{std::move(handler), deadline, std::move(call)});
  }

  void on_applied(Index applied) {
    while (!waiters_.empty() && waiters_.begin()->first <= applied) {
      Handler handler = std::move(waiters_.begin()->second.handler);
      waiters_.erase(waiters_.begin());
      handler({}, applied);
    }
  }

  void tick(std::uint64_t now) {
    erase_over(waiters_, [now](auto& item) {
      const detail::CallPtr& call = item.second.call;
      if (item.second.deadline > now && (call == nullptr || !call->has_ended())) return false;
      item.second.handler(Errc::timed_out, {});
      return true;
    });
  }

  [[nodiscard]] bool is_empty() const { return waiters_.empty(); }

  void fail_all(Errc code) {
    for (auto& [index, waiter] : std::exchange(waiters_, {}))
      waiter.handler(code, {});
  }

 private:
  struct Waiter {
    Handler handler;
    std::uint64_t deadline = 0;
    detail::CallPtr call;
  };

  std::size_t limit_;
  std::multimap<Index, Waiter> waiters_;
};

}  // namespace raftkit::driver

// Turns a call with a callback into one that blocks.
#pragma once

#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

#include "raftkit/detail/awaited.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

// With `using namespace raftkit`, the name `service` would clash with a program's own variable.
namespace raftkit::serving {
class RunningService;
}

namespace raftkit::detail {

/// What a call waits for.
struct Callee {
  /// Fails on a thread whose work the call might wait for.
  [[nodiscard]] Result<void> check_may_block() const;

  serving::RunningService* service = nullptr;
  std::optional<GroupId> group = {};  ///< Without a value, the call is the host's.
};

/// Stands where a blocking call has no callback.
struct Wait {};

/// Receives the result of a call.
template <class T>
struct Answer {
  std::move_only_function<void(Result<T>)> give;
  bool is_callback = false;  ///< `give` is the application's code, and may block.
};

/// asio::use_future can be called with anything, and would lose the answer.
template <class Done>
concept FutureToken = requires(Done done) { done.rebind(done.get_allocator()); };

/// Calls `start` with an Answer that leads to `done`.
template <class T, class Done, class Start>
void answer_to(const Callee& /*callee*/, Done done, const Start& start) {
  if constexpr (FutureToken<Done>) {
    static_assert(!FutureToken<Done>, "Service takes no use_future: omit it, and the call blocks");
  } else if constexpr (!std::is_invocable_v<Done&, Result<T>>) {
    static_assert(std::is_invocable_v<Done&, Result<T>>,
                  "the callback must take one argument, which is the call's raftkit::Result");
  } else {
    start(Answer<T>{std::move(done), true});
  }
}

/// Calls `start` with an Answer, and waits until it is given.
template <class T, class Start>
Result<T> answer_to(const Callee& callee, Wait /*done*/, const Start& start) {
  if (auto allowed = callee.check_may_block(); !allowed) return std::move(allowed).error();
  const Awaited<T> awaited;
  start(Answer<T>{awaited});
  return awaited.wait({});
}

}  // namespace raftkit::detail

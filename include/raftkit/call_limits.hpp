// A timeout and cancellation for one asynchronous call.
//
//   const CallLimits limits{.timeout = 200ms};
//   co_await node.async_propose(command, with_limits(limits, asio::use_awaitable));
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include <boost/asio/async_result.hpp>

namespace raftkit {

/// When a limit ends a call, the error says what has become of it:
///
/// * commit_unknown: a write or a change has begun, and may still take effect.
/// * proposal_dropped or timed_out after the timeout, and asio::error::operation_aborted after a
///   cancellation: it has had no effect and never will.
///
/// From Boost 1.77 on, a handler's cancellation slot works like `stop`, and
/// `cancellation_type::total` ends only calls that have had no effect. A function that async_read()
/// is running is not interrupted. Neither are backups, nor the calls that start, stop or erase
/// something.
struct CallLimits {
  /// It counts from the start of the call. It does not extend NodeOptions::request_timeout.
  std::optional<std::chrono::steady_clock::duration> timeout = {};
  std::stop_token stop = {};  ///< any thread may request the stop
};

namespace detail {

/// Exists while a call is being started. A handler that ran on another thread in that time could
/// destroy the call's arguments, so an early answer waits here.
struct Initiation {
  Initiation() = default;
  Initiation(const Initiation&) = delete;
  Initiation(Initiation&&) = delete;
  Initiation& operator=(const Initiation&) = delete;
  Initiation& operator=(Initiation&&) = delete;
  ~Initiation() {
    if (answer) answer();
  }

  std::function<void()> answer;
};

/// A completion token, or the handler that is made of it.
template <class Target>
struct Limited {
  CallLimits limits;
  Target target;
  std::weak_ptr<Initiation> initiation = {};
};

}  // namespace detail

/// Returns a completion token for raftkit's calls. It must be the outermost adapter of `token`.
template <class CompletionToken>
[[nodiscard]] detail::Limited<std::decay_t<CompletionToken>> with_limits(CallLimits limits,
                                                                         CompletionToken&& token) {
  return {std::move(limits), std::forward<CompletionToken>(token)};
}

}  // namespace raftkit

template <class Token, class Signature>
class boost::asio::async_result<raftkit::detail::Limited<Token>, Signature> {
 public:
  template <class Initiation, class... Args>
  static auto initiate(Initiation initiation,
                       raftkit::detail::Limited<Token> token,
                       Args&&... args) {
    return boost::asio::async_initiate<Token, Signature>(
        [initiation = std::move(initiation), limits = std::move(token.limits)](
            auto handler, auto&&... given) mutable {
          const auto starting = std::make_shared<raftkit::detail::Initiation>();
          std::move(initiation)(
              raftkit::detail::Limited<decltype(handler)>{limits, std::move(handler), starting},
              std::forward<decltype(given)>(given)...);
        },
        token.target,
        std::forward<Args>(args)...);
  }
};

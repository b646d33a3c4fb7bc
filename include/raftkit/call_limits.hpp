// A timeout and cancellation for one asynchronous call.
//
//   const CallLimits limits{.timeout = 200ms};
//   co_await node.async_propose(command, with_limits(limits, asio::use_awaitable));
//
// Tier: expert.
#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/async_result.hpp>

#include "raftkit/node_types.hpp"

namespace raftkit {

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

/// Starts a call. Tokens such as asio::cancel_after ask it for an executor.
template <class Start>
struct Initiator : Start {
  // NOLINTNEXTLINE(readability-identifier-naming): Asio's name
  using executor_type = boost::asio::any_io_executor;
  [[nodiscard]] const executor_type& get_executor() const noexcept { return executor; }

  executor_type executor;
};

template <class Start>
[[nodiscard]] Initiator<Start> initiator(boost::asio::any_io_executor executor, Start start) {
  return {std::move(start), std::move(executor)};
}

/// A completion token, or the handler that is made of it.
template <class Target>
struct Limited {
  CallLimits limits;
  Target target;
  std::weak_ptr<Initiation> initiation = {};
};

}  // namespace detail

/// Returns a completion token that applies `limits` to one of raftkit's asynchronous calls. It must
/// be the outermost adapter of `token`.
template <class CompletionToken>
[[nodiscard]] detail::Limited<std::decay_t<CompletionToken>> with_limits(CallLimits limits,
                                                                         CompletionToken&& token) {
  return {std::move(limits), std::forward<CompletionToken>(token)};
}

}  // namespace raftkit

/// Lets Asio use the result of raftkit::with_limits() as a completion token.
template <class Token, class Signature>
class boost::asio::async_result<raftkit::detail::Limited<Token>, Signature> {
 public:
  /// Starts the operation with a handler that carries the limits. Only Asio calls it.
  template <class Initiation, class... Args>
  static auto initiate(Initiation initiation,
                       raftkit::detail::Limited<Token> token,
                       Args&&... args) {
    boost::asio::any_io_executor executor;
    if constexpr (requires { executor = initiation.get_executor(); })
      executor = initiation.get_executor();
    return boost::asio::async_initiate<Token, Signature>(
        raftkit::detail::initiator(
            std::move(executor),
            [initiation = std::move(initiation), limits = std::move(token.limits)](
                auto handler, auto&&... given) mutable {
              const auto starting = std::make_shared<raftkit::detail::Initiation>();
              std::move(initiation)(
                  raftkit::detail::Limited<decltype(handler)>{limits, std::move(handler), starting},
                  std::forward<decltype(given)>(given)...);
            }),
        token.target,
        std::forward<Args>(args)...);
  }
};

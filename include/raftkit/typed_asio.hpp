// Lets the calls of a typed Client take Asio's completion tokens.
//
//   const Result<long> sum = co_await service.call(Add{2}, {}, asio::use_awaitable);
//
// The signature is void(Result<Answer>), and the handler runs on its associated executor. From
// Boost 1.77 on, a terminal cancellation works like CallLimits::stop.
//
// Tier: start.
#pragma once

#include <memory>
#include <stop_token>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/version.hpp>
#if BOOST_VERSION >= 107700
#include <boost/asio/associated_cancellation_slot.hpp>
#endif

#include "raftkit/typed_client.hpp"

namespace raftkit::detail {

/// Lets the handler's cancellation slot stop the call, for as long as the result exists.
template <class Handler>
std::shared_ptr<void> follow_cancellation([[maybe_unused]] const Handler& handler,
                                          [[maybe_unused]] CallLimits& limits) {
#if BOOST_VERSION >= 107700
  if (auto slot = boost::asio::get_associated_cancellation_slot(handler); slot.is_connected()) {
    const std::stop_source source;
    slot.assign([source](boost::asio::cancellation_type type) {
      if (!!(type & boost::asio::cancellation_type::terminal)) source.request_stop();
    });
    const auto pass_on = [source] { source.request_stop(); };
    return std::make_shared<std::stop_callback<decltype(pass_on)>>(
        std::exchange(limits.stop, source.get_token()), pass_on);
  }
#endif
  return nullptr;
}

template <class Token>
struct TokenCall<Token, true> {
  using IsDefined = void;

  template <class T>
  static auto start(std::shared_ptr<Channel> channel,
                    TypedCall call,
                    CallLimits limits,
                    Result<T> (*decode)(Result<Bytes>),
                    Token token) {
    auto initiate = [channel = std::move(channel),
                     call = std::move(call),
                     limits = std::move(limits),
                     decode](auto handler) mutable {
      auto following = follow_cancellation(handler, limits);
      auto work = boost::asio::make_work_guard(boost::asio::get_associated_executor(handler));
      auto give = [handler = std::move(handler),
                   work = std::move(work),
                   following = std::move(following),
                   decode](Result<Bytes> bytes) mutable {
        const auto until_posted = std::move(work);
        boost::asio::post(
            until_posted.get_executor(),
            [handler = std::move(handler), bytes = std::move(bytes), decode]() mutable {
              std::move(handler)(decode(std::move(bytes)));
            });
      };
      channel->send(call, limits, {std::move(give), false});
    };
    return boost::asio::async_initiate<Token, void(Result<T>)>(std::move(initiate), token);
  }
};

}  // namespace raftkit::detail

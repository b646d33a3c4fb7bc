// A completion handler whose type is forgotten, so that Node can hide its insides.
#pragma once

#include <concepts>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <boost/asio/use_future.hpp>

#include "raftkit/call_limits.hpp"
#include "raftkit/detail/asio_check.hpp"
#include "raftkit/detail/interruption.hpp"

namespace raftkit::detail {

template <class T>
class Awaited;

/// A handler of raftkit's own that runs no code of the caller's, and may be called on any thread.
template <class Handler>
struct AtOnce : Handler {};

/// Calls a handler once, by posting it to its associated executor: never inline, never under a
/// lock, never on the node's strand. Keeps that executor's context busy until then. Only a future,
/// an Awaited or an AtOnce is called at once, which runs no code of the caller's. Move-only.
template <class... Args>
class Completion {
 public:
  Completion() = default;

  /// `fallback` is where handlers without an executor of their own run.
  template <class Handler>
  Completion(Handler handler, const boost::asio::any_io_executor& fallback)
      : held_(std::make_unique<Model<Handler>>(std::move(handler), fallback)) {}

  /// All that the handler of a plain use_future does is wake the caller. Its executor is a pool of
  /// threads, one of which would have to be woken first.
  using FutureHandler = typename boost::asio::async_result<boost::asio::use_future_t<>,
                                                           void(Args...)>::completion_handler_type;
  template <std::same_as<FutureHandler> Handler>
  Completion(Handler handler, const boost::asio::any_io_executor& /*fallback*/)
      : held_(std::make_unique<Direct<Handler>>(std::move(handler))) {}
  template <class T>
  Completion(Awaited<T> handler, const boost::asio::any_io_executor& /*fallback*/)
      : held_(std::make_unique<Direct<Awaited<T>>>(std::move(handler))) {}
  template <class Handler>
  Completion(AtOnce<Handler> handler, const boost::asio::any_io_executor& /*fallback*/)
      : held_(std::make_unique<Direct<Handler>>(std::move(handler))) {}

  /// For a call that cannot be interrupted.
  template <class Handler>
  Completion(Limited<Handler> handler, const boost::asio::any_io_executor& fallback)
      : Completion(std::move(handler.target), fallback) {}

  /// These two are for a call that can. Its first result must be an error_code or a Result.
  template <class Handler>
  Completion(Handler handler, const boost::asio::any_io_executor& fallback, Effect effect)
      : Completion(with_limits({}, std::move(handler)), fallback, effect) {}
  template <class Handler>
  Completion(Limited<Handler> handler,
             const boost::asio::any_io_executor& fallback,
             Effect effect) {
    CancellationSlot<Handler> slot(handler.target);
    *this = Completion(std::move(handler.target), fallback);
    if (!slot.is_connected() && !handler.limits.timeout && !handler.limits.stop.stop_possible())
      return;
    auto outer = std::make_unique<Interruptible>(std::move(*this), effect, handler.initiation);
    slot.connect(outer->interruption);
    outer->watch = outer->interruption->watch(handler.limits, fallback);
    held_ = std::move(outer);
  }

  [[nodiscard]] CallPtr call() const { return held_ ? held_->call() : nullptr; }

  void operator()(Args... args) {
    if (held_) std::exchange(held_, nullptr)->complete(std::move(args)...);
  }

 private:
  struct Held {
    Held() = default;
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;
    virtual ~Held() = default;
    virtual void complete(Args... args) = 0;
    [[nodiscard]] virtual CallPtr call() const { return nullptr; }
  };
  struct Interruptible final : Held {
    Interruptible(Completion plain, Effect effect, const std::weak_ptr<Initiation>& initiation)
        : inner(std::make_shared<Completion>(std::move(plain))),
          interruption(
              std::make_shared<Interruption>(effect, initiation, [done = inner](error_code code) {
                if constexpr (sizeof...(Args) == 1) {
                  (*done)(std::conditional_t<std::is_same_v<Args, error_code>, error_code, Error>(
                      code)...);
                } else {
                  std::tuple<Args...> values;
                  std::get<0>(values) = std::tuple_element_t<0, decltype(values)>(code);
                  std::apply(*done, std::move(values));
                }
              })) {}
    void complete(Args... args) override {
      watch.reset();  // The context may be gone after the handler.
      if (interruption->finish()) (*inner)(std::move(args)...);
    }
    [[nodiscard]] CallPtr call() const override { return interruption; }

    std::shared_ptr<Completion> inner;
    std::shared_ptr<Interruption> interruption;
    std::shared_ptr<void> watch;
  };
  template <class Handler>
  struct Direct final : Held {
    explicit Direct(Handler held) : handler(std::move(held)) {}
    void complete(Args... args) override { handler(std::move(args)...); }
    Handler handler;
  };
  template <class Handler>
  struct Model final : Held {
    using Any = boost::asio::any_io_executor;
    using Own = boost::asio::associated_executor_t<Handler, Any>;
    // use_future's own is not convertible.
    using Executor = std::conditional_t<std::is_convertible_v<Own, Any>, Any, Own>;
    // That of an any_completion_handler may run the handler inline, so it needs a relay.
    static constexpr bool kCanPost =
        !boost::asio::execution::is_executor<Executor>::value ||
        boost::asio::can_require<const Executor&,
                                 boost::asio::execution::blocking_t::never_t>::value;
    static auto track(const Executor& executor) {
      if constexpr (boost::asio::execution::is_executor<Executor>::value) {
        return boost::asio::prefer(executor, boost::asio::execution::outstanding_work.tracked);
      } else {
        return boost::asio::executor_work_guard<Executor>(executor);  // such as io_context::strand
      }
    }

    Model(Handler held, const Any& fallback)
        : work(track(boost::asio::get_associated_executor(held, fallback))),
          relay(kCanPost ? Any()
                         : Any(boost::asio::prefer(
                               fallback, boost::asio::execution::outstanding_work.tracked))),
          handler(std::move(held)) {}

    void complete(Args... args) override {
      auto call = [handler = std::move(handler),
                   values = std::tuple(std::move(args)...)]() mutable {
        std::apply(std::move(handler), std::move(values));
      };
      if constexpr (!boost::asio::execution::is_executor<Executor>::value) {
        boost::asio::post(work.get_executor(), std::move(call));
      } else if constexpr (kCanPost) {
        boost::asio::post(work, std::move(call));
      } else {
        boost::asio::post(relay, [own = std::move(work), call = std::move(call)]() mutable {
          own.execute(std::move(call));
        });
      }
    }

    // In this order: what is left of the handler may belong to the context, which may be gone with
    // the last work for it. Not a work guard: that of Boost 1.74 keeps a copy for longer than the
    // work, and does not compile for strands of an any_io_executor.
    std::decay_t<decltype(track(std::declval<Executor>()))> work;
    Any relay;
    Handler handler;
  };

  std::unique_ptr<Held> held_;
};

}  // namespace raftkit::detail

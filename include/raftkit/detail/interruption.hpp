// What ends a call before its work is done: CallLimits, or a cancellation slot.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include <boost/asio/any_io_executor.hpp>
#include <boost/version.hpp>
#if BOOST_VERSION >= 107700
#include <boost/asio/associated_cancellation_slot.hpp>
#endif

#include "raftkit/call_limits.hpp"
#include "raftkit/detail/call.hpp"
#include "raftkit/error.hpp"

namespace raftkit::detail {

/// What an interrupted call leaves behind.
enum class Effect : std::uint8_t {
  read,     ///< nothing; after Call::begin() it is not interrupted
  write,    ///< nothing until Call::begin()
  unknown,  ///< it begins at once
};

/// Thread-safe.
class Interruption final : public Call, public std::enable_shared_from_this<Interruption> {
 public:
  enum class Cause : std::uint8_t { timeout, cancellation, cancellation_without_effect };

  /// `answer` is called at most once, and not after finish() has returned true.
  Interruption(Effect effect,
               std::weak_ptr<Initiation> initiation,
               std::function<void(error_code)> answer);

  /// Enforces the limits for as long as the result exists.
  [[nodiscard]] std::shared_ptr<void> watch(const CallLimits& limits,
                                            const boost::asio::any_io_executor& executor);
  void interrupt(Cause cause);
  /// The work is over. Returns whether the caller still needs its answer.
  [[nodiscard]] bool finish() { return state_.exchange(State::ended) != State::ended; }

  [[nodiscard]] bool begin() override;
  void take_back() override;
  [[nodiscard]] bool has_ended() const override { return state_ == State::ended; }
  [[nodiscard]] std::optional<std::chrono::nanoseconds> time_left() const override;

 private:
  enum class State : std::uint8_t { waiting, begun, ended };

  void answer(error_code code);

  Effect effect_;
  std::weak_ptr<Initiation> initiation_;
  std::function<void(error_code)> answer_;
  std::atomic<State> state_;
  std::optional<std::chrono::steady_clock::time_point> deadline_;
};

/// A handler's cancellation slot, if Boost has such a thing.
template <class Handler>
class CancellationSlot {
 public:
#if BOOST_VERSION >= 107700
  explicit CancellationSlot(const Handler& handler)
      : slot_(boost::asio::get_associated_cancellation_slot(handler)) {}

  [[nodiscard]] bool is_connected() const { return slot_.is_connected(); }
  void connect(const std::weak_ptr<Interruption>& weak) {
    using Type = boost::asio::cancellation_type;
    using Cause = Interruption::Cause;
    if (!is_connected()) return;
    slot_.assign([weak](Type type) {
      const auto call = weak.lock();
      if (call == nullptr || type == Type::none) return;
      call->interrupt(type == Type::total ? Cause::cancellation_without_effect
                                          : Cause::cancellation);
    });
  }

 private:
  boost::asio::associated_cancellation_slot_t<Handler> slot_;
#else
  explicit CancellationSlot(const Handler& /*handler*/) {}

  [[nodiscard]] bool is_connected() const { return false; }
  void connect(const std::weak_ptr<Interruption>& /*weak*/) {}
#endif
};

}  // namespace raftkit::detail

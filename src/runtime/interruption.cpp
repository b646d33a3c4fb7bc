#include "raftkit/detail/interruption.hpp"

#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include <boost/asio/error.hpp>
#include <boost/asio/steady_timer.hpp>

namespace raftkit::detail {

Interruption::Interruption(Effect effect,
                           std::weak_ptr<Initiation> initiation,
                           std::function<void(error_code)> answer)
    : effect_(effect),
      initiation_(std::move(initiation)),
      answer_(std::move(answer)),
      state_(effect == Effect::unknown ? State::begun : State::waiting) {}

std::shared_ptr<void> Interruption::watch(const CallLimits& limits,
                                          const boost::asio::any_io_executor& executor) {
  // The wait owns the timer, which therefore cannot outlive the executor's context.
  std::shared_ptr<boost::asio::steady_timer> timer;
  if (limits.timeout && limits.timeout->count() <= 0) {
    interrupt(Cause::timeout);
  } else if (limits.timeout) {
    timer = std::make_shared<boost::asio::steady_timer>(executor, *limits.timeout);
    deadline_ = timer->expiry();
    timer->async_wait([timer, weak = weak_from_this()](error_code cancelled) {
      const auto self = weak.lock();
      if (!cancelled && self != nullptr) self->interrupt(Cause::timeout);
    });
  }
  auto cancel = [self = shared_from_this()] { self->interrupt(Cause::cancellation); };
  auto on_stop =
      std::make_shared<std::stop_callback<decltype(cancel)>>(limits.stop, std::move(cancel));
  return {nullptr, [on_stop = std::move(on_stop), weak = std::weak_ptr(timer)](void*) {
            if (const auto waiting = weak.lock()) waiting->cancel();
          }};
}

void Interruption::interrupt(Cause cause) {
  const bool ends_work = effect_ != Effect::read && cause != Cause::cancellation_without_effect;
  State state = state_;
  do {
    if (state == State::ended || (state == State::begun && !ends_work)) return;
  } while (!state_.compare_exchange_weak(state, State::ended));
  if (state == State::begun) return answer(Errc::commit_unknown);
  if (cause != Cause::timeout) return answer(boost::asio::error::operation_aborted);
  answer(effect_ == Effect::read ? Errc::timed_out : Errc::proposal_dropped);
}

void Interruption::answer(error_code code) {
  const auto starting = initiation_.lock();
  if (starting == nullptr) return answer_(code);
  starting->answer = [later = answer_, code] { later(code); };
}

bool Interruption::begin() {
  State state = State::waiting;
  return state_.compare_exchange_strong(state, State::begun) || state == State::begun;
}

std::optional<std::chrono::nanoseconds> Interruption::time_left() const {
  return deadline_.transform([](auto time) { return time - std::chrono::steady_clock::now(); });
}

void Interruption::take_back() {
  State state = State::begun;
  state_.compare_exchange_strong(state, State::waiting);
}

}  // namespace raftkit::detail

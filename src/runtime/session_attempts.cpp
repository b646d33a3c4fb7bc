#include "runtime/session_attempts.hpp"

#include <algorithm>
#include <utility>

#include "runtime/group.hpp"

namespace raftkit::runtime {

namespace {

/// Owner: the link's strand.
class Attempts : public std::enable_shared_from_this<Attempts> {
 public:
  using Clock = std::chrono::steady_clock;

  Attempts(std::shared_ptr<SessionLink> link, SessionAttempts plan, SessionDone done)
      : link_(std::move(link)), plan_(std::move(plan)), done_(std::move(done)) {}

  void start() {
    began_at_ = link_->route->now();
    if (plan_.first_unanswered != nullptr)
      std::get<SessionCommand>(plan_.request).first_unanswered = *plan_.first_unanswered;
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::max(plan_.give_up_at, began_at_) - began_at_);
    // The driver must not take back a call of which an earlier copy may be applied.
    const detail::CallPtr call = plan_.may_be_applied ? nullptr : plan_.call;
    link_->route->propose(
        link_->strand,
        plan_.request,
        {plan_.version, left, call, plan_.may_be_applied},
        [self = shared_from_this()](error_code code, const ProposeResult& result) {
          self->on_outcome(code, result);
        });
  }

 private:
  void on_outcome(error_code code, const ProposeResult& result) {
    if (code == Errc::commit_unknown) plan_.may_be_applied = true;
    if (code == Errc::commit_unknown || code == Errc::proposal_dropped || code == Errc::no_leader ||
        code == Errc::overloaded || code == Errc::out_of_space || code == Errc::damaged)
      return retry(code);
    if (code) return finish(code);
    auto answer = decode_session_answer(result.result);
    if (!answer) return finish(answer.error().code());  // The state machine has no sessions.
    link_->last_use = std::max(link_->last_use, began_at_);
    switch (answer->status) {
      case SessionStatus::applied:
      case SessionStatus::opened:
      case SessionStatus::alive:
      case SessionStatus::closed:
        return done_({}, *answer);
      case SessionStatus::refused:
        take_back();
        return finish(Errc::overloaded, *answer);
      case SessionStatus::expired:
        take_back();
        return finish(Errc::session_expired, *answer);
      case SessionStatus::stale:  // Another client uses this session.
        return finish(Errc::commit_unknown);
      case SessionStatus::malformed:
        return finish(Errc::malformed);
    }
  }

  void take_back() const {
    if (plan_.call != nullptr && !plan_.may_be_applied) plan_.call->take_back();
  }

  /// The node itself waits for a leader, so the first repetition needs no pause.
  void retry(error_code code) {
    constexpr std::chrono::milliseconds shortest_pause{10};
    take_back();
    const auto pause =
        std::exchange(pause_, std::clamp(2 * pause_, shortest_pause, kLongestSessionPause));
    if (link_->route->now() + pause >= plan_.give_up_at) return finish(code);
    link_->route->after(link_->strand, pause, [self = shared_from_this(), code] {
      const detail::CallPtr& call = self->plan_.call;
      call != nullptr && call->has_ended() ? self->finish(code) : self->start();
    });
  }

  void finish(error_code code, const SessionAnswer& answer = {}) {
    done_(plan_.may_be_applied ? make_error_code(Errc::commit_unknown) : code, answer);
  }

  std::shared_ptr<SessionLink> link_;
  SessionAttempts plan_;
  SessionDone done_;
  Clock::time_point began_at_;  // of the present attempt
  std::chrono::milliseconds pause_{0};
};

}  // namespace

void SessionRoute::after(const boost::asio::any_io_executor& strand,
                         std::chrono::milliseconds pause,
                         std::function<void()> then) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(strand, pause);
  timer->async_wait([timer, then = std::move(then)](error_code) { then(); });
}

Result<std::uint32_t> LocalRoute::version_of(const SessionRequest& request) const {
  if (clock_ == nullptr) return Errc::invalid_argument;
  const auto group = group_.lock();
  if (group == nullptr || !group->has_versions()) return 0U;
  const auto encoded = encode_session_request(request, 0);
  return encoded ? group->version_of(*encoded) : encoded.error();
}

void LocalRoute::propose(const boost::asio::any_io_executor& strand,
                         const SessionRequest& request,
                         const Terms& terms,
                         OnOutcome on_outcome) {
  Done done(std::move(on_outcome), strand);
  const auto group = group_.lock();
  if (group == nullptr) return done(Errc::stopped, {});
  auto encoded = encode_session_request(request, clock_->now());
  if (!encoded) return done(encoded.error().code(), {});
  group->propose_on({{}, terms.version.value_or(0), terms.call, group->ticks_in(terms.patience)},
                    *std::move(encoded),
                    Group::completing(std::move(done)));
}

void attempt(std::shared_ptr<SessionLink> link, SessionAttempts attempts, SessionDone done) {
  std::make_shared<Attempts>(std::move(link), std::move(attempts), std::move(done))->start();
}

}  // namespace raftkit::runtime

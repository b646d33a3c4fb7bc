#include "runtime/session_attempts.hpp"

#include <algorithm>
#include <utility>

#include "runtime/group.hpp"

namespace raftkit::runtime {

namespace {

constexpr std::string_view kAnswerTooLarge =
    "the command was applied on another host, but its answer is too large for a message; give a "
    "smaller answer, or raise the transport's max_message_bytes on all hosts";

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
    if (code == Errc::commit_unknown || code == Errc::message_too_large)
      plan_.may_be_applied = true;
    if (code == Errc::message_too_large)
      return finish(code, {SessionStatus::applied, {}, Bytes::copy_of(kAnswerTooLarge)});
    if (Repetition::may_pass(code)) return retry(code, result.result);
    if (code) return finish(code, {.index = {}, .response = result.result});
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

  void retry(error_code code, const Bytes& words) {
    take_back();
    repetition_.after_pause(*link_, [self = shared_from_this(), code, words](bool is_sent_again) {
      is_sent_again ? self->start() : self->finish(code, {.index = {}, .response = words});
    });
  }

  void finish(error_code code, const SessionAnswer& answer = {}) {
    done_(plan_.may_be_applied ? make_error_code(Errc::commit_unknown) : code, answer);
  }

  std::shared_ptr<SessionLink> link_;
  SessionAttempts plan_;
  SessionDone done_;
  Clock::time_point began_at_;  // of the present attempt
  // The node itself waits for a leader, so the first repetition needs no pause.
  Repetition repetition_{plan_.give_up_at, plan_.call, {}};
};

}  // namespace

bool Repetition::may_pass(error_code code) {
  return code == Errc::commit_unknown || code == Errc::proposal_dropped ||
         code == Errc::no_leader || code == Errc::overloaded || code == Errc::out_of_space ||
         code == Errc::damaged;
}

void Repetition::after_pause(const SessionLink& link, std::function<void(bool)> then) {
  const auto pause =
      std::exchange(pause_, std::clamp(2 * pause_, kShortestPause, kLongestSessionPause));
  if (link.route->now() + pause >= give_up_at_) return then(false);
  link.route->after(link.strand, pause, [call = call_, then = std::move(then)] {
    then(call == nullptr || !call->has_ended());
  });
}

void SessionRoute::after(const boost::asio::any_io_executor& strand,
                         std::chrono::milliseconds pause,
                         std::function<void()> then) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(strand, pause);
  timer->async_wait([timer, then = std::move(then)](error_code) { then(); });
}

Result<std::uint32_t> LocalRoute::check(const SessionRequest& request) const {
  if (clock_ == nullptr) return Errc::invalid_argument;
  const auto group = group_.lock();
  return group == nullptr ? 0U : group->check(request);
}

bool LocalRoute::is_closed() const {
  const auto group = group_.lock();
  return group == nullptr || group->phase() != Group::Phase::running;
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

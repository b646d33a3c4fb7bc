#include "runtime/group_timer.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/full_disk.hpp"
#include "base/no_throw.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

GroupTimer::Answer GroupTimer::ask(Term term) const {
  if (!is_wanted_.load(std::memory_order_relaxed)) return std::optional<Next>();
  Answer answer = ask_once(term);
  base::StateCaller* const caller = base::StateCaller::current();
  while (!answer && base::lacks_descriptor(answer.error().message()) && caller != nullptr &&
         caller->wait_for_room(answer.error()))
    answer = ask_once(term);
  return answer;
}

GroupTimer::Answer GroupTimer::ask_once(Term term) const {
  return base::no_throw(Errc::state_machine_failed, [&]() -> Answer {
    const std::optional<TimedCommand> timed = group_.state_machine().next_timed_command();
    if (!timed) return std::optional<Next>();
    const auto request = encode_plain_command(timed->command, 0);
    const auto version = request ? group_.version_of(*request) : request.error();
    if (!version)
      return Error(Errc::state_machine_failed,
                   "next_timed_command(): " + version.error().message());
    return Next{timed->at, *request, *version, term};
  });
}

void GroupTimer::set(Answer answer) {
  if (!answer) {
    next_.reset();
    return answer.error() == Errc::damaged ? group_.report_damage(answer.error())
                                           : group_.driver().fail(answer.error());
  }
  next_ = *std::move(answer);
  if (!next_) return;
  if (group_.clock() != nullptr) {
    constexpr std::uint64_t first_store = 2'000;
    const std::uint64_t time = group_.clock()->read().time;
    if (group_.replica().driver().dispatched().last.index > idle_up_to_) idle_since_ = time;
    store_at_ = time + std::max(first_store, time - std::min(time, idle_since_));
    return;
  }
  next_.reset();
  if (std::exchange(has_warned_, true)) return;
  group_.log().log(LogLevel::error,
                   "timer_without_clock",
                   "the state machine names a deadline, but has no sessions with a clock, so its "
                   "timed commands are never applied");
}

std::uint64_t GroupTimer::overdue() const {
  return next_ ? std::max(group_.clock()->read().time, next_->at) - next_->at : 0;
}

/// The time since the last command exists only in memory, so the leader stores it whenever it has
/// doubled. The state also cannot skip more than 30 days at once. The request that stores the time
/// closes a session that does not exist.
void GroupTimer::maybe_propose(const Next& next) {
  constexpr std::uint64_t millisecond = 1'000'000;
  constexpr std::uint64_t minute = 60'000;
  const driver::Driver& own = group_.replica().driver();
  if (!own.leads() || own.term() != next.term || !own.takes_requests()) return next_.reset();
  if (unsettled_.term == next.term && own.applied_index() < unsettled_.index) return;
  Engine& engine = group_.engine();
  const std::uint64_t due = std::min({next.at, store_at_, group_.clock()->horizon() - 60 * minute});
  const std::uint64_t wait = std::min(due - std::min(due, group_.clock()->read().time), minute);
  const std::uint64_t now = engine.now();
  if (const std::uint64_t at = std::max(now + wait * millisecond, paused_until_); at > now) {
    if (planned_ <= now || at + millisecond < planned_)
      engine.plan_timer(group_.id(), std::exchange(planned_, at), at);
    return;
  }
  is_proposing_ = true;
  Next sent = next;
  if (group_.clock()->read().time < next.at) {
    idle_up_to_ = own.dispatched().last.index + 1;
    sent.request = encode_session_request(CloseSession{SessionId{~std::uint64_t{0}}}, 0).value();
    sent.version = 0;
  }
  group_.ask([this, next = std::move(sent)](driver::Driver& driver) {
    driver.propose(
        next.request,
        [this, next](error_code failed, const driver::Proposed&) { on_outcome(next, failed); },
        {next.term, next.version});
  });
}

/// A state machine that never clears its deadline must not fill the log at full speed. One that
/// does its work in pieces looks the same for a while.
void GroupTimer::on_outcome(const Next& sent, error_code failed) {
  constexpr std::uint64_t most_repetitions = 1'000;
  is_proposing_ = false;
  const driver::Driver& own = group_.replica().driver();
  if (failed) unsettled_ = own.last_entry();
  const bool is_same = next_ && next_->at == sent.at && next_->request == sent.request;
  repetitions_ = is_same ? repetitions_ + 1 : 0;
  if (!failed && repetitions_ < most_repetitions) return;
  const std::chrono::nanoseconds pause = group_.engine().options().heartbeat_interval *
                                         (failed ? own.options().raft.election_timeout_ticks : 1);
  paused_until_ = group_.engine().now() + static_cast<std::uint64_t>(pause.count());
}

}  // namespace raftkit::runtime

#include "runtime/session_commands.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::runtime {

namespace {

bool has_ended(const SessionRoute::Done& done) {
  const detail::CallPtr call = done.call();
  return call != nullptr && call->has_ended();
}

}  // namespace

SessionCommands::SessionCommands(std::shared_ptr<SessionLink> link,
                                 const SessionClientOptions& options,
                                 SessionId id)
    : link_(std::move(link)), options_(options), id_(id) {
  if (!opens_itself()) open_ = std::make_shared<Numbers>(Numbers{id});
}

// --- waiting

void SessionCommands::propose(Bytes command,
                              std::optional<std::uint32_t> version,
                              SessionRoute::Done done,
                              Bundling bundling) {
  if (command.empty()) return done(Errc::invalid_argument, {});
  const Clock::time_point began = now();
  // A session that expired under a command would leave its outcome unknown.
  if (is_outdated(began)) open_.reset();
  Request request{std::move(command), version, std::move(done), began + options_.retry_for};
  request.may_bundle = bundling == Bundling::allowed && fits_into_bundle(request.command);
  admit(std::move(request));
  send_waiting();
  maybe_send_after_burst();
}

void SessionCommands::admit(Request request) {
  constexpr std::size_t bytes_per_call = 512;
  if (!is_over_ && is_full()) {
    if (!opens_itself() || waiting_bytes_ >= options_.max_waiting_bytes)
      return request.done(Errc::overloaded, {});
    request.waiting_bytes = request.command.size() + bytes_per_call;
    waiting_bytes_ += request.waiting_bytes;
  }
  waiting_.push_back(std::move(request));
}

bool SessionCommands::is_full() {
  const std::size_t window = options_.session.max_unanswered;
  const std::size_t sent = open_ == nullptr ? 0 : open_->are_answered.size();
  // Calls that have timed out must not keep others out.
  if (sent + waiting_.size() == window) {
    std::erase_if(waiting_, [this](const Request& each) {
      const bool has_left = has_ended(each.done);
      if (has_left) waiting_bytes_ -= each.waiting_bytes;
      return has_left;
    });
  }
  return sent + waiting_.size() >= window;
}

/// The bound on the commands keeps the node's own queue from refusing them.
bool SessionCommands::has_room(const Numbers& numbers,
                               std::uint64_t sequence,
                               const Request& request) const {
  constexpr std::size_t most_command_bytes = std::size_t{32} << 20;
  const std::uint64_t ahead = sequence - numbers.first_unanswered;
  return ahead == 0 || (ahead < options_.session.max_unanswered &&
                        ahead * answer_bytes_ < options_.session.max_answer_bytes &&
                        ahead * request.command.size() < most_command_bytes);
}

SessionCommands::Request SessionCommands::take_waiting() {
  Request request = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= std::exchange(request.waiting_bytes, 0);
  return request;
}

// --- sending

void SessionCommands::Numbers::on_answer(std::uint64_t sequence) {
  are_answered[sequence - first_unanswered] = true;
  for (; !are_answered.empty() && are_answered.front(); ++first_unanswered)
    are_answered.pop_front();
}

void SessionCommands::send_waiting(Burst burst) {
  while (!waiting_.empty()) {
    if (is_over_ || has_ended(waiting_.front().done)) {
      take_waiting().done(Errc::session_expired, {});
      continue;
    }
    if (open_ == nullptr) return open();
    if (!open_->refused.empty() || !has_room(*open_, open_->next(), waiting_.front())) return;
    if (is_gathering(burst)) return;
    const std::uint64_t sequence = open_->next();
    open_->are_answered.push_back(false);
    send(open_, sequence, take_bundle());
  }
}

void SessionCommands::send_refused(const NumbersPtr& numbers) {
  for (auto& refused = numbers->refused; !refused.empty(); refused.erase(refused.begin())) {
    auto& [sequence, request] = *refused.begin();
    if (request.sent_behind == numbers->first_unanswered || !has_room(*numbers, sequence, request))
      return;
    send(numbers, sequence, std::move(request));
  }
}

void SessionCommands::send(const NumbersPtr& numbers, std::uint64_t sequence, Request request) {
  request.sent_behind = numbers->first_unanswered;
  SessionAttempts attempts{SessionCommand{numbers->id, sequence, 0, request.command},
                           request.give_up_at,
                           request.version,
                           request.done.call(),
                           request.may_be_applied,
                           &numbers->first_unanswered};
  attempt(link_,
          std::move(attempts),
          [self = shared_from_this(), numbers, sequence, request = std::move(request)](
              error_code code, const SessionAnswer& answer) mutable {
            // The members never refuse the oldest command, unless another client shares the
            // session.
            if (answer.status == SessionStatus::refused && request.sent_behind < sequence &&
                self->now() < request.give_up_at) {
              request.may_be_applied = code == Errc::commit_unknown;
              numbers->refused.emplace(sequence, std::move(request));
            } else {
              numbers->on_answer(sequence);
              self->settle(numbers, std::move(request), code, answer);
            }
            self->send_refused(numbers);
            self->send_waiting();
          });
}

void SessionCommands::settle(const NumbersPtr& numbers,
                             Request request,
                             error_code code,
                             const SessionAnswer& answer) {
  answer_bytes_ = std::max(answer.response.size(), answer_bytes_ - answer_bytes_ / 16);
  if (answer.status == SessionStatus::expired) {
    if (!opens_itself()) is_over_ = true;
    if (!is_over_ && open_ == numbers) open_.reset();
    if (code == Errc::session_expired && !std::exchange(request.is_repeated, true))
      return waiting_.push_back(std::move(request));
  }
  request.done(code, {answer.index, answer.response});
  // Otherwise each of them would wait for a leader in its turn.
  while (code && !waiting_.empty() && waiting_.front().give_up_at <= now())
    take_waiting().done(
        code == Errc::no_leader || code == Errc::out_of_space ? code : Errc::proposal_dropped, {});
}

// --- the session

void SessionCommands::open() {
  if (auto fits = options_.validate(); !fits) return take_waiting().done(fits.error().code(), {});
  if (std::exchange(is_opening_, true)) return;
  const Clock::time_point give_up_at = now() + options_.retry_for;
  attempt(link_,
          {OpenSession{options_.session}, give_up_at},
          [self = shared_from_this(), give_up_at](error_code code, const SessionAnswer& answer) {
            self->is_opening_ = false;
            if (code == Errc::commit_unknown)
              code = Errc::proposal_dropped;  // No command was sent.
            if (!code)
              self->open_ = std::make_shared<Numbers>(Numbers{SessionId{answer.index.value}});
            // If only the time is up, the commands that came later get another opening.
            const Clock::time_point soon = self->now() + kLongestSessionPause;
            while (code && !self->waiting_.empty() &&
                   (soon < give_up_at || self->waiting_.front().give_up_at <= soon))
              self->take_waiting().done(code, {});
            self->send_waiting();
          });
}

/// It also repeats an earlier close, which may have been lost.
void SessionCommands::close(detail::Completion<error_code> done) {
  boost::asio::post(link_->strand, [self = shared_from_this(), done = std::move(done)]() mutable {
    self->answer_bytes_ = 0;  // The earlier commands get their chance.
    self->send_waiting();
    self->is_over_ = true;
    self->keep_alive_timer_.reset();
    if (self->open_ == nullptr) return done({});
    attempt(
        self->link_,
        {CloseSession{self->open_->id}, self->now() + self->options_.retry_for},
        [done = std::move(done)](error_code code, const SessionAnswer&) mutable { done(code); });
  });
}

void SessionCommands::arm_keep_alive(Clock::time_point earliest) {
  keep_alive_timer_.emplace(link_->strand,
                            std::max(earliest, link_->last_use + options_.session.timeout / 3));
  keep_alive_timer_->async_wait([weak = weak_from_this()](error_code code) {
    const auto self = weak.lock();
    if (!code && self != nullptr && !self->is_over_) self->keep_alive();
  });
}

void SessionCommands::keep_alive() {
  const std::chrono::milliseconds timeout = options_.session.timeout;
  if (now() < link_->last_use + timeout / 3) return arm_keep_alive();
  const KeepSessionAlive request{id_, open_->first_unanswered};
  attempt(link_,
          {request, now() + timeout / 3},
          [weak = weak_from_this(), timeout](error_code code, const SessionAnswer& answer) {
            const auto self = weak.lock();
            if (self == nullptr) return;
            if (answer.status == SessionStatus::expired) self->is_over_ = true;
            // The node does not come back, and a timer would keep the application's context busy.
            if (self->is_over_ || code == Errc::stopped) return;
            self->arm_keep_alive(self->now() + std::min(kLongestSessionPause, timeout / 10));
          });
}

}  // namespace raftkit::runtime

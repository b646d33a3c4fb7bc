#include "runtime/group_watches.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/no_throw.hpp"
#include "hub/hosted_replica.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

namespace {

constexpr std::uint64_t kNanosecondsPerMillisecond = 1'000'000;
/// The queries of all watches get one part in so many of one thread's time.
constexpr std::uint64_t kTimeShare = 20;

}  // namespace

// --- the budget

std::shared_ptr<void> WatchBudget::take_place(GroupId group, std::size_t bytes) {
  constexpr std::size_t bytes_per_watch = 1'024;
  bytes += bytes_per_watch;
  if (!memory_->take(group, bytes)) return nullptr;
  return {this, [memory = memory_, group, bytes](void*) { memory->give_back(group, bytes); }};
}

bool WatchBudget::allows_queries(std::uint64_t now) {
  has_refused_ = has_refused_ || paid_until_ > now + 200 * kNanosecondsPerMillisecond;
  return !has_refused_;
}

/// One slow query must not delay all other watches by twenty times its length.
void WatchBudget::charge(std::uint64_t now, std::uint64_t nanoseconds) {
  constexpr std::uint64_t thread_switches = 30'000;
  paid_until_ = std::min(std::max(paid_until_, now) + kTimeShare * (nanoseconds + thread_switches),
                         now + 1'000 * kNanosecondsPerMillisecond);
}

// --- callers

void GroupWatches::watch(WatchCall call) {
  group_.in_strand([this, call = std::move(call)]() mutable {
    if (!group_.replica().driver().takes_requests()) return call.done(Errc::stopped);
    callers_.add(std::move(call), group_.engine().watch_budget());
    group_.engine().watch_requests(group_.id());
  });
}

void GroupWatches::query(const SharedWatches::WatchPtr& watch, const detail::CallPtr& call) {
  group_.query(
      watch->question, call, [this, self = group_.weak_from_this(), watch](Result<Bytes> answer) {
        if (const auto group = self.lock())
          group->in_strand(
              [this, watch, answer = std::move(answer)] { callers_.on_answer(watch, answer); });
      });
}

void GroupWatches::park(const SharedWatches::WatchPtr& watch) {
  const auto hint = [this, watch](error_code failed) {
    failed ? callers_.end(watch, Error(failed)) : callers_.on_hint(watch);
  };
  park(watch->question, {watch->known, watch, hint, watch->place});
}

bool GroupWatches::is_in_touch(const SharedWatches::Watch& /*watch*/) const {
  const driver::Driver& own = group_.replica().driver();
  return ticks_out_of_touch_ == 0 && own.distances().is_near(own.options().self.id);
}

void GroupWatches::park(const Bytes& question, Watcher watcher) {
  if (!group_.replica().driver().takes_requests()) return watcher.hint(Errc::stopped);
  if (watcher.place == nullptr) return watcher.hint(Errc::overloaded);
  // The bytes may be parts of a larger message, which the budget does not count.
  auto found = questions_.find(question.view());
  if (found == questions_.end()) {
    const auto added = std::make_shared<Question>(Question{Bytes::copy_of(question.view())});
    found = questions_.emplace(added->text.view(), added).first;
  }
  watcher.known = Bytes::copy_of(watcher.known.view());
  found->second->watchers.push_back(std::move(watcher));
  make_due(found->second);
  group_.review_apply_delay();
  group_.engine().watch_requests(group_.id());
  maybe_ask();
}

/// A hint may park its caller again.
template <class IsOver>
void GroupWatches::end_if(Question& question, error_code why, const IsOver& is_over) {
  if (std::ranges::none_of(question.watchers, is_over)) return;
  std::vector<Watcher> over;
  for (Watcher& each : std::exchange(question.watchers, {}))
    (is_over(each) ? over : question.watchers).push_back(std::move(each));
  if (question.watchers.empty()) questions_.erase(question.text.view());
  for (Watcher& each : over)
    each.hint(why);
}

void GroupWatches::end_all(Errc why) {
  due_.clear();
  left_in_pass_ = ticks_out_of_touch_ = 0;
  for (const auto& [text, question] : std::exchange(questions_, {})) {
    for (Watcher& each : std::exchange(question->watchers, {}))
      each.hint(why);
  }
  callers_.end_all(why);
}

/// A follower that its leader does not hear gets heartbeats, but no entries, and only a read shows
/// that. A replica that sleeps has the hosts' beats instead, and its leader's word that it has all.
void GroupWatches::check_touch() {
  constexpr std::uint64_t timeouts_between_reads = 3;
  const driver::Driver& own = group_.replica().driver();
  const hub::HostedReplica* hosted = group_.replica().hosted();
  const bool has_leader =
      own.soft_state().leader &&
      (hosted == nullptr || hosted->has_quorum(hub::HostedReplica::Self::included));
  ticks_out_of_touch_ = has_leader ? 0 : ticks_out_of_touch_ + 1;
  if (std::max(ticks_out_of_touch_, own.distances().ticks_behind()) >
      own.options().request_timeout_ticks)
    return end_all(Errc::no_leader);
  if (!has_leader || group_.replica().state() != hub::Replica::State::awake ||
      ++silent_ticks_ % (timeouts_between_reads * own.options().raft.election_timeout_ticks) != 0)
    return;
  group_.driver().read_index([this](error_code failed, Index) {
    if (failed == Errc::timed_out || failed == Errc::no_leader) end_all(Errc::no_leader);
  });
}

bool GroupWatches::tick() {
  if (questions_.empty() && callers_.is_empty()) return false;
  const driver::Driver& own = group_.replica().driver();
  own.is_sound() ? check_touch() : end_all(Errc::damaged);
  if (++ticks_ % own.options().raft.election_timeout_ticks == 0) {
    callers_.review();
    const auto has_left = [](const Watcher& each) { return each.call && each.call->has_ended(); };
    std::vector<QuestionPtr> left;
    for (const auto& [text, question] : questions_) {
      if (std::ranges::any_of(question->watchers, has_left)) left.push_back(question);
    }
    for (const QuestionPtr& question : left)
      end_if(*question, Errc::timed_out, has_left);
  }
  maybe_ask();
  return !questions_.empty() || !callers_.is_empty();
}

// --- asking the state machine

void GroupWatches::make_due(const QuestionPtr& question) {
  if (!std::exchange(question->is_due, true)) due_.push_back(question);
}

void GroupWatches::maybe_ask() {
  constexpr std::size_t most_questions = 256;
  Engine& engine = group_.engine();
  if (is_asking_ || (due_.empty() && !has_changed_) ||
      !engine.watch_budget().allows_queries(engine.now()))
    return;
  if (left_in_pass_ == 0) {
    if (std::exchange(has_changed_, false)) {
      for (const auto& [text, question] : questions_)
        make_due(question);
    }
    left_in_pass_ = due_.size();
  }
  std::vector<QuestionPtr> asked;
  const auto slice = std::make_shared<Slice>();
  for (; left_in_pass_ > 0 && asked.size() < most_questions; --left_in_pass_, due_.pop_front()) {
    due_.front()->is_due = false;
    slice->questions.push_back(asked.emplace_back(due_.front())->text);
  }
  if (asked.empty()) return;
  is_asking_ = true;
  const auto done = [this, self = group_.weak_from_this(), asked, slice](error_code failed) {
    // The query that follows the hint tells the caller what is wrong.
    if (failed) slice->answers.assign(asked.size(), Error(failed));
    if (const auto group = self.lock())
      group->in_strand([this, asked, slice] { on_answered(asked, *slice); });
  };
  group_.read_local(std::make_shared<StateRead>(
      [this, slice](const ReadPosition&) { answer(*slice); }, done, StateRead::Kind::query));
}

/// Commands may be waiting for this job.
void GroupWatches::answer(Slice& slice) const {
  constexpr std::size_t most_bytes = std::size_t{1} << 20;
  const std::uint64_t began = group_.engine().now();
  std::size_t bytes = 0;
  for (const Bytes& question : slice.questions) {
    const Result<Bytes>& given = slice.answers.emplace_back(base::no_throw(
        Errc::state_machine_failed, [&] { return group_.state_machine().answer_query(question); }));
    bytes += given ? given->size() : 0;
    slice.nanoseconds = group_.engine().now() - began;
    if (slice.nanoseconds > kNanosecondsPerMillisecond || bytes > most_bytes) return;
  }
}

void GroupWatches::on_answered(const std::vector<QuestionPtr>& asked, const Slice& slice) {
  if (group_.engine().is_finished()) return;
  group_.engine().watch_budget().charge(group_.engine().now(), slice.nanoseconds);
  for (std::size_t each = 0; each < asked.size(); ++each) {
    const QuestionPtr& question = asked[each];
    if (each < slice.answers.size()) {
      const Result<Bytes>& given = slice.answers[each];
      end_if(*question, {}, [&](const Watcher& one) { return !given || *given != one.known; });
    } else if (!question->watchers.empty() && !std::exchange(question->is_due, true)) {
      due_.push_front(question);
      ++left_in_pass_;
    }
  }
  is_asking_ = false;
  maybe_ask();
}

}  // namespace raftkit::runtime

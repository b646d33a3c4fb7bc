#include "rpc/leases/lease_keeper.hpp"

#include <algorithm>
#include <iterator>
#include <random>
#include <utility>

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>

#include "rpc/propose.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

using raftkit::Bytes;
using raftkit::Errc;
using raftkit::Error;
using raftkit::error_code;
using raftkit::Result;

namespace {

constexpr std::chrono::milliseconds kRetryAfter{50};
constexpr std::size_t kQuestionsPerBatch = 1'000;
constexpr std::size_t kMaxBatchesInFlight = 16;

LeaseAnswer answer_of(std::int64_t seconds, std::int64_t granted) {
  LeaseAnswer answer;
  answer.set_ttl(seconds);
  answer.set_grantedttl(granted);
  return answer;
}

LeaseAnswer no_such_lease() {
  return answer_of(-1, 0);
}

/// A random start keeps the tickets apart from those of other members and of earlier runs.
std::uint64_t random_ticket() {
  std::random_device random;
  return std::uniform_int_distribution<std::uint64_t>()(random);
}

}  // namespace

/// The leader's reply to a batch. It is sent when it is complete or the caller is about to time
/// out.
struct LeaseKeeper::BatchReply {
  Reply reply;
  boost::asio::steady_timer timer;
  LeaseQuestions questions;
  int missing = 0;
  LeaseAnswers answers = {};
  std::vector<std::shared_ptr<PendingAnswer>> unfinished = {};  // by question; null when finished

  void fill(int question, const Result<LeaseAnswer>& answer) {
    if (reply == nullptr) return;
    if (answer) *answers.mutable_answers(question) = *answer;
    unfinished[static_cast<std::size_t>(question)] = nullptr;
    if (--missing == 0) send();
  }
  void send() {
    timer.cancel();
    unfinished.clear();
    if (const auto once = std::exchange(reply, nullptr)) once(encode(answers));
  }
};

LeaseKeeper::LeaseKeeper(boost::asio::io_context& io,
                         Replica& replica,
                         std::shared_ptr<lease::Lessor> lessor,
                         Options options)
    : io_(io),
      replica_(replica),
      lessor_(std::move(lessor)),
      options_(std::move(options)),
      last_ticket_(random_ticket()),
      pause_(io),
      late_(options_.timeout) {}

void LeaseKeeper::enqueue(const LeaseQuestion& question, Done done) {
  unsent_.push_back(
      {question, std::move(done), std::chrono::steady_clock::now() + options_.timeout});
  unsent_.back().question.set_ticket(++last_ticket_);
}

void LeaseKeeper::ask(const LeaseQuestion& question, Done done) {
  ask_gathered();  // They must not be overtaken.
  enqueue(question, std::move(done));
  send_soon();
}

/// etcd's Go client repeats a renewal that has no answer after 500 ms.
std::chrono::milliseconds LeaseKeeper::longest_wait(std::chrono::seconds ttl) {
  return std::chrono::milliseconds(std::min(ttl, std::chrono::seconds(30))) / 100;
}

void LeaseKeeper::ask_with_others(const LeaseQuestion& question, Done done) {
  gathered_.emplace_back(question, std::move(done));
  const auto due = std::chrono::steady_clock::now() + longest_wait(lessor_->granted(question.id()));
  if (gathered_.size() > 1 && gathering_.expiry() <= due) return;
  gathering_.expires_at(due);
  gathering_.async_wait([this](error_code cancelled) {
    if (!cancelled) ask_gathered();
  });
}

void LeaseKeeper::ask_gathered() {
  for (auto& [question, done] : std::exchange(gathered_, {}))
    enqueue(question, std::move(done));
  send_soon();
}

/// Sends after the other pending client input is processed, so that the questions form one batch.
void LeaseKeeper::send_soon() {
  if (unsent_.empty() || std::exchange(is_send_posted_, true)) return;
  boost::asio::post(io_, [this] {
    is_send_posted_ = false;
    send();
  });
}

void LeaseKeeper::send() {
  const raftkit::NodeStatus status = replica_.status();
  if (!status.leader) {
    for (Inquiry& inquiry : std::exchange(unsent_, {}))
      finish(std::move(inquiry), Errc::no_leader);
  } else if (*status.leader == status.id) {
    for (const Inquiry& inquiry : std::exchange(unsent_, {}))
      answer_as_leader(inquiry.question,
                       [this, inquiry](const auto& answer) { finish(inquiry, answer); });
  } else {
    while (!unsent_.empty() && requests_in_flight_ < kMaxBatchesInFlight)
      forward_batch(*status.leader);
  }
}

void LeaseKeeper::forward_batch(raftkit::NodeId leader) {
  MemberRequest request;
  std::vector<Inquiry> batch;
  for (; !unsent_.empty() && batch.size() < kQuestionsPerBatch; unsent_.pop_front()) {
    *request.mutable_leases()->add_questions() = unsent_.front().question;
    batch.push_back(std::move(unsent_.front()));
  }
  ++requests_in_flight_;
  auto on_reply = [this, batch = std::move(batch)](error_code code, const Bytes& reply) mutable {
    --requests_in_flight_;
    LeaseAnswers told;
    if (code || !parse(reply.span(), told)) told.Clear();
    int next = 0;
    for (Inquiry& inquiry : batch) {
      const bool is_answered = next < told.answers_size() && !told.answers(next).ask_again();
      finish(std::move(inquiry),
             is_answered ? Result<LeaseAnswer>(told.answers(next)) : Error(Errc::timed_out));
      ++next;
    }
    send_soon();
  };
  replica_.request(leader, encode(request), std::move(on_reply));
}

void LeaseKeeper::finish(Inquiry inquiry, const Result<LeaseAnswer>& answer) {
  if (answer) return inquiry.done(answer);
  if (std::chrono::steady_clock::now() + kRetryAfter > inquiry.deadline) {
    const Error& why = answer.error();
    // etcd's clients know these, and try another member after them.
    const bool is_known = why == Errc::no_leader || why == Errc::overloaded || why == Errc::stopped;
    return inquiry.done(is_known ? why : Error(Errc::timed_out));
  }
  paused_.push_back(std::move(inquiry));
  if (paused_.size() > 1) return;
  pause_.expires_after(kRetryAfter);
  pause_.async_wait([this](error_code cancelled) {
    if (cancelled) return;
    unsent_.insert(unsent_.begin(),
                   std::make_move_iterator(paused_.begin()),
                   std::make_move_iterator(paused_.end()));
    paused_.clear();
    send();
  });
}

void LeaseKeeper::answer(const LeaseQuestions& questions, const Reply& reply) {
  // The renewal of a lease that has just expired waits for the log, which may be full. It must not
  // take the rest of its batch along.
  const auto batch = std::make_shared<BatchReply>(
      BatchReply{.reply = reply,
                 .timer = boost::asio::steady_timer(io_, options_.election_timeout * 3 / 4),
                 .questions = questions,
                 .missing = questions.questions_size()});
  batch->timer.async_wait([this, batch](error_code cancelled) {
    if (!cancelled) reply_in_part(*batch);
  });
  for (const LeaseQuestion& question : questions.questions()) {
    batch->answers.add_answers()->set_ask_again(true);
    batch->unfinished.push_back(work_on(question));
  }
  for (int i = 0; i < questions.questions_size(); ++i) {
    const auto pending = batch->unfinished[static_cast<std::size_t>(i)];
    pending->await([weak = std::weak_ptr(batch), i](const Result<LeaseAnswer>& answer) {
      if (const auto unsent = weak.lock()) unsent->fill(i, answer);
    });
  }
}

std::shared_ptr<PendingAnswer> LeaseKeeper::work_on(const LeaseQuestion& question) {
  if (auto begun = late_.take(question)) return begun;
  auto pending = std::make_shared<PendingAnswer>();
  answer_as_leader(question, [pending](const auto& answer) { pending->finish(answer); });
  return pending;
}

void LeaseKeeper::reply_in_part(BatchReply& batch) {
  int next = 0;
  for (std::shared_ptr<PendingAnswer>& pending : batch.unfinished) {
    if (pending != nullptr) late_.keep(batch.questions.questions(next), std::move(pending));
    ++next;
  }
  batch.send();
}

void LeaseKeeper::answer_as_leader(const LeaseQuestion& question, Done done) {
  if (question.renews()) {
    // The lessor may go on with a renewal on the thread that applies commands.
    const auto confirm = [this](raftkit::Term term, std::function<void(error_code)> confirmed) {
      boost::asio::dispatch(io_, [this, term, confirmed = std::move(confirmed)]() mutable {
        this->confirm(term, std::move(confirmed));
      });
    };
    const auto tell = [this, done = std::move(done)](const Result<std::int64_t>& ttl) {
      boost::asio::dispatch(io_, [done, ttl] {
        if (!ttl) return done(ttl.error());
        done(*ttl > 0 ? answer_of(*ttl, *ttl) : no_such_lease());
      });
    };
    return lease::async_renew(lessor_, confirm, options_.remove_checkpoint, question.id(), tell);
  }
  const auto term = lessor_->term();
  if (!term) return done(Errc::not_leader);
  confirm(*term, [this, id = question.id(), done = std::move(done)](error_code code) {
    if (code) return done(Error(code));
    const auto remaining = lessor_->remaining(id);
    if (!remaining) return done(remaining.error());
    done(*remaining ? answer_of((*remaining)->seconds, (*remaining)->granted) : no_such_lease());
  });
}

/// Implements lease::Confirm with one read round for all questions that arrived together. A term
/// has one leader, which never regains leadership within it. So if this member leads in that term
/// after the round, the round was its own.
void LeaseKeeper::confirm(raftkit::Term term, std::function<void(error_code)> done) {
  unconfirmed_.push_back({term, std::move(done)});
  if (unconfirmed_.size() > 1) return;
  boost::asio::post(io_, [this] {
    replica_.read_index([this, round = std::exchange(unconfirmed_, {})](error_code code) {
      const raftkit::NodeStatus status = replica_.status();
      for (const Confirmation& each : round) {
        const bool leads = status.role == raftkit::Role::leader && status.term == each.term;
        each.done(code || leads ? code : error_code(Errc::not_leader));
      }
    });
  });
}

}  // namespace kvstore

#include "rpc/leases/late_answers.hpp"

namespace kvstore {

void PendingAnswer::finish(const raftkit::Result<LeaseAnswer>& answer) {
  answer_.emplace(answer);
  if (const Done done = std::exchange(done_, nullptr)) done(answer);
}

void PendingAnswer::await(Done done) {
  if (answer_) return done(*answer_);
  done_ = std::move(done);
}

void LateAnswers::keep(const LeaseQuestion& question, std::shared_ptr<PendingAnswer> answer) {
  if (question.ticket() == 0) return;
  forget_old();
  recent_[{question.id(), question.ticket()}] = std::move(answer);
}

std::shared_ptr<PendingAnswer> LateAnswers::take(const LeaseQuestion& question) {
  if (recent_.empty() && old_.empty()) return nullptr;
  forget_old();
  for (Answers* answers : {&recent_, &old_}) {
    if (auto kept = answers->extract({question.id(), question.ticket()}))
      return std::move(kept.mapped());
  }
  return nullptr;
}

void LateAnswers::forget_old() {
  const Clock::time_point now = Clock::now();
  if (now - recent_since_ < lifetime_) return;
  old_ = std::exchange(recent_, {});
  recent_since_ = now;
}

}  // namespace kvstore

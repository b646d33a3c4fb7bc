#include "driver/apply_queue.hpp"

#include <algorithm>
#include <iterator>

namespace raftkit::driver {

namespace {

void merge(ApplyBatch& batch, ApplyBatch more) {
  batch.commands.insert(batch.commands.end(),
                        std::make_move_iterator(more.commands.begin()),
                        std::make_move_iterator(more.commands.end()));
  batch.own.insert(batch.own.end(), more.own.begin(), more.own.end());
  batch.last = more.last;
}

}  // namespace

std::optional<ApplyQueue::Job> ApplyQueue::next() {
  if (jobs_.empty()) return std::nullopt;
  Job job = std::move(jobs_.front());
  jobs_.pop_front();
  if (auto* batch = std::get_if<ApplyBatch>(&job)) {
    for (; !jobs_.empty(); jobs_.pop_front()) {
      auto* more = std::get_if<ApplyBatch>(&jobs_.front());
      if (more == nullptr || more->suspends || batch->suspends) break;
      merge(*batch, std::move(*more));
    }
  }
  return job;
}

void ApplyQueue::ended(Result<void> outcome) {
  if (state_) state_ = std::move(outcome);
}

bool ApplyQueue::has_restore() const {
  return std::any_of(jobs_.begin(), jobs_.end(), [](const Job& job) {
    return std::holds_alternative<Restore>(job);
  });
}

}  // namespace raftkit::driver

#include "rpc/leases/lease_checkpointer.hpp"

#include <algorithm>
#include <vector>

#include "rpc/propose.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

using raftkit::Errc;
using raftkit::error_code;

namespace {

constexpr std::chrono::seconds kShortestCheckpointInterval{1};
// Of the time that leaders have lately lasted: the next change of leader loses at most this part.
constexpr int kCheckpointsPerTerm = 4;
// An entry takes up to 24 bytes, and a command may not exceed --max-request-bytes.
constexpr std::size_t kCheckpointBytes = 32;
constexpr std::size_t kMaxCheckpointsPerCommand = 10'000;

std::size_t checkpoints_per_command(const ServiceContext& context) {
  return std::clamp<std::size_t>(
      context.max_request_bytes / kCheckpointBytes, 1, kMaxCheckpointsPerCommand);
}

void add_checkpoint(Command& command, const lease::Checkpoint& checkpoint) {
  auto& added = *command.mutable_lease_checkpoints()->add_checkpoints();
  added.set_id(checkpoint.id);
  added.set_remaining_ttl(checkpoint.seconds);
}

}  // namespace

void LeaseCheckpointer::on_status(const raftkit::NodeStatus& status) {
  if (status.leader && std::exchange(newest_term_, status.term) != status.term) {
    const auto now = lease::Clock::now();
    previous_term_lasted_ = now - std::exchange(term_began_, now);
  }
  const bool leads = status.role == raftkit::Role::leader;
  if (leads && term_ == status.term) return;
  stop();
  if (!leads) return;
  term_ = status.term;
  begin_term(status.term);
}

void LeaseCheckpointer::stop() {
  term_.reset();
  timer_.cancel();
  passes_due_ = 0;
  is_in_flight_ = false;
  is_outcome_unknown_ = false;
  for (const Removal& removal : std::exchange(removals_, {}))
    removal.done(Errc::not_leader);
}

// Node 1 recorded that a lease has 2 s left, then renewed it and removed the checkpoint. Node 2
// leads now, and has applied only the checkpoint. After a read round it has applied both.
void LeaseCheckpointer::begin_term(raftkit::Term term) {
  context_.replica.read_index([this, term](error_code failed) {
    if (term_ != term) return;
    if (!failed) {
      lessor_->resume_checkpoints(term);
      return wait();
    }
    timer_.expires_after(kShortestCheckpointInterval);
    timer_.async_wait([this, term](error_code cancelled) {
      if (!cancelled && term_ == term) begin_term(term);
    });
  });
}

void LeaseCheckpointer::wait() {
  const auto lasted = std::max(previous_term_lasted_, lease::Clock::now() - term_began_);
  timer_.expires_after(std::clamp<lease::Clock::duration>(
      lasted / kCheckpointsPerTerm, kShortestCheckpointInterval, lease::kCheckpointInterval));
  timer_.async_wait([this, term = term_](error_code cancelled) {
    if (cancelled || term_ != term) return;
    record();
    wait();
  });
}

void LeaseCheckpointer::record() {
  if (Level{context_.state_machine.feature_level().level} < Level::lease_checkpoints) return;
  passes_due_ = 2;  // the first begins the checkpoints that the second lowers
  propose_next();
}

void LeaseCheckpointer::remove(raftkit::Term term, std::int64_t id, Done done) {
  if (term_ != term) return done(Errc::not_leader);
  removals_.push_back({id, std::move(done)});
  propose_next();
}

void LeaseCheckpointer::propose_next() {
  if (!term_ || is_in_flight_) return;
  const std::size_t most = checkpoints_per_command(context_);
  Command command;
  if (!removals_.empty()) {
    std::vector<Done> waiting;
    for (; !removals_.empty() && waiting.size() < most; removals_.pop_front()) {
      add_checkpoint(command, {.id = removals_.front().id, .seconds = 0});
      waiting.push_back(std::move(removals_.front().done));
    }
    return propose_command(command, [waiting = std::move(waiting)](error_code failed) {
      for (const Done& done : waiting)
        done(failed);
    });
  }
  if (passes_due_ == 0) return;
  --passes_due_;
  // An empty command is applied after the one whose outcome is unknown, and so settles it.
  if (!is_outcome_unknown_) {
    for (const lease::Checkpoint& checkpoint : lessor_->due_checkpoints(most))
      add_checkpoint(command, checkpoint);
    if (!command.has_lease_checkpoints()) {
      passes_due_ = 0;
      return;
    }
  }
  propose_command(command, [](error_code) {});
}

void LeaseCheckpointer::propose_command(Command& command, Done done) {
  command.mutable_lease_checkpoints()->set_term(term_->value);
  is_in_flight_ = true;
  submit(context_,
         auth::Caller::server(),
         command,
         [this, term = term_, done = std::move(done)](error_code failed,
                                                      const raftkit::ProposeResult& proposed) {
           done(!failed && is_refusal(proposed.result) ? Errc::not_leader : failed);
           if (term_ != term) return;
           is_in_flight_ = false;
           is_outcome_unknown_ = failed.failed();
           propose_next();
         });
}

}  // namespace kvstore

#include "driver/writes.hpp"

#include <utility>
#include <variant>

namespace raftkit::driver {

namespace {

bool is_pre_vote_request(const Envelope& envelope) {
  const auto* vote = std::get_if<VoteRequest>(&envelope.message);
  return vote != nullptr && vote->kind == VoteKind::pre_vote;
}

}  // namespace

bool Writes::add(PersistBatch& batch, std::optional<SnapshotMeta> restore) {
  if (batch.hard_state) written_term_ = batch.hard_state->term;
  if (batch.hard_state && !batch.needs_sync()) unawaited_.push_back(batch.id);
  writes_.push_back({batch.id,
                     batch.needs_sync(),
                     written_term_,
                     std::exchange(batch.send_after, {}),
                     std::move(restore)});
  return batch.needs_sync();
}

bool Writes::take_unawaited(PersistId id) {
  if (unawaited_.empty() || unawaited_.front() != id) return false;
  unawaited_.pop_front();
  return true;
}

Writes::Write Writes::complete() {
  Write write = std::move(writes_.front());
  writes_.pop_front();
  durable_term_ = write.term;
  return write;
}

/// A node that crashes now comes back in an older term, and could campaign in this one again, with
/// a shorter log: the votes that answer this message would then elect a candidate that has
/// forgotten what they were given for.
bool Writes::must_wait(const Envelope& envelope) const {
  return envelope.term > durable_term_ && !is_pre_vote_request(envelope);
}

void Writes::withhold(Envelope envelope) {
  // While a write takes its time the leader goes on asking; one answer is enough.
  if (std::holds_alternative<HeartbeatResponse>(envelope.message)) {
    std::erase_if(withheld_, [&](const Envelope& kept) {
      return kept.to == envelope.to && std::holds_alternative<HeartbeatResponse>(kept.message);
    });
  }
  if (withheld_.size() >= kMostWithheld) withheld_.erase(withheld_.begin());  // as if lost
  withheld_.push_back(std::move(envelope));
}

std::vector<Envelope> Writes::take_withheld() {
  return std::exchange(withheld_, {});
}

void Writes::drop_withheld(NodeId peer) {
  std::erase_if(withheld_, [&](const Envelope& kept) { return kept.to == peer; });
}

}  // namespace raftkit::driver

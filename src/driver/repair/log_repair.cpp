#include "driver/repair/log_repair.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/membership_changer.hpp"
#include "driver/recovery.hpp"
#include "driver/reports/report_exchange.hpp"

namespace raftkit::driver {

LogRepair::LogRepair(const DriverState& state,
                     LostEntries lost,
                     ReportExchange& reports,
                     Ports& ports)
    : state_(state),
      reports_(reports),
      ports_(ports),
      lost_(std::move(lost)),
      least_state_(lost_.last) {}

Error LogRepair::describe() const {
  return {Errc::corrupt_data,
          "entries from index " + to_string(lost_.first) + " to " + to_string(lost_.last) +
              " were damaged in the log"};
}

// --- asking

std::vector<NodeId> LogRepair::sources() const {
  const Membership& members = *state_.membership();
  std::vector<NodeId> sources = members.all();
  std::erase_if(
      sources, [&](NodeId each) { return members.is_witness(each) || !state_.is_connected(each); });
  sources.append_range(newcomers_);
  return sources;
}

void LogRepair::tick() {
  constexpr std::uint64_t timeouts_per_source = 2;
  const std::vector<NodeId> all = sources();
  if (all.empty()) return;
  if (ticks_in_turn_ >= timeouts_per_source * state_.options().raft.election_timeout_ticks)
    try_next_source();
  const NodeId source = all[turn_ % all.size()];
  if (ticks_in_turn_++ == 0) ask_for_entries(source);
  // A state costs much more than the entries, so every source is asked for those first.
  if (futile_turns_ >= all.size()) reports_.send(source, state_request(least_state_));
}

void LogRepair::try_next_source() {
  ++turn_;
  ++futile_turns_;
  ticks_in_turn_ = 0;
}

/// Without a tail it asks for no entry, and only learns how far the source is.
void LogRepair::ask_for_entries(NodeId source) {
  WantedEntries wanted;
  for (std::size_t at = missing_; at < lost_.tail.size() && lost_.tail[at].type == EntryType::lost;
       ++at)
    wanted = {lost_.tail[missing_].id, lost_.tail[at].id.index};
  reports_.send(source, entries_request(wanted));
}

// --- answers

/// Node 3 has joined after the entry that node 1 has lost, and node 2 is down. Node 3 is the only
/// source, and cannot become the leader without the vote of node 1.
void LogRepair::note_newcomer(NodeId peer) {
  constexpr std::size_t most_newcomers = 16;
  if (state_.membership()->contains(peer)) return;
  if (newcomers_.size() == most_newcomers) newcomers_.clear();  // Those that run call again.
  newcomers_.insert(peer);
}

void LogRepair::receive(const Envelope& envelope) {
  const bool leads_or_campaigns = std::holds_alternative<HeartbeatRequest>(envelope.message) ||
                                  std::holds_alternative<VoteRequest>(envelope.message);
  if (leads_or_campaigns) note_newcomer(envelope.from);
  if (is_complete_ || !std::ranges::contains(sources(), envelope.from)) return;
  if (const auto* answer = as_entries_answer(envelope)) take_entries(envelope.from, *answer);
  if (const auto* offer = as_state_offer(envelope)) take_state(envelope.from, offer->snapshot);
}

void LogRepair::take_entries(NodeId source, const AppendRequest& answer) {
  if (answer.entries.empty()) {
    if (covers_loss(answer.previous)) least_state_ = std::min(least_state_, answer.previous.index);
    if (futile_turns_ < sources().size()) try_next_source();
    return;
  }
  const core::WitnessRole role{state_.options().self.id, state_.is_witness()};
  std::vector<Entry>& tail = lost_.tail;
  const std::size_t before = missing_;
  for (const Entry& entry : answer.entries) {
    if (missing_ == tail.size() || entry.id != tail.at(missing_).id || !role.may_store(entry))
      continue;  // L3
    tail[missing_] = entry;
    while (missing_ < tail.size() && tail.at(missing_).type != EntryType::lost)
      ++missing_;
  }
  if (missing_ == before) return;
  futile_turns_ = 0;
  ticks_in_turn_ = 1;
  if (missing_ < tail.size()) return ask_for_entries(source);

  // After the first of several batches, a crash would leave a shorter log.
  PersistBatch batch;
  batch.id = kLogRepair;
  batch.truncate_from = lost_.first;
  batch.append = std::exchange(tail, {});
  is_complete_ = true;
  ports_.write(std::move(batch));
}

bool LogRepair::holds(const EntryId& entry) const {
  return entry.index <= lost_.log.last && term_of(lost_.log, entry.index) == entry.term;
}

/// L4
bool LogRepair::covers_loss(const EntryId& state) const {
  const LoadedLog& log = lost_.log;
  if (holds(state)) return state.index >= lost_.last;
  return state > EntryId{term_of(log, log.last).value(), log.last} &&
         state.index > std::max(log.hard_state.commit, log.snapshot.last.index);
}

void LogRepair::take_state(NodeId source, const SnapshotMeta& state) {
  const NodeId self = state_.options().self.id;
  if (!covers_loss(state.last) || state.membership == nullptr || !core::check(*state.membership) ||
      !state.membership->contains(self) ||
      state.membership->is_witness(self) != state_.is_witness()) {
    least_state_ = std::max(least_state_, state.last.index + 1);
    return;
  }
  is_complete_ = true;
  snapshot_ = state;
  state_source_ = source;
  if (holds(state.last)) return ports_.compact(state, state.last.index + 1);

  PersistBatch batch = first_batch({}, state);
  batch.id = kLogRepair;
  const HardState& ballot = lost_.log.hard_state;
  if (ballot.term >= state.last.term || base::Verdict::in_vote(ballot.voted_for))
    batch.hard_state = {std::max(ballot.term, state.last.term), ballot.voted_for, state.last.index};
  ports_.write(std::move(batch));
}

}  // namespace raftkit::driver

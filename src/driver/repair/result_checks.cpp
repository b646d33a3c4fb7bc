#include "driver/repair/result_checks.hpp"

#include <algorithm>
#include <cstddef>

#include "base/random.hpp"
#include "driver/repair/repairs.hpp"

namespace raftkit::driver {

bool ResultChecks::takes_part() const {
  return !state_.is_witness() && !repairs_.is_damaged();
}

void ResultChecks::on_applied(const ApplyBatch& batch) {
  if (state_.is_witness()) return;
  for (std::size_t i = 0; i < batch.checksums.size(); ++i) {
    const Command& command = batch.commands[i];
    while (checksums_.last() + 1 < command.id.index)
      add(0);
    add(ResultChecksums::term_of(command.id.index, batch.checksums[i], command.has_local_result));
  }
  while (checksums_.last() < batch.last.index)
    add(0);
}

void ResultChecks::add(std::uint64_t term) {
  checksums_.add(term);
  if (!questions_.empty()) answer_due();
}

void ResultChecks::skip_to(Index index) {
  checksums_ = ResultChecksums(index);
  since_ = std::max(since_, checksums_.start());
  answer_due();
}

void ResultChecks::on_question(const DigestNote& question, Index index) {
  questions_.push_back({question.round, question.since, index});
}

/// Only answers of one version are compared, so the version stands for the local results.
void ResultChecks::answer_due() {
  while (!questions_.empty() && questions_.front().index <= checksums_.last()) {
    const Question question = questions_.front();
    questions_.erase(questions_.begin());
    DigestNote answer{.kind = DigestNote::Kind::answer, .round = question.round};
    answer.is_of_results = true;
    if (takes_part() && checksums_.start() <= question.since) {
      for (const std::uint64_t each : checksums_.describe(question.since).checksums) {
        answer.digest = base::Random(answer.digest ^ each).next();
        answer.version = (answer.version * 31 + static_cast<std::uint32_t>(each)) | 1U;
      }
    }
    comparisons_.answer(answer);
  }
}

ResultReport ResultChecks::describe() const {
  return takes_part() ? checksums_.describe(since_) : ResultReport{};
}

bool ResultChecks::compare(const ResultReport& peer) {
  constexpr std::uint64_t timeouts_between_disputes = 3;
  if (peer.last == Index{0} || !takes_part()) return true;
  if (peer.since < since_) return false;
  since_ = peer.since;
  const std::uint64_t pause =
      timeouts_between_disputes * state_.options().raft.election_timeout_ticks;
  const bool pauses = comparisons_.is_disputed() && state_.now() < asked_at_ + pause;
  if (!pauses && checksums_.contradicts(peer)) ask();
  return true;
}

void ResultChecks::ask() {
  asked_at_ = state_.now();
  comparisons_.ask_for_results(since_);
}

}  // namespace raftkit::driver

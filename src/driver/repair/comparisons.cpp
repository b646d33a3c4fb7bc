#include "driver/repair/comparisons.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "driver/repair/repairs.hpp"
#include "driver/requests/publication.hpp"

namespace raftkit::driver {

void Comparisons::ask(Handler handler) {
  constexpr std::size_t most_callers = 1'000;
  if (const auto refused = state_.refusal_of_callers()) return handler(*refused, {});
  if (state_.options().digest_version == 0) return handler(Errc::not_supported, {});
  if (waiting_.size() >= most_callers) return handler(Errc::overloaded, {});
  waiting_.push_back(std::move(handler));
}

void Comparisons::tick() {
  if (round_ != nullptr) return judge_if_complete();
  if (waiting_.empty()) return;
  round_ = std::make_unique<Round>(
      Round{state_.options().incarnation + ++rounds_, state_.now(), std::exchange(waiting_, {})});
  propose({DigestNote::Kind::question, round_->number});
}

void Comparisons::propose(const DigestNote& note) {
  proposals_.add(note.to_proposal(),
                 [this, round = note.round](error_code failed, const Proposed&) {
                   if (failed && is_own(round)) finish(failed);
                 });
}

void Comparisons::answer(std::uint64_t round, std::optional<std::uint64_t> digest) {
  if (!state_.takes_requests()) return;
  const DriverOptions& options = state_.options();
  if (is_own(round))
    round_->deadline =
        state_.now() + 2 * (state_.now() - round_->began) + options.request_timeout_ticks;
  propose({DigestNote::Kind::answer,
           round,
           options.self.id,
           digest ? options.digest_version : 0,
           digest.value_or(0),
           publication_.origin()});
}

void Comparisons::on_note(const DigestNote& note, Index index) {
  switch (note.kind) {
    case DigestNote::Kind::question:
      has_changed_ = false;
      if (is_own(note.round)) round_->index = index;
      break;
    case DigestNote::Kind::answer:
      if (!is_own(note.round)) break;
      round_->answered.insert(note.member);
      if (note.version == state_.options().digest_version)
        round_->digests.emplace(note.member, GivenDigest{note.digest, note.origin});
      break;
    case DigestNote::Kind::verdict:
      latest_ = std::make_shared<const DigestComparison>(note.verdict);
      is_disputed_ = note.verdict.is_disputed() || (is_disputed_ && !note.verdict.has_majority);
      has_changed_ = has_changed_ || !note.verdict.differing.empty();
      if (is_own(note.round)) finish({}, note.verdict);
      break;
  }
}

void Comparisons::judge_if_complete() {
  const std::optional<std::uint64_t> deadline = round_->deadline;
  if (round_->is_judged || !deadline) return;
  const Membership& members = *state_.membership();
  const auto is_awaited = [&](NodeId member) {
    return !members.is_witness(member) && !round_->answered.contains(member) &&
           (member == state_.options().self.id || state_.is_connected(member));
  };
  // The others may read their states for as long as a repair's transfer takes.
  const bool has_time = state_.now() < deadline.value() || repairs_.is_receiving();
  if (has_time && std::ranges::any_of(members.all(), is_awaited)) return;
  round_->is_judged = true;
  propose({.kind = DigestNote::Kind::verdict,
           .round = round_->number,
           .verdict = judge_digests(round_->digests, members, round_->index)});
}

void Comparisons::finish(error_code code, const DigestComparison& result) {
  const auto round = std::exchange(round_, nullptr);
  if (code) has_changed_ = true;
  for (Handler& caller : round->callers)
    caller(code, result);
}

void Comparisons::fail_all(error_code code) {
  if (round_ != nullptr) finish(code);
  for (Handler& caller : std::exchange(waiting_, {}))
    caller(code, {});
}

}  // namespace raftkit::driver

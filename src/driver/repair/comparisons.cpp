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

void Comparisons::ask_for_results(Index since) {
  if (state_.takes_requests() && !is_running(/*is_of_results=*/true))
    begin({.is_of_results = true, .since = since}, {});
}

Comparisons::Round* Comparisons::find(std::uint64_t round) {
  const auto found = std::ranges::find(running_, round, &Round::number);
  return found == running_.end() ? nullptr : &*found;
}

bool Comparisons::is_running(bool is_of_results) const {
  return std::ranges::contains(running_, is_of_results, &Round::is_of_results);
}

void Comparisons::tick() {
  // A verdict that is refused at once ends its round, and so changes the list.
  for (const bool is_of_results : {false, true}) {
    const auto round = std::ranges::find(running_, is_of_results, &Round::is_of_results);
    if (round != running_.end()) judge_if_complete(*round);
  }
  if (!waiting_.empty() && !is_running(/*is_of_results=*/false))
    begin({}, std::exchange(waiting_, {}));
}

void Comparisons::begin(DigestNote question, std::vector<Handler> callers) {
  question.round = state_.options().incarnation + ++rounds_;
  running_.push_back({question.round, state_.now(), std::move(callers), question.is_of_results});
  propose(question);
}

void Comparisons::propose(const DigestNote& note) {
  proposals_.add(note.to_proposal(),
                 [this, round = note.round](error_code failed, const Proposed&) {
                   if (failed) finish(round, failed);
                 });
}

void Comparisons::answer(std::uint64_t round, std::optional<std::uint64_t> digest) {
  answer({.kind = DigestNote::Kind::answer,
          .round = round,
          .version = digest ? state_.options().digest_version : 0,
          .digest = digest.value_or(0)});
}

void Comparisons::answer(DigestNote note) {
  if (!state_.takes_requests()) return;
  const DriverOptions& options = state_.options();
  if (Round* own = find(note.round)) {
    own->deadline = state_.now() + 2 * (state_.now() - own->began) + options.request_timeout_ticks;
    own->version = note.is_of_results ? note.version : options.digest_version;
  }
  note.member = options.self.id;
  note.origin = publication_.origin();
  propose(note);
}

void Comparisons::on_note(const DigestNote& note, Index index) {
  Round* const own = find(note.round);
  switch (note.kind) {
    case DigestNote::Kind::question:
      has_changed_ = has_changed_ && note.is_of_results;
      if (own != nullptr) own->index = index;
      break;
    case DigestNote::Kind::answer:
      if (own != nullptr) own->answers.emplace(note.member, note);
      break;
    case DigestNote::Kind::verdict:
      on_verdict(note);
      break;
  }
}

/// Equal results do not show that the states are equal. So they end no dispute that digests can
/// end, and they hide no earlier finding.
void Comparisons::on_verdict(const DigestNote& note) {
  const DigestComparison& verdict = note.verdict;
  const bool ends_dispute =
      verdict.has_majority && (!note.is_of_results || state_.options().digest_version == 0);
  is_disputed_ = verdict.is_disputed() || (is_disputed_ && !ends_dispute);
  const bool has_finding = !verdict.differing.empty() && verdict.is_disputed() == is_disputed_;
  if (!note.is_of_results || ends_dispute || has_finding)
    latest_ = std::make_shared<const DigestComparison>(verdict);
  has_changed_ = has_changed_ || !verdict.differing.empty();
  finish(note.round, {}, verdict);
}

void Comparisons::judge_if_complete(Round& round) {
  if (round.is_judged || !round.deadline) return;
  const Membership& members = *state_.membership();
  const auto is_missing = [&](NodeId member) {
    return !members.is_witness(member) && !round.answers.contains(member);
  };
  const auto is_awaited = [&](NodeId member) {
    return is_missing(member) &&
           (member == state_.options().self.id || state_.is_connected(member));
  };
  // The others may read their states for as long as a repair's transfer takes.
  const bool has_time = state_.now() < *round.deadline || repairs_.is_receiving();
  if (has_time && std::ranges::any_of(members.all(), is_awaited)) return;
  round.is_judged = true;
  std::map<NodeId, GivenDigest> digests;
  for (const auto& [member, given] : round.answers) {
    if (given.version != 0 && given.version == round.version)
      digests.emplace(member, GivenDigest{given.digest, given.origin});
  }
  DigestNote note{.kind = DigestNote::Kind::verdict,
                  .round = round.number,
                  .verdict = judge_digests(digests, members, round.index),
                  .is_of_results = round.is_of_results};
  // The member whose report has started the comparison may have been too late for it.
  const bool is_settled =
      !note.verdict.differing.empty() || std::ranges::none_of(members.all(), is_missing);
  if (round.is_of_results && is_settled) note.since = round.index;
  propose(note);
}

void Comparisons::finish(std::uint64_t round, error_code code, const DigestComparison& result) {
  const auto own = std::ranges::find(running_, round, &Round::number);
  if (own == running_.end()) return;
  std::vector<Handler> callers = std::move(own->callers);
  running_.erase(own);
  if (code) has_changed_ = true;
  for (Handler& caller : callers)
    caller(code, result);
}

void Comparisons::fail_all(error_code code) {
  while (!running_.empty())
    finish(running_.back().number, code);
  for (Handler& caller : std::exchange(waiting_, {}))
    caller(code, {});
}

}  // namespace raftkit::driver

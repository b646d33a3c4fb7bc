#include "jepsen-lite/rights_check.hpp"

#include <algorithm>

namespace raftkit::jepsen::rights {

namespace {

constexpr std::size_t kFewestRevocations = 1;  // of each kind
constexpr std::size_t kFewestAnswers = 3;      // successes, and denials, of each kind of request
constexpr std::size_t kFewestSightings = 10;   // from each source
constexpr std::array kSources = {
    RequestKind::watch, RequestKind::get, RequestKind::serializable_get};

std::string name_of(ChangeKind kind) {
  switch (kind) {
    case ChangeKind::grant:
      return "grant";
    case ChangeKind::revoke_permission:
      return "revocation of a permission";
    case ChangeKind::revoke_role:
      return "revocation of a role";
    case ChangeKind::change_password:
      return "password change";
    case ChangeKind::delete_user:
      return "deletion of a user";
  }
  return {};
}

std::string name_of(RequestKind kind) {
  switch (kind) {
    case RequestKind::put:
      return "put";
    case RequestKind::txn:
      return "txn";
    case RequestKind::get:
      return "get";
    case RequestKind::keep_alive:
      return "keep-alive";
    case RequestKind::watch:
      return "watch";
    case RequestKind::serializable_get:
      return "serializable get";
  }
  return {};
}

template <class Kind>
std::size_t count_of(const std::map<Kind, std::size_t>& counts, Kind kind) {
  const auto found = counts.find(kind);
  return found == counts.end() ? 0 : found->second;
}

template <class Kind>
std::string listed(const std::map<Kind, std::size_t>& counts) {
  std::string text;
  for (const auto& [kind, count] : counts)
    text += (text.empty() ? "" : ", ") + name_of(kind) + " " + std::to_string(count);
  return text.empty() ? "none" : text;
}

/// The time in which the outcome of one change certainly holds.
struct Period {
  ChangeKind cause;
  Time begin;
  Time end;

  [[nodiscard]] bool contains(Time first, Time last) const { return begin < first && last < end; }
  /// Says how long after the acknowledgement `time` is.
  [[nodiscard]] std::string place_of(Time time) const {
    return std::to_string((time - begin).count()) + " us after the " + name_of(cause) +
           " that was acknowledged at " + std::to_string(begin.count()) + " us";
  }
};

std::string actor(const History& history, RequestKind kind, std::size_t member) {
  return "a " + name_of(kind) + " of " + history.user + " at n" + std::to_string(member);
}

void check_requests(const History& history, const Period& period, Verdict& verdict) {
  const bool is_granted = period.cause == ChangeKind::grant;
  for (const Request& request : history.requests) {
    if (request.kind == RequestKind::serializable_get) continue;
    if (!period.contains(request.begin, request.end)) continue;
    if (is_granted == (request.answer == Answer::succeeded)) {
      ++(is_granted ? verdict.evidence.successes : verdict.evidence.denials)[request.kind];
      continue;
    }
    verdict.violations.push_back(actor(history, request.kind, request.member) +
                                 (is_granted ? " was denied" : " succeeded") +
                                 " although it began " + period.place_of(request.begin));
  }
}

void check_secrecy(const History& history, const Period& revoked, Verdict& verdict) {
  for (const Sighting& sighting : history.sightings) {
    if (!revoked.contains(sighting.written, sighting.seen)) continue;
    verdict.violations.push_back(actor(history, sighting.source, sighting.member) +
                                 " saw a value that was written " +
                                 revoked.place_of(sighting.written));
  }
  const auto is_secret = [&](Time write) { return revoked.contains(write, write); };
  if (std::any_of(history.writes.begin(), history.writes.end(), is_secret))
    ++verdict.evidence.revocations[revoked.cause];
}

}  // namespace

Verdict check(const std::vector<History>& histories) {
  Verdict verdict;
  for (const History& history : histories) {
    for (std::size_t i = 0; i < history.changes.size(); ++i) {
      const Change& change = history.changes[i];
      if (!change.acknowledged) continue;
      const bool is_last = i + 1 == history.changes.size();
      const Period period{
          change.kind, *change.acknowledged, is_last ? Time::max() : history.changes[i + 1].begin};
      check_requests(history, period, verdict);
      if (change.kind != ChangeKind::grant) check_secrecy(history, period, verdict);
    }
    for (const Sighting& sighting : history.sightings)
      ++verdict.evidence.sightings[sighting.source];
  }
  return verdict;
}

std::vector<std::string> missing_evidence(const Evidence& evidence) {
  std::vector<std::string> missing;
  const auto require = [&](const char* what, const auto& counts, auto kind, std::size_t fewest) {
    const std::size_t count = count_of(counts, kind);
    if (count >= fewest) return;
    missing.push_back("the run proves too little: it has " + std::to_string(count) + " " + what +
                      " (" + name_of(kind) + ") and needs " + std::to_string(fewest));
  };
  for (const ChangeKind kind : kRevocations)
    require("revocations", evidence.revocations, kind, kFewestRevocations);
  for (const RequestKind kind : kOrderedRequests) {
    require("successes", evidence.successes, kind, kFewestAnswers);
    require("denials", evidence.denials, kind, kFewestAnswers);
  }
  for (const RequestKind source : kSources)
    require("values seen", evidence.sightings, source, kFewestSightings);
  return missing;
}

std::string summary_of(const Evidence& evidence) {
  return "revocations: " + listed(evidence.revocations) +
         "; successes: " + listed(evidence.successes) + "; denials: " + listed(evidence.denials) +
         "; values seen: " + listed(evidence.sightings);
}

}  // namespace raftkit::jepsen::rights

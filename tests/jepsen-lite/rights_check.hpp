// The checker of the workload `rights`: it compares what a user could do with what root had
// granted.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace raftkit::jepsen::rights {

/// The time since the workload began, on the one clock that all its clients share.
using Time = std::chrono::microseconds;

enum class ChangeKind : std::uint8_t {
  grant,
  revoke_permission,
  revoke_role,
  change_password,
  delete_user,
};
inline constexpr std::array kRevocations = {ChangeKind::revoke_permission,
                                            ChangeKind::revoke_role,
                                            ChangeKind::change_password,
                                            ChangeKind::delete_user};

enum class RequestKind : std::uint8_t { put, txn, get, keep_alive, watch, serializable_get };
/// A serializable get is not among them, because a member that lags may judge it by older rights.
inline constexpr std::array kOrderedRequests = {RequestKind::put,
                                                RequestKind::txn,
                                                RequestKind::get,
                                                RequestKind::keep_alive,
                                                RequestKind::watch};

enum class Answer : std::uint8_t { succeeded, denied };

struct Change {
  ChangeKind kind = ChangeKind::grant;
  Time begin{};
  std::optional<Time> acknowledged;  ///< empty: the outcome is unknown
};

/// A request that the server carried out or denied. Other outcomes say nothing about rights.
struct Request {
  RequestKind kind = RequestKind::put;
  Time begin{};
  Time end{};
  Answer answer = Answer::succeeded;
  std::size_t member = 0;
};

/// A value that reached the user in a response or, if `source` is `watch`, in an event.
struct Sighting {
  RequestKind source = RequestKind::get;
  Time written{};  ///< when the write of the value began
  Time seen{};
  std::size_t member = 0;
};

/// What happened to the rights of one token, and what its holders did.
struct History {
  std::string user;
  /// In order. No change follows one that may still take effect later.
  std::vector<Change> changes;
  std::vector<Request> requests;
  std::vector<Sighting> sightings;
  std::vector<Time> writes;  ///< when root's acknowledged writes to the user's keys began
};

/// Counts of what would have revealed a violation.
struct Evidence {
  /// Acknowledged revocations that were followed by a write that the user must not see.
  std::map<ChangeKind, std::size_t> revocations;
  std::map<RequestKind, std::size_t> successes;  ///< while the rights were certainly granted
  std::map<RequestKind, std::size_t> denials;    ///< while they were certainly revoked
  std::map<RequestKind, std::size_t> sightings;
};

struct Verdict {
  std::vector<std::string> violations;
  Evidence evidence;
};

/// Between the acknowledgement of a change and the beginning of the next one, the rights are
/// certain. A request within such a period must succeed after a grant and must be denied after a
/// revocation. A value that is written after a revocation must not be seen within its period.
[[nodiscard]] Verdict check(const std::vector<History>& histories);

/// Returns a sentence for each count that is too low for the run to prove anything.
[[nodiscard]] std::vector<std::string> missing_evidence(const Evidence& evidence);
[[nodiscard]] std::string summary_of(const Evidence& evidence);

}  // namespace raftkit::jepsen::rights

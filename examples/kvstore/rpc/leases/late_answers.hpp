// A cache of the leader's answers to lease questions that outlast the timeout of one peer request.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "raftkit/result.hpp"

#include "proto/kvstore.pb.h"

namespace kvstore {

/// An answer that the leader is working on, or has finished.
class PendingAnswer {
 public:
  using Done = std::function<void(const raftkit::Result<LeaseAnswer>&)>;

  void finish(const raftkit::Result<LeaseAnswer>& answer);
  /// Calls `done` when the answer is ready, possibly at once. It replaces an earlier `done`.
  void await(Done done);

 private:
  std::optional<raftkit::Result<LeaseAnswer>> answer_;
  Done done_;
};

/// Keeps unfinished answers until their questions are retried. If the leader started over with each
/// retry, a slow disk would keep it from ever answering in time.
///
/// Owner: the LeaseKeeper's thread.
class LateAnswers {
 public:
  /// An answer is forgotten if its question is not repeated within `lifetime`.
  explicit LateAnswers(std::chrono::milliseconds lifetime) : lifetime_(lifetime) {}

  /// Does nothing for a question without a ticket.
  void keep(const LeaseQuestion& question, std::shared_ptr<PendingAnswer> answer);
  /// Returns null unless `question` repeats one whose answer was kept.
  [[nodiscard]] std::shared_ptr<PendingAnswer> take(const LeaseQuestion& question);

 private:
  using Clock = std::chrono::steady_clock;
  using Answers = std::map<std::pair<std::int64_t, std::uint64_t>,  // lease and ticket
                           std::shared_ptr<PendingAnswer>>;

  void forget_old();

  std::chrono::milliseconds lifetime_;
  Clock::time_point recent_since_;
  Answers recent_;
  Answers old_;  // from before recent_since_
};

}  // namespace kvstore

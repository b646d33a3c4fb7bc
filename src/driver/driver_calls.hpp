// The few calls that the parts of a driver make back to it.
#pragma once

#include <optional>

#include "raftkit/result.hpp"

#include "base/interface.hpp"
#include "base/unique_function.hpp"
#include "base/verdict.hpp"
#include "driver/reads.hpp"

namespace raftkit::driver {

using TransferHandler = base::UniqueFunction<void(error_code)>;

/// For the parts that can take the node out of service. Owner: driver.
class FailurePort : public base::Interface {
 public:
  /// Stops the node with a fatal error.
  virtual void fail(Error error) = 0;
  /// Stores `verdict` (H3). The node then stops with the error, or waits if its options say so.
  virtual void stop_with_verdict(Error error, base::Verdict verdict) = 0;
  /// Answers the waiting callers, and all later ones, with Errc::damaged.
  virtual void mark_unsound() = 0;
  virtual void mark_sound() = 0;
};

/// For the parts whose requests take several steps. Owner: driver.
class RequestPort : public base::Interface {
 public:
  /// A linearizable read for a caller that reads only the membership. A witness has that too.
  virtual void read_membership(ReadHandler handler) = 0;
  /// Hands leadership to `target`, or to the voter that is furthest. Answers: ok; not_leader;
  /// transfer_aborted after an election timeout; peer_not_found.
  virtual void transfer_leadership(std::optional<NodeId> target, TransferHandler handler) = 0;
  /// Makes the learner send a message that shows how far it is.
  virtual void ask_for_progress(NodeId learner) = 0;
};

}  // namespace raftkit::driver

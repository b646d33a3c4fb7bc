// Takes proposals and queries to this host's own replicas.
#pragma once

#include "placement/site.hpp"
#include "runtime/session_attempts.hpp"

namespace raftkit::placement {

/// A state machine without sessions answers OpenSession with this ID. Its commands are then
/// proposed as they are, and not repeated if they may have been applied.
inline constexpr SessionId kNoSession{~std::uint64_t{0}};

/// Owner: the engine's strand.
class LocalCalls {
 public:
  using Done = base::UniqueFunction<void(Outcome)>;

  explicit LocalCalls(Site& site) : site_(site) {}

  /// Answers the calls of other hosts from now on.
  void serve();
  /// Returns the group's replica if it can take a call now, and otherwise null.
  [[nodiscard]] std::shared_ptr<runtime::Group> usable(GroupId id) const;
  /// The result is an encoded SessionAnswer.
  void propose(GroupId id,
               const SessionRequest& request,
               const runtime::SessionRoute::Terms& terms,
               Done done);
  void query(GroupId id, const Bytes& query, Done done);

 private:
  [[nodiscard]] NodeId leader_of(GroupId id) const;

  Site& site_;
};

}  // namespace raftkit::placement

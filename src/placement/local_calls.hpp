// Takes proposals and queries to this host's own replicas.
#pragma once

#include <deque>
#include <memory>

#include "placement/site.hpp"
#include "runtime/session_attempts.hpp"

namespace raftkit::placement {

/// A state machine without sessions answers OpenSession with this ID. Its commands are then
/// proposed as they are, and not repeated if they may have been applied.
inline constexpr SessionId kNoSession{~std::uint64_t{0}};

/// A replica refuses a call that it cannot answer, and gives one back that it has held for an
/// election timeout when it no longer can. The router then asks another. Owner: the engine's
/// strand.
class LocalCalls {
 public:
  using Done = base::UniqueFunction<void(Outcome)>;
  struct Address {
    GroupId group;
    Demand demand = Demand::any;
  };

  explicit LocalCalls(Site& site) : site_(site) {}

  /// Answers the calls of other hosts from now on.
  void serve();
  /// Returns the group's replica if it can take such a call now, and otherwise null.
  [[nodiscard]] std::shared_ptr<runtime::Group> usable(const Address& to) const;
  /// Returns the host that the group's replica here follows, or 0.
  [[nodiscard]] NodeId leader_of(GroupId id) const;
  /// The result is an encoded SessionAnswer.
  void propose(const Address& to,
               const SessionRequest& request,
               const runtime::SessionRoute::Terms& terms,
               Done done);
  void query(const Address& to, const Bytes& query, Done done);
  void tick();

 private:
  class Held;

  [[nodiscard]] Outcome refusal_of(GroupId id) const;
  [[nodiscard]] std::shared_ptr<Held> hold(runtime::Group& group, Demand demand, Done done);
  [[nodiscard]] driver::ProposeHandler answering(std::shared_ptr<Held> call);
  [[nodiscard]] bool should_give_back(Held& call) const;

  Site& site_;
  std::deque<std::weak_ptr<Held>> held_;  // The replicas bound their number.
};

}  // namespace raftkit::placement

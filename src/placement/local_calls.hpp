// Takes proposals and queries to this host's own replicas.
#pragma once

#include <deque>
#include <memory>

#include "placement/local_host.hpp"
#include "runtime/session_attempts.hpp"

namespace raftkit::placement {

/// A replica takes calls while it is current or leads, and otherwise gives back those that it has
/// not begun. It gives back a command that may be in the log only if it stands still. The router
/// then asks another replica. Owner: the engine's strand.
class LocalCalls {
 public:
  using Done = base::UniqueFunction<void(Outcome)>;

  explicit LocalCalls(LocalHost& local_host) : local_host_(local_host) {}

  /// Answers the calls of other hosts from now on.
  void serve();
  /// Returns the group's replica if it takes calls now, and otherwise null.
  [[nodiscard]] std::shared_ptr<runtime::Group> usable(GroupId id) const;
  /// Returns the host that the group's replica here follows, or 0.
  [[nodiscard]] NodeId leader_of(GroupId id) const;
  /// The result is an encoded SessionAnswer.
  void propose(GroupId id,
               const SessionRequest& request,
               const runtime::SessionRoute::Terms& terms,
               Done done);
  void query(GroupId id, const Bytes& question, const detail::CallPtr& caller, Done done);
  void tick();

 private:
  class Held;
  class RemoteCaller;

  void take(runtime::Topic topic, NodeId from, const GroupCall& call, Done done);
  void withdraw(NodeId from, Withdrawal withdrawal);
  [[nodiscard]] Outcome refusal_of(GroupId id) const;
  [[nodiscard]] std::shared_ptr<Held> hold(runtime::Group& group, Done done);
  [[nodiscard]] driver::ProposeHandler answering(std::shared_ptr<Held> call);

  LocalHost& local_host_;
  std::deque<std::weak_ptr<Held>> held_;  // The replicas bound their number.
  std::vector<std::weak_ptr<RemoteCaller>> remote_;
};

}  // namespace raftkit::placement

// Takes a call to a replica of its group, on this host or another one.
#pragma once

#include <atomic>
#include <limits>

#include "placement/local_calls.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit::placement {

/// The session of a group stays with the caller's host, so a command is applied once, whichever
/// replicas its copies reach. Owner: the engine's strand.
class Router {
 public:
  using Answer = detail::Completion<Result<Bytes>>;

  Router(Site& site, LocalCalls& local) : site_(site), local_(local) {}

  void propose(GroupId group,
               const Bytes& command,
               const SessionClientOptions& options,
               runtime::SessionRoute::Done done);
  void query(GroupId group, const Bytes& query, std::chrono::milliseconds retry_for, Answer done);
  /// Returns the host that should get the next call, or 0 if none can be reached.
  [[nodiscard]] NodeId pick(GroupId group);
  /// Takes the outcome of a call into account for the next pick().
  void learn(GroupId group, NodeId host, const Outcome& outcome);
  /// Returns the host that was last known to lead the group, or 0.
  [[nodiscard]] NodeId leader_of(GroupId group) const;

  void tick();
  [[nodiscard]] bool has_calls() const { return *held_bytes_ > 0; }
  /// Ends the calls that wait for their next attempt, and all later attempts.
  void close();

 private:
  class Route;
  struct Way {
    NodeId host;  // the other host that is asked
    std::size_t failures = 0;
    std::uint64_t avoids_self_until = 0;
    std::shared_ptr<runtime::SessionCommands> session;
  };

  /// Returns `bytes`, which count against the router's memory for as long as they exist.
  [[nodiscard]] Result<Bytes> admit(GroupId group, const Bytes& bytes);
  [[nodiscard]] bool is_unknown(GroupId group) const;
  void send(GroupId group,
            const SessionRequest& request,
            const runtime::SessionRoute::Terms& terms,
            runtime::SessionRoute::Done done);
  void attempt_query(const GroupCall& call, std::uint64_t deadline, Answer done);
  void ask(NodeId host, runtime::Topic topic, GroupCall call, LocalCalls::Done done);
  void after(std::uint64_t ticks, base::UniqueFunction<void()> then);

  Site& site_;
  LocalCalls& local_;
  std::map<GroupId, Way> ways_;
  std::multimap<std::uint64_t, base::UniqueFunction<void()>> timers_;
  std::shared_ptr<std::atomic<std::size_t>> held_bytes_ =
      std::make_shared<std::atomic<std::size_t>>();
  // admit() is the only bound.
  std::shared_ptr<runtime::WaitingRoom> room_ =
      std::make_shared<runtime::WaitingRoom>(std::numeric_limits<std::size_t>::max());
  bool is_closed_ = false;
};

}  // namespace raftkit::placement

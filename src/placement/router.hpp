// Takes a call to a replica of its group, on this host or another one.
#pragma once

#include <limits>
#include <map>
#include <memory>

#include "placement/local_calls.hpp"
#include "placement/way.hpp"
#include "runtime/memory_shares.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit::placement {

/// The session of a group stays with the caller's host, so a command is applied once, whichever
/// replicas its copies reach. Owner: the engine's strand.
class Router {
 public:
  using Answer = detail::Completion<Result<Bytes>>;

  struct QueryLimits {
    std::chrono::milliseconds retry_for;
    /// A query that has begun on another host may take this long, if it is more.
    std::chrono::nanoseconds timeout = {};
  };

  Router(Site& site, LocalCalls& local);

  void propose(GroupId group,
               const Bytes& command,
               std::optional<std::uint32_t> version,
               const SessionClientOptions& options,
               runtime::SessionRoute::Done done);
  /// Takes a request of a session that a client in another process keeps.
  void forward(GroupId group,
               SessionRequest request,
               std::chrono::milliseconds retry_for,
               runtime::SessionRoute::Done done);
  void query(GroupId group, const Bytes& query, const QueryLimits& limits, Answer done);
  /// Returns the host that should get the next call, or 0 while this host may call none.
  [[nodiscard]] NodeId pick(GroupId group);
  /// Takes the outcome of a call into account for the next pick().
  void learn(GroupId group, NodeId host, const Outcome& outcome) {
    ways_[group].learn(host, outcome);
  }
  /// Asks the group's replica here, or else those elsewhere, which host leads. It gives 0 for none.
  void find_leader(GroupId group, base::UniqueFunction<void(NodeId)> done);

  /// Calls `then` after so many whole ticks, or at once after close().
  void after(std::uint64_t ticks, base::UniqueFunction<void()> then);
  void tick();
  [[nodiscard]] bool has_calls() const;
  /// Ends the calls that wait for their next attempt, and all later attempts.
  void close();

 private:
  class Route;

  /// Returns `bytes`, which count against the router's memory for as long as they exist.
  [[nodiscard]] Result<Bytes> admit(GroupId group, const Bytes& bytes);
  /// Returns why no repetition of a call to the group can succeed, or 0.
  [[nodiscard]] Errc refusal_of(GroupId group) const;
  void send(GroupId group,
            const SessionRequest& request,
            const runtime::SessionRoute::Terms& terms,
            runtime::SessionRoute::OnOutcome done);
  void report(runtime::SessionRoute::OnOutcome done, error_code failed, ProposeResult result = {});
  struct Deadlines {
    std::uint64_t attempts = 0;
    std::uint64_t answer = 0;
  };
  void attempt_query(GroupCall call, Deadlines deadlines, Answer done);
  void ask(NodeId host,
           GroupCall call,
           std::optional<std::uint64_t> query_ticks,
           LocalCalls::Done done);
  void ask_for_leader(GroupId group,
                      std::vector<NodeId> hosts,
                      base::UniqueFunction<void(NodeId)> done);
  [[nodiscard]] std::vector<NodeId> reachable_voters(GroupId group) const;

  Site& site_;
  LocalCalls& local_;
  std::map<GroupId, Way> ways_;
  std::map<GroupId, std::shared_ptr<runtime::SessionCommands>> sessions_;
  std::multimap<std::uint64_t, base::UniqueFunction<void()>> timers_;
  std::shared_ptr<runtime::MemoryShares> budget_;
  // admit() is the only bound.
  std::shared_ptr<runtime::WaitingRoom> room_ =
      std::make_shared<runtime::WaitingRoom>(std::numeric_limits<std::size_t>::max());
  bool is_sending_ = false;
  bool is_closed_ = false;
};

}  // namespace raftkit::placement

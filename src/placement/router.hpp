// Takes a call to a replica of its group, on this host or another one.
#pragma once

#include <map>
#include <memory>

#include "placement/host_chooser.hpp"
#include "placement/local_calls.hpp"
#include "runtime/calls.hpp"

namespace raftkit::placement {

/// The session of a group stays with the caller's host, so a command is applied once, whichever
/// replicas its copies reach. Owner: the engine's strand, except for the methods of Calls.
class Router final : public runtime::Calls {
 public:
  struct Query {
    GroupId group;
    Bytes question;
    std::chrono::milliseconds retry_for;
    detail::CallPtr call = {};
  };

  Router(LocalHost& local_host, LocalCalls& local)
      : Calls(local_host.engine(), local_host.max_held_bytes()),
        local_host_(local_host),
        local_(local) {}

  [[nodiscard]] bool is_routed() const override { return true; }
  /// As query(), but the callers are those of `query.call`.
  void query_for(Query query, Answer done);
  /// Returns the host that should get the next call, or 0 while this host may call none.
  [[nodiscard]] NodeId pick(GroupId group);
  /// Takes the outcome of a call into account for the next pick().
  void learn(GroupId group, NodeId host, const Outcome& outcome) {
    choosers_[group].learn(host, outcome);
  }
  /// Asks the group's replica here, or else those elsewhere, which host leads. It gives 0 for none.
  void find_leader(GroupId group, base::UniqueFunction<void(NodeId)> done);

  /// Calls `then` after so many whole ticks, or at once after close().
  void after(std::uint64_t ticks, base::UniqueFunction<void()> then);
  void tick();
  /// Ends the calls that wait for their next attempt, and all later attempts.
  void close();

 private:
  class Route;

  struct RepeatedQuery;

  void in_strand(runtime::Engine::Work work) override { local_host_.in_strand(std::move(work)); }
  [[nodiscard]] Result<void> check_elsewhere(GroupId group,
                                             const SessionRequest& request) const override;
  void send_query(GroupId group,
                  Bytes question,
                  std::chrono::milliseconds retry_for,
                  Answer done) override;
  [[nodiscard]] bool is_open(GroupId group) const override;
  void open(GroupId group,
            const detail::CallPtr& call,
            std::chrono::milliseconds retry_for,
            Opened then) override;
  [[nodiscard]] std::shared_ptr<runtime::SessionRoute> route_to(GroupId group) override;

  /// Returns why no new call to the group is taken, or 0.
  [[nodiscard]] Errc refusal_of_new(GroupId group) const;
  /// Returns why no repetition of a call to the group can succeed, or 0.
  [[nodiscard]] Errc refusal_of(GroupId group) const;
  void send(GroupId group,
            const SessionRequest& request,
            const runtime::SessionRoute::Terms& terms,
            runtime::SessionRoute::OnOutcome done);
  void report(runtime::SessionRoute::OnOutcome done, error_code failed, ProposeResult result = {});
  void begin_query(Query query, Answer done);
  void attempt_query(const std::shared_ptr<RepeatedQuery>& query);
  /// The patience of `call` is for how long the router would repeat it.
  void ask(NodeId host,
           runtime::Topic topic,
           GroupCall call,
           const detail::CallPtr& caller,
           LocalCalls::Done done);
  void withdraw_left();
  void ask_for_leader(GroupId group,
                      std::vector<NodeId> hosts,
                      base::UniqueFunction<void(NodeId)> done);
  [[nodiscard]] std::vector<NodeId> reachable_voters(GroupId group) const;

  LocalHost& local_host_;
  LocalCalls& local_;
  std::map<GroupId, HostChooser> choosers_;
  std::multimap<std::uint64_t, base::UniqueFunction<void()>> timers_;
  // The calls on other hosts whose callers can leave, by GroupCall::number.
  std::map<std::uint64_t, std::pair<NodeId, detail::CallPtr>> asked_;
  std::uint64_t last_number_ =
      local_host_.engine().options().hub.epoch;  // far from the last process's
  bool is_sending_ = false;
  bool is_closed_ = false;
};

}  // namespace raftkit::placement

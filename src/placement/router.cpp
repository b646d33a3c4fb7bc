#include "placement/router.hpp"

#include <algorithm>

#include "base/records.hpp"
#include "placement/spread.hpp"
#include "sessions/encoding.hpp"

namespace raftkit::placement {

using runtime::SessionRoute;

/// An attempt may outlast the host, so it holds the router only through the host.
class Router::Route final : public SessionRoute {
 public:
  Route(Router& router, GroupId group)
      : router_(std::shared_ptr<Router>(router.local_host_.keep_alive(), &router)), group_(group) {}

  void propose(const boost::asio::any_io_executor& strand,
               const SessionRequest& request,
               const Terms& terms,
               OnOutcome on_outcome) override {
    const auto router = router_.lock();
    if (router == nullptr || router->is_closed_)
      return Done(std::move(on_outcome), strand)(Errc::stopped, {});
    const bool was_sending = std::exchange(router->is_sending_, true);
    router->send(group_, request, terms, std::move(on_outcome));
    router->is_sending_ = was_sending;
  }
  [[nodiscard]] std::chrono::steady_clock::time_point now() const override {
    const auto router = router_.lock();
    return std::chrono::steady_clock::time_point(router == nullptr ? std::chrono::nanoseconds()
                                                                   : router->local_host_.clock());
  }
  void after(const boost::asio::any_io_executor& /*strand*/,
             std::chrono::milliseconds pause,
             std::function<void()> then) override {
    const auto router = router_.lock();
    router == nullptr || pause.count() == 0
        ? then()
        : router->after(router->local_host_.ticks_in(pause), std::move(then));
  }

 private:
  std::weak_ptr<Router> router_;
  GroupId group_;
};

struct Router::RepeatedQuery {
  Query query;
  Answer done;
  std::chrono::steady_clock::time_point give_up_at;
  runtime::Repetition repetition{give_up_at, query.call, runtime::Repetition::kShortestPause};
};

// --- choosing a host

std::vector<NodeId> Router::reachable_voters(GroupId group) const {
  const auto listed = local_host_.list().groups.find(group);
  if (listed == local_host_.list().groups.end()) return {};
  std::vector<NodeId> hosts = listed->second.hosts;
  std::erase_if(hosts, [this](NodeId host) { return !local_host_.requests().can_reach(host); });
  return hosts;
}

NodeId Router::pick(GroupId group) {
  if (group != kHostListGroup && !local_host_.has_right_range()) return {};
  HostChooser& chooser = choosers_[group];
  const bool is_current = local_.usable(group) != nullptr;
  if (is_current && chooser.is_direct()) return local_host_.id();
  std::vector<NodeId> reachable = without(local_host_.peers(), local_host_.id());
  std::erase_if(reachable, [this](NodeId host) { return !local_host_.requests().can_reach(host); });
  return chooser.choose(
      {local_host_.id(), is_current, local_.leader_of(group), reachable_voters(group), reachable});
}

/// A host that has just started serves calls through its peers before it has their list.
void Router::find_leader(GroupId group, base::UniqueFunction<void(NodeId)> done) {
  if (!local_host_.is_informed() && !is_closed_) {
    return after(0, [this, group, done = std::move(done)]() mutable {
      find_leader(group, std::move(done));
    });
  }
  if (local_.usable(group) != nullptr) return done(local_.leader_of(group));
  ask_for_leader(group, without(reachable_voters(group), local_host_.id()), std::move(done));
}

/// If no host answers, the route of the last call is the best guess.
void Router::ask_for_leader(GroupId group,
                            std::vector<NodeId> hosts,
                            base::UniqueFunction<void(NodeId)> done) {
  if (hosts.empty())
    return done(choosers_.contains(group) ? choosers_.at(group).leader() : NodeId());
  const NodeId host = hosts.back();
  hosts.pop_back();
  auto answered = [this, group, hosts, done = std::move(done)](const Result<Bytes>& reply) mutable {
    const auto outcome = base::decode_record<Outcome>(reply);
    outcome && outcome->leader != NodeId{0} ? done(outcome->leader)
                                            : ask_for_leader(group, hosts, std::move(done));
  };
  local_host_.requests().ask(host,
                             runtime::Topic::leader,
                             base::encode_record(GroupCall{group, {}}),
                             local_host_.timeout_ticks(),
                             std::move(answered));
}

// --- which calls are taken

/// Only the options of the group's replicas know its limit, and they are slow to find.
Result<void> Router::check_elsewhere(GroupId group, const SessionRequest& request) const {
  static const std::size_t usual = NodeOptions().max_command_bytes;
  if (runtime::check_command_size(request, usual)) return {};
  return runtime::check_command_size(request, local_host_.max_command_bytes(group));
}

Errc Router::refusal_of(GroupId group) const {
  if (group == kHostListGroup) return {};
  if (!local_host_.objection().empty()) return Errc::invalid_option;
  return local_host_.list().is_removed(group) ? Errc::not_found : Errc{};
}

Errc Router::refusal_of_new(GroupId group) const {
  if (local_host_.is_stopping()) return Errc::stopped;
  return local_host_.is_impostor() ? Errc::store_mismatch : refusal_of(group);
}

bool Router::is_open(GroupId group) const {
  return refusal_of_new(group) == Errc{} &&
         (local_host_.list().groups.contains(group) ||
          local_host_.rules().first_groups.contains(group) || group == kHostListGroup ||
          local_host_.is_stored(group));
}

/// Another host may have added the group a moment ago, so only the newest list can rule it out.
void Router::open(GroupId group,
                  const detail::CallPtr& call,
                  std::chrono::milliseconds retry_for,
                  Opened then) {
  if (const Errc refusal = refusal_of_new(group); refusal != Errc{}) return then(refusal);
  if (is_open(group)) return then({});
  if (!local_host_.is_informed()) {
    return after(0, [this, group, call, retry_for, then = std::move(then)]() mutable {
      open(group, call, retry_for, std::move(then));
    });
  }
  auto on_list = [this, group, then = std::move(then)](const Result<Bytes>& list) mutable {
    local_host_.adopt(list);
    if (is_open(group)) return then({});
    if (const Errc refusal = refusal_of_new(group); refusal != Errc{}) return then(refusal);
    then(list && local_host_.list().is_begun ? Errc::not_found : Errc::no_leader);
  };
  begin_query({kHostListGroup, base::encode_record(local_host_.list().version), retry_for, call},
              local_host_.back_in_strand<Result<Bytes>>(std::move(on_list)));
}

// --- commands

std::shared_ptr<SessionRoute> Router::route_to(GroupId group) {
  return std::make_shared<Route>(*this, group);
}

/// A session may send again at once, so it must not hear of an outcome inside send(), or while the
/// calls of a replica or a host are being failed.
void Router::report(SessionRoute::OnOutcome done, error_code failed, ProposeResult result) {
  if (!failed && !is_sending_) return done({}, result);
  SessionRoute::Done(std::move(done), local_host_.strand())(failed, std::move(result));
}

void Router::send(GroupId group,
                  const SessionRequest& request,
                  const SessionRoute::Terms& terms,
                  SessionRoute::OnOutcome done) {
  // The stop waits only for what is under way, so a new command would end as commit_unknown.
  if (local_host_.is_stopping() && !terms.is_repetition)
    return report(std::move(done), Errc::stopped);
  // A host that has just started admits a call before it knows the groups.
  if (const Errc refusal = refusal_of(group); refusal != Errc{} && local_host_.is_informed())
    return report(std::move(done), refusal);
  const NodeId host = pick(group);
  if (host == NodeId{0}) return report(std::move(done), Errc::no_leader);
  const auto* numbered = std::get_if<SessionCommand>(&request);
  // The changes of the list may be applied twice.
  const bool may_repeat = group == kHostListGroup ||
                          (numbered == nullptr ? !std::holds_alternative<PlainCommand>(request)
                                               : numbered->session != runtime::kNoSession);
  auto answered =
      [this, group, host, may_repeat, done = std::move(done)](const Outcome& outcome) mutable {
        learn(group, host, outcome);
        if (outcome.error == Errc{})
          return report(std::move(done), {}, {outcome.index, outcome.result});
        if (outcome.error == Errc::commit_unknown && !may_repeat) {
          const Bytes stale = sessions::encode_answer({SessionStatus::stale, {}, {}});
          return SessionRoute::Done(std::move(done), local_host_.strand())({}, {{}, stale});
        }
        report(std::move(done),
               outcome.error == Errc::stopped ? Errc::proposal_dropped : outcome.error);
      };
  if (host == local_host_.id()) return local_.propose(group, request, terms, std::move(answered));
  auto encoded = encode_session_request(request, 0);
  if (!encoded) return answered({driver::code_of(encoded.error())});
  if (terms.call != nullptr && !terms.call->begin()) return answered({Errc::proposal_dropped});
  const auto patience = static_cast<std::uint64_t>(terms.patience.count());
  ask(host,
      runtime::Topic::propose,
      {group, *std::move(encoded), {}, 0, patience},
      terms.call,
      std::move(answered));
}

// --- queries

void Router::send_query(GroupId group,
                        Bytes question,
                        std::chrono::milliseconds retry_for,
                        Answer done) {
  Query query{group, std::move(question), retry_for, done.call()};
  query_for(std::move(query), std::move(done));
}

void Router::query_for(Query query, Answer done) {
  auto counted = count(query.group, query.question);
  if (!counted) return done(counted.error());
  query.question = *std::move(counted);
  const GroupId group = query.group;
  const std::chrono::milliseconds retry_for = query.retry_for;
  when_open(group, retry_for, std::move(done), [this, query = std::move(query)](Answer begun) {
    begin_query(query, std::move(begun));
  });
}

void Router::begin_query(Query query, Answer done) {
  const std::chrono::steady_clock::time_point give_up_at(local_host_.clock() + query.retry_for);
  attempt_query(std::make_shared<RepeatedQuery>(
      RepeatedQuery{std::move(query), std::move(done), give_up_at}));
}

/// A query changes nothing, so each error that is not its own may pass on another replica.
void Router::attempt_query(const std::shared_ptr<RepeatedQuery>& query) {
  const auto& [group, question, retry_for, call] = query->query;
  if (is_closed_ || local_host_.is_stopping() || (call != nullptr && call->has_ended()))
    return query->done(Errc::stopped);
  if (const Errc refusal = refusal_of(group); refusal != Errc{} && local_host_.is_informed())
    return query->done(refusal);
  const NodeId host = pick(group);
  auto answered = [this, query, host](const Outcome& outcome) {
    learn(query->query.group, host, outcome);
    if (outcome.error == Errc{}) return query->done(outcome.result);
    if (outcome.is_final)
      return query->done(Error(outcome.error, std::string(outcome.result.view())));
    const Errc last = outcome.error == Errc::commit_unknown ? Errc::timed_out : outcome.error;
    query->repetition.after_pause(*link_to(query->query.group), [this, query, last](bool again) {
      again ? attempt_query(query) : query->done(last);
    });
  };
  if (host == NodeId{0}) return answered({Errc::no_leader});
  if (host == local_host_.id()) return local_.query(group, question, call, std::move(answered));
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
      query->give_up_at.time_since_epoch() - local_host_.clock());
  const auto patience = static_cast<std::uint64_t>(std::max<std::int64_t>(left.count(), 0));
  ask(host, runtime::Topic::query, {group, question, {}, 0, patience}, call, std::move(answered));
}

// --- other hosts

/// A request ends when its host falls silent or its connection breaks. Otherwise that host answers
/// when the caller's time is over, or its own request timeout if that is later.
void Router::ask(NodeId host,
                 runtime::Topic topic,
                 GroupCall call,
                 const detail::CallPtr& caller,
                 LocalCalls::Done done) {
  using std::chrono::milliseconds;
  const std::size_t limit = local_host_.max_message_bytes();
  if (limit > 0 && call.payload.size() + runtime::kEnvelopeBytes > limit)
    return done({.error = Errc::command_too_large, .is_final = true});
  call.history = local_host_.list().history_of(call.group);
  milliseconds longest = std::max(milliseconds(call.patience_milliseconds), milliseconds(5'000));
  if (const auto left = caller == nullptr ? std::nullopt : caller->time_left()) {
    const auto timeout = std::max(std::chrono::ceil<milliseconds>(*left), milliseconds(0));
    call.timeout_milliseconds = timeout.count();
    if (topic == runtime::Topic::query) longest = std::max(longest, timeout);
  }
  if (caller != nullptr) call.number = ++last_number_;
  const auto id = local_host_.requests().send(host, topic, base::encode_record(call));
  if (!id) {
    if (id.error() == Errc::message_too_large)
      return done({.error = Errc::command_too_large, .is_final = true});
    if (caller != nullptr && topic == runtime::Topic::propose) caller->take_back();
    const Errc error = id.error() == Errc::overloaded ? Errc::overloaded : Errc::no_leader;
    return done({.error = error, .is_unsent = true});
  }
  if (call.number) asked_[*call.number] = {host, caller};
  auto answered =
      [this, number = call.number, done = std::move(done)](const Result<Bytes>& reply) mutable {
        if (number) asked_.erase(*number);
        auto outcome = base::decode_record<Outcome>(reply);
        if (outcome) return done(*std::move(outcome));
        if (outcome.error() == Errc::message_too_large)
          return done({.error = Errc::message_too_large, .is_final = true});
        done({outcome.error() == Errc::not_supported ? Errc::no_leader : Errc::commit_unknown});
      };
  local_host_.requests().await(host,
                               *id,
                               local_host_.ticks_in(longest) + 4 * local_host_.timeout_ticks(),
                               std::move(answered));
}

/// The other host still answers each of these calls.
void Router::withdraw_left() {
  std::map<NodeId, Withdrawal> withdrawals;
  for (const auto& [number, asked] : asked_) {
    if (asked.second->has_ended()) withdrawals[asked.first].numbers.push_back(number);
  }
  for (const auto& [host, withdrawal] : withdrawals) {
    if (!local_host_.requests().send(
            host, runtime::Topic::withdrawal, base::encode_record(withdrawal)))
      continue;
    for (const std::uint64_t number : withdrawal.numbers)
      asked_.erase(number);
  }
}

// --- time

void Router::after(std::uint64_t ticks, base::UniqueFunction<void()> then) {
  if (is_closed_) return then();
  timers_.emplace(local_host_.now() + ticks + 1, std::move(then));
}

void Router::tick() {
  withdraw_left();
  while (!timers_.empty() && (is_closed_ || timers_.begin()->first <= local_host_.now())) {
    auto then = std::move(timers_.begin()->second);
    timers_.erase(timers_.begin());
    then();
  }
}

void Router::close() {
  is_closed_ = true;
  tick();
}

}  // namespace raftkit::placement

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
      : router_(std::shared_ptr<Router>(router.site_.keep_alive(), &router)), group_(group) {}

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
                                                                   : router->site_.clock());
  }
  void after(const boost::asio::any_io_executor& /*strand*/,
             std::chrono::milliseconds pause,
             std::function<void()> then) override {
    const auto router = router_.lock();
    router == nullptr || pause.count() == 0
        ? then()
        : router->after(router->site_.ticks_in(pause), std::move(then));
  }

 private:
  std::weak_ptr<Router> router_;
  GroupId group_;
};

Router::Router(Site& site, LocalCalls& local)
    : site_(site),
      local_(local),
      budget_(std::make_shared<runtime::MemoryShares>(site.max_held_bytes())) {}

// --- choosing a host

std::vector<NodeId> Router::reachable_voters(GroupId group) const {
  const auto listed = site_.list().groups.find(group);
  if (listed == site_.list().groups.end()) return {};
  std::vector<NodeId> hosts = listed->second.hosts;
  std::erase_if(hosts, [this](NodeId host) { return !site_.requests().can_reach(host); });
  return hosts;
}

NodeId Router::pick(GroupId group) {
  if (group != kHostListGroup && !site_.has_right_range()) return {};
  Way& way = ways_[group];
  const bool is_current = local_.usable(group) != nullptr;
  if (is_current && way.is_direct()) return site_.id();
  std::vector<NodeId> reachable = without(site_.peers(), site_.id());
  std::erase_if(reachable, [this](NodeId host) { return !site_.requests().can_reach(host); });
  return way.choose(
      {site_.id(), is_current, local_.leader_of(group), reachable_voters(group), reachable});
}

/// A host that has just started serves calls through its peers before it has their list.
void Router::find_leader(GroupId group, base::UniqueFunction<void(NodeId)> done) {
  if (!site_.is_informed() && !is_closed_) {
    return after(0, [this, group, done = std::move(done)]() mutable {
      find_leader(group, std::move(done));
    });
  }
  if (local_.usable(group) != nullptr) return done(local_.leader_of(group));
  ask_for_leader(group, without(reachable_voters(group), site_.id()), std::move(done));
}

/// If no host answers, the way of the last call is the best guess.
void Router::ask_for_leader(GroupId group,
                            std::vector<NodeId> hosts,
                            base::UniqueFunction<void(NodeId)> done) {
  if (hosts.empty()) return done(ways_.contains(group) ? ways_.at(group).leader() : NodeId());
  const NodeId host = hosts.back();
  hosts.pop_back();
  auto answered = [this, group, hosts, done = std::move(done)](const Result<Bytes>& reply) mutable {
    const auto outcome = base::decode_record<Outcome>(reply);
    outcome && outcome->leader != NodeId{0} ? done(outcome->leader)
                                            : ask_for_leader(group, hosts, std::move(done));
  };
  site_.requests().ask(host,
                       runtime::Topic::leader,
                       base::encode_record(GroupCall{group, {}}),
                       site_.timeout_ticks(),
                       std::move(answered));
}

// --- calls

Errc Router::refusal_of(GroupId group) const {
  const HostList& list = site_.list();
  if (group == kHostListGroup) return {};
  if (!site_.objection().empty()) return Errc::invalid_option;
  const bool is_unknown = list.is_begun && !list.groups.contains(group) &&
                          !site_.rules().first_groups.contains(group) && !site_.is_stored(group);
  return is_unknown || list.is_removed(group) ? Errc::not_found : Errc{};
}

Result<Bytes> Router::admit(GroupId group, const Bytes& bytes) {
  constexpr std::size_t bytes_per_call = 1'024;
  if (site_.is_stopping()) return Errc::stopped;
  if (site_.is_impostor()) return Errc::store_mismatch;
  if (const Errc refusal = refusal_of(group); refusal != Errc{}) return refusal;
  if (!budget_->take(group, bytes.size() + bytes_per_call)) return Errc::overloaded;
  const std::shared_ptr<const void> owner(this, [budget = budget_, group, bytes](const void*) {
    budget->give_back(group, bytes.size() + bytes_per_call);
  });
  return Bytes::aliasing(owner, bytes.span());
}

bool Router::has_calls() const {
  return budget_->is_used();
}

void Router::propose(GroupId group,
                     const Bytes& command,
                     std::optional<std::uint32_t> version,
                     const SessionClientOptions& options,
                     SessionRoute::Done done) {
  auto admitted = admit(group, command);
  if (!admitted) return done(admitted.error().code(), {});
  auto& session = sessions_[group];
  if (session == nullptr) {
    runtime::SessionLink link{
        site_.executor(), site_.strand(), std::make_shared<Route>(*this, group)};
    session = std::make_shared<runtime::SessionCommands>(
        std::make_shared<runtime::SessionLink>(link), options, SessionId{0}, room_);
  }
  session->propose(*std::move(admitted), version, std::move(done));
}

void Router::forward(GroupId group,
                     SessionRequest request,
                     std::chrono::milliseconds retry_for,
                     SessionRoute::Done done) {
  const auto encoded = encode_session_request(request, 0);
  auto admitted = encoded ? admit(group, *encoded) : encoded;
  if (!admitted) return done(admitted.error().code(), {});
  const auto link = std::make_shared<runtime::SessionLink>(runtime::SessionLink{
      site_.executor(), site_.strand(), std::make_shared<Route>(*this, group)});
  runtime::SessionAttempts attempts{
      std::move(request), link->route->now() + retry_for, std::nullopt, done.call()};
  auto answered = [counted = *std::move(admitted), done = std::move(done)](
                      error_code failed, const SessionAnswer& answer) mutable {
    if (answer.index.value == kNoSession.value) return done(Errc::invalid_argument, {});
    done(failed, {answer.index, answer.response});
  };
  runtime::attempt(link, std::move(attempts), std::move(answered));
}

/// A session may send again at once, so it must not hear of an outcome inside send(), or while the
/// calls of a replica or a host are being failed.
void Router::report(SessionRoute::OnOutcome done, error_code failed, ProposeResult result) {
  if (!failed && !is_sending_) return done({}, result);
  SessionRoute::Done(std::move(done), site_.strand())(failed, std::move(result));
}

void Router::send(GroupId group,
                  const SessionRequest& request,
                  const SessionRoute::Terms& terms,
                  SessionRoute::OnOutcome done) {
  // The stop waits only for what is under way, so a new command would end as commit_unknown.
  if (site_.is_stopping() && !terms.is_repetition) return report(std::move(done), Errc::stopped);
  // A host that has just started admits a call before it knows the groups.
  if (const Errc refusal = refusal_of(group); refusal != Errc{} && site_.is_informed())
    return report(std::move(done), refusal);
  const NodeId host = pick(group);
  if (host == NodeId{0}) return report(std::move(done), Errc::no_leader);
  const auto* numbered = std::get_if<SessionCommand>(&request);
  // The changes of the list may be applied twice.
  const bool may_repeat = group == kHostListGroup ||
                          (numbered == nullptr ? !std::holds_alternative<PlainCommand>(request)
                                               : numbered->session != kNoSession);
  auto answered =
      [this, group, host, may_repeat, done = std::move(done)](const Outcome& outcome) mutable {
        learn(group, host, outcome);
        if (outcome.error == Errc{})
          return report(std::move(done), {}, {outcome.index, outcome.result});
        if (outcome.error == Errc::commit_unknown && !may_repeat) {
          const Bytes stale = sessions::encode_answer({SessionStatus::stale, {}, {}});
          return SessionRoute::Done(std::move(done), site_.strand())({}, {{}, stale});
        }
        report(std::move(done),
               outcome.error == Errc::stopped ? Errc::proposal_dropped : outcome.error);
      };
  if (host == site_.id()) return local_.propose(group, request, terms, std::move(answered));
  auto encoded = encode_session_request(request, 0);
  if (!encoded) return answered({driver::code_of(encoded.error())});
  if (terms.call != nullptr && !terms.call->begin()) return answered({Errc::proposal_dropped});
  const auto patience = static_cast<std::uint64_t>(terms.patience.count());
  ask(host, {group, *std::move(encoded), {}, 0, patience}, {}, std::move(answered));
}

void Router::query(GroupId group, const Bytes& query, const QueryLimits& limits, Answer done) {
  auto admitted = admit(group, query);
  if (!admitted) return done(admitted.error());
  const std::uint64_t attempts = site_.now() + site_.ticks_in(limits.retry_for);
  attempt_query({group, *std::move(admitted)},
                {attempts, std::max(attempts, site_.now() + site_.ticks_in(limits.timeout))},
                std::move(done));
}

void Router::attempt_query(GroupCall call, Deadlines deadlines, Answer done) {
  if (is_closed_ || site_.is_stopping() || (done.call() != nullptr && done.call()->has_ended()))
    return done(Errc::stopped);
  if (const Errc refusal = refusal_of(call.group); refusal != Errc{} && site_.is_informed())
    return done(refusal);
  const NodeId host = pick(call.group);
  auto answered =
      [this, call, deadlines, host, done = std::move(done)](const Outcome& outcome) mutable {
        learn(call.group, host, outcome);
        if (outcome.error == Errc{}) return done(outcome.result);
        if (outcome.is_final) return done(Error(outcome.error, std::string(outcome.result.view())));
        if (site_.now() >= deadlines.attempts)
          return done(outcome.error == Errc::commit_unknown ? Errc::timed_out : outcome.error);
        after(0, [this, call, deadlines, done = std::move(done)]() mutable {
          attempt_query(call, deadlines, std::move(done));
        });
      };
  if (host == NodeId{0}) return answered({Errc::no_leader});
  if (host == site_.id()) return local_.query(call.group, call.payload, std::move(answered));
  ask(host,
      std::move(call),
      std::max(deadlines.answer, site_.now()) - site_.now(),
      std::move(answered));
}

/// A request ends when its host falls silent or its connection breaks. Otherwise that host answers
/// when the caller's time is over, or its own request timeout if that is later.
void Router::ask(NodeId host,
                 GroupCall call,
                 std::optional<std::uint64_t> query_ticks,
                 LocalCalls::Done done) {
  call.history = site_.list().history_of(call.group);
  constexpr std::size_t envelope_bytes = 1'024;
  const std::size_t limit = site_.max_message_bytes();
  if (limit > 0 && call.payload.size() + envelope_bytes > limit)
    return done({.error = Errc::command_too_large, .is_final = true});
  const std::chrono::milliseconds patience(call.patience_milliseconds);
  const std::uint64_t ticks = std::max(query_ticks.value_or(site_.ticks_in(patience)),
                                       site_.ticks_in(std::chrono::seconds(5)));
  site_.requests().ask(
      host,
      query_ticks ? runtime::Topic::query : runtime::Topic::propose,
      base::encode_record(call),
      ticks + 4 * site_.timeout_ticks(),
      [query_ticks, done = std::move(done)](const Result<Bytes>& reply) mutable {
        auto outcome = base::decode_record<Outcome>(reply);
        if (outcome) return done(*std::move(outcome));
        if (query_ticks && outcome.error() == Errc::message_too_large)
          return done({.error = Errc::message_too_large, .is_final = true});
        done({outcome.error() == Errc::not_supported ? Errc::no_leader : Errc::commit_unknown});
      });
}

// --- time

void Router::after(std::uint64_t ticks, base::UniqueFunction<void()> then) {
  if (is_closed_) return then();
  timers_.emplace(site_.now() + ticks + 1, std::move(then));
}

void Router::tick() {
  while (!timers_.empty() && (is_closed_ || timers_.begin()->first <= site_.now())) {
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

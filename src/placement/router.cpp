#include "placement/router.hpp"

#include <algorithm>

#include "base/records.hpp"
#include "sessions/encoding.hpp"

namespace raftkit::placement {

using runtime::SessionRoute;

/// An attempt may outlast the host, so it holds the router only through the host.
class Router::Route final : public SessionRoute {
 public:
  Route(Router& router, GroupId group)
      : router_(std::shared_ptr<Router>(router.site_.keep_alive(), &router)), group_(group) {}

  [[nodiscard]] Result<std::uint32_t> version_of(const SessionRequest& /*request*/) const override {
    return 0U;  // The replica's host asks for it.
  }
  void propose(const SessionRequest& request, const Terms& terms, Done done) override {
    const auto router = router_.lock();
    if (router == nullptr || router->is_closed_) return done(Errc::stopped, {});
    router->send(group_, request, terms, std::move(done));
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

// --- choosing a host

/// The list may be out of date, or have no quorum, so after some failures any host gets its turn.
NodeId Router::pick(GroupId group) {
  Way& way = ways_[group];
  if (site_.now() >= way.avoids_self_until && local_.usable(group) != nullptr) return site_.id();
  if (site_.requests().can_reach(way.host)) return way.host;
  const auto listed = site_.list().groups.find(group);
  std::vector<NodeId> hosts =
      listed == site_.list().groups.end() ? std::vector<NodeId>() : listed->second.hosts;
  const auto is_unreachable = [this](NodeId host) { return !site_.requests().can_reach(host); };
  std::erase_if(hosts, is_unreachable);
  if (hosts.empty() || (way.failures > 2 * hosts.size() && way.failures % 2 == 0)) {
    hosts = site_.peers();
    hosts.push_back(site_.id());
    std::erase_if(hosts, is_unreachable);
  }
  const std::size_t turn =
      way.failures > 2 * site_.rules().replicas ? way.failures / 2 : way.failures;
  return way.host = hosts.empty() ? NodeId() : hosts[turn % hosts.size()];
}

void Router::learn(GroupId group, NodeId host, const Outcome& outcome) {
  Way& way = ways_[group];
  if (outcome.error == Errc{} || outcome.is_final) {
    way.failures = 0;
    way.host = site_.requests().can_reach(outcome.leader) ? outcome.leader : host;
    return;
  }
  if (host == site_.id()) way.avoids_self_until = site_.now() + 5 * site_.timeout_ticks();
  if (host != way.host) return;  // Another call has moved on already.
  way.host = {};
  ++way.failures;
}

NodeId Router::leader_of(GroupId group) const {
  const auto way = ways_.find(group);
  return way == ways_.end() || way->second.failures > 0 ? NodeId() : way->second.host;
}

// --- calls

bool Router::is_unknown(GroupId group) const {
  const HostList& list = site_.list();
  if (list.is_removed(group)) return true;
  return list.is_begun && !list.groups.contains(group) &&
         !site_.rules().first_groups.contains(group) && group != kHostListGroup &&
         !site_.is_stored(group);
}

Result<Bytes> Router::admit(GroupId group, const Bytes& bytes) {
  constexpr std::size_t bytes_per_call = 1'024;
  if (site_.is_stopping()) return Errc::stopped;
  if (site_.is_impostor()) return Errc::store_mismatch;
  if (is_unknown(group)) return Errc::not_found;
  if (*held_bytes_ >= site_.max_held_bytes()) return Errc::overloaded;
  *held_bytes_ += bytes.size() + bytes_per_call;
  const std::shared_ptr<const void> owner(
      this, [held = held_bytes_, bytes](const void*) { *held -= bytes.size() + bytes_per_call; });
  return Bytes::aliasing(owner, bytes.span());
}

void Router::propose(GroupId group,
                     const Bytes& command,
                     const SessionClientOptions& options,
                     SessionRoute::Done done) {
  auto admitted = admit(group, command);
  if (!admitted) return done(admitted.error().code(), {});
  auto& session = ways_[group].session;
  if (session == nullptr) {
    runtime::SessionLink link{
        site_.executor(), site_.strand(), std::make_shared<Route>(*this, group)};
    session = std::make_shared<runtime::SessionCommands>(
        std::make_shared<runtime::SessionLink>(link), options, SessionId{0}, room_);
  }
  session->propose(*std::move(admitted), std::move(done));
}

void Router::send(GroupId group,
                  const SessionRequest& request,
                  const SessionRoute::Terms& terms,
                  SessionRoute::Done done) {
  // A host that has just started admits a call before it knows the groups.
  if (site_.is_informed() && is_unknown(group)) return done(Errc::not_found, {});
  const NodeId host = pick(group);
  if (host == NodeId{0}) return done(Errc::no_leader, {});
  const auto* numbered = std::get_if<SessionCommand>(&request);
  // The changes of the list may be applied twice.
  const bool may_repeat =
      numbered == nullptr || numbered->session != kNoSession || group == kHostListGroup;
  auto answered =
      [this, group, host, may_repeat, done = std::move(done)](const Outcome& outcome) mutable {
        learn(group, host, outcome);
        if (outcome.error == Errc{}) return done({}, {outcome.index, outcome.result});
        if (outcome.error == Errc::commit_unknown && !may_repeat)
          return done({}, {{}, sessions::encode_answer({SessionStatus::stale, {}, {}})});
        done(outcome.error == Errc::stopped ? Errc::proposal_dropped : outcome.error, {});
      };
  if (host == site_.id()) return local_.propose(group, request, terms, std::move(answered));
  auto encoded = encode_session_request(request, 0);
  if (!encoded) return answered({driver::code_of(encoded.error())});
  if (terms.call != nullptr && !terms.call->begin()) return answered({Errc::proposal_dropped});
  ask(host, runtime::Topic::propose, {group, *std::move(encoded)}, std::move(answered));
}

void Router::query(GroupId group,
                   const Bytes& query,
                   std::chrono::milliseconds retry_for,
                   Answer done) {
  auto admitted = admit(group, query);
  if (!admitted) return done(admitted.error());
  attempt_query(
      {group, *std::move(admitted)}, site_.now() + site_.ticks_in(retry_for), std::move(done));
}

void Router::attempt_query(const GroupCall& call, std::uint64_t deadline, Answer done) {
  if (is_closed_ || (done.call() != nullptr && done.call()->has_ended()))
    return done(Errc::stopped);
  if (site_.is_informed() && is_unknown(call.group)) return done(Errc::not_found);
  const NodeId host = pick(call.group);
  auto answered =
      [this, call, deadline, host, done = std::move(done)](const Outcome& outcome) mutable {
        learn(call.group, host, outcome);
        if (outcome.error == Errc{}) return done(outcome.result);
        if (outcome.is_final) return done(Error(outcome.error, std::string(outcome.result.view())));
        if (site_.now() >= deadline)
          return done(outcome.error == Errc::commit_unknown ? Errc::timed_out : outcome.error);
        after(0, [this, call, deadline, done = std::move(done)]() mutable {
          attempt_query(call, deadline, std::move(done));
        });
      };
  host == site_.id() ? local_.query(call.group, call.payload, std::move(answered))
                     : ask(host, runtime::Topic::query, call, std::move(answered));
}

/// The other host answers within its own request_timeout, so this one only covers a lost reply.
void Router::ask(NodeId host, runtime::Topic topic, GroupCall call, LocalCalls::Done done) {
  call.history = site_.list().history_of(call.group);
  constexpr std::size_t envelope_bytes = 1'024;
  const std::size_t limit = site_.max_message_bytes();
  if (limit > 0 && call.payload.size() + envelope_bytes > limit)
    return done({.error = Errc::command_too_large, .is_final = true});
  site_.requests().ask(
      host,
      topic,
      base::encode_record(call),
      site_.ticks_in(std::chrono::seconds(5)) + 4 * site_.timeout_ticks(),
      [topic, done = std::move(done)](const Result<Bytes>& reply) mutable {
        auto outcome = base::decode_record<Outcome>(reply);
        if (outcome) return done(*std::move(outcome));
        if (topic == runtime::Topic::query && outcome.error() == Errc::message_too_large)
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

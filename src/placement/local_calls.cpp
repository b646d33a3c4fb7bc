#include "placement/local_calls.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/records.hpp"
#include "hub/hosted_replica.hpp"
#include "sessions/encoding.hpp"

namespace raftkit::placement {

namespace {

Errc errc_of(error_code code) {
  return code ? driver::code_of(code) : Errc{};
}

/// `limit` is that of a message, or 0.
LocalCalls::Done replying(runtime::HostRequests::Reply reply, std::size_t limit) {
  return [reply = std::move(reply), limit](const Outcome& outcome) mutable {
    const bool fits = limit == 0 || outcome.result.size() <= limit;
    reply(fits ? Result<Bytes>(base::encode_record(outcome)) : Errc::message_too_large);
  };
}

}  // namespace

/// A call that a replica has taken. It stands between the driver and the caller's own Call, which
/// a copy that was given back must not touch any more. Owner: the engine's strand.
class LocalCalls::Held final : public detail::Call {
 public:
  /// A replica that has just started learns only from its first leader that it is far behind.
  [[nodiscard]] bool begin() override {
    const driver::Driver& own = replica->driver();
    return is_begun_ = done && own.distances().is_near(replica->member()) &&
                       (caller == nullptr || caller->begin());
  }
  void take_back() override {
    is_begun_ = false;
    was_refused = true;
    if (done && caller != nullptr) caller->take_back();
  }
  [[nodiscard]] bool has_ended() const override {
    return !done || (caller != nullptr && caller->has_ended());
  }

  /// A query that has begun runs to its end, and so does a command that cannot be repeated.
  void give_back() {
    if (const auto waiting = read.lock()) return waiting->end(Errc::timed_out);
    if (is_query || (is_begun_ && is_plain)) return;
    done({is_begun_ ? Errc::commit_unknown : Errc::proposal_dropped});
  }
  [[nodiscard]] bool may_be_in_log() const { return is_begun_ && !is_query; }

  GroupId id;
  std::weak_ptr<runtime::Group> group;
  const hub::Replica* replica = nullptr;  // only for the calls of its own driver
  Done done;
  detail::CallPtr caller;
  std::weak_ptr<runtime::StateRead> read;
  bool is_query = false;
  bool is_plain = false;
  bool was_refused = false;

 private:
  bool is_begun_ = false;
};

/// Stands for a caller on another host. Thread-safe.
class LocalCalls::RemoteCaller final : public detail::Call {
 public:
  [[nodiscard]] bool begin() override { return !has_ended(); }
  void take_back() override {}
  /// Work that has not begun is given back while earlier answers for that host wait for room.
  [[nodiscard]] bool has_ended() const override { return has_left || *is_congested; }

  NodeId host;
  std::optional<std::uint64_t> number;
  std::chrono::nanoseconds deadline = std::chrono::nanoseconds::max();
  std::shared_ptr<const std::atomic<bool>> is_congested;
  std::atomic<bool> has_left = false;
};

void LocalCalls::serve() {
  using Reply = runtime::HostRequests::Reply;
  using runtime::Topic;
  for (const auto topic : {Topic::propose, Topic::query, Topic::leader}) {
    local_host_.requests().serve(
        topic, [this, topic](NodeId from, const Bytes& request, Reply reply) {
          const auto call = base::decode_record<GroupCall>(request);
          call
              ? take(
                    topic, from, *call, replying(std::move(reply), local_host_.max_message_bytes()))
              : reply(call.error());
        });
  }
  local_host_.requests().serve(Topic::withdrawal, [this](NodeId from, const Bytes& request, Reply) {
    withdraw(from, base::decode_record<Withdrawal>(request).value_or(Withdrawal()));
  });
}

void LocalCalls::take(runtime::Topic topic, NodeId from, const GroupCall& call, Done done) {
  using std::chrono::milliseconds;
  if (topic == runtime::Topic::leader) return done({.leader = leader_of(call.group)});
  const auto group = local_host_.running(call.group);
  if (group != nullptr && call.history.supersedes(history_of(group->replica().driver())))
    return done({Errc::no_leader});
  const auto caller = std::make_shared<RemoteCaller>();
  caller->host = from;
  caller->number = call.number;
  caller->is_congested = local_host_.requests().congestion_of(from);
  if (*caller->is_congested) return done({Errc::overloaded});
  constexpr std::uint64_t longest_timeout = milliseconds(std::chrono::days(1)).count();
  if (call.timeout_milliseconds.value_or(longest_timeout) < longest_timeout)
    caller->deadline = local_host_.clock() + milliseconds(*call.timeout_milliseconds);
  caller->has_left = call.timeout_milliseconds == 0U;
  remote_.push_back(caller);
  if (topic == runtime::Topic::query)
    return query(call.group, call.payload, caller, std::move(done));
  const auto inner = decode_session_request(call.payload);
  if (!inner) return done({driver::code_of(inner.error())});
  propose(call.group,
          inner->request,
          {.patience = milliseconds(call.patience_milliseconds), .call = caller},
          std::move(done));
}

void LocalCalls::withdraw(NodeId from, Withdrawal withdrawal) {
  std::ranges::sort(withdrawal.numbers);
  for (const std::weak_ptr<RemoteCaller>& each : remote_) {
    const auto caller = each.lock();
    if (caller != nullptr && caller->host == from && caller->number &&
        std::ranges::binary_search(withdrawal.numbers, *caller->number))
      caller->has_left = true;
  }
}

// --- which calls a replica takes and keeps

/// A replica that is cut off, or has missed its removal, would keep the caller waiting in vain. A
/// leader that does not work hands over if it can, so while it leads, no replica is better.
std::shared_ptr<runtime::Group> LocalCalls::usable(GroupId id) const {
  auto group = local_host_.is_informed() ? local_host_.running(id) : nullptr;
  const hub::HostedReplica* replica = group == nullptr ? nullptr : group->replica().hosted();
  if (replica == nullptr) return nullptr;
  const driver::Driver& own = replica->driver();
  const bool serves = !own.is_witness() && own.is_sound() && !own.probation().verdict() &&
                      own.membership()->is_voter(replica->member()) &&
                      replica->has_quorum(hub::HostedReplica::Self::included);
  return serves && (own.leads() || replica->is_current(replica->member())) ? group : nullptr;
}

Outcome LocalCalls::refusal_of(GroupId id) const {
  const auto group = local_host_.running(id);
  const bool is_full = group != nullptr && group->replica().driver().lacks_room();
  return {.error = is_full ? Errc::out_of_space : Errc::no_leader, .leader = leader_of(id)};
}

std::shared_ptr<LocalCalls::Held> LocalCalls::hold(runtime::Group& group, Done done) {
  while (!held_.empty() && held_.front().expired())
    held_.pop_front();
  auto call = std::make_shared<Held>();
  call->id = group.id();
  call->group = group.weak_from_this();
  call->replica = &group.replica();
  call->done = std::move(done);
  held_.push_back(call);
  return call;
}

void LocalCalls::tick() {
  std::erase_if(remote_,
                [this, now = local_host_.clock()](const std::weak_ptr<RemoteCaller>& each) {
                  const auto caller = each.lock();
                  if (caller == nullptr) return true;
                  if (now >= caller->deadline || !local_host_.requests().can_reach(caller->host))
                    caller->has_left = true;
                  return caller->has_left.load();
                });
  for (const std::weak_ptr<Held>& each : std::exchange(held_, {})) {
    const auto call = each.lock();
    const auto group = call == nullptr || !call->done ? nullptr : call->group.lock();
    if (group == nullptr) continue;
    held_.push_back(call);
    const driver::Driver& own = group->replica().driver();
    // A replica that stops still finishes what it has, and a repetition could not return to it.
    const bool is_bound = call->may_be_in_log() || !own.takes_requests();
    // A leader that is short of room takes its own callers' commands first.
    const bool is_unwanted = (call->was_refused && !own.leads()) || usable(call->id) == nullptr;
    if (is_bound ? own.distances().stands_still() : is_unwanted) call->give_back();
  }
}

// --- calls

NodeId LocalCalls::leader_of(GroupId id) const {
  const auto group = local_host_.running(id);
  if (group == nullptr) return {};
  const driver::Driver& own = group->replica().driver();
  const Member* leader = own.membership()->find(own.soft_state().leader.value_or(NodeId()));
  return leader == nullptr ? NodeId() : leader->host_id();
}

void LocalCalls::propose(GroupId id,
                         const SessionRequest& request,
                         const runtime::SessionRoute::Terms& terms,
                         Done done) {
  const auto group = usable(id);
  if (group == nullptr) return done(refusal_of(id));
  const auto clock = group->state_machine().clock_of_sessions();
  const auto* numbered = std::get_if<SessionCommand>(&request);
  const bool is_plain = clock == nullptr;
  const bool needs_sessions = numbered == nullptr ? !std::holds_alternative<OpenSession>(request)
                                                  : numbered->session != runtime::kNoSession;
  if (is_plain && needs_sessions) return done({Errc::invalid_argument});
  if (is_plain && numbered == nullptr)
    return done(
        {{},
         sessions::encode_answer({SessionStatus::opened, Index{runtime::kNoSession.value}, {}}),
         {},
         leader_of(id)});
  if (!runtime::check_command_size(request, group->max_command_bytes()))
    return done({Errc::command_too_large});
  // The log keeps a copy, because the router counts the caller's bytes until they are released.
  auto command = is_plain ? Bytes::copy_of(numbered->command.view())
                          : encode_session_request(request, clock->now());
  if (!command) return done({driver::code_of(command.error())});
  auto call = hold(*group, std::move(done));
  call->caller = terms.call;
  call->is_plain = is_plain;
  driver::ProposalTerms given{
      {}, terms.version.value_or(0), call, group->ticks_in(terms.patience), !is_plain};
  const bool is_typed = group->level_of_typed() != nullptr;
  if (!terms.version && is_typed) {
    const auto version = group->version_of(*command);
    if (!version) return answering(std::move(call))(Errc::invalid_argument, {});
    given.version = *version;
  }
  if (terms.version || is_typed || !group->has_versions())
    return group->propose_on(std::move(given), *std::move(command), answering(std::move(call)));
  // CommandVersions::of is the application's code, which the protocol's thread does not run.
  const auto version = std::make_shared<Result<std::uint32_t>>(Errc::invalid_argument);
  group->read_local(std::make_shared<runtime::StateRead>(
      [group, version, command](const ReadPosition&) { *version = group->version_of(*command); },
      [group,
       version,
       command,
       given,
       answer =
           std::make_shared<driver::ProposeHandler>(answering(call))](error_code failed) mutable {
        if (failed || !*version)
          return (*answer)(failed ? Errc::proposal_dropped : Errc::invalid_argument, {});
        given.version = **version;
        group->propose_on(given, *command, std::move(*answer));
      }));
}

/// The answer waits until the driver has returned, because the caller may propose again at once.
driver::ProposeHandler LocalCalls::answering(std::shared_ptr<Held> call) {
  return [this, host = local_host_.keep_alive(), call = std::move(call)](
             error_code failed, driver::Proposed applied) mutable {
    local_host_.in_strand(
        [this, failed, call = std::move(call), applied = std::move(applied)]() mutable {
          if (call->is_plain)
            applied.result =
                sessions::encode_answer({SessionStatus::applied, applied.index, applied.result});
          call->done(
              {errc_of(failed), std::move(applied.result), applied.index, leader_of(call->id)});
        });
  };
}

void LocalCalls::query(GroupId id,
                       const Bytes& question,
                       const detail::CallPtr& caller,
                       Done done) {
  const auto group = usable(id);
  if (group == nullptr) return done(refusal_of(id));
  const auto call = hold(*group, std::move(done));
  const auto answer = std::make_shared<detail::Completion<Result<Bytes>>>(
      local_host_.back_in_strand<Result<Bytes>>([this, id, call](const Result<Bytes>& given) {
        if (given) return call->done({{}, *given, {}, leader_of(id)});
        const Error& error = given.error();
        call->done({.error = driver::code_of(error),
                    .result = Bytes::copy_of(error.detail()),
                    .leader = leader_of(id),
                    .is_final = !error.detail().empty() && error != Errc::damaged});
      }));
  call->is_query = true;
  call->read = group->query(
      question, caller, [answer](Result<Bytes> given) { (*answer)(std::move(given)); });
}

}  // namespace raftkit::placement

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

LocalCalls::Done replying(runtime::HostRequests::Reply reply) {
  return [reply = std::move(reply)](const Outcome& outcome) mutable {
    reply(base::encode_record(outcome));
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

void LocalCalls::serve() {
  using Reply = runtime::HostRequests::Reply;
  for (const auto topic : {runtime::Topic::propose, runtime::Topic::query}) {
    site_.requests().serve(topic, [this, topic](NodeId, const Bytes& request, Reply reply) {
      const auto call = base::decode_record<GroupCall>(request);
      if (!call) return reply(call.error());
      const auto group = site_.running(call->group);
      if (group != nullptr && call->history.supersedes(history_of(group->replica().driver())))
        return replying(std::move(reply))({Errc::no_leader});
      if (topic == runtime::Topic::query)
        return query(call->group, call->payload, replying(std::move(reply)));
      const auto inner = decode_session_request(call->payload);
      if (!inner) return reply(inner.error());
      const std::chrono::milliseconds patience(call->patience_milliseconds);
      propose(call->group, inner->request, {.patience = patience}, replying(std::move(reply)));
    });
  }
  site_.requests().serve(runtime::Topic::leader, [this](NodeId, const Bytes& request, Reply reply) {
    const auto call = base::decode_record<GroupCall>(request);
    replying(std::move(reply))({.leader = call ? leader_of(call->group) : NodeId()});
  });
}

// --- which calls a replica takes and keeps

/// A replica that is cut off, or has missed its removal, would keep the caller waiting in vain. A
/// leader that does not work hands over if it can, so while it leads, no replica is better.
std::shared_ptr<runtime::Group> LocalCalls::usable(GroupId id) const {
  auto group = site_.is_informed() ? site_.running(id) : nullptr;
  const hub::HostedReplica* replica = group == nullptr ? nullptr : group->replica().hosted();
  if (replica == nullptr) return nullptr;
  const driver::Driver& own = replica->driver();
  const bool serves = !own.is_witness() && own.is_sound() && !own.probation().verdict() &&
                      own.membership()->is_voter(replica->member()) &&
                      replica->has_quorum(hub::HostedReplica::Self::included);
  return serves && (own.leads() || replica->is_current(replica->member())) ? group : nullptr;
}

Outcome LocalCalls::refusal_of(GroupId id) const {
  const auto group = site_.running(id);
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
  const auto group = site_.running(id);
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
                                                  : numbered->session != kNoSession;
  if (is_plain && needs_sessions) return done({Errc::invalid_argument});
  if (is_plain && numbered == nullptr)
    return done({{},
                 sessions::encode_answer({SessionStatus::opened, Index{kNoSession.value}, {}}),
                 {},
                 leader_of(id)});
  // The log keeps a copy, because the router counts the caller's bytes until they are released.
  auto command = is_plain ? Bytes::copy_of(numbered->command.view())
                          : encode_session_request(request, clock->now());
  if (!command) return done({driver::code_of(command.error())});
  auto call = hold(*group, std::move(done));
  call->caller = terms.call;
  call->is_plain = is_plain;
  driver::ProposalTerms given{
      {}, terms.version.value_or(0), call, group->ticks_in(terms.patience), !is_plain};
  if (terms.version || !group->has_versions())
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
  return [this, host = site_.keep_alive(), call = std::move(call)](
             error_code failed, driver::Proposed applied) mutable {
    site_.in_strand([this, failed, call = std::move(call), applied = std::move(applied)]() mutable {
      if (call->is_plain)
        applied.result =
            sessions::encode_answer({SessionStatus::applied, applied.index, applied.result});
      call->done({errc_of(failed), std::move(applied.result), applied.index, leader_of(call->id)});
    });
  };
}

void LocalCalls::query(GroupId id, const Bytes& query, Done done) {
  const auto group = usable(id);
  if (group == nullptr) return done(refusal_of(id));
  const auto call = hold(*group, std::move(done));
  const auto outcome = std::make_shared<Outcome>();
  const auto answer = std::make_shared<detail::Completion<error_code>>(
      site_.back_in_strand<error_code>([this, id, outcome, call](error_code failed) {
        if (failed) return call->done({errc_of(failed)});
        outcome->leader = leader_of(id);
        call->done(std::move(*outcome));
      }));
  const auto look =
      [outcome, query, &machine = group->state_machine()](const ReadPosition& position) {
        const auto seen =
            base::no_throw(Errc::state_machine_failed, [&] { return machine.answer_query(query); });
        if (!seen && seen.error() == Errc::damaged) throw StateDamaged(seen.error().message());
        *outcome = seen ? Outcome{{}, *seen, position.applied}
                        : Outcome{driver::code_of(seen.error()),
                                  Bytes::copy_of(seen.error().message()),
                                  {},
                                  {},
                                  true};
      };
  const auto read = std::make_shared<runtime::StateRead>(
      look, [answer](error_code failed) { (*answer)(failed); }, runtime::StateRead::Kind::query);
  call->read = read;
  call->is_query = true;
  group->read_state(read, call);
}

}  // namespace raftkit::placement

#include "placement/local_calls.hpp"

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
      propose(call->group, inner->request, {}, replying(std::move(reply)));
    });
  }
}

/// A replica that is cut off, or has missed its removal, would keep the caller waiting in vain.
std::shared_ptr<runtime::Group> LocalCalls::usable(GroupId id) const {
  auto group = site_.is_informed() ? site_.running(id) : nullptr;
  const hub::HostedReplica* replica = group == nullptr ? nullptr : group->replica().hosted();
  if (replica == nullptr) return nullptr;
  const driver::Driver& own = replica->driver();
  const bool serves = !own.is_witness() && own.is_sound() && !own.probation().verdict() &&
                      own.membership()->is_voter(replica->member()) &&
                      replica->has_quorum(hub::HostedReplica::Self::included);
  return serves ? group : nullptr;
}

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
  if (group == nullptr) return done({Errc::no_leader});
  const auto clock = group->state_machine().clock_of_sessions();
  const auto* numbered = std::get_if<SessionCommand>(&request);
  const bool is_plain = clock == nullptr;
  if (is_plain && numbered == nullptr)
    return done({{},
                 sessions::encode_answer({SessionStatus::opened, Index{kNoSession.value}, {}}),
                 {},
                 leader_of(id)});
  // The log keeps a copy, because the router counts the caller's bytes until they are released.
  auto command = is_plain ? Bytes::copy_of(numbered->command.view())
                          : encode_session_request(request, clock->now());
  if (!command) return done({driver::code_of(command.error())});
  auto answer = site_.back_in_strand<error_code, ProposeResult>(
      [this, id, is_plain, done = std::move(done)](error_code failed,
                                                   const ProposeResult& applied) mutable {
        done({errc_of(failed),
              is_plain
                  ? sessions::encode_answer({SessionStatus::applied, applied.index, applied.result})
                  : applied.result,
              applied.index,
              leader_of(id)});
      });
  auto start = [group, terms, command = *command, answer = std::move(answer)](
                   const Result<std::uint32_t>& version) mutable {
    if (!version) return answer(version.error().code(), {});
    group->propose_on({{}, *version, terms.call, group->ticks_in(terms.patience)},
                      std::move(command),
                      std::move(answer));
  };
  if (!group->has_versions()) return start(0U);
  // CommandVersions::of is the application's code, which the protocol's thread does not run.
  const auto version = std::make_shared<Result<std::uint32_t>>(Errc::invalid_argument);
  group->read_local(std::make_shared<runtime::StateRead>(
      [group, version, command](const ReadPosition&) {
        if (const auto told = group->version_of(*command)) *version = told;
      },
      [version, own = std::make_shared<decltype(start)>(std::move(start))](error_code failed) {
        (*own)(failed ? Errc::proposal_dropped : *version);
      }));
}

void LocalCalls::query(GroupId id, const Bytes& query, Done done) {
  const auto group = usable(id);
  if (group == nullptr) return done({Errc::no_leader});
  const auto outcome = std::make_shared<Outcome>();
  const auto answer =
      std::make_shared<detail::Completion<error_code>>(site_.back_in_strand<error_code>(
          [this, id, outcome, done = std::move(done)](error_code failed) mutable {
            if (failed) return done({errc_of(failed)});
            outcome->leader = leader_of(id);
            done(std::move(*outcome));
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
  group->read_state(std::make_shared<runtime::StateRead>(
      look, [answer](error_code failed) { (*answer)(failed); }));
}

}  // namespace raftkit::placement

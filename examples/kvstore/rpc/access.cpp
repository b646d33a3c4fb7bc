#include "rpc/access.hpp"

#include <optional>
#include <string_view>

#include "auth/credentials/tokens.hpp"
#include "state_machine/auth_commands.hpp"

namespace kvstore {

namespace {

raftkit::Bytes version_of_policy(const ServiceContext& context) {
  AuthSettings settings = context.state_machine.policy()->settings;
  settings.clear_secret();
  return raftkit::Bytes::copy_of(settings.SerializeAsString());
}

struct Cause {
  RefusalLog::Kind kind;
  std::string_view text;
};

/// Returns nothing if `error` has nothing to do with the caller.
std::optional<Cause> cause_of(RequestError error,
                              const auth::Caller& caller,
                              const KvStateMachine& machine) {
  using Kind = RefusalLog::Kind;
  // A command has no proposer if its token was bad.
  const bool is_bad_token = caller.kind == auth::Caller::Kind::bad_token;
  if (error == RequestError::bad_token || (error == RequestError::no_identity && is_bad_token))
    return Cause{Kind::invalid_token, caller.flaw};
  if (error == RequestError::no_identity)
    return Cause{Kind::no_identity,
                 "the request has no token and no certificate that names a user"};
  if (error != RequestError::ended_token && error != RequestError::permission_denied)
    return std::nullopt;
  const bool exists = machine.policy()->find_user(caller.user) != nullptr;
  if (error == RequestError::permission_denied) {
    return Cause{Kind::permission_denied,
                 exists ? "the user's roles do not permit the request" : "there is no such user"};
  }
  return Cause{Kind::invalid_token,
               exists ? "the token is older than the user's password, or authentication was "
                        "disabled since the login"
                      : "the token's user has been deleted"};
}

}  // namespace

Status report(const ServiceContext& context, const Call& call, const raftkit::Error& error) {
  const auto refused = request_error(error);
  const auto cause =
      refused ? cause_of(*refused, call.caller(), context.state_machine) : std::nullopt;
  if (!cause) return to_status(error);
  context.refusals->add(
      *context.log,
      {cause->kind, call.caller().user, call.client_info().address, call.path(), cause->text},
      RefusalLog::Clock::now());
  // etcd has an error of its own only for a JWT that has ended.
  const bool is_ended_jwt = refused == RequestError::ended_token &&
                            context.tokens->kind() == auth::TokenOptions::Kind::jwt;
  if (cause->kind == RefusalLog::Kind::invalid_token && !is_ended_jwt)
    return to_status(RequestError::bad_token);
  return to_status(error);
}

Status report(const ServiceContext& context, const Call& call, auth::Verdict verdict) {
  if (verdict == auth::Verdict::allowed) return {};
  return report(context, call, make_error(to_request_error(verdict)));
}

void async_confirm_policy(const ServiceContext& context, Replica::ReadDone done) {
  const raftkit::NodeStatus status = context.replica.status();
  if (can_write(status) || !status.leader || status.leader == status.id)
    return context.replica.read_index(std::move(done));
  MemberRequest question;
  question.mutable_policy();
  context.replica.request(*status.leader,
                          raftkit::Bytes::copy_of(question.SerializeAsString()),
                          [&context, done = std::move(done)](raftkit::error_code failed,
                                                             const raftkit::Bytes& version) {
                            !failed&& version == version_of_policy(context)
                                ? done({})
                                : context.replica.read_index(done);
                          });
}

void answer_policy_question(const ServiceContext& context,
                            std::function<void(raftkit::Result<raftkit::Bytes>)> reply) {
  context.replica.read_index([&context, reply = std::move(reply)](raftkit::error_code failed) {
    failed ? reply(raftkit::Error(failed)) : reply(version_of_policy(context));
  });
}

void async_judge_confirmed(const ServiceContext& context,
                           std::shared_ptr<const Call> call,
                           PermissionCheck check,
                           std::function<void(const Status&)> done) {
  // No later entry makes such a token valid, so the client need not wait for a leader.
  if (call->caller().kind == auth::Caller::Kind::bad_token) {
    const auth::Verdict verdict = judge_locally(context, *call, check);
    if (verdict != auth::Verdict::allowed) return done(report(context, *call, verdict));
  }
  context.replica.read_index(
      [&context, call = std::move(call), check = std::move(check), done = std::move(done)](
          raftkit::error_code failed) {
        if (failed) return done(to_status(raftkit::Error(failed)));
        done(report(context, *call, judge_locally(context, *call, check)));
      });
}

}  // namespace kvstore

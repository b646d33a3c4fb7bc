// Permission checks for the handlers of methods. A check is a function that takes auth::Rights and
// returns an auth::Verdict. Threads: any.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "auth/rights.hpp"
#include "grpc/call.hpp"
#include "rpc/service_context.hpp"
#include "rpc/status.hpp"

namespace kvstore {

using PermissionCheck = std::function<auth::Verdict(const auth::Rights&)>;

[[nodiscard]] inline auth::Verdict needs_user(const auth::Rights& rights) {
  return rights.identity();
}
[[nodiscard]] inline auth::Verdict needs_root(const auth::Rights& rights) {
  return rights.require(rights.is_unrestricted());
}

/// Returns the status for a call that has failed with `error`. If the error is a refusal of the
/// caller's identity or permissions, it is also logged and counted.
[[nodiscard]] Status report(const ServiceContext& context,
                            const Call& call,
                            const raftkit::Error& error);
/// Does the same for a verdict, and returns ok if it allows the call.
[[nodiscard]] Status report(const ServiceContext& context, const Call& call, auth::Verdict verdict);

/// Runs `check` on the policy that this member has applied. It reports nothing.
template <class Check>
[[nodiscard]] auth::Verdict judge_locally(const ServiceContext& context,
                                          const Call& call,
                                          const Check& check) {
  const auth::PolicyPtr policy = context.state_machine.policy();
  return check(auth::Rights(*policy, call.caller()));
}

/// Calls `done` when this member's policy includes every change that was acknowledged before. That
/// takes a read round, which a member whose disk is full or hangs cannot finish. Such a member asks
/// the leader whether the policy has changed. Errors: those of Replica::read_index().
void async_confirm_policy(const ServiceContext& context, Replica::ReadDone done);
/// The leader's side of that.
void answer_policy_question(const ServiceContext& context,
                            std::function<void(raftkit::Result<raftkit::Bytes>)> reply);

/// Waits for a read round, so that the check sees every change that was acknowledged before the
/// call began. Then calls `done` with ok, with the reported refusal, or with the round's error.
void async_judge_confirmed(const ServiceContext& context,
                           std::shared_ptr<const Call> call,
                           PermissionCheck check,
                           std::function<void(const Status&)> done);

/// Calls `then` after a read round if `check` allows the unary call, and refuses the call
/// otherwise.
template <class Unary, class Then>
void if_confirmed(const ServiceContext& context,
                  const std::shared_ptr<Unary>& call,
                  PermissionCheck check,
                  Then then) {
  async_judge_confirmed(
      context, call->untyped(), std::move(check), [call, then](const Status& status) {
        status.is_ok() ? then() : call->finish(status);
      });
}

/// Calls `then` at once if `check` allows the unary call at this member. This member may lag behind
/// a grant, so a refusal must be confirmed first.
template <class Unary, class Check, class Then>
void if_permitted(const ServiceContext& context,
                  const std::shared_ptr<Unary>& call,
                  const Check& check,
                  Then then) {
  if (judge_locally(context, *call->untyped(), check) == auth::Verdict::allowed) return then();
  if_confirmed(context, call, check, std::move(then));
}

/// Like if_confirmed(), for a call that needs only the policy to be current: see
/// async_confirm_policy().
template <class Unary, class Then>
void if_user(const ServiceContext& context, const std::shared_ptr<Unary>& call, Then then) {
  async_confirm_policy(context, [&context, call, then](raftkit::error_code failed) {
    const Call& untyped = *call->untyped();
    const Status status =
        failed ? report(context, untyped, raftkit::Error(failed))
               : report(context, untyped, judge_locally(context, untyped, needs_user));
    status.is_ok() ? then() : call->finish(status);
  });
}

}  // namespace kvstore

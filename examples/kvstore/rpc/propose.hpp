// The write path: functions that propose a command to the Raft log and answer the call.
#pragma once

#include <memory>
#include <utility>

#include "proto/kvstore.pb.h"
#include "rpc/access.hpp"
#include "rpc/status.hpp"
#include "rpc/unary_call.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

[[nodiscard]] raftkit::Bytes encode(const google::protobuf::MessageLite& message);

/// Proposes `command` on behalf of `caller` if the cluster's feature level allows it, and may
/// modify it first. Every command enters the log through this function. Errors:
/// RequestError::not_capable, and those of Replica::propose().
void submit(const ServiceContext& context,
            const auth::Caller& caller,
            Command& command,
            Replica::ProposeDone done);

/// Returns the status for a client whose proposal failed with `code`.
[[nodiscard]] Status failed_proposal(const Replica& replica, raftkit::error_code code);

/// Larger results are decoded on a reader thread, so that they do not block the node's thread.
inline constexpr std::size_t kSmallResult = std::size_t{64} << 10;

using SendDeferred = void (*)(const ServiceContext&, std::shared_ptr<Call>, DeferredResponse);

/// Proposes `command` and calls `then` to finish the call with the result. If the command fails,
/// finishes the call with the error instead. `send_deferred` answers the call if the state machine
/// has deferred the response.
template <class Call, class Then>
void propose(const ServiceContext& context,
             Command& command,
             std::shared_ptr<Call> call,
             Then then,
             SendDeferred send_deferred = nullptr) {
  using raftkit::ProposeResult;
  const auto finish = [&context, call, then, send_deferred](const ProposeResult& proposed) {
    const auto decoded = decode_result(proposed.result, call->response);
    if (decoded) return then();
    DeferredResponse deferred = context.state_machine.deferred_responses().remove(proposed.result);
    if (deferred.view != nullptr && send_deferred != nullptr)
      return send_deferred(context, call->untyped(), std::move(deferred));
    call->finish(report(context, *call->untyped(), decoded.error()));
  };
  submit(context,
         call->untyped()->caller(),
         command,
         [&context, call, finish](raftkit::error_code code, const ProposeResult& proposed) {
           if (code) return call->finish(failed_proposal(context.replica, code));
           if (proposed.result.size() <= kSmallResult) return finish(proposed);
           // The command has been applied, so the call is answered even if the readers refuse the
           // work.
           context.readers.async_read(
               Readers::Kind::write, call->client(), [finish, proposed](raftkit::error_code) {
                 finish(proposed);
               });
         });
}

template <class Call>
void propose(const ServiceContext& context, Command& command, std::shared_ptr<Call> call) {
  propose(context, command, call, [call] { call->finish(); });
}

}  // namespace kvstore

// Requests that change something, on their way through the log.
#pragma once

#include <memory>
#include <utility>

#include "proto/kvstore.pb.h"
#include "rpc/status.hpp"
#include "rpc/unary_call.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

[[nodiscard]] raftkit::Bytes encode(const google::protobuf::MessageLite& message);

/// The only way into the log: proposes `command` if the cluster's feature level allows it, and may
/// change it on the way. Errors: RequestError not_capable · those of Replica::propose().
void submit(const ServiceContext& context, Command& command, Replica::ProposeDone done);

/// What a client is told whose command failed with `code`.
[[nodiscard]] Status failed_proposal(const Replica& replica, raftkit::error_code code);

/// Larger results are not taken apart on the thread that keeps the cluster alive.
inline constexpr std::size_t kSmallResult = std::size_t{64} << 10;

/// Sends `command` through the log and has `then` finish the call with its result, or refuses it.
template <class Call, class Then>
void propose(const ServiceContext& context,
             Command& command,
             std::shared_ptr<Call> call,
             Then then) {
  using raftkit::ProposeResult;
  const auto finish = [call, then](const ProposeResult& proposed) {
    const auto decoded = decode_result(proposed.result, call->response);
    decoded ? then() : call->finish(to_status(decoded.error()));
  };
  submit(context,
         command,
         [&context, call, finish](raftkit::error_code code, const ProposeResult& proposed) {
           if (code) return call->finish(failed_proposal(context.replica, code));
           if (proposed.result.size() <= kSmallResult) return finish(proposed);
           // It has been done, so that it is answered even if nothing more is read.
           context.readers.async_read(
               Readers::Kind::range, call->client(), [finish, proposed](raftkit::error_code) {
                 finish(proposed);
               });
         });
}

template <class Call>
void propose(const ServiceContext& context, Command& command, std::shared_ptr<Call> call) {
  propose(context, command, call, [call] { call->finish(); });
}

}  // namespace kvstore

#include "rpc/kv/kv_service.hpp"

#include <type_traits>

#include "auth/permissions.hpp"
#include "responses/kv_responses.hpp"
#include "rpc/access.hpp"
#include "rpc/kv/message_sender.hpp"
#include "rpc/kv/range_stream.hpp"
#include "rpc/kv/scan.hpp"
#include "rpc/propose.hpp"
#include "rpc/quota_check.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/reads.hpp"
#include "state_machine/space.hpp"
#include "state_machine/validate.hpp"

namespace kvstore {

using raftkit::Error;
using raftkit::error_code;

using RangeCall = UnaryCall<etcdserverpb::RangeRequest, etcdserverpb::RangeResponse>;
using PutCall = UnaryCall<etcdserverpb::PutRequest, etcdserverpb::PutResponse>;
using DeleteRangeCall =
    UnaryCall<etcdserverpb::DeleteRangeRequest, etcdserverpb::DeleteRangeResponse>;
using TxnCall = UnaryCall<etcdserverpb::TxnRequest, etcdserverpb::TxnResponse>;
using CompactCall = UnaryCall<etcdserverpb::CompactionRequest, etcdserverpb::CompactionResponse>;

namespace {

/// The permission check of the call's request. The call must outlive it.
template <class Call>
auto check_of(const Call& call) {
  return [&call](const auth::Rights& rights) { return auth::judge(rights, call.request); };
}

etcdserverpb::ResponseHeader header_of(const ServiceContext& context) {
  etcdserverpb::ResponseHeader header;
  context.complete(header, context.replica.status());
  return header;
}

/// Answers a request for one key, and caches the key, unless it is too large for that.
raftkit::Result<std::optional<StreamedMessage>> answer_small_key(
    const ServiceContext& context,
    const mvcc::View& view,
    const etcdserverpb::RangeRequest& request) {
  auto found = view.get(request.key(), view.revision());
  if (!found) return found.error();
  if (*found && !request.count_only() && !request.keys_only()) {
    if ((*found)->view().value_size() > mvcc::KeyCache::kLargestBytes)
      return std::optional<StreamedMessage>();
    if (auto loaded = load_value(view.values(), **found); !loaded) return loaded.error();
    context.state_machine.key_cache().remember((*found)->view(), view.revision());
  }
  auto response = answer_point_read(request, *found, view.revision());
  context.complete(*response.mutable_header(), context.replica.status());
  context.state_machine.operation_counts().add(response);
  std::optional<StreamedMessage> message(std::in_place);
  message->append(response.SerializeAsString());
  return message;
}

/// False: the store has to be read, which this thread must not do.
bool answer_from_memory(const ServiceContext& context, RangeCall& call) {
  KvStateMachine& state = context.state_machine;
  if (!is_point_read(call.request)) return false;
  const std::int64_t revision = state.revision();
  // The policy is read second, so it includes every revocation up to that revision.
  const auth::PolicyPtr policy = state.policy();
  if (auth::judge({*policy, call.untyped()->caller()}, call.request) != auth::Verdict::allowed)
    return false;
  const auto found = state.key_cache().find(call.request.key(), revision);
  if (!found) return false;
  call.response = answer_point_read(call.request, found, revision);
  state.operation_counts().add(call.response);
  call.finish();
  return true;
}
bool answer_from_memory(const ServiceContext&, TxnCall&) {
  return false;
}

/// Begins the response to a request that changes nothing.
template <class Call>
raftkit::Result<StreamedMessage> answer_from_store(const ServiceContext& context,
                                                   const Call& call,
                                                   const mvcc::View& view,
                                                   Meter& meter) {
  // The check and the read see the same state.
  const auth::Verdict verdict =
      auth::judge({*view.position().policy, call.untyped()->caller()}, call.request);
  if (verdict != auth::Verdict::allowed) return make_error(to_request_error(verdict));
  constexpr bool is_range = std::is_same_v<Call, RangeCall>;
  if constexpr (is_range) {
    if (is_point_read(call.request)) {
      auto small = answer_small_key(context, view, call.request);
      if (!small) return small.error();
      if (*small) return **std::move(small);
    }
  }
  KvResponses responses(view, meter, header_of(context));
  auto message = responses.of(call.request);
  if (!message) return message;
  context.state_machine.operation_counts().add_ranges(responses.ranges());
  if (!is_range) context.state_machine.operation_counts().add_transaction();
  return message;
}

enum class Consistency { linearizable, serializable };

/// At an old revision even a single key may have to be looked for behind much that was removed.
void describe_scan(const etcdserverpb::RangeRequest& request, Scan& scan) {
  scan.key = request.key();
  scan.range_end = request.range_end();
  if (is_point_read(request)) {
    scan.kind = Readers::Kind::key;
  } else {
    scan.hash = std::hash<std::string>()(request.SerializeAsString());
  }
}
void describe_scan(const etcdserverpb::TxnRequest& request, Scan& scan) {
  if (!request.success().empty()) describe_scan(request.success(0).request_range(), scan);
  scan.kind = Readers::Kind::lookup;
  scan.hash = std::hash<std::string>()(request.SerializeAsString());
}

template <class Call>
void read(const ServiceContext& context, Consistency consistency, std::shared_ptr<Call> call) {
  const auto answer = [&context, call](error_code unable) {
    if (unable) return call->finish(to_status(Error(unable)));
    if (answer_from_memory(context, *call)) return;
    Scan scan{call->untyped()};
    describe_scan(call->request, scan);
    send_messages(context,
                  std::move(scan),
                  {.source = [&context, call](const mvcc::View& view, Meter& meter) {
                    return answer_from_store(context, *call, view, meter);
                  }});
  };
  // A bad token is refused at once. Any other refusal waits for a round, even that of a
  // serializable read, because this member may lag behind a grant.
  const auto verdict = [&] { return judge_locally(context, *call->untyped(), check_of(*call)); };
  const bool has_bad_token = call->untyped()->caller().kind == auth::Caller::Kind::bad_token;
  if (has_bad_token && verdict() == auth::Verdict::bad_token)
    return call->finish(report(context, *call->untyped(), auth::Verdict::bad_token));
  if (consistency == Consistency::serializable && verdict() == auth::Verdict::allowed)
    return answer({});
  context.replica.read_index(answer);
}

/// Calls `then` if the write is permitted and fits into the quota. The state machine has the last
/// word, but this way a refusal costs no log entry and raises no alarm.
template <class Call, class Then>
void if_admitted(const ServiceContext& context,
                 const std::shared_ptr<Call>& call,
                 std::size_t bytes,
                 Then then) {
  if_permitted(context, call, check_of(*call), [&context, call, bytes, then = std::move(then)] {
    if_within_quota(context, bytes, call, then);
  });
}

/// The write has taken effect, so no error may suggest that it has not.
Status status_of_deferred(const Error& error) {
  if (error == raftkit::Errc::corrupt_data) return to_status(RequestError::damaged_response);
  const bool is_compacted = request_error(error) == RequestError::compacted;
  return is_compacted ? to_status(RequestError::omitted_response) : to_status(error);
}

void send_deferred(const ServiceContext& context,
                   std::shared_ptr<Call> call,
                   DeferredResponse deferred) {
  auto view = std::move(deferred.view);
  const auto source = [&context, deferred](const mvcc::View& from, Meter& meter) {
    return KvResponses(from, meter, header_of(context)).of(deferred);
  };
  send_messages(context,
                {.call = std::move(call), .is_accepted = true},
                {.source = source, .view = std::move(view), .status_of = status_of_deferred});
}

template <class Call>
void write(const ServiceContext& context, Command& command, const std::shared_ptr<Call>& call) {
  propose(context, command, call, [call] { call->finish(); }, send_deferred);
}

void range(const ServiceContext& context, const std::shared_ptr<RangeCall>& call) {
  if (const auto refused = validate(call->request)) return call->finish(to_status(*refused));
  const auto consistency =
      call->request.serializable() ? Consistency::serializable : Consistency::linearizable;
  read(context, consistency, call);
}

void put(const ServiceContext& context, const std::shared_ptr<PutCall>& call) {
  if (const auto refused = validate(call->request)) return call->finish(to_status(*refused));
  if_admitted(context, call, space_of(call->request), [&context, call] {
    Command command;
    command.mutable_put()->Swap(&call->request);
    write(context, command, call);
  });
}

void erase(const ServiceContext& context, const std::shared_ptr<DeleteRangeCall>& call) {
  if (const auto refused = validate(call->request)) return call->finish(to_status(*refused));
  if_admitted(context, call, 0, [&context, call] {
    Command command;
    command.mutable_delete_range()->Swap(&call->request);
    write(context, command, call);
  });
}

void transact(const ServiceContext& context, const std::shared_ptr<TxnCall>& call) {
  if (const auto refused = validate(call->request, context.max_txn_operations)) {
    return call->finish(to_status(*refused));
  }
  if (is_read_only(call->request)) {
    const auto consistency =
        is_serializable(call->request) ? Consistency::serializable : Consistency::linearizable;
    return read(context, consistency, call);
  }
  if_admitted(context, call, space_of(call->request), [&context, call] {
    Command command;
    command.mutable_txn()->Swap(&call->request);
    write(context, command, call);
  });
}

void compact(const ServiceContext& context, const std::shared_ptr<CompactCall>& call) {
  Command command;
  *command.mutable_compaction() = call->request;
  propose(context, command, call, [&context, call] {
    if (!call->request.physical()) return call->finish();
    context.state_machine.async_compacted(
        call->request.revision(), [call](const raftkit::Result<void>& outcome) {
          outcome ? call->finish() : call->finish(to_status(outcome.error()));
        });
  });
}

/// A method of this service.
template <class Call>
void add(Methods& methods,
         const std::string& name,
         Rule rule,
         const ServiceContext& context,
         void (*serve)(const ServiceContext&, const Call&)) {
  using Unary = typename Call::element_type;
  methods.add("/etcdserverpb.KV/" + name,
              rule,
              limiting_its_responses(unary<typename Unary::Request, typename Unary::Response>(
                  context, [&context, serve](const Call& call) { serve(context, call); })));
}

}  // namespace

void add_kv_methods(Methods& methods, const ServiceContext& context) {
  add(methods, "Range", Rule::by_request, context, range);
  methods.add("/etcdserverpb.KV/RangeStream",
              Rule::by_request,
              range_stream_method(context, methods.request_memory()));
  add(methods, "Put", Rule::by_request, context, put);
  add(methods, "DeleteRange", Rule::by_request, context, erase);
  add(methods, "Txn", Rule::by_request, context, transact);
  add(methods, "Compact", Rule::root, context, compact);
}

}  // namespace kvstore

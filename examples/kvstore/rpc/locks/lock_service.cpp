#include "rpc/locks/lock_service.hpp"

#include "proto/lock.pb.h"
#include "rpc/locks/lock_waiter.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

using etcdserverpb::DeleteRangeResponse;
using v3lockpb::LockRequest;
using v3lockpb::LockResponse;
using v3lockpb::UnlockRequest;
using v3lockpb::UnlockResponse;
using LockCall = UnaryCall<LockRequest, LockResponse>;
using UnlockCall = UnaryCall<UnlockRequest, UnlockResponse>;

namespace {

void take(const Methods& methods,
          const ServiceContext& context,
          RecentWinners& winners,
          const std::shared_ptr<LockCall>& call) {
  const auto waiter = std::make_shared<LockWaiter>(
      LocalClient(methods, *call->untyped()),
      winners,
      LockWaiter::Entry{.name = call->request.name(), .lease = call->request.lease()},
      [call](const Status& status, const LockWaiter::Entry& entry) {
        if (!status.is_ok()) return call->finish(status);
        *call->response.mutable_header() = entry.header;
        call->response.set_key(entry.key);
        call->finish();
      });
  waiter->start(context, call->untyped());
  call->on_over([waiter] { waiter->give_up(); });
}

void release(const Methods& methods, const std::shared_ptr<UnlockCall>& call) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(call->request.key());
  LocalClient(methods, *call->untyped())
      .call<DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange",
                                 request,
                                 [call](const Status& status, const DeleteRangeResponse& response) {
                                   if (!status.is_ok()) return call->finish(status);
                                   *call->response.mutable_header() = response.header();
                                   call->finish();
                                 });
}

}  // namespace

void add_lock_methods(Methods& methods, const ServiceContext& context) {
  Method waiting = unary<LockRequest, LockResponse>(
      context, [&methods, &context, winners = std::make_shared<RecentWinners>()](const auto& call) {
        take(methods, context, *winners, call);
      });
  waiting.waits = true;
  methods.add("/v3lockpb.Lock/Lock", Rule::by_request, std::move(waiting));
  methods.add("/v3lockpb.Lock/Unlock",
              Rule::by_request,
              unary<UnlockRequest, UnlockResponse>(
                  context, [&methods](const auto& call) { release(methods, call); }));
}

}  // namespace kvstore

#include "rpc/leases/lease_service.hpp"

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <boost/asio/post.hpp>

#include "lease/request.hpp"
#include "mvcc/leases.hpp"
#include "rpc/access.hpp"
#include "rpc/kv/scan.hpp"
#include "rpc/propose.hpp"
#include "rpc/quota_check.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/limits.hpp"
#include "state_machine/space.hpp"

namespace kvstore {

using etcdserverpb::LeaseKeepAliveRequest;
using etcdserverpb::LeaseKeepAliveResponse;
using raftkit::Error;
using raftkit::error_code;
using raftkit::Result;

using GrantCall = UnaryCall<etcdserverpb::LeaseGrantRequest, etcdserverpb::LeaseGrantResponse>;
using RevokeCall = UnaryCall<etcdserverpb::LeaseRevokeRequest, etcdserverpb::LeaseRevokeResponse>;
using TimeToLiveCall =
    UnaryCall<etcdserverpb::LeaseTimeToLiveRequest, etcdserverpb::LeaseTimeToLiveResponse>;
using ListCall = UnaryCall<etcdserverpb::LeaseLeasesRequest, etcdserverpb::LeaseLeasesResponse>;

namespace {

// Unanswered renewals of one stream; the client's next ones wait.
constexpr std::size_t kMaxRenewals = 10'000;

void grant(const ServiceContext& context, const std::shared_ptr<GrantCall>& call) {
  const auto ttl = lease::ttl_of_request(call->request.ttl(), context.election_timeout);
  if (!ttl) return call->finish(to_status(ttl.error()));
  if_within_quota(context, kSpaceOfLease, call, [&context, call, ttl = *ttl] {
    const std::int64_t wanted = call->request.id();
    Command command;
    command.mutable_lease_grant()->set_id(wanted != 0 ? wanted : lease::new_lease_id());
    command.mutable_lease_grant()->set_ttl(ttl);
    propose(context, command, call);
  });
}

void revoke(const ServiceContext& context, const std::shared_ptr<RevokeCall>& call) {
  Command command;
  command.mutable_lease_revoke()->set_id(call->request.id());
  propose(context, command, call);
}

/// Fails unless the caller has `access` to every key of the lease.
Result<void> require_keys_of_lease(const mvcc::View& view,
                                   const auth::Rights& rights,
                                   auth::Access access,
                                   std::int64_t lease) {
  const auto verdict = judge_lease(view, rights, access, lease);
  if (!verdict) return verdict.error();
  if (*verdict != auth::Verdict::allowed) return make_error(to_request_error(*verdict));
  return {};
}

/// Calls `fill` with the latest applied state and the caller's rights in it, and finishes the call
/// with the result.
template <class Call, class Fill>
void read(const ServiceContext& context, const std::shared_ptr<Call>& call, Fill fill) {
  context.replica.read_index([&context, call, fill](error_code unable) {
    if (unable) return call->finish(to_status(Error(unable)));
    const auto attempt = [&context, call, fill](Meter& meter, Readers::Kind) {
      const auto view = context.state_machine.view();
      const auth::Rights rights(*view->position().policy, call->untyped()->caller());
      if (rights.identity() != auth::Verdict::allowed)
        return call->finish(report(context, *call->untyped(), rights.identity()));
      auto response = call->response;
      if (const Result<void> filled = fill(*view, rights, meter, response); !filled)
        return call->finish(report(context, *call->untyped(), filled.error()));
      response.mutable_header()->set_revision(view->revision());
      call->response.Swap(&response);
      call->finish();
    };
    start_scan(context, {call->untyped(), attempt});
  });
}

Result<void> add_keys(const mvcc::View& view,
                      const auth::Rights& rights,
                      Meter& meter,
                      etcdserverpb::LeaseTimeToLiveResponse& response) {
  if (auto allowed = require_keys_of_lease(view, rights, auth::Access::read, response.id());
      !allowed)
    return allowed;
  std::size_t bytes = 0;
  auto scanned = mvcc::scan_attached(view, response.id(), [&](std::string_view key) {
    meter.visit();
    meter.take(sizeof(std::string) + 2 * key.size());
    response.add_keys(key.data(), key.size());
    bytes += key.size();
    return bytes <= kMaxResponseBytes;
  });
  if (scanned && bytes > kMaxResponseBytes) return make_error(RequestError::response_too_large);
  return scanned;
}

void tell_time_to_live(const ServiceContext& context,
                       LeaseKeeper& keeper,
                       const std::shared_ptr<TimeToLiveCall>& call) {
  LeaseQuestion question;
  question.set_id(call->request.id());
  keeper.ask(question, [&context, call](const Result<LeaseAnswer>& answer) {
    if (!answer) return call->finish(to_status(answer.error()));
    call->response.set_id(call->request.id());
    call->response.set_ttl(answer->ttl());
    call->response.set_grantedttl(answer->grantedttl());
    if (call->request.keys() && answer->ttl() >= 0) return read(context, call, add_keys);
    call->response.mutable_header()->set_revision(context.state_machine.revision());
    if (!context.state_machine.policy()->is_enabled()) return call->finish();
    if_user(context, call, [call] { call->finish(); });
  });
}

void list_leases(const ServiceContext& context,
                 const lease::Lessor& lessor,
                 const std::shared_ptr<ListCall>& call) {
  read(context,
       call,
       [&lessor](const mvcc::View& view,
                 const auth::Rights& rights,
                 Meter& meter,
                 ListCall::Response& response) -> Result<void> {
         for (const std::int64_t id : lessor.ids_by_expiry()) {
           meter.visit();
           meter.take(2 * sizeof(etcdserverpb::LeaseStatus));
           if (auto allowed = require_keys_of_lease(view, rights, auth::Access::read, id); !allowed)
             return allowed;
           response.add_leases()->set_id(id);
         }
         return {};
       });
}

/// The renewals of one client. Each is answered as soon as it is confirmed. Owner: the call's
/// thread.
class KeepAlive final : public std::enable_shared_from_this<KeepAlive> {
 public:
  KeepAlive(const ServiceContext& context, LeaseKeeper& keeper, Call& call)
      : context_(context), keeper_(keeper), call_(call.weak_from_this()), io_(call.executor()) {}

  /// Renews the lease if the client may write all of its keys, and ends the call otherwise.
  void receive(std::shared_ptr<Call> call, std::int64_t id) {
    ++waiting_;
    if (judge_locally(context_, *call, needs_root) == auth::Verdict::allowed) return renew(id);
    const std::string client = call->client();
    context_.readers.async_read(
        Readers::Kind::write,
        client,
        [self = shared_from_this(), call = std::move(call), id](error_code refused) {
          const Status status = refused ? to_status(Error(refused)) : self->judge(*call, id);
          boost::asio::post(self->io_, [self, call, id, status] {
            status.is_ok() ? self->renew(id) : call->finish(status);
          });
        });
  }

  [[nodiscard]] bool can_receive() const { return waiting_ < kMaxRenewals; }

  void end() {
    has_ended_ = true;
    if (const auto call = call_.lock(); waiting_ == 0 && call != nullptr) call->finish({});
  }

 private:
  /// Threads: a reader's.
  [[nodiscard]] Status judge(const Call& call, std::int64_t id) const {
    const auto view = context_.state_machine.view();
    const auto allowed = require_keys_of_lease(
        *view, {*view->position().policy, call.caller()}, auth::Access::write, id);
    return allowed ? Status{} : report(context_, call, allowed.error());
  }

  void renew(std::int64_t id) {
    LeaseKeepAliveResponse response;
    response.set_id(id);
    // As it was before: what the client does after the answer is newer.
    response.mutable_header()->set_revision(context_.state_machine.revision());
    LeaseQuestion question;
    question.set_id(id);
    question.set_renews(true);
    auto done = [self = shared_from_this(), response](const Result<LeaseAnswer>& answer) mutable {
      if (answer && answer->ttl() > 0) response.set_ttl(answer->ttl());
      const Status status = answer ? Status{} : to_status(answer.error());
      boost::asio::post(self->io_,
                        [self, response, status]() mutable { self->answer(response, status); });
    };
    is_periodic() ? keeper_.ask_with_others(question, std::move(done))
                  : keeper_.ask(question, std::move(done));
  }

  /// A client that has paused since its last answer renews by a timer, and is in no hurry. After
  /// half of the TTL, it is late.
  [[nodiscard]] bool is_periodic() const {
    if (!answered_at_) return false;
    const std::chrono::duration<double> pause = std::chrono::steady_clock::now() - *answered_at_;
    return pause >= std::chrono::milliseconds(250) && 2 * pause < answered_ttl_;
  }

  void answer(LeaseKeepAliveResponse& response, const Status& status) {
    --waiting_;
    answered_at_ = std::chrono::steady_clock::now();
    answered_ttl_ = std::chrono::seconds(response.ttl());
    const auto call = call_.lock();
    if (call == nullptr) return;
    if (!status.is_ok()) return call->finish(status);
    context_.complete(*response.mutable_header(), context_.replica.status());
    call->send(response);
    if (has_ended_) end();
  }

  const ServiceContext& context_;
  LeaseKeeper& keeper_;
  const std::weak_ptr<Call> call_;
  const Call::Executor io_;
  std::size_t waiting_ = 0;
  std::optional<std::chrono::steady_clock::time_point> answered_at_;
  std::chrono::seconds answered_ttl_{0};
  bool has_ended_ = false;  // the client sends no more
};

class KeepAliveHandler final : public StreamHandler {
 public:
  KeepAliveHandler(const ServiceContext& context, LeaseKeeper& keeper, Call& call)
      : call_(call), renewals_(std::make_shared<KeepAlive>(context, keeper, call)) {}

  void receive(std::string_view message) override {
    LeaseKeepAliveRequest request;
    if (!request.ParseFromArray(message.data(), static_cast<int>(message.size())))
      return call_.finish({StatusCode::internal, "grpc: error unmarshalling request"});
    renewals_->receive(call_.shared_from_this(), request.id());
  }
  void receive_end() override { renewals_->end(); }
  [[nodiscard]] bool can_receive() const override { return renewals_->can_receive(); }

 private:
  Call& call_;
  const std::shared_ptr<KeepAlive> renewals_;
};

/// A method of this service.
template <class Call, class Serve>
void add(Methods& methods, const std::string& name, const ServiceContext& context, Serve serve) {
  methods.add("/etcdserverpb.Lease/" + name,
              Rule::user,
              limiting_its_responses(
                  unary<typename Call::Request, typename Call::Response>(context, serve)));
}

}  // namespace

void add_lease_methods(Methods& methods, const ServiceContext& context, LeaseKeeper& keeper) {
  add<GrantCall>(methods, "LeaseGrant", context, [&](const auto& call) { grant(context, call); });
  add<RevokeCall>(
      methods, "LeaseRevoke", context, [&](const auto& call) { revoke(context, call); });
  add<TimeToLiveCall>(methods, "LeaseTimeToLive", context, [&](const auto& call) {
    tell_time_to_live(context, keeper, call);
  });
  add<ListCall>(methods, "LeaseLeases", context, [&](const auto& call) {
    list_leases(context, keeper.lessor(), call);
  });
  methods.add("/etcdserverpb.Lease/LeaseKeepAlive",
              Rule::user,
              {.open = [&](Call& call) -> std::unique_ptr<StreamHandler> {
                return std::make_unique<KeepAliveHandler>(context, keeper, call);
              }});
}

}  // namespace kvstore

#include "rpc/locks/election_service.hpp"

#include "proto/election.pb.h"
#include "rpc/locks/leader_observer.hpp"
#include "rpc/locks/lock_waiter.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using v3electionpb::CampaignRequest;
using v3electionpb::CampaignResponse;
using v3electionpb::LeaderRequest;
using v3electionpb::LeaderResponse;
using v3electionpb::ProclaimRequest;
using v3electionpb::ProclaimResponse;
using v3electionpb::ResignRequest;
using v3electionpb::ResignResponse;
using CampaignCall = UnaryCall<CampaignRequest, CampaignResponse>;
using LeaderCall = UnaryCall<LeaderRequest, LeaderResponse>;
using ProclaimCall = UnaryCall<ProclaimRequest, ProclaimResponse>;
using ResignCall = UnaryCall<ResignRequest, ResignResponse>;

namespace {

const Status kNoLeaderKey = {StatusCode::unknown, "\"leader\" field must be provided"};
const Status kNotLeader = {StatusCode::unknown, "election: not leader"};
const Status kNoLeader = {StatusCode::unknown, "election: no leader"};

void campaign(const Methods& methods,
              const ServiceContext& context,
              RecentWinners& winners,
              const std::shared_ptr<CampaignCall>& call) {
  const CampaignRequest& request = call->request;
  const auto waiter = std::make_shared<LockWaiter>(
      LocalClient(methods, *call->untyped()),
      winners,
      LockWaiter::Entry{.name = request.name(), .lease = request.lease(), .value = request.value()},
      [call](const Status& status, const LockWaiter::Entry& entry) {
        if (!status.is_ok()) return call->finish(status);
        *call->response.mutable_header() = entry.header;
        v3electionpb::LeaderKey& leader = *call->response.mutable_leader();
        leader.set_name(entry.name);
        leader.set_key(entry.key);
        leader.set_rev(entry.revision);
        leader.set_lease(entry.lease);
        call->finish();
      });
  waiter->start(context, call->untyped());
  call->on_over([waiter] { waiter->give_up(); });
}

/// Carries out `request` and answers with its header, also if its condition does not hold and
/// `otherwise` is ok.
template <class Call>
void finish_with_txn(const Methods& methods,
                     const std::shared_ptr<Call>& call,
                     const TxnRequest& request,
                     const Status& otherwise) {
  LocalClient(methods, *call->untyped())
      .template call<TxnResponse>(
          "/etcdserverpb.KV/Txn",
          request,
          [call, otherwise](const Status& status, const TxnResponse& response) {
            if (!status.is_ok()) return call->finish(status);
            if (!response.succeeded() && !otherwise.is_ok()) return call->finish(otherwise);
            *call->response.mutable_header() = response.header();
            call->finish();
          });
}

void proclaim(const Methods& methods, const std::shared_ptr<ProclaimCall>& call) {
  if (!call->request.has_leader()) return call->finish(kNoLeaderKey);
  const v3electionpb::LeaderKey& leader = call->request.leader();
  TxnRequest request = if_created_at(leader.key(), leader.rev());
  etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
  put.set_key(leader.key());
  put.set_value(call->request.value());
  put.set_lease(leader.lease());
  put.set_ignore_lease(leader.lease() == 0);  // it keeps the one that it has
  finish_with_txn(methods, call, request, kNotLeader);
}

void resign(const Methods& methods, const std::shared_ptr<ResignCall>& call) {
  if (!call->request.has_leader()) return call->finish(kNoLeaderKey);
  const v3electionpb::LeaderKey& leader = call->request.leader();
  TxnRequest request = if_created_at(leader.key(), leader.rev());
  request.add_success()->mutable_request_delete_range()->set_key(leader.key());
  finish_with_txn(methods, call, request, {});
}

void tell_leader(const Methods& methods, const std::shared_ptr<LeaderCall>& call) {
  LocalClient(methods, *call->untyped())
      .call<RangeResponse>("/etcdserverpb.KV/Range",
                           first_waiter_request(call->request.name()),
                           [call](const Status& status, const RangeResponse& response) {
                             if (!status.is_ok()) return call->finish(status);
                             if (response.kvs().empty()) return call->finish(kNoLeader);
                             *call->response.mutable_header() = response.header();
                             *call->response.mutable_kv() = response.kvs(0);
                             call->finish();
                           });
}

class ObserveHandler final : public StreamHandler {
 public:
  ObserveHandler(const Methods& methods, Call& call) : methods_(methods), call_(call) {}
  ObserveHandler(const ObserveHandler&) = delete;
  ObserveHandler& operator=(const ObserveHandler&) = delete;
  ObserveHandler(ObserveHandler&&) = delete;
  ObserveHandler& operator=(ObserveHandler&&) = delete;
  ~ObserveHandler() override {
    if (observer_ != nullptr) observer_->stop();
  }

  void receive(std::string_view message) override {
    LeaderRequest request;
    if (observer_ != nullptr ||
        !request.ParseFromArray(message.data(), static_cast<int>(message.size())))
      return call_.finish({StatusCode::internal, "grpc: error unmarshalling request"});
    observer_ =
        std::make_shared<LeaderObserver>(LocalClient(methods_, call_), call_, request.name());
    observer_->start();
  }
  void receive_end() override {}  // as with every call that has one request
  void on_writable() override {
    if (observer_ != nullptr) observer_->on_writable();
  }

 private:
  const Methods& methods_;
  Call& call_;
  std::shared_ptr<LeaderObserver> observer_;
};

}  // namespace

void add_election_methods(Methods& methods, const ServiceContext& context) {
  const std::string service = "/v3electionpb.Election/";
  Method waiting = unary<CampaignRequest, CampaignResponse>(
      context, [&methods, &context, winners = std::make_shared<RecentWinners>()](const auto& call) {
        campaign(methods, context, *winners, call);
      });
  waiting.waits = true;
  methods.add(service + "Campaign", Rule::by_request, std::move(waiting));
  methods.add(service + "Proclaim",
              Rule::by_request,
              unary<ProclaimRequest, ProclaimResponse>(
                  context, [&methods](const auto& call) { proclaim(methods, call); }));
  methods.add(service + "Leader",
              Rule::by_request,
              unary<LeaderRequest, LeaderResponse>(
                  context, [&methods](const auto& call) { tell_leader(methods, call); }));
  methods.add(service + "Observe", Rule::by_request, {.open = [&methods](Call& call) {
                return std::make_unique<ObserveHandler>(methods, call);
              }});
  methods.add(service + "Resign",
              Rule::by_request,
              unary<ResignRequest, ResignResponse>(
                  context, [&methods](const auto& call) { resign(methods, call); }));
}

}  // namespace kvstore

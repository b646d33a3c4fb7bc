#include "maintenance/maintenance_service.hpp"

#include "maintenance/feature_level.hpp"
#include "maintenance/hash_kv.hpp"
#include "rpc/alarms.hpp"
#include "rpc/unary_call.hpp"
#include "rpc/version.hpp"

namespace kvstore {

using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmResponse;
using etcdserverpb::DefragmentRequest;
using etcdserverpb::DefragmentResponse;
using etcdserverpb::HashKVRequest;
using etcdserverpb::HashKVResponse;
using etcdserverpb::HashRequest;
using etcdserverpb::HashResponse;
using etcdserverpb::MoveLeaderRequest;
using etcdserverpb::MoveLeaderResponse;
using etcdserverpb::StatusRequest;
using etcdserverpb::StatusResponse;
using DefragmentCall = UnaryCall<DefragmentRequest, DefragmentResponse>;
using HashCall = UnaryCall<HashRequest, HashResponse>;
using HashKvCall = UnaryCall<HashKVRequest, HashKVResponse>;
using MoveLeaderCall = UnaryCall<MoveLeaderRequest, MoveLeaderResponse>;
using StatusCall = UnaryCall<StatusRequest, StatusResponse>;

namespace {

void tell_status(const ServiceContext& context, StatusCall& call) {
  const raftkit::NodeStatus status = context.replica.status();
  StatusResponse& response = call.response;
  response.mutable_header()->set_revision(context.state_machine.view()->revision());
  response.set_version(context.version);
  const auto sizes = context.state_machine.sizes();
  response.set_dbsize(static_cast<std::int64_t>(sizes.file_bytes));
  response.set_dbsizeinuse(static_cast<std::int64_t>(sizes.in_use_bytes));
  response.set_leader(status.leader ? status.leader->value : 0);
  response.set_raftindex(status.commit.value);
  response.set_raftterm(status.term.value);
  response.set_raftappliedindex(status.applied.value);
  response.set_islearner(status.membership != nullptr && status.membership->is_learner(status.id));
  response.set_storageversion(cluster_version_of(context.version).value_or(""));
  response.set_dbsizequota(static_cast<std::int64_t>(context.quota->most_bytes()));  // -1: none
  etcdserverpb::DowngradeInfo& downgrade = *response.mutable_downgradeinfo();
  downgrade.set_enabled(context.state_machine.feature_level().ceiling != 0);
  if (downgrade.enabled()) downgrade.set_targetversion(std::string(kPreviousClusterVersion));
  if (!status.leader) response.add_errors("etcdserver: no leader");
  if (status.relies_on_witness) {
    response.add_errors(
        "kvstore: the leader relies on a witness, so new writes may be stored in one site only");
  }
  for (const mvcc::Alarm& alarm : alarms_of(context)) {
    const auto kind = static_cast<etcdserverpb::AlarmType>(alarm.kind);
    response.add_errors("memberID:" + std::to_string(alarm.member) +
                        " alarm:" + etcdserverpb::AlarmType_Name(kind) + " ");
  }
  call.finish();
}

void defragment(const ServiceContext& context, const std::shared_ptr<DefragmentCall>& call) {
  context.state_machine.async_defragment([call](const raftkit::Result<void>& outcome) {
    outcome ? call->finish_without_header() : call->finish(to_status(outcome.error()));
  });
}

/// Hashes all data as clients see them. It does not hash the files, which differ between members.
void hash(const ServiceContext& context, const std::shared_ptr<HashCall>& call) {
  async_hash_kv(
      context, 0, mvcc::Hasher::Pace::full, [call](const raftkit::Result<HashKVResponse>& answer) {
        if (!answer) return call->finish(to_status(answer.error()));
        call->response.mutable_header()->set_revision(answer->header().revision());
        call->response.set_hash(answer->hash());
        call->finish();
      });
}

void hash_kv(const ServiceContext& context, const std::shared_ptr<HashKvCall>& call) {
  const std::int64_t revision = call->request.revision();
  async_hash_kv(context,
                revision,
                mvcc::Hasher::Pace::full,
                [call, revision](const raftkit::Result<HashKVResponse>& answer) {
                  if (!answer) return call->finish(to_status(answer.error()));
                  if (answer->hash_revision() == 0) {
                    const bool is_future = revision > answer->header().revision();
                    return call->finish(to_status(is_future ? RequestError::future_revision
                                                            : RequestError::compacted));
                  }
                  call->response = *answer;
                  call->finish();
                });
}

void move_leader(const ServiceContext& context, const std::shared_ptr<MoveLeaderCall>& call) {
  const raftkit::NodeStatus status = context.replica.status();
  const raftkit::NodeId target{call->request.targetid()};
  if (status.leader != status.id) return call->finish(to_status(raftkit::Errc::not_leader));
  if (!status.membership->is_voter(target))
    return call->finish({StatusCode::failed_precondition, "etcdserver: bad leader transferee"});
  if (status.membership->is_witness(target)) {
    return call->finish({StatusCode::failed_precondition,
                         "kvstore: member " + to_string(target) +
                             " is a witness, which cannot lead; choose a data member"});
  }
  if (target == status.id) return call->finish_without_header();
  context.replica.transfer_leadership(target, [call](raftkit::error_code failed) {
    if (!failed) return call->finish_without_header();
    if (failed != make_error_code(raftkit::Errc::transfer_aborted))
      return call->finish(to_status(raftkit::Error(failed)));
    call->finish(
        {StatusCode::unknown, "etcdserver: request timed out, leader transfer took too long"});
  });
}

}  // namespace

void add_maintenance_methods(Methods& methods, const ServiceContext& context) {
  const std::string service = "/etcdserverpb.Maintenance/";
  methods.add(service + "Alarm",
              Rule::user,
              unary<AlarmRequest, AlarmResponse>(
                  context, [&context](const auto& call) { serve_alarms(context, call); }));
  // It asks the file system.
  methods.add(service + "Status",
              Rule::user,
              unary<StatusRequest, StatusResponse>(context, [&context](const auto& call) {
                context.readers.async_read(
                    Readers::Kind::key, call->client(), [&context, call](raftkit::error_code) {
                      tell_status(context, *call);
                    });
              }));
  methods.add(service + "Defragment",
              Rule::root,
              unary<DefragmentRequest, DefragmentResponse>(
                  context, [&context](const auto& call) { defragment(context, call); }));
  methods.add(service + "Hash",
              Rule::root,
              unary<HashRequest, HashResponse>(
                  context, [&context](const auto& call) { hash(context, call); }));
  methods.add(service + "HashKV",
              Rule::root,
              unary<HashKVRequest, HashKVResponse>(
                  context, [&context](const auto& call) { hash_kv(context, call); }));
  methods.add(service + "MoveLeader",
              Rule::root,
              unary<MoveLeaderRequest, MoveLeaderResponse>(
                  context, [&context](const auto& call) { move_leader(context, call); }));
  methods.add(service + "Downgrade",
              Rule::root,
              unary<DowngradeCall::Request, DowngradeCall::Response>(
                  context, [&context](const auto& call) { serve_downgrade(context, call); }));
}

}  // namespace kvstore

#include "witness/refusals.hpp"

#include <memory>
#include <string>
#include <string_view>

#include <google/protobuf/descriptor.h>

#include "proto/election.pb.h"
#include "proto/kvstore.pb.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"
#include "rpc/member_progress.hpp"
#include "rpc/propose.hpp"
#include "rpc/status.hpp"
#include "state_machine/result.hpp"

namespace kvstore::witness {

namespace {

Method refusing_stream() {
  return {.open = [](Call& call) -> std::unique_ptr<StreamHandler> {
    call.finish(to_status(raftkit::Errc::is_witness));
    return nullptr;
  }};
}

Method refusing_unary() {
  return {.answer = [](const std::shared_ptr<Call>& call, std::string_view /*message*/) {
    call->finish(to_status(raftkit::Errc::is_witness));
  }};
}

void add_refusals(Methods& methods, const google::protobuf::ServiceDescriptor& service) {
  for (int index = 0; index < service.method_count(); ++index) {
    const google::protobuf::MethodDescriptor& method = *service.method(index);
    const bool streams = method.client_streaming() || method.server_streaming();
    methods.add("/" + std::string(service.full_name()) + "/" + std::string(method.name()),
                Rule::anyone,
                streams ? refusing_stream() : refusing_unary());
  }
}

}  // namespace

Methods refusing_methods() {
  Methods methods;
  methods.request_memory()->knows = [](const RequestMemory::Credentials&) { return false; };
  for (const auto* file : {etcdserverpb::PutRequest::descriptor()->file(),
                           v3lockpb::LockRequest::descriptor()->file(),
                           v3electionpb::CampaignRequest::descriptor()->file()}) {
    for (int index = 0; index < file->service_count(); ++index)
      add_refusals(methods, *file->service(index));
  }
  // A load balancer that checks these sends no clients here.
  methods.add("/grpc.health.v1.Health/Check", Rule::anyone, refusing_unary());
  methods.add("/grpc.health.v1.Health/List", Rule::anyone, refusing_unary());
  methods.add("/grpc.health.v1.Health/Watch", Rule::anyone, refusing_stream());
  return methods;
}

raftkit::Result<raftkit::Bytes> answer_member(const Replica& replica,
                                              const raftkit::Bytes& request) {
  MemberRequest asked;
  if (!parse(request.span(), asked)) return raftkit::Errc::not_supported;
  if (asked.has_progress()) return answer_progress_poll(replica);
  if (!asked.has_hash()) return raftkit::Errc::not_supported;
  // The corruption check asks a witness that the cluster still knows as a learner.
  HashAnswer answer;
  answer.set_unavailable("the member is a witness");
  return encode(answer);
}

}  // namespace kvstore::witness

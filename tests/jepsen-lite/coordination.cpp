#include "jepsen-lite/coordination.hpp"

#include <thread>

#include <grpcpp/generic/generic_stub.h>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/token.hpp"
#include "proto/lock.pb.h"

namespace raftkit::jepsen {

namespace {

constexpr std::chrono::milliseconds kBetweenCounts{100};

/// For the methods that have no generated stub.
template <class Request, class Response>
grpc::Status call_by_path(const std::shared_ptr<grpc::Channel>& channel,
                          grpc::ClientContext& context,
                          const std::string& path,
                          const Request& request,
                          Response& response) {
  grpc::CompletionQueue queue;
  grpc::TemplatedGenericStub<Request, Response> stub(channel);
  const auto call = stub.PrepareUnaryCall(&context, path, request, &queue);
  grpc::Status status;
  call->StartCall();
  call->Finish(&response, &status, &status);
  void* tag = nullptr;
  bool is_ok = false;
  queue.Next(&tag, &is_ok);
  return status;
}

/// Why a stream has ended before its answer came.
template <class Stream>
grpc::Status early_end_of(Stream& stream) {
  const grpc::Status status = stream.Finish();
  return status.ok() ? grpc::Status(grpc::UNKNOWN, "the stream ended without an answer") : status;
}

}  // namespace

Coordination::Coordination(const std::string& endpoint, std::string token)
    : channel_(connect(endpoint)),
      kv_(etcdserverpb::KV::NewStub(channel_)),
      lease_(etcdserverpb::Lease::NewStub(channel_)),
      watch_(etcdserverpb::Watch::NewStub(channel_)),
      token_(std::move(token)) {}

std::unique_ptr<grpc::ClientContext> Coordination::make_context() const {
  auto context = std::make_unique<grpc::ClientContext>();
  context->set_deadline(std::chrono::system_clock::now() + timeout_);
  add_token(*context, token_);
  return context;
}

grpc::Status Coordination::grant(std::chrono::seconds ttl, std::int64_t& lease) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_ttl(ttl.count());
  etcdserverpb::LeaseGrantResponse response;
  grpc::Status status = lease_->LeaseGrant(make_context().get(), request, &response);
  lease = response.id();
  return status;
}

grpc::Status Coordination::renew(std::int64_t lease, std::chrono::seconds& ttl) {
  const auto context = make_context();
  const auto stream = lease_->LeaseKeepAlive(context.get());
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(lease);
  etcdserverpb::LeaseKeepAliveResponse response;
  if (!stream->Write(request) || !stream->Read(&response)) return early_end_of(*stream);
  context->TryCancel();
  ttl = std::chrono::seconds(response.ttl());
  return ttl.count() > 0 ? grpc::Status::OK : grpc::Status(grpc::NOT_FOUND, "the lease has ended");
}

grpc::Status Coordination::revoke(std::int64_t lease) {
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(lease);
  etcdserverpb::LeaseRevokeResponse response;
  return lease_->LeaseRevoke(make_context().get(), request, &response);
}

grpc::Status Coordination::lock(const std::string& name, std::int64_t lease, std::string& key) {
  v3lockpb::LockRequest request;
  request.set_name(name);
  request.set_lease(lease);
  v3lockpb::LockResponse response;
  grpc::Status status =
      call_by_path(channel_, *make_context(), "/v3lockpb.Lock/Lock", request, response);
  key = response.key();
  return status;
}

grpc::Status Coordination::unlock(const std::string& key) {
  v3lockpb::UnlockRequest request;
  request.set_key(key);
  v3lockpb::UnlockResponse response;
  return call_by_path(channel_, *make_context(), "/v3lockpb.Lock/Unlock", request, response);
}

grpc::Status Coordination::watch_a_put(const std::string& key) {
  const auto context = make_context();
  const auto stream = watch_->Watch(context.get());
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(key);
  etcdserverpb::WatchResponse heard;
  if (!stream->Write(request) || !stream->Read(&heard)) return early_end_of(*stream);

  etcdserverpb::PutRequest put;
  put.set_key(key);
  etcdserverpb::PutResponse done;
  grpc::Status status = kv_->Put(make_context().get(), put, &done);
  const auto has_heard_it = [&] {
    return !heard.events().empty() &&
           heard.events().rbegin()->kv().mod_revision() >= done.header().revision();
  };
  while (status.ok() && !has_heard_it()) {
    if (!stream->Read(&heard)) return early_end_of(*stream);
  }
  context->TryCancel();
  return status;
}

bool Coordination::await_no_keys(const std::string& prefix, std::chrono::seconds limit) {
  etcdserverpb::RangeRequest request;
  request.set_key(prefix);
  request.set_range_end(prefix + '\xff');
  request.set_count_only(true);
  const auto latest = std::chrono::steady_clock::now() + limit;
  while (std::chrono::steady_clock::now() < latest) {
    etcdserverpb::RangeResponse response;
    if (kv_->Range(make_context().get(), request, &response).ok() && response.count() == 0)
      return true;
    std::this_thread::sleep_for(kBetweenCounts);
  }
  return false;
}

}  // namespace raftkit::jepsen

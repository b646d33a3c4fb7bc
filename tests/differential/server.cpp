#include "differential/server.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

#include <grpcpp/generic/generic_stub.h>

#include "jepsen-lite/token.hpp"

namespace kvstore::differential {

using etcdserverpb::KV;
using etcdserverpb::Lease;
using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;
using raftkit::jepsen::Cluster;

namespace {

constexpr std::chrono::seconds kPatience{10};
constexpr std::chrono::seconds kStartLimit{30};

const google::protobuf::MethodDescriptor& method_of(const google::protobuf::Message& request) {
  const google::protobuf::FileDescriptor& file = *request.GetDescriptor()->file();
  for (int service = 0; service < file.service_count(); ++service) {
    for (int i = 0; i < file.service(service)->method_count(); ++i) {
      const auto& method = *file.service(service)->method(i);
      if (method.input_type() == request.GetDescriptor()) return method;
    }
  }
  throw std::logic_error("no method takes " + std::string(request.GetDescriptor()->name()));
}

/// Seconds that are left depend on when it is asked; keys and leases have no order.
void blank(etcdserverpb::LeaseTimeToLiveResponse& response) {
  if (response.ttl() > 0) response.set_ttl(1);
  std::sort(response.mutable_keys()->begin(), response.mutable_keys()->end());
}
void blank(etcdserverpb::LeaseLeasesResponse& response) {
  std::sort(response.mutable_leases()->begin(),
            response.mutable_leases()->end(),
            [](const auto& one, const auto& other) { return one.id() < other.id(); });
}
void blank(google::protobuf::Message&) {}

/// Everything from the zero byte on.
template <class Request>
Request everything() {
  Request request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  return request;
}

}  // namespace

std::string error_text(const grpc::Status& status) {
  return "error " + std::to_string(status.error_code()) + ": " + status.error_message();
}

/// One stream each.
struct Server::Watcher {
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientReaderWriter<WatchRequest, WatchResponse>> stream;
  WatchCreateRequest request;
};

Server::Server(raftkit::jepsen::ClusterOptions options) : options_(std::move(options)) {
  start();
}
Server::~Server() = default;

void Server::start() {
  watchers_.clear();
  process_.reset();
  process_ = std::make_unique<Cluster>(options_);
  process_->start(0);
  process_->wait_until_serving(0, kStartLimit);
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);  // an answer may have many large values
  channel_ = grpc::CreateCustomChannel(
      process_->endpoint(0), grpc::InsecureChannelCredentials(), arguments);
  kv_ = KV::NewStub(channel_);
  lease_ = Lease::NewStub(channel_);
  watch_ = etcdserverpb::Watch::NewStub(channel_);
}

void Server::prepare(grpc::ClientContext& context) const {
  context.set_deadline(std::chrono::system_clock::now() + kPatience);
  raftkit::jepsen::add_token(context, token_);
}

std::pair<grpc::Status, std::unique_ptr<google::protobuf::Message>> Server::call_method(
    const google::protobuf::Message& request) {
  using google::protobuf::Message;
  const auto& method = method_of(request);
  const std::string path =
      "/" + std::string(method.service()->full_name()) + "/" + std::string(method.name());
  std::unique_ptr<Message> response(google::protobuf::MessageFactory::generated_factory()
                                        ->GetPrototype(method.output_type())
                                        ->New());
  grpc::ClientContext context;
  prepare(context);
  grpc::CompletionQueue queue;
  grpc::TemplatedGenericStub<Message, Message> stub(channel_);
  const auto pending = stub.PrepareUnaryCall(&context, path, request, &queue);
  grpc::Status status;
  pending->StartCall();
  pending->Finish(response.get(), &status, &status);
  void* tag = nullptr;
  bool is_ok = false;
  queue.Next(&tag, &is_ok);
  return {status, std::move(response)};
}

template <class Response>
std::string Server::shown(Response response) {
  response.mutable_header()->clear_cluster_id();
  response.mutable_header()->clear_member_id();
  response.mutable_header()->clear_raft_term();
  change_revisions(response, [this](std::int64_t revision) { return revision - before_; });
  if (response.header().revision() > 0) revision_ = response.header().revision();
  blank(response);
  return one_line(response);
}

template <class Response, class Request, class Method>
std::string Server::call(Method method, Request request) {
  change_revisions(request, [this](std::int64_t revision) { return revision + before_; });
  grpc::ClientContext context;
  prepare(context);
  Response response;
  const grpc::Status status = method(&context, request, &response);
  return status.ok() ? shown(std::move(response)) : error_text(status);
}

template <class Response, class Request, class Method>
Response Server::must(Method method, const Request& request) {
  grpc::ClientContext context;
  prepare(context);
  Response response;
  const grpc::Status status = method(&context, request, &response);
  if (!status.ok()) throw std::runtime_error(options_.server + ": " + error_text(status));
  return response;
}

void Server::begin(Kinds kinds) {
  try {
    process_->check_running();
  } catch (const raftkit::jepsen::MemberEnded&) {
    start();
  }
  watchers_.clear();
  if (kinds.leases) {
    const auto leases = must<etcdserverpb::LeaseLeasesResponse>(
        [this](auto... all) { return lease_->LeaseLeases(all...); },
        etcdserverpb::LeaseLeasesRequest());
    for (const auto& lease : leases.leases()) {
      etcdserverpb::LeaseRevokeRequest request;
      request.set_id(lease.id());
      must<etcdserverpb::LeaseRevokeResponse>(
          [this](auto... all) { return lease_->LeaseRevoke(all...); }, request);
    }
  }
  // A deletion that deletes nothing makes no revision, which could then be compacted already.
  auto put = etcdserverpb::PutRequest();
  put.set_key("a");
  must<etcdserverpb::PutResponse>([this](auto... all) { return kv_->Put(all...); }, put);
  const auto deleted = must<etcdserverpb::DeleteRangeResponse>(
      [this](auto... all) { return kv_->DeleteRange(all...); },
      everything<etcdserverpb::DeleteRangeRequest>());
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(deleted.header().revision());
  compaction.set_physical(true);
  must<etcdserverpb::CompactionResponse>([this](auto... all) { return kv_->Compact(all...); },
                                         compaction);
  before_ = deleted.header().revision() - 1;
  revision_ = 1;
}

std::string Server::perform(const Operation& operation) {
  return std::visit([this](const auto& request) { return ask(request); }, operation.request);
}

std::string Server::ask(const etcdserverpb::PutRequest& request) {
  return call<etcdserverpb::PutResponse>([this](auto... all) { return kv_->Put(all...); }, request);
}
std::string Server::ask(const etcdserverpb::RangeRequest& request) {
  return call<etcdserverpb::RangeResponse>([this](auto... all) { return kv_->Range(all...); },
                                           request);
}
std::string Server::ask(const etcdserverpb::DeleteRangeRequest& request) {
  return call<etcdserverpb::DeleteRangeResponse>(
      [this](auto... all) { return kv_->DeleteRange(all...); }, request);
}
std::string Server::ask(const etcdserverpb::TxnRequest& request) {
  return call<etcdserverpb::TxnResponse>([this](auto... all) { return kv_->Txn(all...); }, request);
}
std::string Server::ask(const etcdserverpb::CompactionRequest& request) {
  return call<etcdserverpb::CompactionResponse>(
      [this](auto... all) { return kv_->Compact(all...); }, request);
}
std::string Server::ask(const etcdserverpb::LeaseGrantRequest& request) {
  return call<etcdserverpb::LeaseGrantResponse>(
      [this](auto... all) { return lease_->LeaseGrant(all...); }, request);
}
std::string Server::ask(const etcdserverpb::LeaseRevokeRequest& request) {
  return call<etcdserverpb::LeaseRevokeResponse>(
      [this](auto... all) { return lease_->LeaseRevoke(all...); }, request);
}
std::string Server::ask(const etcdserverpb::LeaseTimeToLiveRequest& request) {
  return call<etcdserverpb::LeaseTimeToLiveResponse>(
      [this](auto... all) { return lease_->LeaseTimeToLive(all...); }, request);
}
std::string Server::ask(const etcdserverpb::LeaseLeasesRequest& request) {
  return call<etcdserverpb::LeaseLeasesResponse>(
      [this](auto... all) { return lease_->LeaseLeases(all...); }, request);
}
std::string Server::ask(const etcdserverpb::LeaseKeepAliveRequest& request) {
  grpc::ClientContext context;
  prepare(context);
  const auto stream = lease_->LeaseKeepAlive(&context);
  stream->Write(request);
  stream->WritesDone();
  std::string text;
  etcdserverpb::LeaseKeepAliveResponse response;
  while (stream->Read(&response))
    text += shown(response);
  const grpc::Status status = stream->Finish();
  return status.ok() ? text : text + error_text(status);
}

std::string Server::ask(WatchCreateRequest request) {
  auto watcher = std::make_unique<Watcher>();
  prepare(watcher->context);
  watcher->request = request;
  watcher->stream = watch_->Watch(&watcher->context);
  change_revisions(request, [this](std::int64_t revision) { return revision + before_; });
  WatchRequest message;
  *message.mutable_create_request() = request;
  watcher->stream->Write(message);
  WatchResponse created;
  if (!watcher->stream->Read(&created)) return error_text(watcher->stream->Finish());
  if (!created.canceled()) watchers_.push_back(std::move(watcher));
  return shown(created);
}

std::vector<std::string> Server::finish_watches() {
  std::vector<std::string> all;
  for (const auto& watcher : watchers_)
    all.push_back(heard_by(*watcher));
  watchers_.clear();
  return all;
}

/// Changes a key that it watches: the events of that are the last ones to wait for.
std::string Server::heard_by(Watcher& watcher) {
  const auto& filters = watcher.request.filters();
  const bool hears_deletions = filters.empty() || filters[0] != WatchCreateRequest::NODELETE;
  const std::string key =
      watcher.request.key().empty() ? std::string(1, '\0') : watcher.request.key();
  etcdserverpb::PutRequest put;
  put.set_key(key);
  ask(put);
  std::int64_t last = revision_;
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key(key);
  ask(erase);
  if (hears_deletions) last = revision_;

  std::string text;
  WatchResponse response;
  while (watcher.stream->Read(&response)) {
    if (response.canceled()) return text + "\n" + shown(response);
    change_revisions(response, [this](std::int64_t revision) { return revision - before_; });
    // How many there are in one message is the server's business.
    for (const auto& event : response.events())
      text += "\n" + one_line(event);
    if (response.events_size() > 0 && response.events().rbegin()->kv().mod_revision() >= last) {
      watcher.context.TryCancel();
      return text;
    }
  }
  return text + "\nnothing more: " + error_text(watcher.stream->Finish());
}

}  // namespace kvstore::differential

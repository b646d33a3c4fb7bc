#include "jepsen-lite/client.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::chrono::milliseconds kRequestTimeout{2000};

}  // namespace

Outcome outcome_of(const grpc::Status& status) {
  if (status.ok()) return Outcome::answered;
  const std::string& text = status.error_message();
  for (const char* each : {"etcdserver: leader changed",
                           "etcdserver: no leader",
                           "etcdserver: no disk space for the Raft log on this member",
                           "etcdserver: server stopped",
                           "etcdserver: too many requests"}) {
    if (text == each) return Outcome::did_not_happen;
  }
  return text.starts_with("failed to connect to all addresses") ? Outcome::did_not_happen
                                                                : Outcome::unknown;
}

std::shared_ptr<grpc::Channel> connect(const std::string& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments);
}

std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> connect_to_stores(
    const std::vector<std::string>& endpoints) {
  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs;
  stubs.reserve(endpoints.size());
  for (const std::string& endpoint : endpoints)
    stubs.push_back(etcdserverpb::KV::NewStub(connect(endpoint)));
  return stubs;
}

void set_deadline(grpc::ClientContext& context) {
  context.set_deadline(std::chrono::system_clock::now() + kRequestTimeout);
}

}  // namespace raftkit::jepsen

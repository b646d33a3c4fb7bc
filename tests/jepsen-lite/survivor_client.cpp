#include "jepsen-lite/survivor_client.hpp"

#include <deque>
#include <stdexcept>
#include <utility>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/token.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::chrono::milliseconds kBetweenPuts{25};
constexpr std::chrono::seconds kPutTimeout{1};
constexpr std::chrono::seconds kLatestFirstPut{60};
// The lease and the watch outlast every round that passes.
constexpr std::chrono::minutes kLongestRound{10};

struct PendingPut {
  grpc::ClientContext context;
  etcdserverpb::PutResponse response;
  grpc::Status status;
  std::unique_ptr<grpc::ClientAsyncResponseReader<etcdserverpb::PutResponse>> call;
};

}  // namespace

SurvivorClient::SurvivorClient(Cluster& cluster,
                               const std::vector<std::size_t>& survivors,
                               std::string key)
    : cluster_(cluster),
      key_(std::move(key)),
      leases_(cluster.endpoint(survivors.front()), cluster.token()) {
  for (const std::size_t member : survivors)
    stores_.push_back(etcdserverpb::KV::NewStub(connect(cluster.endpoint(member))));
  cluster_.await("a lease is granted", [&] { return leases_.grant(kLongestRound, lease_).ok(); });
  open_watch(cluster.endpoint(survivors.back()));
  if (!write(kLatestFirstPut)) throw std::runtime_error("cannot put " + key_ + " before the loss");
}

void SurvivorClient::open_watch(const std::string& endpoint) {
  watches_ = etcdserverpb::Watch::NewStub(connect(endpoint));
  watch_context_.set_deadline(std::chrono::system_clock::now() + kLongestRound);
  watch_context_.set_wait_for_ready(true);
  add_token(watch_context_, cluster_.token());
  watch_ = watches_->Watch(&watch_context_);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key(key_);
  etcdserverpb::WatchResponse created;
  if (!watch_->Write(request) || !watch_->Read(&created) || created.canceled())
    throw std::runtime_error("cannot watch " + key_ + " at " + endpoint);
}

std::optional<SurvivorClient::Time> SurvivorClient::write(std::chrono::seconds limit) {
  etcdserverpb::PutRequest request;
  request.set_key(key_);
  grpc::CompletionQueue queue;
  std::deque<PendingPut> puts;
  std::optional<Time> acknowledged;
  void* tag = nullptr;
  bool is_ok = false;
  const Time latest = std::chrono::steady_clock::now() + limit;
  while (!acknowledged && std::chrono::steady_clock::now() < latest) {
    const auto now = std::chrono::system_clock::now();
    PendingPut& put = puts.emplace_back();
    put.context.set_deadline(now + kPutTimeout);
    add_token(put.context, cluster_.token());
    put.call = stores_[puts.size() % stores_.size()]->AsyncPut(&put.context, request, &queue);
    put.call->Finish(&put.response, &put.status, &put);
    while (!acknowledged &&
           queue.AsyncNext(&tag, &is_ok, now + kBetweenPuts) == grpc::CompletionQueue::GOT_EVENT) {
      const auto& done = *static_cast<const PendingPut*>(tag);
      if (!done.status.ok()) continue;
      acknowledged = std::chrono::steady_clock::now();
      acknowledged_revision_ = done.response.header().revision();
    }
  }
  for (PendingPut& put : puts)
    put.context.TryCancel();
  queue.Shutdown();
  while (queue.Next(&tag, &is_ok)) {
  }
  return acknowledged;
}

void SurvivorClient::check_watch() {
  std::int64_t version = 0;
  std::int64_t revision = 0;
  while (revision < acknowledged_revision_) {
    etcdserverpb::WatchResponse response;
    if (!watch_->Read(&response) || response.canceled()) {
      throw std::runtime_error("the watch of " + key_ + " ended before revision " +
                               std::to_string(acknowledged_revision_));
    }
    for (const mvccpb::Event& event : response.events()) {
      if (event.kv().version() != ++version) {
        throw std::runtime_error("the watch of " + key_ + " delivered version " +
                                 std::to_string(event.kv().version()) + " instead of " +
                                 std::to_string(version));
      }
      revision = event.kv().mod_revision();
    }
  }
  watch_context_.TryCancel();
}

void SurvivorClient::check_lease() {
  cluster_.await("the lease from before the loss is renewed", [&] {
    std::chrono::seconds ttl{0};
    const grpc::Status status = leases_.renew(lease_, ttl);
    if (status.error_code() == grpc::NOT_FOUND)
      throw std::runtime_error("lease " + std::to_string(lease_) + " did not survive the loss");
    return status.ok();
  });
}

void SurvivorClient::revoke_lease() {
  cluster_.await("the lease from before the loss is revoked", [&] {
    const grpc::Status status = leases_.revoke(lease_);
    return status.ok() || status.error_code() == grpc::NOT_FOUND;
  });
}

}  // namespace raftkit::jepsen

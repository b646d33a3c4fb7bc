// A client of one of the two servers, with revisions counted from an empty store.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "differential/operation.hpp"
#include "jepsen-lite/cluster.hpp"
#include "proto/rpc.grpc.pb.h"

namespace kvstore::differential {

[[nodiscard]] std::string error_text(const grpc::Status& status);

/// Owner: the test's thread.
class Server {
 public:
  /// Starts it, with data of its own.
  explicit Server(raftkit::jepsen::ClusterOptions options);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  Server(Server&&) = delete;
  Server& operator=(Server&&) = delete;
  ~Server();

  /// Kills the server if it runs, and starts it with the data that it has.
  void start();
  /// Deletes keys, leases and history, so that revisions count from 1 again; starts it anew if it
  /// has ended.
  void begin(Kinds kinds);
  /// What it answers, as text: errors with code and message; without what differs between any two
  /// servers. A watcher stays until finish_watches().
  std::string perform(const Operation& operation);
  /// What each watcher has been told up to now, in the order of their creation.
  std::vector<std::string> finish_watches();
  /// Calls the unary method that takes this type of request, and returns its response unchanged.
  std::pair<grpc::Status, std::unique_ptr<google::protobuf::Message>> call_method(
      const google::protobuf::Message& request);
  /// Later calls carry this token. With an empty one they are anonymous.
  void set_token(std::string token) { token_ = std::move(token); }

  /// That of the last answer that had one.
  [[nodiscard]] std::int64_t revision() const { return revision_; }

 private:
  struct Watcher;

  void prepare(grpc::ClientContext& context) const;
  template <class Response, class Request, class Method>
  std::string call(Method method, Request request);
  /// Without the text, for what must not fail.
  template <class Response, class Request, class Method>
  Response must(Method method, const Request& request);
  template <class Response>
  std::string shown(Response response);

  std::string ask(const etcdserverpb::PutRequest& request);
  std::string ask(const etcdserverpb::RangeRequest& request);
  std::string ask(const etcdserverpb::DeleteRangeRequest& request);
  std::string ask(const etcdserverpb::TxnRequest& request);
  std::string ask(const etcdserverpb::CompactionRequest& request);
  std::string ask(const etcdserverpb::LeaseGrantRequest& request);
  std::string ask(const etcdserverpb::LeaseRevokeRequest& request);
  std::string ask(const etcdserverpb::LeaseKeepAliveRequest& request);
  std::string ask(const etcdserverpb::LeaseTimeToLiveRequest& request);
  std::string ask(const etcdserverpb::LeaseLeasesRequest& request);
  std::string ask(etcdserverpb::WatchCreateRequest request);
  std::string heard_by(Watcher& watcher);

  raftkit::jepsen::ClusterOptions options_;
  std::unique_ptr<raftkit::jepsen::Cluster> process_;
  std::shared_ptr<grpc::Channel> channel_;
  std::string token_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  std::unique_ptr<etcdserverpb::Lease::Stub> lease_;
  std::unique_ptr<etcdserverpb::Watch::Stub> watch_;
  std::vector<std::unique_ptr<Watcher>> watchers_;
  std::int64_t before_ = 0;  ///< what real revisions have more than those that are shown
  std::int64_t revision_ = 1;
};

}  // namespace kvstore::differential

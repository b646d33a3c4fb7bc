// A client of the data members that survive the loss of a site.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/coordination.hpp"
#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen {

/// It holds a lease and a watch from before the loss, and finds out when writes resume. Failed
/// checks throw std::runtime_error. Owner: the cluster's thread; write() may run on another one.
class SurvivorClient {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// Takes a lease, and watches and writes `key`, which must be new. `cluster` must outlive it.
  SurvivorClient(Cluster& cluster, const std::vector<std::size_t>& survivors, std::string key);

  /// Starts a put every 25 ms, without waiting for the earlier ones, so that a put that is lost
  /// with a leader delays nothing. Returns when the first was acknowledged, or nothing if none was
  /// within `limit`.
  [[nodiscard]] std::optional<Time> write(std::chrono::seconds limit);
  /// Requires that the watch delivers every version of the key up to the last acknowledged one.
  void check_watch();
  /// Requires that the lease can be renewed.
  void check_lease();
  void revoke_lease();

 private:
  void open_watch(const std::string& endpoint);

  Cluster& cluster_;
  std::string key_;
  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stores_;
  std::int64_t acknowledged_revision_ = 0;
  Coordination leases_;
  std::int64_t lease_ = 0;
  std::unique_ptr<etcdserverpb::Watch::Stub> watches_;
  grpc::ClientContext watch_context_;
  std::unique_ptr<grpc::ClientReaderWriter<etcdserverpb::WatchRequest, etcdserverpb::WatchResponse>>
      watch_;
};

}  // namespace raftkit::jepsen

// A client of one member's lease, lock and watch services.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include <grpcpp/grpcpp.h>

#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen {

/// Each call blocks for at most the timeout. Owner: one thread.
class Coordination {
 public:
  /// With an empty token the calls are anonymous.
  explicit Coordination(const std::string& endpoint, std::string token = {});

  void set_timeout(std::chrono::milliseconds timeout) { timeout_ = timeout; }

  [[nodiscard]] grpc::Status grant(std::chrono::seconds ttl, std::int64_t& lease);
  /// NOT_FOUND if the lease has ended. Otherwise it lasts for `ttl` from the start of the call.
  [[nodiscard]] grpc::Status renew(std::int64_t lease, std::chrono::seconds& ttl);
  [[nodiscard]] grpc::Status revoke(std::int64_t lease);
  /// Waits for the lock; `key` is what unlock() takes.
  [[nodiscard]] grpc::Status lock(const std::string& name, std::int64_t lease, std::string& key);
  [[nodiscard]] grpc::Status unlock(const std::string& key);
  /// Watches `key`, puts it, and succeeds when the watch has delivered that put.
  [[nodiscard]] grpc::Status watch_a_put(const std::string& key);
  /// Whether all keys that start with `prefix` are gone within `limit`.
  [[nodiscard]] bool await_no_keys(const std::string& prefix, std::chrono::seconds limit);

 private:
  [[nodiscard]] std::unique_ptr<grpc::ClientContext> make_context() const;

  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  std::unique_ptr<etcdserverpb::Lease::Stub> lease_;
  std::unique_ptr<etcdserverpb::Watch::Stub> watch_;
  std::chrono::milliseconds timeout_{1000};
  std::string token_;
};

}  // namespace raftkit::jepsen

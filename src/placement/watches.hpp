// Lets a caller on any host wait until a query has another answer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>

#include "placement/router.hpp"

namespace raftkit::placement {

/// Asks a replica to reply when its answer is not `known`. The caller then makes a query.
struct ParkRequest {
  std::uint64_t id = 0;
  GroupId group = {};
  Bytes question = {};
  Bytes known = {};
  bool is_cancelled = false;  ///< It withdraws the sender's request with that ID.

  static auto fields(auto& self) {
    return std::tie(self.id, self.group, self.question, self.known, self.is_cancelled);
  }
};

/// It routes the queries of this host's watches, and parks their requests at any replica. Trouble
/// with a parked request just leads to another query. Owner: the engine's strand.
class Watches final : private runtime::SharedWatches::Port {
 public:
  Watches(LocalHost& local_host, LocalCalls& local, Router& router)
      : local_host_(local_host), local_(local), router_(router) {}

  /// Parks the requests of all hosts from now on.
  void serve();
  /// The limits are the same for all calls.
  void add(runtime::WatchCall call, std::chrono::milliseconds retry_for);
  void tick();
  /// Ends this host's watches with `stopped`.
  void close() { callers_.end_all(Errc::stopped); }

 private:
  using Watch = runtime::SharedWatches::Watch;
  using WatchPtr = runtime::SharedWatches::WatchPtr;
  class Parked;

  void query(const WatchPtr& watch, const detail::CallPtr& call) override;
  void park(const WatchPtr& watch) override;
  void withdraw(const Watch& watch) override;
  [[nodiscard]] bool is_in_touch(const Watch& watch) const override {
    return watch.parked_on != NodeId{0};
  }
  void send(const WatchPtr& watch);
  void on_hint(const WatchPtr& watch, const Result<Bytes>& reply);
  void take(NodeId from, const ParkRequest& request, runtime::HostRequests::Reply reply);
  void review_replicas();

  LocalHost& local_host_;
  LocalCalls& local_;
  Router& router_;
  runtime::SharedWatches callers_{*this};
  std::chrono::milliseconds retry_for_{0};
  std::shared_ptr<void> own_place_;  // of the watch that send() is parking
  std::map<std::pair<NodeId, std::uint64_t>, std::weak_ptr<Parked>> parked_;  // at its replicas
  std::set<GroupId> watched_;  // the replicas that have any
};

}  // namespace raftkit::placement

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

/// A watch alternates between a routed query and a request that is parked at a replica. Only the
/// query's answer reaches the caller, so any trouble with the parked request just leads to another
/// query. Owner: the engine's strand.
class Watches {
 public:
  Watches(Site& site, LocalCalls& local, Router& router)
      : site_(site), local_(local), router_(router) {}

  /// Parks the requests of all hosts from now on.
  void serve();
  void add(ParkRequest request, const Router::QueryLimits& limits, Router::Answer done);
  void tick();
  /// Ends this host's watches with `stopped`.
  void close();

 private:
  struct Watch {
    ParkRequest request;
    Router::QueryLimits limits;
    Router::Answer done;
    std::shared_ptr<void> place;
    NodeId parked_on = {};
  };
  class Parked;

  void query(std::uint64_t id);
  void on_answer(std::uint64_t id, Result<Bytes> answer);
  void park(std::uint64_t id);
  void on_hint(std::uint64_t id, const Result<Bytes>& reply);
  void take(NodeId from, const ParkRequest& request, runtime::HostRequests::Reply reply);
  void review_replicas();

  Site& site_;
  LocalCalls& local_;
  Router& router_;
  std::map<std::uint64_t, Watch> watches_;  // of this host's callers
  std::map<std::pair<NodeId, std::uint64_t>, std::weak_ptr<Parked>> parked_;  // at its replicas
  std::set<GroupId> watched_;  // the replicas that have any
};

}  // namespace raftkit::placement

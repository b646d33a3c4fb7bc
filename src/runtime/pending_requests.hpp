// The table of requests that wait for a reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

#include "base/unique_function.hpp"

namespace raftkit::runtime {

/// A request's handler may add and end other requests. Owner: the engine's strand.
class PendingRequests {
 public:
  using Reply = base::UniqueFunction<void(Result<Bytes>)>;

  void add(NodeId peer, std::uint64_t id, std::uint64_t timeout_ticks, Reply done) {
    // The first tick may come at once.
    pending_[peer].emplace(id, Pending{now_ + timeout_ticks + 1, std::move(done)});
  }
  /// Does nothing if the request has ended.
  void end(NodeId peer, std::uint64_t id, Result<Bytes> reply) {
    const auto requests = pending_.find(peer);
    if (requests == pending_.end()) return;
    const auto request = requests->second.extract(id);
    if (requests->second.empty()) pending_.erase(requests);
    if (!request.empty()) request.mapped().done(std::move(reply));
  }
  /// Ends the requests to the peers that `is_lost` selects with `why`, and those whose time is
  /// over.
  template <class IsLost>
  void fail_if(Errc why, const IsLost& is_lost) {
    std::vector<std::pair<NodeId, std::uint64_t>> over;
    for (const auto& [peer, requests] : pending_) {
      const bool are_lost = is_lost(peer);
      for (const auto& [id, request] : requests) {
        if (are_lost || request.deadline <= now_) over.emplace_back(peer, id);
      }
    }
    for (const auto& [peer, id] : over)
      end(peer, id, why);
  }
  void fail(NodeId peer, Errc why) {
    fail_if(why, [peer](NodeId each) { return each == peer; });
  }
  template <class IsLost>
  void tick(const IsLost& is_lost) {
    ++now_;
    fail_if(Errc::timed_out, is_lost);
  }

  [[nodiscard]] bool empty() const { return pending_.empty(); }
  [[nodiscard]] std::size_t count(NodeId peer) const {
    return pending_.contains(peer) ? pending_.at(peer).size() : 0;
  }

 private:
  struct Pending {
    std::uint64_t deadline = 0;
    Reply done;
  };

  std::map<NodeId, std::map<std::uint64_t, Pending>> pending_;
  std::uint64_t now_ = 0;  // in ticks
};

}  // namespace raftkit::runtime

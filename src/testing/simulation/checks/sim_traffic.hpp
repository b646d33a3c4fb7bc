// The checks of all that one simulated process sends and receives.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "raftkit/transport.hpp"

#include "testing/simulation/sim_world.hpp"

namespace raftkit::testing {

/// Stands between the transport and the engine. Owner: that process.
class SimTraffic final : public SimTap {
 public:
  SimTraffic(SimWorld& world, SimHost& host) : world_(world), host_(host) {}

  void on_message(Envelope envelope, StoreId store) override;
  void on_peer(PeerReport report) override;
  Result<void> admit(const Introduction& peer) override;
  Result<std::unique_ptr<SnapshotSink>> accept_snapshot(const Envelope& envelope) override;

  void hears(NodeId host) override { heard_at_[host] = world_.now(); }
  void sends(Envelope& envelope) override;
  [[nodiscard]] bool sends_notices(NodeId host, const Bytes& notices) override;
  void sends_snapshot(const Envelope& envelope,
                      SnapshotSource& source,
                      std::size_t others) override;
  void sent_snapshot(const Envelope& envelope, const Result<void>& outcome) override;
  void stores_snapshot_content() const override;
  [[nodiscard]] SimTime snapshot_time() override {
    return between(world_.random, milliseconds(1), world_.settings.transfer_delay);
  }
  [[nodiscard]] std::size_t slow_chunk_bytes(GroupId group) const override;

  /// A heartbeat for the replica that this host had before `replica` arrives only now. Its commit
  /// index lies beyond the new replica's log.
  void deliver_late_message(const SimReplica& replica);
  void deliver_again(const SimNotice& sent);
  /// Each of the next messages to other hosts that holds more than a beat is lost.
  void lose_notices(std::size_t messages) { notices_to_lose_ = messages; }

  /// Returns whether anything has come from `host` at `since` or later.
  [[nodiscard]] bool was_heard(NodeId host, SimTime since) const {
    const auto heard = heard_at_.find(host);
    return heard != heard_at_.end() && heard->second >= since;
  }
  [[nodiscard]] bool is_connected(NodeId host) const { return connected_.contains(host); }

 private:
  /// What a leader has sent to one follower, in one term and on one connection.
  struct Sent {
    Term term;
    Index first = {};          // of the last append with entries
    std::uint64_t starts = 0;  // of the follower
    std::size_t bytes = 0;     // of the appends in a row that began there
    std::size_t largest = 0;   // of those
  };

  void deliver(Envelope envelope, StoreId store);
  void check_repetition(const Envelope& envelope, NodeId host);

  SimWorld& world_;
  SimHost& host_;
  std::map<NodeId, SimTime> heard_at_;
  std::set<NodeId> connected_;
  std::map<GroupId, Envelope> last_heartbeats_;
  std::map<NodeId, std::map<GroupId, Sent>> sent_;
  std::size_t notices_to_lose_ = 0;
};

}  // namespace raftkit::testing

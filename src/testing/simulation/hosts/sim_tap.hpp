// The place between a simulated transport and its engine, at which checks see the traffic.
#pragma once

#include "raftkit/transport.hpp"

#include "testing/simulation/sim_clock.hpp"

namespace raftkit::testing {

/// By itself it passes everything on. Owner: its process.
class SimTap : public TransportHandler {
 public:
  void pass_on_to(TransportHandler& engine) { engine_ = &engine; }

  void on_message(Envelope envelope, StoreId store) override {
    engine_->on_message(std::move(envelope), store);
  }
  void on_peer(PeerReport report) override { engine_->on_peer(std::move(report)); }
  Result<void> admit(const Introduction& peer) override { return engine_->admit(peer); }
  [[nodiscard]] Index knows_up_to() const override { return engine_->knows_up_to(); }
  Result<std::unique_ptr<SnapshotSink>> accept_snapshot(const Envelope& envelope) override {
    return engine_->accept_snapshot(envelope);
  }
  [[nodiscard]] MembershipPtr membership() const override { return engine_->membership(); }

  virtual void hears(NodeId /*host*/) {}
  virtual void sends(Envelope& /*envelope*/) {}
  /// Returns false if the notices are to be lost.
  [[nodiscard]] virtual bool sends_notices(NodeId /*host*/, const Bytes& /*notices*/) {
    return true;
  }
  /// `others` is the number of snapshots that this host is sending already.
  virtual void sends_snapshot(const Envelope& /*envelope*/,
                              SnapshotSource& /*source*/,
                              std::size_t /*others*/) {}
  virtual void sent_snapshot(const Envelope& /*envelope*/, const Result<void>& /*outcome*/) {}
  virtual void stores_snapshot_content() const {}
  /// Returns how long a receiver takes to make a snapshot durable.
  [[nodiscard]] virtual SimTime snapshot_time() { return milliseconds(200); }
  /// Returns the size of a slow snapshot's chunks, of which each takes seconds, or else 0.
  [[nodiscard]] virtual std::size_t slow_chunk_bytes(GroupId /*group*/) const { return 0; }

 protected:
  TransportHandler* engine_ = nullptr;
};

}  // namespace raftkit::testing

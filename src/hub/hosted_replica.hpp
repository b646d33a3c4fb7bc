// What only a replica on a Host does: it sleeps, exchanges notices, and shares the host's memory.
#pragma once

#include <cstddef>
#include <cstdint>

#include "hub/balancer.hpp"
#include "hub/founding.hpp"
#include "hub/replica.hpp"
#include "hub/sleep_policy.hpp"

namespace raftkit::hub {

/// A single Node has a plain Replica, and so none of this. Owner: hub.
class HostedReplica final : public Replica {
 public:
  enum class WakeCause : std::uint8_t { queue, caller, leader, peer };
  enum class Self : std::uint8_t { included, excluded };

  using Replica::Replica;

  /// The replica waits for its turn to wake.
  void start() override;
  void request(base::UniqueFunction<void()> call) override;
  [[nodiscard]] driver::Driver& input() override;
  void begin_stop(base::UniqueFunction<void()> done) override;
  void end_stop() override;
  [[nodiscard]] State state() const override { return sleep_.state(); }
  [[nodiscard]] HostedReplica* hosted() override { return this; }

  void wake(WakeCause cause);
  void seek_leader();
  void take_turn();
  /// Notices from `host` may have been lost.
  void on_gap(NodeId host);
  void notify(NodeId member, NoticeKind kind, Index index = {}, Errc error = {});
  void on_notice(NodeId host, StoreId store, const Notice& notice);
  void on_inquiry(NodeId host, const Notice& notice);

  [[nodiscard]] SleepPolicy& sleep() { return sleep_; }
  [[nodiscard]] Founding& founding() { return founding_; }
  [[nodiscard]] Balancer& balancer() { return balancer_; }
  [[nodiscard]] bool is_available(NodeId member) const;
  [[nodiscard]] bool has_quorum(Self self) const;
  /// Returns whether neither the member, which may be this one, nor its host has a fault.
  [[nodiscard]] bool works(NodeId member) const;
  /// As driver::Distances::is_current(), with the faults of the host.
  [[nodiscard]] bool is_current(NodeId member) const {
    return works(member) && driver_->distances().is_near(member);
  }
  /// Returns whether the available voters are a quorum only with one whose disk is full.
  [[nodiscard]] bool needs_full_voter() const;
  /// Checks that a member can be added on `host`. Errors: already_exists · not_supported.
  [[nodiscard]] Result<void> check_new_host(NodeId host) const;

 private:
  void tick() override;
  void after_flush() override;
  [[nodiscard]] bool takes(const Envelope& envelope) override;
  void on_report(const PeerReport& report) override;
  void write(PersistBatch batch) override;
  void account_memory();
  void set_absent(Peer& peer, bool is_absent);
  void set_state(State state);
  void wake_as_follower(NodeId leader, WakeCause cause);

  // hosted_replica_notices.cpp
  void send(std::span<Envelope> envelopes) override;
  [[nodiscard]] bool only_commits(const Envelope& envelope) const;
  void notify_all(NoticeKind kind, Index index = {}, Errc error = {});
  void introduce();
  void on_sleep(const Notice& notice);
  void on_wake(const Notice& notice);
  /// Checks the sender of `introduce` or `welcome`, and tells it if it is refused.
  [[nodiscard]] bool admits(StoreId store, const Notice& notice);
  void on_introduce(StoreId store, const Notice& notice);
  void on_absent(Peer& peer);
  void invite(const Peer& peer);

  SleepPolicy sleep_{context_, *this};
  Founding founding_{context_, *this};
  Balancer balancer_{context_, *this};
  std::uint64_t next_introduction_ = 0;
  std::size_t held_bytes_ = 0;
  bool may_probe_ = false;       // An empty append may be a probe, which needs its reply.
  bool writes_in_bulk_ = false;  // It is new, has not published itself, and has had no request.
};

}  // namespace raftkit::hub

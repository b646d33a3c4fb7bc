// One group on a host: a driver, connected to what the groups share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/unique_function.hpp"
#include "driver/driver.hpp"
#include "hub/context.hpp"
#include "hub/introductions.hpp"
#include "hub/notices.hpp"
#include "hub/peers.hpp"
#include "hub/sleep_policy.hpp"

namespace raftkit::hub {

class Hub;

/// Hub::add() makes it. It may outlive Hub::remove(), but not the hub; after end_stop() its driver
/// refuses all requests.
///
/// Owner: hub.
class Replica final : private driver::Ports {
 public:
  using State = SleepPolicy::State;

  /// Lets the driver begin. In a shared hub it waits for its turn to wake.
  void start();

  /// Wakes the group and runs `call`, which makes a request of input(). A turn takes only so many
  /// requests of one group; the rest runs in later turns, in order.
  void request(base::UniqueFunction<void()> call);
  /// The same without waking the group.
  void after_requests(base::UniqueFunction<void()> call);
  /// Returns the driver for a request, or for a worker's report. The next turn flushes it.
  [[nodiscard]] driver::Driver& input();
  void fetched(FetchId id, Result<std::vector<Entry>> entries);

  /// As in the driver. Hub::remove() must follow.
  void begin_stop(base::UniqueFunction<void()> done);
  void end_stop();

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] NodeId member() const { return driver_->options().raft.id; }
  [[nodiscard]] State state() const { return sleep_.state(); }
  [[nodiscard]] const driver::Driver& driver() const { return *driver_; }
  [[nodiscard]] const Peers& peers() const { return peers_; }
  /// Checks that a member can be added on `host`. Errors: already_exists · not_supported.
  [[nodiscard]] Result<void> check_new_host(NodeId host) const;

  [[nodiscard]] bool leads() const { return driver_->soft_state().role == Role::leader; }
  [[nodiscard]] bool may_lead(NodeId node) const;
  [[nodiscard]] bool is_available(NodeId member) const;
  [[nodiscard]] bool can_take_over(NodeId voter) const;
  enum class Self : std::uint8_t { included, excluded };
  [[nodiscard]] bool has_quorum(Self self) const;
  /// Returns the voter to which this leader must hand over because of its host's disk, if any.
  [[nodiscard]] std::optional<NodeId> needed_successor() const;

 private:
  friend class Hub;

  /// Why a replica wakes.
  enum class Cause : std::uint8_t { queue, caller, leader, peer };

  Replica(Context& context, GroupId group, GroupPorts& ports)
      : context_(context), group_(group), ports_(ports), metrics_(context.metrics) {}

  // replica.cpp
  void run(base::UniqueFunction<void()>& call);
  void defer(base::UniqueFunction<void()> call);
  void run_oldest();
  void flush();
  void account_memory();
  void tick();
  void receive(Envelope envelope, StoreId store);
  void on_report(const PeerReport& report);
  /// Reports all connections if the members have changed.
  void report_connections();
  void report_connection(Peer& peer);
  void set_absent(Peer& peer, bool is_absent);
  void start_fetch(const FetchRequest& request);
  void start_transfer(const SnapshotSlots::Wish& wish);
  [[nodiscard]] Envelope between_hosts(Envelope envelope) const;

  // replica_ports.cpp: driver::Ports
  void send(std::span<Envelope> envelopes) override;
  void membership_changed(const MembershipPtr& membership, std::vector<PeerAddress> peers) override;
  [[nodiscard]] Result<std::string> normalize_peer_url(const std::string& url) const override;
  void write(PersistBatch batch) override;
  void write_later(PersistBatch batch) override;
  void fetch(const FetchRequest& request) override;
  void compact(const SnapshotMeta& snapshot, Index keep_from) override;
  void apply(driver::ApplyBatch batch) override { ports_.apply(std::move(batch)); }
  void restore(const SnapshotMeta& snapshot) override;
  void save_snapshot(const SnapshotMeta& snapshot) override { ports_.save_snapshot(snapshot); }
  void send_snapshot(Envelope request, const SnapshotMeta& current) override;
  void drop_snapshot(EntryId last) override { ports_.drop_snapshot(last); }
  [[nodiscard]] std::uint64_t now() const override { return context_.ports.now(); }
  void set_alarm(std::uint32_t milliseconds) override;
  driver::HealthPorts& health() override { return ports_.health(); }
  void observe(const Event& event) override { ports_.observe(event); }
  void observe_stall(const driver::StallReport& report) override { ports_.observe_stall(report); }
  void status_changed() override;
  void failed(const Error& error) override { ports_.failed(error); }

  // replica_sleep.cpp
  void set_state(State state);
  void wake(Cause cause);
  void wake_as_follower(NodeId leader, Cause cause);
  void seek_leader();
  void take_turn();
  /// Notices from `host` may have been lost.
  void on_gap(NodeId host);
  void fall_asleep();

  // replica_notices.cpp
  void notify(NodeId member, NoticeKind kind, Index index = {}, Errc error = {});
  void notify_all(NoticeKind kind, Index index = {});
  void introduce();
  void on_notice(NodeId host, StoreId store, const Notice& notice);
  void on_sleep(const Notice& notice);
  void on_wake(const Notice& notice);
  /// Checks the sender of `introduce` or `welcome`, and tells it if it is refused.
  [[nodiscard]] bool admits(StoreId store, const Notice& notice);
  void on_introduce(StoreId store, const Notice& notice);
  void on_absent(Peer& peer);
  void invite(const Peer& peer);
  void on_inquiry(NodeId host, const Notice& notice);

  // replica_founding.cpp
  [[nodiscard]] bool is_founder() const;
  /// Returns whether `sender` must show that it has the same founders before its messages count.
  [[nodiscard]] bool is_unchecked(NodeId sender);
  [[nodiscard]] bool awaits_welcome(const Peer& peer);
  void ask_for_welcome(NodeId peer);
  void tick_founding();
  void on_welcome(NodeId sender);
  void report_rival(NodeId rival);
  /// `host` has sent something for `other`, which is another member of this group on this host.
  void on_called_as(NodeId other, NodeId host);

  // replica_leaders.cpp
  [[nodiscard]] bool ranks_first() const;
  [[nodiscard]] bool outranks_leader() const;
  [[nodiscard]] bool is_long_heard(NodeId member) const;
  void note_rank();
  void consider_claim();
  void on_claim(const Notice& notice);
  void hand_over(NodeId target, std::uint32_t pause_timeouts);

  Context& context_;
  GroupId group_;
  GroupPorts& ports_;
  GroupMetrics metrics_;
  std::unique_ptr<driver::Driver> driver_;
  Peers peers_;

  bool is_due_ = false;  // it is in Context::due
  bool has_new_peers_ = false;
  bool has_new_status_ = false;
  std::size_t requests_ = 0;  // taken since the last flush
  std::list<base::UniqueFunction<void()>> deferred_;
  Alarms::Time alarm_;
  std::size_t held_bytes_ = 0;
  std::size_t pending_writes_ = 0;
  std::size_t pending_fetches_ = 0;

  SleepPolicy sleep_{context_, *this};
  std::uint64_t next_introduction_ = 0;

  bool is_founding_ = false;  // it is new, has not published itself, and has had no request
  bool is_campaign_postponed_ = false;  // until the other founders have welcomed it
  Term first_term_;                     // of this run
  Introductions introductions_;

  bool is_claimant_ = false;
  Index claim_goal_;  // what was committed at the last look
  std::uint64_t next_hand_over_ = 0;
};

}  // namespace raftkit::hub

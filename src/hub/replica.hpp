// One group in a hub: a driver, connected to what the groups share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <span>
#include <vector>

#include "base/unique_function.hpp"
#include "driver/driver.hpp"
#include "hub/context.hpp"
#include "hub/peers.hpp"

namespace raftkit::hub {

class HostedReplica;

/// Hub::add() makes it. It may outlive Hub::remove(), but not the hub; after end_stop() its driver
/// refuses all requests.
///
/// Owner: hub.
class Replica : public driver::Ports {
 public:
  /// Only a HostedReplica is ever asleep or waiting: see SleepPolicy.
  enum class State : std::uint8_t { awake, asleep, waiting, ended };

  Replica(Context& context, GroupId group, ReplicaPorts& ports)
      : context_(context), group_(group), ports_(ports), metrics_(context.metrics) {}

  /// Lets the driver begin.
  virtual void start();
  /// Answers GroupPorts::restart().
  void restart(const driver::Recovered& recovered);
  /// Wakes the group and runs `call`, which makes a request of input(). A turn takes only so many
  /// requests of one group; the rest runs in later turns, in order.
  virtual void request(base::UniqueFunction<void()> call) { after_requests(std::move(call)); }
  /// The same without waking the group.
  void after_requests(base::UniqueFunction<void()> call);
  /// Returns the driver for a request, or for a worker's report. The next turn flushes it.
  [[nodiscard]] virtual driver::Driver& input();
  void fetched(FetchId id, Result<std::vector<Entry>> entries);

  /// As in the driver. Hub::remove() must follow.
  virtual void begin_stop(base::UniqueFunction<void()> done) {
    input().begin_stop(std::move(done));
  }
  virtual void end_stop();

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] NodeId member() const { return driver_->options().raft.id; }
  [[nodiscard]] virtual State state() const { return has_ended_ ? State::ended : State::awake; }
  [[nodiscard]] const driver::Driver& driver() const { return *driver_; }
  [[nodiscard]] const Peers& peers() const { return peers_; }
  /// Returns null for a single Node.
  [[nodiscard]] virtual HostedReplica* hosted() { return nullptr; }

 private:
  friend class Hub;
  friend class HostedReplica;

  void start_driver();
  void run_oldest();
  void flush();
  virtual void after_flush() {}
  virtual void tick() { input().tick(); }
  void receive(Envelope&& envelope, StoreId store);
  /// Returns whether the driver gets the message, which names members and not hosts.
  [[nodiscard]] virtual bool takes(const Envelope& /*envelope*/) { return true; }
  virtual void on_report(const PeerReport& report);
  /// Reports all connections if the members have changed.
  void report_connections();
  void report_connection(Peer& peer);
  void start_fetch(const FetchRequest& request);
  void start_transfer(const SnapshotSlots::Wish& wish);
  void submit(PersistBatch&& batch, LogJobs::Urgency urgency);
  void address_hosts(Envelope& envelope) const;

  // driver::Ports
  void send(std::span<Envelope> envelopes) override;
  void membership_changed(const MembershipPtr& membership, std::vector<PeerAddress> peers) override;
  [[nodiscard]] Result<std::string> normalize_peer_url(const std::string& url) const override {
    return context_.ports.normalize_peer_url(url);
  }
  void write(PersistBatch batch) override { submit(std::move(batch), LogJobs::Urgency::this_turn); }
  void write_later(PersistBatch batch) override {
    submit(std::move(batch), LogJobs::Urgency::next_tick);
  }
  void fetch(const FetchRequest& request) override {
    context_.fetches.add(peers_.host_of(request.peer), {group_, request});
  }
  void compact(const SnapshotMeta& snapshot, Index keep_from) override {
    context_.log.compact({group_, snapshot, keep_from});
  }
  void send_snapshot(Envelope request, const SnapshotMeta& current) override;
  [[nodiscard]] std::uint64_t now() const override { return context_.ports.now(); }
  void set_alarm(std::uint32_t milliseconds) override {
    context_.alarms.set(group_, alarm_, milliseconds);
  }
  [[nodiscard]] driver::GroupPorts& own() override { return ports_; }

  Context& context_;
  GroupId group_;
  ReplicaPorts& ports_;
  GroupMetrics metrics_;
  std::unique_ptr<driver::Driver> driver_;
  Peers peers_;

  bool is_due_ = false;  // it is in Context::due
  bool has_new_peers_ = false;
  bool has_ended_ = false;
  std::size_t requests_ = 0;  // taken since the last flush
  std::list<base::UniqueFunction<void()>> deferred_;
  Alarms::Time alarm_;
  std::size_t pending_writes_ = 0;
  std::size_t pending_fetches_ = 0;
};

}  // namespace raftkit::hub

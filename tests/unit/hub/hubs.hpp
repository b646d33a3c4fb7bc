// A few hubs in one thread, with logs in memory, a manual clock and a network without delay.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raftkit/storage.hpp"

#include "hub/hub.hpp"
#include "support/driver_group.hpp"
#include "unit/hub/fake_ports.hpp"

namespace raftkit::test {

inline constexpr int kTimeoutTicks = 10;

/// A replica, and a state machine that remembers its commands. Its snapshots have no content.
class FakeReplica final : public hub::ReplicaPorts {
 public:
  explicit FakeReplica(LogStorage& log) : log_(log) {}

  void read_entries(const FetchRequest& request) override;
  void apply(driver::ApplyBatch batch) override;
  void restore(const SnapshotMeta& snapshot) override;
  void save_snapshot(const SnapshotMeta& snapshot) override;
  void open_snapshot(Envelope request, const SnapshotMeta& current) override;
  void restart() override {}
  void drop_snapshot(EntryId /*last*/) override {}
  void observe(const Event& /*event*/) override {}
  void observe_stall(const driver::StallReport& /*report*/) override {}
  void status_changed() override {}
  void flushed() override {}
  void rebuild_state(const SnapshotMeta& /*snapshot*/, EntryId /*last*/) override {}
  void compute_digest(const SnapshotMeta& /*state*/, std::uint64_t /*round*/) override {}
  [[nodiscard]] bool is_receiving_state() const override { return false; }
  void observe_health(const driver::HealthReport& /*report*/) override {}
  void failed(const Error& error) override { failure = error; }

  std::unique_ptr<hub::Replica> replica;
  std::vector<std::function<void()>> jobs;
  bool is_blocked = false;  ///< the jobs wait
  std::vector<std::string> applied;
  std::vector<Envelope> captured;  ///< snapshots that are ready to be sent
  std::size_t captures = 0;
  std::size_t saves = 0;
  std::optional<Error> failure;

 private:
  LogStorage& log_;
};

/// A hub and its disk. The log survives a restart.
class FakeHost final : public FakeHostPorts {
 public:
  enum class Process : std::uint8_t { running, frozen, dead };

  /// Starts a new process with no group running.
  void boot(const hub::HubOptions& options);
  /// Lets the disk and the state machines do their jobs. Returns whether there were any.
  bool work();
  /// Ends the replica at once, as after a failure.
  void end(GroupId group);
  [[nodiscard]] SharedLog& shared_log() const { return dynamic_cast<SharedLog&>(*log); }

  Process process = Process::running;
  StoreId store;
  std::unique_ptr<LogStorage> log = storage::make_memory_log_storage();
  NullMetrics metrics;
  std::unique_ptr<hub::Hub> hub;
  std::map<GroupId, std::unique_ptr<FakeReplica>> groups;
  std::set<NodeId> connected;

  bool is_disk_hung = false;
  Result<void> write_outcome;      ///< an error makes every write of the groups fail
  std::optional<GroupId> garbled;  ///< this group's entries reach the log with a gap
  std::size_t log_writes = 0;
  std::uint64_t log_bytes = 0;    ///< what the log reports as its size
  std::vector<LogHolder> oldest;  ///< what it reports as its oldest part
  std::vector<GroupId> moved;

 private:
  bool work_on_disk();
  void write_all();

  std::vector<PersistBatch> taken_;  // They are being written, or are held.
  bool is_full_ = false;
};

/// Hosts are numbered from 1, and a lower number has a higher rank in every group. Hosts 1 to 3 are
/// the founders of each group.
class Hubs {
 public:
  struct Options {
    std::uint64_t hosts = 3;
    std::uint64_t groups = 1;  ///< they are numbered from 1, and brought to rest
    std::function<void(hub::HubOptions&)> tune_hub = [](hub::HubOptions&) {};
    std::function<void(driver::DriverOptions&)> tune_group = [](driver::DriverOptions&) {};
    MembershipPtr founders = nullptr;  ///< if set, it replaces hosts 1 to 3
  };
  using State = hub::Replica::State;
  using Reply = std::shared_ptr<Answer>;

  explicit Hubs(Options options);

  // --- life

  /// Starts the stored replica, or else a founder.
  void start(std::uint64_t host, std::uint64_t group);
  void join(std::uint64_t host, std::uint64_t group, std::uint64_t member);
  void found(std::uint64_t group);
  void end(std::uint64_t host, std::uint64_t group);
  /// The host's connections break, and its port refuses new ones.
  void kill(std::uint64_t id);
  /// The host keeps its connections, but gets neither ticks nor messages.
  // NOLINTNEXTLINE(readability-make-member-function-const): it changes a host
  void freeze(std::uint64_t id) { host(id).process = FakeHost::Process::frozen; }
  // NOLINTNEXTLINE(readability-make-member-function-const): it changes a host
  void thaw(std::uint64_t id) { host(id).process = FakeHost::Process::running; }
  /// Kills the host and starts it again with its stored groups.
  void restart(std::uint64_t id);

  // --- time

  /// Lets everything happen that needs no time.
  void settle();
  void tick(int count = 1);
  /// Ticks until the condition holds. Returns false if it does not hold after `most` ticks.
  [[nodiscard]] bool within(int most, const std::function<bool()>& condition);
  /// Ticks until all replicas on running hosts sleep. Returns false if they do not.
  [[nodiscard]] bool rest();

  // --- requests. They take effect with the next settle().

  Reply propose(std::uint64_t host, std::uint64_t group, const std::string& command);
  Reply read(std::uint64_t host, std::uint64_t group);
  /// Asks host 1 to change the group's members.
  Reply change(std::uint64_t group, MemberOperation operation, const Member& member);
  /// Ticks until the request is answered, and returns whether it has succeeded.
  [[nodiscard]] bool succeeds(const Reply& reply);

  // --- queries

  [[nodiscard]] FakeHost& host(std::uint64_t id) const { return *hosts_.at(NodeId{id}); }
  [[nodiscard]] hub::HubStatus status(std::uint64_t id) const { return host(id).hub->status(); }
  [[nodiscard]] FakeReplica& at(std::uint64_t id, std::uint64_t group) const {
    return *host(id).groups.at(GroupId{group});
  }
  [[nodiscard]] State state(std::uint64_t id, std::uint64_t group) const {
    return at(id, group).replica->state();
  }
  [[nodiscard]] RaftStatus raft(std::uint64_t id, std::uint64_t group) const {
    return at(id, group).replica->driver().status();
  }
  [[nodiscard]] bool leads(std::uint64_t id, std::uint64_t group) const {
    return raft(id, group).role == Role::leader;
  }
  /// Returns how many notices of this kind the hosts have sent.
  [[nodiscard]] std::size_t sent(hub::NoticeKind kind) const;

  /// If this returns true for a notice, the whole message with it is lost.
  std::function<bool(const hub::Notice&)> loses = [](const hub::Notice&) { return false; };
  /// The same for Raft's messages.
  std::function<bool(const Envelope&)> loses_message = [](const Envelope&) { return false; };
  std::vector<hub::Notice> notices;  ///< all that were sent
  std::vector<Envelope> messages;    ///< the same

 private:
  void boot(NodeId id);
  void create(FakeHost& host, GroupId group, NodeId member, const SnapshotMeta& beginning);
  void run(FakeHost& host, GroupId group);
  bool connect(NodeId id, FakeHost& from);
  bool deliver(NodeId id, FakeHost& from);
  void transfer_snapshots(FakeHost& from);
  [[nodiscard]] FakeHost* running(NodeId id) const;

  Options options_;
  std::map<NodeId, std::unique_ptr<FakeHost>> hosts_;
  std::uint64_t starts_ = 0;
};

}  // namespace raftkit::test

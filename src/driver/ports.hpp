// What a driver needs from the world. Under Asio these are threads and sockets, in a simulation
// events.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "raftkit/event.hpp"
#include "raftkit/log_storage.hpp"
#include "raftkit/ready.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/transport.hpp"

#include "base/interface.hpp"
#include "driver/health_report.hpp"
#include "driver/leadership/stalls.hpp"

namespace raftkit::driver {

/// Committed commands on their way to the state machine, and back with their results.
struct ApplyBatch {
  std::vector<Command> commands;
  std::vector<EntryId> own;  ///< entries of raftkit's own that lie among them
  EntryId last;  ///< of the entries this batch stands for; may lie beyond the last command
  std::vector<Bytes> results;  ///< filled by the port: one per command
  /// This batch, which is empty, and all later jobs fail with Errc::damaged until a restore.
  bool suspends = false;
  std::vector<std::uint32_t> checksums = {};  ///< filled by the port: the CRC-32C of each result
};

/// For how long committed commands may wait for more, so that one call of the state machine takes
/// them all. docs/decisions/0070-applying-when-needed.md has the reasons.
enum class ApplyDelay : std::uint8_t { none, few_milliseconds, until_tick };

/// What a group has for itself: its state machine, its snapshots, and those who watch it. The rules
/// are those of Ports.
class GroupPorts : public base::Interface {
 public:
  // The state machine's worker carries out the following five, in the order of the calls.

  /// StateMachine::apply. Ends in Driver::applied.
  virtual void apply(ApplyBatch batch) = 0;
  /// Replaces the state by the stored snapshot. Ends in Driver::restored.
  virtual void restore(const SnapshotMeta& snapshot) = 0;
  /// Makes the state as of `snapshot` durable: as a file, or in the state machine's own store. Ends
  /// in Driver::snapshot_saved.
  virtual void save_snapshot(const SnapshotMeta& snapshot) = 0;
  /// Restores the stored snapshot, and applies the log after it up to `last`. Ends in
  /// Repairs::rebuilt.
  virtual void rebuild_state(const SnapshotMeta& snapshot, EntryId last) = 0;
  /// Ends in Comparisons::answer.
  virtual void compute_digest(const SnapshotMeta& state, std::uint64_t round) = 0;

  /// The damaged log is whole again: recovers it anew, and replaces the driver.
  virtual void restart() = 0;

  /// A stored snapshot is not needed any more.
  virtual void drop_snapshot(EntryId last) = 0;
  /// Returns whether a snapshot for a repair is arriving.
  [[nodiscard]] virtual bool is_receiving_state() const = 0;

  virtual void observe(const Event& event) = 0;
  virtual void observe_stall(const StallReport& report) = 0;
  virtual void observe_health(const HealthReport& report) = 0;
  /// Leader, role, term or membership are not what they were; look at Driver::status.
  virtual void status_changed() = 0;
  /// The node cannot go on. The driver sends and writes nothing from now on.
  virtual void failed(const Error& error) = 0;
};

/// What the groups of a host share: the network, the log and the clock. Every call starts something
/// and returns at once; how it ends is reported to the driver by the method named. Calls of one
/// kind are carried out in order. Never calls the driver from inside.
class Ports : public base::Interface {
 public:
  [[nodiscard]] virtual GroupPorts& own() = 0;

  /// Messages to peers. May lose them.
  virtual void send(std::span<Envelope> envelopes) = 0;
  /// These are the members now, and these the nodes to be connected with: the other members, and
  /// those that say they are in a state that this node has not reached yet.
  virtual void membership_changed(const MembershipPtr& membership,
                                  std::vector<PeerAddress> peers) = 0;
  /// Transport::normalize_peer_url.
  [[nodiscard]] virtual Result<std::string> normalize_peer_url(const std::string& url) const {
    return url;
  }

  /// LogStorage::write. Ends in Driver::persisted, in order. What finds no room is held, with all
  /// that comes after it, and Driver::log_is_full called. The port retries what is held, and calls
  /// Driver::log_has_room when all of it is done.
  virtual void write(PersistBatch batch) = 0;
  /// The same for a batch that is not worth waking the disk for: it keeps its place in the order,
  /// but may wait for the disk's next job, or the next tick.
  virtual void write_later(PersistBatch batch) = 0;
  /// LogStorage::read. Ends in Driver::fetched.
  virtual void fetch(const FetchRequest& request) = 0;
  /// LogStorage::compact. Ends in Driver::compacted. It passes writes that are held. If it
  /// finds no room itself, the port retries it.
  virtual void compact(const SnapshotMeta& snapshot, Index keep_from) = 0;

  /// Sends a snapshot: the stored one that the message names or, if the state machine keeps its own
  /// store, the state as of `current`. Ends in Driver::snapshot_sent.
  virtual void send_snapshot(Envelope request, const SnapshotMeta& current) = 0;

  /// Nanoseconds of a clock that never goes back and goes on while the machine sleeps. Asked only
  /// for leases and repairs.
  [[nodiscard]] virtual std::uint64_t now() const = 0;
  /// Calls Driver::alarm after this time; a new request replaces an old one.
  virtual void set_alarm(std::uint32_t milliseconds) = 0;
};

}  // namespace raftkit::driver

// The interfaces through which a hub and its replicas act: threads and sockets under Asio, and
// events in a simulation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "raftkit/transport.hpp"

#include "driver/ports.hpp"
#include "hub/log_maintenance.hpp"
#include "hub/notices.hpp"

namespace raftkit::hub {

/// An event of the host as a whole, for the operator's log.
struct HostEvent {
  enum class Kind : std::uint8_t {
    log_full,
    log_has_room,
    log_held,     ///< some groups keep the log above its limit: Hub::status() names them
    disk_hung,    ///< the host hands its leaderships over
    peer_silent,  ///< nothing has come from `peer` for an election timeout
    peer_heard,
    peer_foreign,     ///< `peer` has another origin
    founders_differ,  ///< `peer` has founded `group` with another list
    member_differs,   ///< `peer` expects the member `detail` of `group` here
    compaction_held,
    peer_unreachable,  ///< connections to `peer` keep failing, lately with `detail`
  };

  Kind kind = Kind::log_full;
  NodeId peer = {};
  std::string detail = {};
  GroupId group = {};
};

/// What all groups share. Every call returns at once, and never calls the hub from inside. Nodes
/// are named by their host IDs here.
class HostPorts : public base::Interface {
 public:
  // These are the calls of Transport and GroupTransport.

  virtual void send(std::span<Envelope> envelopes) = 0;
  virtual void set_peers(std::vector<PeerAddress> peers) = 0;
  [[nodiscard]] virtual Result<std::string> normalize_peer_url(const std::string& url) const = 0;
  [[nodiscard]] virtual bool carries_groups(NodeId host) const = 0;
  virtual void queue_notices(NodeId host, Bytes notices) = 0;
  [[nodiscard]] virtual std::size_t queued_bytes(NodeId host) const = 0;
  virtual void report_when_drained(NodeId host) = 0;

  // These are jobs for the disk, and keep their order.

  /// Queues a write, which may wait for wake_disk() or the next other job. Ends in Hub::written().
  virtual void write(PersistBatch batch) = 0;
  virtual void wake_disk() = 0;
  /// Retries the writes that are held because the disk was full, if there are any.
  virtual void try_held() = 0;
  /// Lets the writes of these groups, and of no others, pass while the disk is full.
  virtual void use_reserve(const std::set<GroupId>& /*groups*/) {}
  /// When all earlier writes are done or held, drops the held ones of the released groups, and
  /// calls hub::carry_out(). Ends in Hub::maintained().
  virtual void maintain(LogMaintenance maintenance) = 0;

  /// As driver::Ports::now().
  [[nodiscard]] virtual std::uint64_t now() const = 0;
  /// Calls Hub::alarm() after this time. A new request replaces the previous one.
  virtual void set_alarm(std::uint32_t milliseconds) = 0;

  /// Another host has sent `invite` or `dismiss`. Only a host that owns its replicas acts on them.
  virtual void on_placement(NodeId /*host*/, const Notice& /*notice*/) {}
  /// Returns why that replica has failed or could not start, or 0.
  [[nodiscard]] virtual Errc failure_of(const ReplicaId& /*replica*/) const { return {}; }
  virtual void observe(const HostEvent& event) = 0;
  /// The log has failed. All groups fail after this call.
  virtual void failed(const Error& error) = 0;
};

/// What a replica needs from its group beside what its driver does. The driver's jobs end in the
/// driver that Replica::input() returns.
class ReplicaPorts : public driver::GroupPorts {
 public:
  /// LogStorage::read, when the turn of a fetch has come. Ends in Replica::fetched().
  virtual void read_entries(const FetchRequest& request) = 0;
  /// Opens the snapshot for `request`, which is addressed to a host, when its turn has come. Goes
  /// on with Hub::begin_transfer().
  virtual void open_snapshot(Envelope request, const SnapshotMeta& current) = 0;
  /// The driver has been flushed, so its status may be different.
  virtual void flushed() = 0;
};

/// Returns the member that sent a message between hosts.
[[nodiscard]] inline NodeId sender_of(const Envelope& envelope) {
  return envelope.from_member == NodeId{0} ? envelope.from : envelope.from_member;
}

/// Returns the member that a message between hosts is for.
[[nodiscard]] inline NodeId receiver_of(const Envelope& envelope) {
  return envelope.to_member == NodeId{0} ? envelope.to : envelope.to_member;
}

}  // namespace raftkit::hub

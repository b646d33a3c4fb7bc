// The other hosts: their addresses, their liveness, and the notices to and from them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/transport.hpp"

#include "hub/notices.hpp"
#include "hub/options.hpp"
#include "hub/ports.hpp"
#include "hub/snapshot_tickets.hpp"

namespace raftkit::hub {

/// One failure detector for all groups. Every tick this host sends each other host a numbered beat,
/// from the strand that runs the groups. A host is *heard* until an election timeout, or four of
/// its own intervals if that is more, pass without a beat, or until its port refuses a connection.
///
/// A host whose beat names another origin than this host's is *foreign*, and is never heard. It
/// still gets beats, so that it finds out too.
///
/// Owner: hub.
class Links {
 public:
  Links(const HubOptions& options, HostPorts& ports) : options_(options), ports_(ports) {}

  // --- which hosts there are

  /// A group has a member on this host. Each call is undone by a release() with the same address.
  void use(const PeerAddress& host);
  void release(const PeerAddress& host);
  /// These hosts are called only at these URLs, whatever the groups have recorded.
  void set_listed(std::map<NodeId, std::vector<std::string>> urls) {
    if (std::exchange(listed_, std::move(urls)) != listed_) is_announced_ = false;
  }
  /// Keeps a host that has called, so that it can be answered although no group knows it.
  /// Errors: overloaded.
  [[nodiscard]] Result<void> note_caller(const Introduction& host);
  /// Makes announce() pass the hosts to the transport even if they are the same.
  void touch() { is_announced_ = false; }
  /// Calls HostPorts::set_peers() if the hosts or their addresses have changed.
  void announce();

  // --- inputs

  void on_report(const PeerReport& report);
  void on_message(NodeId host);
  enum class Arrival : std::uint8_t {
    unknown_host,  ///< or a foreign one
    in_order,
    after_gap,  ///< notices may have been lost, or the host was not heard before
  };
  [[nodiscard]] Arrival on_notices(NodeId host, const Notices& notices);
  /// Returns the hosts that have just fallen silent.
  [[nodiscard]] std::vector<NodeId> tick();

  // --- outputs

  void notify(NodeId host, const Notice& notice);
  void notify_all(const Notice& notice);
  /// Sets what the next notices say about this host's disk.
  void set_cannot_write(bool cannot_write) { cannot_write_ = cannot_write; }
  void set_origin(std::uint64_t origin) { origin_ = origin; }
  /// Keeps a ticket at each host for which `is_wanted` holds, and at no other.
  void keep_tickets(const std::function<bool(NodeId)>& is_wanted);
  /// The host's next snapshot waits behind those of other senders.
  void give_ticket_back(NodeId host);
  /// Hands the notices and beats that are due to the transport. Returns whether there were any.
  bool send();

  // --- queries

  [[nodiscard]] std::vector<NodeId> hosts() const;
  /// Returns the report of the connection to `host`, or null if it is not connected.
  [[nodiscard]] const PeerReport* connection(NodeId host) const;
  /// The host is connected, but runs a single Node.
  [[nodiscard]] bool is_single_node(NodeId host) const;
  [[nodiscard]] bool takes_commit_notices(NodeId host) const;
  /// The host has granted a ticket, or cannot be asked for one.
  [[nodiscard]] bool admits_snapshot(NodeId host) const;
  [[nodiscard]] bool is_heard(NodeId host) const;
  /// Returns whether this host is connected to `host`, or has lately received anything from it.
  [[nodiscard]] bool shows_life(NodeId host) const;
  [[nodiscard]] std::uint64_t origin() const { return origin_; }
  /// Returns whether the host's last beat was foreign. Nothing that it sends may be used.
  [[nodiscard]] bool is_foreign(NodeId host) const { return foreign_.contains(host); }
  /// Returns a foreign host that has sent a beat within the last few election timeouts.
  [[nodiscard]] std::optional<PeerAddress> foreign_caller() const;
  /// Returns whether a caller has lately taken this host for another one, or for another cluster's.
  [[nodiscard]] bool is_mistaken_for_another() const { return now_ < misdirected_until_; }
  struct Clone {
    PeerReport refusal;  ///< `by` says whether it is this host or the peer that runs twice
    std::uint64_t at = 0;
  };
  /// Returns the last refusal of a second process with one host's ID.
  [[nodiscard]] const std::optional<Clone>& clone() const { return clone_; }
  /// Returns the refusal of a host that has another history of this cluster.
  [[nodiscard]] const std::optional<Error>& other_history() const { return other_history_; }
  [[nodiscard]] bool cannot_write(NodeId host) const;
  [[nodiscard]] bool knows_one_that_cannot_write() const;
  [[nodiscard]] bool says_cannot_write() const { return cannot_write_; }
  /// Returns the ticks for which the host has been heard without a break.
  [[nodiscard]] std::uint64_t heard_ticks(NodeId host) const;
  /// Returns the ticks since the host's last beat.
  [[nodiscard]] std::uint64_t silent_ticks(NodeId host) const;
  struct Outage {
    std::uint64_t ticks = 0;           ///< since the host was last connected, or heard
    std::optional<PeerReport> report;  ///< of the last failure, unless it is connected
  };
  [[nodiscard]] Outage outage_of(NodeId host) const;
  /// Returns the ticks since the start. They also pass for a group that sleeps.
  [[nodiscard]] std::uint64_t now() const { return now_; }

 private:
  struct Link {
    std::vector<std::pair<std::string, std::size_t>> urls;  // and how many groups name each
    std::size_t users = 0;
    std::vector<std::string> last_urls;  // used while no group names any
    std::uint64_t keep_until = 0;        // while it has no users

    std::optional<PeerReport> connection;
    bool carries_groups = false;
    std::optional<PeerReport> failure;  // the last one since it was connected
    std::uint64_t lost_at = 0;
    bool is_outage_reported = false;

    std::vector<Notice> queued;
    bool is_beat_due = false;
    std::uint64_t next_number = 0;

    std::optional<std::uint64_t> heard_since;
    std::uint64_t heard_at = 0;
    std::uint64_t alive_until = 0;  // after a message, or a handshake that this host has refused
    std::uint64_t beat_ticks = 1;   // between its beats
    std::uint64_t epoch = 0;
    std::uint64_t expected_number = 0;
    bool wants_beats = false;
    bool cannot_write = false;
  };

  [[nodiscard]] const Link* find(NodeId host) const;
  Link& find_or_add(NodeId host);
  void maybe_report_outage(NodeId host, Link& link);
  void set_ticket_of(NodeId host, std::uint64_t ticket);
  void keep(Link& link) const;
  [[nodiscard]] PeerAddress address_of(NodeId host, const Link& link) const;
  void send(NodeId host, Link& link);

  const HubOptions& options_;
  HostPorts& ports_;
  std::uint64_t now_ = 0;  // in ticks
  std::map<NodeId, Link> links_;
  /// Of links that have ended. The transport lingers, so a message from such a host can still
  /// renew the link, and the host then never introduces itself again.
  std::map<NodeId, std::vector<std::string>> former_urls_;
  std::map<NodeId, std::vector<std::string>> listed_;
  std::optional<Clone> clone_;
  std::optional<Error> other_history_;
  std::uint64_t misdirected_until_ = 0;
  std::uint64_t origin_ = 0;
  std::map<NodeId, std::uint64_t> foreign_;  // with the tick of the last beat
  SnapshotTickets tickets_{options_.max_snapshots};
  bool is_announced_ = true;
  bool has_output_ = false;
  bool cannot_write_ = false;
};

}  // namespace raftkit::hub

// The queues for the two expensive ways to catch a follower up: snapshots, and entries from disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "raftkit/message.hpp"
#include "raftkit/ready.hpp"

#include "hub/options.hpp"
#include "hub/outbox.hpp"

namespace raftkit::hub {

/// A snapshot gets a slot first, and is captured only then, so none is made to wait in a queue.
/// There is one slot per host, and HubOptions::max_snapshots in all. Voters come before learners,
/// and otherwise the order is that of arrival.
///
/// Owner: hub.
class SnapshotSlots {
 public:
  explicit SnapshotSlots(const HubOptions& options) : options_(options) {}

  struct Wish {
    GroupId group;
    NodeId host;
    NodeId member;
    Term term;
    bool is_for_voter = false;
  };

  void add(const Wish& wish);
  /// Returns a wish that has just got a slot, for a host for which `admits` holds.
  [[nodiscard]] std::optional<Wish> take_next(const std::function<bool(NodeId)>& admits = {});
  /// Returns whether this host could use a place at `host` now. A capture that takes long does not
  /// keep other senders waiting.
  [[nodiscard]] bool needs_place_at(NodeId host) const;
  /// The snapshot is captured. Returns false if the group has lost the slot meanwhile.
  [[nodiscard]] bool begin(GroupId group, NodeId host);
  /// Frees the host's slot. Returns its wish, unless that group has ended.
  [[nodiscard]] std::optional<Wish> end(NodeId host);
  /// Frees and returns the slots that others wait for and whose state machine does not deliver.
  [[nodiscard]] std::vector<Wish> tick();
  /// Forgets a group that has ended. A transfer that has begun keeps its slot until end().
  void drop(GroupId group);

 private:
  struct Waiting {
    Wish wish;
    std::uint64_t number = 0;
  };
  struct Queues {
    std::list<Waiting> voters;
    std::list<Waiting> learners;
  };
  struct Slot {
    Wish wish;
    std::uint64_t ticks = 0;
    bool has_begun = false;
    bool is_orphan = false;
  };

  /// Returns whether a waiting group could take the slot of `host`.
  [[nodiscard]] bool is_wanted(NodeId host) const;

  const HubOptions& options_;
  std::map<NodeId, Queues> waiting_;  // none is empty
  std::map<NodeId, Slot> slots_;
  std::uint64_t next_number_ = 0;
  /// Each slot that expires doubles the time limit, so that slow captures complete at last.
  std::uint32_t doublings_ = 0;
};

/// Reads of old entries run a few at a time and in the order of arrival, and wait while the
/// connection to their host is congested. This bounds the memory of many groups that catch up.
///
/// Owner: hub.
class FetchQueue {
 public:
  struct Wish {
    GroupId group;
    FetchRequest request;
  };

  void add(NodeId host, const Wish& wish) { waiting_[host].push_back(wish); }
  /// Returns a read that counts as running until ended() is called.
  [[nodiscard]] std::optional<Wish> take_next(const Outbox& outbox);
  void ended(std::size_t count) { running_ -= count; }
  void drop(GroupId group);

 private:
  static constexpr std::size_t kMostRunning = 16;

  std::map<NodeId, std::list<Wish>> waiting_;  // none is empty
  NodeId last_host_;
  std::size_t running_ = 0;
};

}  // namespace raftkit::hub

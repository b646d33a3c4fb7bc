// What all parts of the placement on one host share.
#pragma once

#include <chrono>

#include "raftkit/placement.hpp"

#include "placement/plan.hpp"
#include "runtime/group_manager.hpp"

namespace raftkit::placement {

struct Setup {
  PlacementOptions options;
  std::vector<Member> founding_hosts;
  std::vector<PeerAddress> contacts = {};      ///< the hosts through which this one joins
  std::map<GroupId, SeedFactory> backup = {};  ///< that the cluster starts from
  bool balances_leaders = true;
};

/// Owner: the engine's strand.
class Site {
 public:
  Site(runtime::GroupManager& host, Setup given);

  [[nodiscard]] const HostList& list() const { return *list_; }
  [[nodiscard]] const HostListPtr& shared_list() const { return list_; }
  /// Takes the list if it is newer, and connects to its hosts.
  void adopt(const Result<Bytes>& encoded);
  /// Adopts the list of this host's replica. `done` learns whether there was one.
  enum class Freshness : std::uint8_t { local, linearizable };
  void read_list(Freshness freshness, const std::function<void(bool)>& done);
  void connect();

  /// Returns the group's replica if it runs here, and otherwise null.
  [[nodiscard]] std::shared_ptr<runtime::Group> running(GroupId group) const;
  [[nodiscard]] std::uint64_t ticks_in(std::chrono::nanoseconds time) const;
  [[nodiscard]] NodeId id() const { return self.member.id; }

  runtime::GroupManager& manager;
  runtime::Engine& engine;
  runtime::HostRequests& requests;
  const Setup setup;
  const ListedHost self;
  const std::uint64_t timeout_ticks;  ///< the election timeout
  const Rules rules;
  std::uint64_t now = 0;  ///< in ticks
  bool is_stopping = false;
  bool is_impostor = false;  ///< The list has this host's ID with another data directory.

 private:
  [[nodiscard]] Rules make_rules() const;

  HostListPtr list_ = std::make_shared<const HostList>();
  std::vector<PeerAddress> linked_;
};

}  // namespace raftkit::placement

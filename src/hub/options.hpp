// The settings of a hub.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>

#include "raftkit/types.hpp"

namespace raftkit::hub {

/// HostOptions describes the limits. The defaults suit a single Node.
struct HubOptions {
  NodeId self;  ///< the host
  /// False for a single Node. Its only group is 0 and has no HostedReplica, and its log need not be
  /// a SharedLog.
  bool is_hosted = false;
  /// Drawn at each start, so that other hosts notice the restart.
  std::uint64_t epoch = 0;
  std::uint32_t election_timeout_ticks = 10;
  std::uint32_t tick_milliseconds = 100;

  std::uint64_t max_log_bytes = std::numeric_limits<std::uint64_t>::max();
  std::size_t max_held_bytes = std::numeric_limits<std::size_t>::max();
  std::size_t max_groups = 1;
  std::size_t max_waking = 1;
  std::size_t max_snapshots = std::numeric_limits<std::size_t>::max();

  bool balance_leaders = false;
  /// For so many election timeouts a host must have been heard before leaders move to or from it.
  std::uint32_t balance_after_timeouts = 30;
  std::function<std::uint64_t(GroupId, NodeId)> rank = {};  ///< empty: default_rank()

  /// How many bytes of bulk messages the transport may hold for one host. The rest waits here.
  std::size_t send_window_bytes = std::size_t{2} << 20;
  /// How many requests of one group a turn takes.
  std::size_t requests_per_turn = 256;
  /// The most that is moved for one group, and in one write, to free the log.
  std::uint64_t max_move_bytes = std::uint64_t{1} << 20;
};

}  // namespace raftkit::hub

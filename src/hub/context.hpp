// The parts of a hub that all of its replicas use.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "hub/alarms.hpp"
#include "hub/leaders.hpp"
#include "hub/links.hpp"
#include "hub/log_jobs.hpp"
#include "hub/memory.hpp"
#include "hub/metric_sums.hpp"
#include "hub/options.hpp"
#include "hub/outbox.hpp"
#include "hub/ports.hpp"
#include "hub/transfers.hpp"
#include "hub/wake_queue.hpp"

namespace raftkit::hub {

/// Its parts refer to `options`, so it must not be copied or moved. Owner: hub.
struct Context {
  const HubOptions options;
  HostPorts& ports;
  MetricSums metrics;

  std::uint64_t now = 0;          ///< in ticks
  std::vector<GroupId> due = {};  ///< the groups that the next turn flushes
  bool is_stopping = false;

  Links links{options, ports};
  Outbox outbox{options.send_window_bytes, ports};
  Alarms alarms{ports};
  LogJobs log{options, ports};
  Memory memory{options.max_held_bytes};
  SnapshotSlots snapshots{options};
  FetchQueue fetches = {};
  WakeQueue wake_queue{options.max_waking};
  Leaders leaders{options};
};

}  // namespace raftkit::hub

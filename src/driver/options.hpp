// The options of a driver.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "raftkit/raft_options.hpp"
#include "raftkit/state_machine.hpp"

#include "driver/reports/data_loss.hpp"
#include "driver/snapshotter.hpp"
#include "driver/timekeeper.hpp"

namespace raftkit::driver {

struct DriverOptions {
  RaftOptions raft;
  /// What this member publishes about itself at each start. Its `is_witness` overrides that of
  /// `raft`.
  Member self;
  StateMachineKind kind = StateMachineKind::in_memory;
  /// Drawn anew at each start, at random: what this process says must not be taken for what an
  /// earlier one has said.
  std::uint64_t incarnation = 0;
  std::uint32_t request_timeout_ticks = 70;
  std::size_t max_pending_bytes = std::size_t{256} << 20;  ///< proposals waiting for their answer
  std::size_t max_pending_reads = 100'000;
  std::size_t max_batch_bytes = std::size_t{1} << 20;  ///< proposals per propose call
  std::uint32_t failover_jitter_milliseconds = 50;
  /// How long a quorum's answer keeps a leader sure; with LeaseReads::by_clock, else 0.
  std::uint64_t lease_nanoseconds = 0;
  /// A leader makes voters of learners that have caught up.
  bool promote_learners = true;
  Snapshotter::Limits snapshots;
  std::uint32_t frequent_writes_per_tick = 2;  ///< see Outgoing
  std::uint32_t stall_timeout_ticks = 20;      ///< see StallWatch
  /// The node is one of many groups on a host. It then publishes itself only if the membership says
  /// something else, and on a full disk it takes a snapshot only when the host asks for one.
  bool is_hosted = false;
  const Remedies* remedies = &kNodeRemedies;
  std::uint32_t newest_version = 0;  ///< CommandVersions::newest
  std::optional<std::uint32_t> held_level = {};
  std::optional<std::uint32_t> cluster_hold = {};  ///< the level that a placed cluster holds
  /// A placed cluster's list has the hosts' addresses, so the group's own records may be out of
  /// date.
  bool may_share_urls = false;
  std::uint32_t digest_version = 0;
  std::uint32_t max_repairs = 0;
  std::uint32_t tick_milliseconds = 100;
  bool withdraws_verdict = false;
  bool waits_with_verdict = false;
  bool awaits_all_founders = false;
  Timekeeper* clock = nullptr;  ///< null if the commands carry no time; it outlives the driver
  /// A leader passes each command that may be a session request to it, before it appends that.
  std::function<void(Bytes&)> complete_command = {};

  [[nodiscard]] std::optional<std::uint32_t> lowest_hold() const {
    if (held_level && cluster_hold) return std::min(held_level, cluster_hold);
    return held_level ? held_level : cluster_hold;
  }
};

}  // namespace raftkit::driver

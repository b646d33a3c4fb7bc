// The set-ups of a run: how the cluster came to be, and what else happens in it.
#pragma once

#include <atomic>
#include <string>
#include <thread>

#include "cluster.hpp"
#include "options.hpp"

namespace raftkit::jepsen {

/// Starts all members, and waits until they serve. They begin from a backup, and with the older
/// program, if the set-ups say so.
void found_cluster(Cluster& cluster, const Options& options);

/// Restarts one member after the other with the program under test.
void upgrade_cluster(Cluster& cluster, const Options& options);

/// Takes backups from the members in turn, and restores each one that arrives whole. Owner: one
/// thread.
class Backups {
 public:
  /// Both arguments must outlive it.
  Backups(const Cluster& cluster, const Options& options);

  /// Returns whether there were backups, and all of them could be restored.
  [[nodiscard]] bool finish();

 private:
  std::atomic<int> restored_ = 0;
  std::atomic<int> unusable_ = 0;
  std::jthread thread_;
};

}  // namespace raftkit::jepsen

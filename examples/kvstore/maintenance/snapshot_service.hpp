// The method Maintenance.Snapshot, which streams a backup as etcd's snapshot file.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/disk.hpp"

#include "grpc/methods.hpp"
#include "maintenance/snapshot_transfer.hpp"
#include "platform/thread_pool.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Where the exports keep their temporary files.
struct SnapshotScratch {
  std::string directory;  ///< It belongs to the service alone.
  raftkit::storage::Disk* disk = &raftkit::storage::posix_disk();
};

/// Runs each export on a thread of its own. Owner: the calls' thread.
class SnapshotService {
 public:
  static constexpr std::size_t kMaxExports = 2;

  /// Removes the temporary files that a killed process has left. `context` must outlive it.
  SnapshotService(const ServiceContext& context, SnapshotScratch scratch);
  SnapshotService(const SnapshotService&) = delete;
  SnapshotService& operator=(const SnapshotService&) = delete;
  SnapshotService(SnapshotService&&) = delete;
  SnapshotService& operator=(SnapshotService&&) = delete;
  ~SnapshotService();  // It cancels the exports and waits for their threads.

  /// This object must outlive the calls of the method.
  void add_to(Methods& methods);
  /// Must be called about once a second.
  void tick(SnapshotTransfer::Clock::time_point now);
  /// Ends all calls, because the server stops.
  void stop();

 private:
  class Handler;

  void start(const std::shared_ptr<SnapshotTransfer>& transfer);
  void end_all(const Status& status);

  const ServiceContext& context_;
  const SnapshotScratch scratch_;
  std::vector<std::weak_ptr<SnapshotTransfer>> transfers_;
  std::uint64_t started_ = 0;
  std::atomic<std::size_t> running_ = 0;  // The exports' threads decrement it.
  platform::ThreadPool threads_{"kvstore-backup", kMaxExports};
};

}  // namespace kvstore

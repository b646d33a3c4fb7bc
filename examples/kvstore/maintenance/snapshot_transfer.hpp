// The sending side of one Maintenance.Snapshot call.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>

#include "grpc/call.hpp"
#include "maintenance/snapshot_pipe.hpp"

namespace kvstore {

/// Passes the messages of an export to the call, as fast as the client reads them. Owner: the
/// call's thread.
class SnapshotTransfer {
 public:
  using Clock = std::chrono::steady_clock;

  /// An export holds a view, which keeps compacted history and old value files on the disk.
  static constexpr std::chrono::seconds kLongestStall{60};

  /// `call` must outlive it.
  explicit SnapshotTransfer(Call& call) : call_(call) {}
  SnapshotTransfer(const SnapshotTransfer&) = delete;
  SnapshotTransfer& operator=(const SnapshotTransfer&) = delete;
  SnapshotTransfer(SnapshotTransfer&&) = delete;
  SnapshotTransfer& operator=(SnapshotTransfer&&) = delete;
  ~SnapshotTransfer();  // It cancels the export.

  /// Sends messages from the pipe until the client has enough to read.
  void send_more();
  /// The export has ended. If `outcome` is ok, the call finishes after the last message.
  void on_exported(const Status& outcome);
  /// Cancels the export and finishes the call, unless the call has finished.
  void end(const Status& status);
  /// Must be called about once a second. It drops a client that has stopped reading.
  void tick(Clock::time_point now);

  [[nodiscard]] const Call& call() const { return call_; }
  [[nodiscard]] const std::shared_ptr<SnapshotPipe>& pipe() const { return pipe_; }

 private:
  Call& call_;
  const std::shared_ptr<SnapshotPipe> pipe_ = std::make_shared<SnapshotPipe>();
  bool is_exported_ = false;
  std::size_t unread_at_tick_ = 0;
  std::optional<Clock::time_point> stalled_since_;
};

}  // namespace kvstore

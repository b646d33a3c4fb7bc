// The thread that writes a backup of a running node.
#include <condition_variable>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>

#include "raftkit/backup.hpp"
#include "raftkit/node.hpp"

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"

namespace raftkit {

namespace {

using Captured = Result<std::unique_ptr<SnapshotSource>>;

Error backup_cancelled() {
  return {Errc::stopped, "the backup was cancelled"};
}

/// Passes the captured state from the node to the backup's thread. Thread-safe.
class CaptureSlot {
 public:
  void put(Captured captured) {
    const std::lock_guard lock(mutex_);
    if (!is_cancelled_) captured_.emplace(std::move(captured));
    changed_.notify_all();
  }

  void cancel() {
    const std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    changed_.notify_all();
  }

  /// Waits for put() or cancel(). The node never answers if nobody runs its executor.
  Captured take() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return captured_ || is_cancelled_; });
    if (!captured_) return backup_cancelled();
    return *std::move(captured_);
  }

  [[nodiscard]] bool is_cancelled() const {
    const std::lock_guard lock(mutex_);
    return is_cancelled_;
  }

 private:
  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  std::optional<Captured> captured_;
  bool is_cancelled_ = false;
};

class CancellableSource final : public SnapshotSource {
 public:
  CancellableSource(SnapshotSource& inner, const CaptureSlot& slot) : inner_(inner), slot_(slot) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return inner_.meta(); }
  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (slot_.is_cancelled()) return backup_cancelled();
    return inner_.read(buffer);
  }

 private:
  SnapshotSource& inner_;
  const CaptureSlot& slot_;
};

Result<BackupInfo> write_captured(CaptureSlot& slot,
                                  const std::string& path,
                                  const BackupOptions& options) {
  const Captured captured = slot.take();
  if (!captured) return captured.error();
  // No cluster could start from such a backup, so it must not replace a useful one.
  if ((*captured)->meta().last.index <= driver::kBootstrap.index) {
    return Error(Errc::unavailable,
                 "this member has not applied any entry yet: try again when it has a leader");
  }
  CancellableSource source(**captured, slot);
  return write_backup(source, path, options);
}

class BackupThread final : public BackupTask {
 public:
  BackupThread(Node& node, std::string path, BackupOptions options, BackupHandler done) {
    node.async_capture([slot = slot_](error_code failed, std::unique_ptr<SnapshotSource> source) {
      if (!failed) return slot->put(std::move(source));
      slot->put(Error(failed, "the member's state could not be captured: " + failed.message()));
    });
    thread_ = std::thread(
        [this, path = std::move(path), options = std::move(options), done = std::move(done)] {
          done(base::no_throw(Errc::state_machine_failed,
                              [&] { return write_captured(*slot_, path, options); }));
        });
  }
  BackupThread(const BackupThread&) = delete;
  BackupThread(BackupThread&&) = delete;
  BackupThread& operator=(const BackupThread&) = delete;
  BackupThread& operator=(BackupThread&&) = delete;
  ~BackupThread()
      override {  // the thread reads from the state machine, which may be destroyed next
    slot_->cancel();
    thread_.join();
  }

 private:
  std::shared_ptr<CaptureSlot> slot_ = std::make_shared<CaptureSlot>();
  std::thread thread_;
};

}  // namespace

std::unique_ptr<BackupTask> async_backup(Node& node,
                                         std::string path,
                                         BackupOptions options,
                                         const BackupHandler& done) {
  try {
    return std::make_unique<BackupThread>(node, std::move(path), std::move(options), done);
  } catch (const std::system_error& thrown) {
    done(Error(Errc::overloaded,
               std::string("cannot start a thread for the backup: ") + thrown.what()));
    return nullptr;
  }
}

}  // namespace raftkit

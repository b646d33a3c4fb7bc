// The thread that writes a backup of a running node.
#include <atomic>
#include <chrono>
#include <future>
#include <system_error>
#include <thread>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/use_future.hpp>

#include "raftkit/backup.hpp"
#include "raftkit/node.hpp"

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/group.hpp"

namespace raftkit {

namespace {

using Captured = Result<std::unique_ptr<SnapshotSource>>;

Error backup_cancelled() {
  return {Errc::stopped, "the backup was cancelled"};
}

/// The captured state on its way from the node to the backup's thread. A future is set without the
/// node's executor. A posted handler could hold the source until after the state machine is gone.
class PendingSource {
 public:
  explicit PendingSource(Node& node) : source_(node.async_capture(boost::asio::use_future)) {}

  /// Threads: any.
  void cancel() { is_cancelled_ = true; }
  [[nodiscard]] bool is_cancelled() const { return is_cancelled_; }

  /// Waits for the node or for cancel(). The node never answers if nobody runs its executor.
  Captured take() {
    constexpr std::chrono::milliseconds poll_interval{10};
    while (source_.wait_for(poll_interval) != std::future_status::ready) {
      if (is_cancelled()) return backup_cancelled();
    }
    try {
      return source_.get();
    } catch (const boost::system::system_error& failed) {
      if (failed.code() == Errc::is_witness) {
        return Error(Errc::is_witness,
                     "this member is a witness, which stores no data: back up a data member");
      }
      return Error(failed.code(),
                   "the member's state could not be captured: " + failed.code().message());
    }
  }

 private:
  std::future<std::unique_ptr<SnapshotSource>> source_;
  std::atomic<bool> is_cancelled_ = false;
};

class CancellableSource final : public SnapshotSource {
 public:
  CancellableSource(SnapshotSource& inner, const PendingSource& pending)
      : inner_(inner), pending_(pending) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return inner_.meta(); }
  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (pending_.is_cancelled()) return backup_cancelled();
    return inner_.read(buffer);
  }

 private:
  SnapshotSource& inner_;
  const PendingSource& pending_;
};

Result<BackupInfo> write_captured(PendingSource& pending,
                                  const std::string& path,
                                  const BackupOptions& options) {
  const Captured captured = pending.take();
  if (!captured) return captured.error();
  // No cluster could start from such a backup, so it must not replace a useful one.
  if ((*captured)->meta().last.index <= driver::kBootstrap.index) {
    return Error(Errc::unavailable,
                 "this member has not applied any entry yet: try again when it has a leader");
  }
  CancellableSource source(**captured, pending);
  return write_backup(source, path, options);
}

class BackupThread final : public BackupTask {
 public:
  BackupThread(Node& node, std::string path, BackupOptions options, BackupHandler done)
      : pending_(node) {
    thread_ = std::thread(
        [this, path = std::move(path), options = std::move(options), done = std::move(done)] {
          done(base::no_throw(Errc::state_machine_failed,
                              [&] { return write_captured(pending_, path, options); }));
        });
  }
  BackupThread(const BackupThread&) = delete;
  BackupThread(BackupThread&&) = delete;
  BackupThread& operator=(const BackupThread&) = delete;
  BackupThread& operator=(BackupThread&&) = delete;
  ~BackupThread()
      override {  // the thread reads from the state machine, which may be destroyed next
    pending_.cancel();
    thread_.join();
  }

 private:
  PendingSource pending_;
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

void Node::back_up(std::string path,
                   BackupOptions options,
                   detail::Completion<Result<BackupInfo>> done) {
  const auto place = impl_->backups().add();
  const auto drop = [weak = std::weak_ptr(impl_), task = std::weak_ptr(place)] {
    if (const auto group = weak.lock()) group->backups().drop(task.lock());
  };
  const auto answer =
      [drop, on = executor(), done = std::make_shared<decltype(done)>(std::move(done))](
          Result<BackupInfo> written) {
        boost::asio::post(on, drop);  // The backup's thread cannot wait for itself.
        (*done)(std::move(written));
      };
  *place = raftkit::async_backup(*this, std::move(path), std::move(options), answer);
}

}  // namespace raftkit

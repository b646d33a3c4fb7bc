// The thread that writes a backup of a running node.
#include <algorithm>
#include <stop_token>
#include <system_error>
#include <thread>
#include <utility>

#include "raftkit/backup.hpp"
#include "raftkit/detail/awaited.hpp"
#include "raftkit/node.hpp"

#include "base/backup_stamp.hpp"
#include "base/heritage.hpp"
#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"
#include "core/lineage.hpp"
#include "driver/recovery.hpp"
#include "placement/cluster_backup.hpp"
#include "runtime/group.hpp"

namespace raftkit {

namespace {

/// The node sets it without its executor. A posted handler could hold the source until after the
/// state machine is gone.
using Capture = detail::Awaited<std::unique_ptr<SnapshotSource>>;

Error backup_cancelled() {
  return {Errc::stopped, "the backup was cancelled"};
}

/// Adds the stamp to a captured state, and ends when the backup is cancelled.
class SourceOfBackup final : public SnapshotSource {
 public:
  SourceOfBackup(SnapshotSource& inner, const base::BackupStamp& stamp, std::stop_token stop)
      : inner_(inner), meta_(inner.meta()), stop_(std::move(stop)) {
    meta_.membership = stamp.added_to(meta_.membership);
  }

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
  [[nodiscard]] Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (stop_.stop_requested()) return backup_cancelled();
    return inner_.read(buffer);
  }

 private:
  SnapshotSource& inner_;
  SnapshotMeta meta_;
  std::stop_token stop_;
};

/// A cluster that was founded again would replace the only copy of its predecessor's data.
bool has_foreign_backup(const std::string& path, const Membership& own, storage::Disk* disk) {
  const auto earlier = open_backup(path, {disk});
  const MembershipPtr members = earlier ? (*earlier)->meta().membership : nullptr;
  if (members == nullptr) return false;
  const auto theirs = base::Heritage::of(*members).origins;
  const base::Heritage ours = base::Heritage::of(own);
  if (theirs.empty() || std::ranges::find_first_of(theirs, ours.origins) != theirs.end())
    return false;
  const Index last = (*earlier)->meta().last.index;
  if (const auto mark = core::mark_at(members->lineage, last);
      mark && mark == core::mark_at(own.lineage, last))
    return false;
  // A successor that was restored from this very backup has all its data.
  const bool is_restored = ours.replaces({}, theirs.front()) && !core::mark_at(own.lineage, last) &&
                           core::mark_at(own.lineage, last + 1);
  return !is_restored;
}

Result<BackupInfo> write_captured(const Capture& capture,
                                  ClusterId cluster,
                                  const std::stop_token& stop,
                                  const std::string& path,
                                  const BackupOptions& options) {
  const auto captured = capture.wait(stop);
  if (stop.stop_requested()) return backup_cancelled();
  if (!captured && captured.error() == Errc::is_witness) {
    return Error(Errc::is_witness,
                 "this member is a witness, which stores no data: back up a data member");
  }
  if (!captured && (captured.error() == Errc::no_leader || captured.error() == Errc::timed_out)) {
    return Error(captured.error().code(),
                 "this member reaches no quorum or lags, so the backup could lack acknowledged "
                 "commands. Back up another member, or ask for this one's state with "
                 "BackupOptions::may_be_stale or `raftkit-ctl backup --stale`");
  }
  if (!captured) {
    return Error(captured.error().code(),
                 "the member's state could not be captured: " + captured.error().message());
  }
  // No cluster could start from such a backup, so it must not replace a useful one.
  if ((*captured)->meta().last.index <= driver::kBootstrap.index) {
    return Error(Errc::unavailable,
                 "this member has not applied any entry yet: try again when it has a leader");
  }
  if (const MembershipPtr& own = (*captured)->meta().membership;
      own != nullptr && has_foreign_backup(path, *own, options.disk)) {
    return Error(Errc::already_exists,
                 path +
                     " is the backup of another cluster, or of this one before it was restored or "
                     "founded again: move that away, or choose another file");
  }
  SourceOfBackup source(**captured, {placement::unix_seconds_now(), cluster}, stop);
  return write_backup(source, path, options);
}

/// Its destructor cancels the backup and waits for the thread, which reads from the state machine.
class BackupThread final : public BackupTask {
 public:
  BackupThread(Node& node, std::string path, BackupOptions options, BackupHandler done) {
    const Capture capture;
    runtime::Group& group = runtime::Group::of(node);
    options.may_be_stale ? group.capture({capture, group.executor()})
                         : group.capture_current({capture, group.executor()});
    const base::SignalsBlocked blocked;
    thread_ = std::jthread([capture,
                            &engine = group.engine(),
                            path = std::move(path),
                            options = std::move(options),
                            done = std::move(done)](const std::stop_token& stop) {
      auto written = base::no_throw(Errc::state_machine_failed, [&] {
        return write_captured(capture, engine.options().identity.cluster, stop, path, options);
      });
      if (written && !options.may_be_stale && !engine.is_hosted()) engine.note_backup();
      done(std::move(written));
    });
  }

 private:
  std::jthread thread_;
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

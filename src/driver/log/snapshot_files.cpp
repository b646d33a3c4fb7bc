#include "driver/log/snapshot_files.hpp"

#include <algorithm>

namespace raftkit::driver {

SnapshotFiles::SnapshotFiles(StateMachineKind kind,
                             const SnapshotMeta& in_log,
                             const std::optional<SnapshotMeta>& restore)
    : kind_(kind), in_log_(in_log.last), installed_(in_log.last.index) {
  if (!restore) return;
  files_.insert(restore->last);
  restoring_.push_back(restore->last);
}

void SnapshotFiles::installing(Index snapshot) {
  installed_ = snapshot;
  newest_.reset();
}

void SnapshotFiles::installed(EntryId file) {
  in_log_ = file;
  restoring_.push_back(file);
}

bool SnapshotFiles::saved(const SnapshotMeta& snapshot) {
  saving_.reset();
  if (kind_ == StateMachineKind::in_memory) files_.insert(snapshot.last);
  if (snapshot.last.index <= installed_) return false;
  newest_ = snapshot;
  return true;
}

void SnapshotFiles::compacted() {
  if (compacting_.front().index > in_log_.index) in_log_ = compacting_.front();
  compacting_.pop_front();
}

bool SnapshotFiles::is_needed(const EntryId& file, Index dispatched) const {
  const auto is_among = [&](const std::list<EntryId>& files) {
    return std::ranges::contains(files, file);
  };
  // Ahead of the state machine: the core may want it, now or when it is offered again. Behind, it
  // never will, so it cannot be wanted while it is being removed.
  if (file.index > dispatched || is_among(restoring_) || file == for_repair_) return true;
  // A state machine on disk holds the content. One in memory starts from the snapshot that the log
  // names; and the log must have named the next one, durably, before that goes.
  if (kind_ != StateMachineKind::in_memory) return false;
  // The node may yet save its own snapshot of `dispatched`, which a late removal would delete.
  return file.index == dispatched || file == in_log_ || file == saving_ || is_among(compacting_);
}

std::vector<EntryId> SnapshotFiles::take_unneeded(Index dispatched) {
  std::vector<EntryId> unneeded;
  for (const EntryId& file : files_) {
    if (!is_needed(file, dispatched)) unneeded.push_back(file);
  }
  for (const EntryId& file : unneeded)
    files_.erase(file);
  return unneeded;
}

}  // namespace raftkit::driver

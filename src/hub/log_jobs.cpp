#include "hub/log_jobs.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::hub {

namespace {

constexpr std::uint64_t kTimeoutsUntilHung = 5;
constexpr std::size_t kManyBegins = 16;
constexpr std::size_t kFullBatchOfBegins = 1'024;
/// About what a batch takes in the log beside its entries.
constexpr std::uint64_t kBatchBytes = 48;

void answer_all(std::vector<LogHandler>& handlers, const Result<void>& outcome) {
  for (LogHandler& handler : handlers)
    handler(outcome);
}

}  // namespace

void LogJobs::write(PersistBatch&& batch, Urgency urgency) {
  ++pending_writes_;
  written_bytes_ += kBatchBytes;
  for (const Entry& entry : batch.append)
    written_bytes_ += entry.size_bytes();
  if (urgency == Urgency::this_turn) is_wake_due_ = true;
  if (urgency == Urgency::in_bulk && ++bulk_writes_ > options_.max_waking / 2) is_wake_due_ = true;
  ports_.write(std::move(batch));
}

void LogJobs::begin(NewReplica replica, LogHandler done) {
  next_.maintenance.begin.push_back(std::move(replica));
  next_.begun.push_back(std::move(done));
}

void LogJobs::erase(const ReplicaId& replica, LogHandler done) {
  next_.maintenance.erase.push_back(replica);
  next_.erased.push_back(std::move(done));
}

void LogJobs::release(GroupId group, LogHandler done) {
  next_.maintenance.release.push_back(group);
  next_.released.push_back(std::move(done));
}

void LogJobs::move(const std::vector<GroupId>& groups) {
  next_.maintenance.move.insert(next_.maintenance.move.end(), groups.begin(), groups.end());
}

void LogJobs::submit() {
  if (std::exchange(is_wake_due_, false)) {
    bulk_writes_ = 0;
    ports_.wake_disk();
  }
  if (running_ || (compactions_.empty() && next_.maintenance.is_empty())) return;
  // While an application starts thousands of groups, each sync is made worth its while.
  const std::size_t begins = next_.maintenance.begin.size();
  if (are_begins_held_ && begins > 0 && begins < kFullBatchOfBegins) return;
  if (!are_compactions_held_) next_.maintenance.compact = std::exchange(compactions_, {});
  if (next_.maintenance.is_empty()) return;
  are_begins_held_ = are_begins_held_ || begins >= kManyBegins;
  running_ = std::exchange(next_, {});
  ports_.maintain(running_->maintenance);
}

void LogJobs::tick() {
  ++now_;
  is_wake_due_ = true;
  are_begins_held_ = false;
  waited_ticks_ = pending_writes_ > 0 && !full_ ? waited_ticks_ + 1 : 0;
  full_ticks_ = full_ ? full_ticks_ + 1 : 0;
  if (now_ % options_.election_timeout_ticks != 0) return;
  // Held compactions get the room that has come back first. The writes follow their report.
  if (!std::exchange(are_compactions_held_, false)) retry();
}

void LogJobs::retry() {
  if (full_ && !std::exchange(is_retrying_, true)) ports_.try_held();
}

void LogJobs::on_written(std::size_t writes) {
  pending_writes_ -= writes;
  if (writes > 0) waited_ticks_ = 0;
}

std::vector<LogCompaction> LogJobs::on_maintained(const MaintenanceReport& report) {
  if (!running_) return {};
  Batch batch = *std::move(running_);
  running_.reset();
  std::vector<LogCompaction> ended = std::move(batch.maintenance.compact);
  if (full_ && (!ended.empty() || !batch.maintenance.erase.empty())) retry();
  if (!report.compacted && report.compacted.error() == Errc::out_of_space) {
    const auto held = ended.begin() + report.compacted_before_error;
    compactions_.insert(compactions_.begin(), held, ended.end());
    ended.erase(held, ended.end());
    are_compactions_held_ = true;
    if (!std::exchange(lacks_room_to_compact_, true))
      ports_.observe({HostEvent::Kind::compaction_held, {}, report.compacted.error().message()});
  } else if (!ended.empty()) {
    lacks_room_to_compact_ = false;
  }
  if (!batch.maintenance.erase.empty()) are_compactions_held_ = false;
  // A held compaction must not reach the log after its group was erased or started again.
  std::sort(batch.maintenance.release.begin(), batch.maintenance.release.end());
  std::erase_if(compactions_, [&](const LogCompaction& each) {
    return std::binary_search(
        batch.maintenance.release.begin(), batch.maintenance.release.end(), each.group);
  });
  answer_all(batch.released, {});
  answer_all(batch.erased, report.erased);
  answer_all(batch.begun, report.begun);
  return ended;
}

void LogJobs::set_full(std::optional<Error> why) {
  full_ = std::move(why);
  is_retrying_ = false;
}

std::uint64_t LogJobs::take_written_bytes() {
  return std::exchange(written_bytes_, 0);
}

bool LogJobs::is_hung() const {
  return waited_ticks_ >= kTimeoutsUntilHung * options_.election_timeout_ticks;
}

bool LogJobs::is_unfit_to_lead() const {
  return is_hung() || (full_ && full_ticks_ >= options_.election_timeout_ticks);
}

}  // namespace raftkit::hub

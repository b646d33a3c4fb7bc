#include "maintenance/auto_compaction.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include <boost/asio/post.hpp>

#include "raftkit/disk.hpp"

#include "rpc/propose.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

using raftkit::LogLevel;
using raftkit::Result;

namespace {

constexpr std::size_t kMaxPlanBytes = std::size_t{64} << 20;
constexpr std::chrono::milliseconds kPauseBetweenSaves{500};

/// Whether everything up to the revision is compacted now.
Result<void> outcome_of(raftkit::error_code failed, const raftkit::ProposeResult& proposed) {
  if (failed) return raftkit::Error(failed);
  etcdserverpb::CompactionResponse response;
  const auto decoded = decode_result(proposed.result, response);
  const bool was_done = !decoded && request_error(decoded.error()) == RequestError::compacted;
  return was_done ? Result<void>() : decoded;
}

}  // namespace

void AutoCompaction::start(const Retention& retention, const std::string& data_directory) {
  path_ = data_directory + "/member/compaction";
  started_ = std::chrono::steady_clock::now();
  const auto saved =
      raftkit::storage::read_file(raftkit::storage::posix_disk(), path_, kMaxPlanBytes);
  plan_ = make_compaction_plan(retention, now(), saved ? *saved : "");
  if (plan_ != nullptr) wait();
}

void AutoCompaction::stop() {
  plan_.reset();
  timer_.cancel();
}

CompactionPlan::Moment AutoCompaction::now() const {
  const raftkit::NodeStatus status = context_.replica.status();
  return {.time = std::chrono::steady_clock::now(),
          .revision = context_.state_machine.view()->revision(),
          .is_leader = status.leader == status.id};
}

void AutoCompaction::wait() {
  // The delays grow with the time since the start, so that a short run makes progress too.
  const std::chrono::nanoseconds delay =
      std::chrono::seconds(1) + (std::chrono::steady_clock::now() - started_) / 4;
  timer_.expires_after(std::min(delay, plan_->interval()));
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (cancelled || plan_ == nullptr) return;
    const auto revision = plan_->next(now());
    maybe_save();
    revision ? compact(*revision) : wait();
  });
}

void AutoCompaction::maybe_save() {
  const auto time = std::chrono::steady_clock::now();
  std::string bytes = time < next_save_ ? "" : plan_->save(time);
  if (bytes.empty()) return;
  next_save_ = CompactionPlan::Time::max();
  context_.readers.async_read_for_server(
      Readers::Kind::key,
      [this, &io = io_, path = path_, bytes = std::move(bytes)](raftkit::error_code stopped) {
        // A failure only delays the first compaction after a restart.
        if (!stopped)
          (void)raftkit::storage::write_file_atomically(
              raftkit::storage::posix_disk(), path, std::as_bytes(std::span(bytes)));
        boost::asio::post(
            io, [this] { next_save_ = std::chrono::steady_clock::now() + kPauseBetweenSaves; });
      });
}

void AutoCompaction::compact(std::int64_t revision) {
  Command command;
  command.mutable_compaction()->set_revision(revision);
  submit(context_,
         auth::Caller::server(),
         command,
         [this, revision](raftkit::error_code failed, const raftkit::ProposeResult& proposed) {
           boost::asio::post(io_, [this, revision, outcome = outcome_of(failed, proposed)] {
             if (plan_ != nullptr) finish(revision, outcome);
           });
         });
}

void AutoCompaction::finish(std::int64_t revision, const Result<void>& outcome) {
  if (outcome) {
    plan_->on_compacted(std::chrono::steady_clock::now());
    log_->log(LogLevel::info,
              "history_compacted",
              "compacted the history that is older than --auto-compaction-retention",
              {{"revision", std::to_string(revision)}});
  } else {
    log_->log(LogLevel::warn,
              "auto_compaction_failed",
              "automatic compaction failed and will be retried",
              {{"error", outcome.error().message()}});
  }
  wait();
}

}  // namespace kvstore

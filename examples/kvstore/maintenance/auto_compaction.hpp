// Automatic compaction of the store's history (--auto-compaction-retention).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/log_sink.hpp"

#include "maintenance/compaction_plan.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Carries out a CompactionPlan. Owner: the thread that runs `io`.
class AutoCompaction {
 public:
  /// `io` and `context` must outlive this object, which must outlive the last run of `io`.
  AutoCompaction(boost::asio::io_context& io,
                 const ServiceContext& context,
                 std::shared_ptr<raftkit::LogSink> log)
      : io_(io), context_(context), log_(std::move(log)), timer_(io) {}

  /// The plan is kept in the data directory, so that it continues after a restart.
  void start(const Retention& retention, const std::string& data_directory);
  void stop();

 private:
  [[nodiscard]] CompactionPlan::Moment now() const;
  void wait();
  void maybe_save();
  void compact(std::int64_t revision);
  void finish(std::int64_t revision, const raftkit::Result<void>& outcome);

  boost::asio::io_context& io_;
  const ServiceContext& context_;
  std::shared_ptr<raftkit::LogSink> log_;
  boost::asio::steady_timer timer_;
  std::unique_ptr<CompactionPlan> plan_;  // Null if auto-compaction is disabled or stopped.
  std::string path_;
  CompactionPlan::Time started_;
  CompactionPlan::Time next_save_;
};

}  // namespace kvstore

// Members compare what they hold.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/log_sink.hpp"

#include "mvcc/hash/agreement.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Asks a member for the hash of everything up to `revision`, and calls `done` once, on any thread.
/// Errors: corrupt_data, io_error: that member cannot read its store · others: it gives no answer.
using AskMember =
    std::function<void(const raftkit::Member& member,
                       std::int64_t revision,
                       std::function<void(const raftkit::Result<etcdserverpb::HashKVResponse>&)>)>;

/// Says in the log which members hold something else than the others, raises the alarm CORRUPT for
/// them, and ends it for those that agree again. Owner: the
/// thread that runs `io`.
class CorruptionCheck {
 public:
  /// All must outlive it, and it must outlive the last run of `io`.
  CorruptionCheck(boost::asio::io_context& io,
                  const ServiceContext& context,
                  AskMember ask,
                  std::shared_ptr<raftkit::LogSink> log)
      : io_(io), context_(context), ask_(std::move(ask)), log_(std::move(log)), timer_(io) {}

  /// Compares once in each `period`, if this member leads then; 0: never.
  void start(std::chrono::nanoseconds period);
  void stop();

  /// Compares now. Calls `done` once, on `io`. Errors: corrupt_data: this member cannot read its
  /// own store · unavailable · as Node::async_read_index().
  using Done = std::function<void(const raftkit::Result<mvcc::Agreement>&)>;
  void compare(Done done);

 private:
  struct Round;
  using RoundPtr = std::shared_ptr<Round>;

  void wait(std::chrono::nanoseconds delay);
  void take(const RoundPtr& round,
            const raftkit::Member& member,
            const raftkit::Result<etcdserverpb::HashKVResponse>& hash);
  void miss(const raftkit::Member& member, const std::string& reason);
  [[nodiscard]] raftkit::Result<mvcc::Agreement> judge(Round& round);
  void update_alarms(const Round& round, const mvcc::Agreement& agreement);
  void log_difference(const Round& round, raftkit::NodeId id, bool is_majority);

  boost::asio::io_context& io_;
  const ServiceContext& context_;
  AskMember ask_;
  std::shared_ptr<raftkit::LogSink> log_;
  boost::asio::steady_timer timer_;
  std::chrono::nanoseconds period_{0};
  std::set<raftkit::NodeId> silent_;  // who did not answer last time: that was logged
  bool has_met_read_error_ = false;
};

/// After a comparison at the start: whether it is safe to serve what `self` holds. A comparison
/// that could not be made does not forbid it, as in etcd.
[[nodiscard]] bool may_serve(const raftkit::Result<mvcc::Agreement>& agreement, std::uint64_t self);

}  // namespace kvstore

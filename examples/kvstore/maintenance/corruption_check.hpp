// The corruption check, which compares the hashes of the members' data.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/asio/io_context.hpp>

#include "raftkit/log_sink.hpp"

#include "maintenance/hash_kv.hpp"
#include "mvcc/hash/agreement.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Asks a member for the hash of its data, and calls `done` once, on any thread.
/// Errors: corrupt_data and io_error mean that the member cannot read its store. Other errors mean
/// that it gave no answer.
using AskMember =
    std::function<void(const raftkit::Member& member,
                       std::int64_t revision,
                       std::function<void(const raftkit::Result<etcdserverpb::HashKVResponse>&)>)>;

/// Logs the members whose data differ from the others' and raises the CORRUPT alarm for them.
/// Clears the alarm for members that agree again. Owner: the thread that runs `io`.
class CorruptionCheck {
 public:
  /// `io` and `context` must outlive this object, which must outlive the last run of `io`.
  CorruptionCheck(boost::asio::io_context& io,
                  const ServiceContext& context,
                  AskMember ask,
                  std::shared_ptr<raftkit::LogSink> log)
      : io_(io), context_(context), ask_(std::move(ask)), log_(std::move(log)) {}

  /// Turns the node's periodic comparisons into alarms.
  void on_status(const raftkit::NodeStatus& status);

  /// Compares now, for the check at startup, and calls `done` once, on `io`. Errors: corrupt_data
  /// if this member cannot read its own store, unavailable, and those of Node::async_read_index().
  using Done = std::function<void(const raftkit::Result<mvcc::Agreement>&)>;
  void compare(Done done);

 private:
  struct Round;
  using RoundPtr = std::shared_ptr<Round>;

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
  std::shared_ptr<const raftkit::DigestComparison> seen_;
};

/// Whether member `self` may serve its data after the check at startup. As in etcd, it may if the
/// check could not be completed.
[[nodiscard]] bool may_serve(const raftkit::Result<mvcc::Agreement>& agreement, std::uint64_t self);

}  // namespace kvstore

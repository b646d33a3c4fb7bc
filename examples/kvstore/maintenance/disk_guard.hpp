// What a member does when its disk, or those of its peers, are full.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include <boost/asio/io_context.hpp>

#include "maintenance/disk_reserve.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// When the disk is full, the member releases its DiskReserve. It refuses puts until it
/// can hold the reserve again, so that the space is left to deletions and compactions. The other
/// members refuse puts too if they are no quorum without it. Owner: the thread that runs `io`.
class DiskGuard {
 public:
  /// `context` must outlive this object, which must outlive the last run of `io`.
  DiskGuard(boost::asio::io_context& io, const ServiceContext& context, DiskReserve reserve);

  /// Must be called about once a second, and when the log has become full.
  void check();
  /// Takes the DiskFullNotice of another member.
  void on_notice(raftkit::NodeId from);

 private:
  using Clock = std::chrono::steady_clock;

  void on_checked(bool is_full, std::uint64_t missing_bytes, const char* advice);
  void update_refusal();

  boost::asio::io_context& io_;
  const ServiceContext& context_;
  const DiskReserve reserve_;
  bool is_checking_ = false;
  bool is_full_ = false;
  bool is_logged_ = false;
  std::map<raftkit::NodeId, Clock::time_point> notices_;
};

}  // namespace kvstore

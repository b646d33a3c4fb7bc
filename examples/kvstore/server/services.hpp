// The set of services that answer the calls of clients and the requests of other members.
#pragma once

#include <memory>
#include <optional>

#include "grpc/methods.hpp"
#include "maintenance/disk_guard.hpp"
#include "maintenance/feature_level.hpp"
#include "maintenance/hash_exchange.hpp"
#include "maintenance/quarantine.hpp"
#include "maintenance/snapshot_service.hpp"
#include "rpc/auth/access_guard.hpp"
#include "rpc/health_service.hpp"
#include "rpc/leases/lease_checkpointer.hpp"
#include "rpc/leases/lease_expiry.hpp"
#include "rpc/leases/lease_keeper.hpp"
#include "rpc/quota_check.hpp"
#include "rpc/required_leader.hpp"
#include "rpc/service_context.hpp"
#include "server/asio.hpp"
#include "watch/dispatcher.hpp"

namespace kvstore {

/// Owner: the only thread that runs `io`.
class Services {
 public:
  /// `io` and everything that `context` refers to must outlive this object, which must outlive the
  /// last run of `io`.
  Services(boost::asio::io_context& io,
           ServiceContext context,
           std::shared_ptr<lease::Lessor> lessor,
           SnapshotScratch scratch);

  [[nodiscard]] const ServiceContext& context() const { return context_; }
  [[nodiscard]] const Methods& methods() const { return methods_; }
  [[nodiscard]] Methods& methods() { return methods_; }

  /// Starts the DiskGuard.
  void guard_disk(boost::asio::io_context& io, DiskReserve reserve) {
    disk_guard_.emplace(io, context_, std::move(reserve));
  }

  /// To be called for each change of leader or membership.
  void on_status(const raftkit::NodeStatus& status);
  /// To be called when the lessor has a lease that expires earlier than all others.
  void on_earlier_expiry() { lease_expiry_.check(); }
  /// Answers a request from another member.
  void answer(raftkit::NodeId from, const raftkit::Bytes& request, const LeaseKeeper::Reply& reply);

  [[nodiscard]] watch::DispatcherCounters watch_counts() const { return dispatcher_.counters(); }
  [[nodiscard]] lease::LeaseCounts lease_counts() const { return lessor_->counts(); }

  void stop();

 private:
  void tick();
  void tick_kept_views(std::chrono::steady_clock::time_point now);

  ServiceContext context_;
  watch::Dispatcher dispatcher_;
  RequiredLeader required_leader_;
  Quarantine quarantine_;
  AccessGuard access_guard_;
  LevelRaiser level_raiser_;
  QuotaCheck quota_check_;
  std::optional<DiskGuard> disk_guard_;
  HashResponder hash_responder_;
  std::shared_ptr<lease::Lessor> lessor_;
  LeaseCheckpointer checkpointer_;
  LeaseKeeper lease_keeper_;
  LeaseExpiry lease_expiry_;
  SnapshotService snapshots_;
  HealthService health_;
  Methods methods_;
  boost::asio::steady_timer timer_;
  std::chrono::steady_clock::time_point next_views_tick_;
  bool is_stopped_ = false;
};

}  // namespace kvstore

// Changes of the cluster's feature level: raising it after an upgrade, and ending a hold.
#pragma once

#include <memory>
#include <optional>

#include "mvcc/feature_level.hpp"
#include "rpc/service_context.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

/// Proposes a higher level as soon as all members have published it, and logs each change. Up to
/// the level of 0.2.0, only the members that have started need to publish it. Owner: the thread on
/// which the replica completes reads and proposals.
class LevelRaiser {
 public:
  /// `context` must outlive this object, which must outlive the replica's last completion.
  explicit LevelRaiser(const ServiceContext& context) : context_(context) {}

  /// To be called when the membership changes, and about once a second.
  void check();

 private:
  /// The level to propose now, if there is one.
  [[nodiscard]] std::optional<std::uint32_t> due_level() const;
  void log_change();

  const ServiceContext& context_;
  mvcc::FeatureLevel logged_;
  bool is_raising_ = false;
};

using DowngradeCall = UnaryCall<etcdserverpb::DowngradeRequest, etcdserverpb::DowngradeResponse>;

/// Maintenance.Downgrade. CANCEL ends the hold that an older release has stored. The other actions
/// are refused.
void serve_downgrade(const ServiceContext& context, const std::shared_ptr<DowngradeCall>& call);

}  // namespace kvstore

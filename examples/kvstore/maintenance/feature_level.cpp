#include "maintenance/feature_level.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "rpc/propose.hpp"
#include "rpc/version.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

using etcdserverpb::DowngradeRequest;

namespace {

void carry_out_downgrade(const ServiceContext& context,
                         const std::shared_ptr<DowngradeCall>& call) {
  if (!DowngradeRequest::DowngradeAction_IsValid(call->request.action()))
    return call->finish({StatusCode::unknown, "etcdserver: unknown method"});
  if (call->request.action() != DowngradeRequest::CANCEL) {
    return call->finish({StatusCode::failed_precondition,
                         "kvstore: a cluster cannot be downgraded; a rollback to the previous "
                         "release needs no request, as docs/kvstore/upgrade.md describes"});
  }
  if (context.state_machine.feature_level().ceiling == 0)
    return call->finish({StatusCode::failed_precondition, "etcdserver: no inflight downgrade job"});
  Command command;
  command.mutable_feature_level()->set_action(FeatureLevelChange::RELEASE);
  propose(context, command, call, [&context, call] {
    call->response.set_version(cluster_version_of(context.version).value_or(""));
    call->finish();
  });
}

}  // namespace

std::optional<std::uint32_t> LevelRaiser::due_level() const {
  const raftkit::NodeStatus status = context_.replica.status();
  if (!status.published) return std::nullopt;
  const mvcc::FeatureLevel now = context_.state_machine.feature_level();
  const Level of_started =
      std::min(level_of_started_members(*status.membership), kPreviousReleaseLevel);
  std::uint32_t level = number_of(std::max(level_of_all_members(*status.membership), of_started));
  if (now.ceiling != 0) level = std::min(level, now.ceiling);
  return level > now.level ? std::optional(level) : std::nullopt;
}

void LevelRaiser::check() {
  log_change();
  if (is_raising_ || !due_level()) return;
  is_raising_ = true;
  // A member that is behind may not have applied the operator's hold yet.
  context_.replica.read_index([this](raftkit::error_code failed) {
    const auto level = failed ? std::nullopt : due_level();
    is_raising_ = level.has_value();
    if (!level) return;
    Command command;
    command.mutable_feature_level()->set_level(*level);
    submit(context_,
           auth::Caller::server(),
           command,
           [this](raftkit::error_code, const raftkit::ProposeResult&) {
             is_raising_ = false;
             log_change();
           });
  });
}

void LevelRaiser::log_change() {
  const mvcc::FeatureLevel now = context_.state_machine.feature_level();
  if (now == logged_) return;
  logged_ = now;
  const bool is_held = now.ceiling != 0;
  context_.log->log(
      is_held ? raftkit::LogLevel::warn : raftkit::LogLevel::info,
      is_held ? "feature_level_held" : "feature_level",
      is_held ? "a downgrade request holds the cluster at the features of kvstore 0.2.0; send "
                "Maintenance.Downgrade with the action CANCEL"
              : "the cluster now uses this feature level",
      {{"level", std::to_string(now.level)}, {"newest", std::to_string(number_of(kNewestLevel))}});
}

void serve_downgrade(const ServiceContext& context, const std::shared_ptr<DowngradeCall>& call) {
  if_confirmed(context, call, needs_root, [&context, call] { carry_out_downgrade(context, call); });
}

}  // namespace kvstore

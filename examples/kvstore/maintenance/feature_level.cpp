#include "maintenance/feature_level.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "rpc/propose.hpp"
#include "rpc/version.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

using etcdserverpb::DowngradeRequest;

namespace {

Status downgrade_refusal(const DowngradeRequest& request, const mvcc::FeatureLevel& now) {
  if (!DowngradeRequest::DowngradeAction_IsValid(request.action()))
    return {StatusCode::unknown, "etcdserver: unknown method"};
  if (request.action() == DowngradeRequest::CANCEL) {
    if (now.ceiling != 0) return {};
    return {StatusCode::failed_precondition, "etcdserver: no inflight downgrade job"};
  }
  const auto target = cluster_version_of(request.version());
  if (!target)
    return {StatusCode::invalid_argument, "etcdserver: wrong downgrade target version format"};
  if (*target != kPreviousClusterVersion)
    return {StatusCode::invalid_argument, "etcdserver: invalid downgrade target version"};
  if (now.ceiling == 0) return {};
  return {StatusCode::failed_precondition, "etcdserver: cluster has a downgrade job in progress"};
}

void carry_out_downgrade(const ServiceContext& context,
                         const std::shared_ptr<DowngradeCall>& call) {
  const Status refused = downgrade_refusal(call->request, context.state_machine.feature_level());
  if (!refused.is_ok()) return call->finish(refused);
  if (call->request.action() != DowngradeRequest::CANCEL &&
      !allows_rollback(*context.state_machine.policy()))
    return call->finish(to_status(RequestError::rollback_with_auth));
  if (call->request.action() != DowngradeRequest::CANCEL &&
      context.replica.status().membership->has_witness()) {
    return call->finish(
        {StatusCode::failed_precondition,
         "kvstore: version 0.2.0 does not know witnesses, so a cluster with a witness cannot be "
         "rolled back; see the section Versions of witness.md"});
  }
  const auto finish = [&context, call] {
    call->response.set_version(cluster_version_of(context.version).value_or(""));
    call->finish();
  };
  if (call->request.action() == DowngradeRequest::VALIDATE) return finish();
  const bool is_enabled = call->request.action() == DowngradeRequest::ENABLE;
  Command command;
  FeatureLevelChange& change = *command.mutable_feature_level();
  change.set_action(is_enabled ? FeatureLevelChange::HOLD : FeatureLevelChange::RELEASE);
  if (is_enabled) change.set_level(number_of(kPreviousReleaseLevel));
  propose(context, command, call, finish);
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
      is_held ? "the cluster is ready for a rollback; it uses only the features of kvstore 0.2.0 "
                "until the downgrade is cancelled"
              : "the cluster now uses this feature level",
      {{"level", std::to_string(now.level)}, {"newest", std::to_string(number_of(kNewestLevel))}});
}

void serve_downgrade(const ServiceContext& context, const std::shared_ptr<DowngradeCall>& call) {
  if_confirmed(context, call, needs_root, [&context, call] { carry_out_downgrade(context, call); });
}

}  // namespace kvstore

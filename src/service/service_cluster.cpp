// The calls of Service and Replica that need a placement.
#include <algorithm>

#include "raftkit/crc32c.hpp"

#include "placement/cluster_backup.hpp"
#include "placement/placement.hpp"
#include "service/service_calls.hpp"

namespace raftkit {

namespace {

Error not_placed() {
  return {Errc::not_supported, "this call needs a host with HostLaunchOptions::placement"};
}

Result<void> change_list(serving::RunningService& service,
                         const placement::ListChange& change,
                         const CallLimits& limits) {
  const auto use = service.use();
  if (use == nullptr) return Errc::stopped;
  placement::Placement* cluster = service.cluster();
  if (cluster == nullptr) return not_placed();
  return detail::answer_to<void>({&service}, detail::Wait{}, [&](detail::Answer<void> answer) {
    cluster->change(change,
                    {with_limits(limits, std::move(answer.give)),
                     cluster->executor(),
                     detail::Effect::unknown});
  });
}

}  // namespace

void Replica::start_locate(detail::Answer<std::vector<Member>> answer) const {
  const auto use = service_->use();
  serving::Answering<std::vector<Member>> handler{
      service_.get(), {use, nullptr}, std::move(answer)};
  placement::Placement* cluster = use == nullptr ? nullptr : service_->cluster();
  if (cluster == nullptr)
    return handler(Result<std::vector<Member>>(use == nullptr ? Errc::stopped : not_placed()));
  cluster->locate(group_, {std::move(handler), cluster->executor()});
}

Result<ClusterStatus> Service::cluster_status() const {
  if (const placement::Placement* cluster = service_->cluster()) return cluster->status();
  return not_placed();
}

/// A host whose options have another range than the cluster serves no call.
Result<detail::KeyGroups> serving::key_groups_of(const placement::Placement& cluster) {
  const PlacementOptions& own = cluster.options();
  if (own.groups > 0) return detail::KeyGroups{own.first_group, own.groups};
  if (const auto range = cluster.list()->fixed_range())
    return detail::KeyGroups{range->first, range->count};
  return Error(Errc::invalid_option, "a key needs PlacementOptions::groups, which is 0");
}

Result<GroupId> Service::group_of(std::string_view key) const {
  const placement::Placement* cluster = service_->cluster();
  if (cluster == nullptr) return not_placed();
  const auto groups = serving::key_groups_of(*cluster);
  if (!groups) return groups.error();
  return GroupId{groups->first.value + crc32c(std::as_bytes(std::span(key))) % groups->count};
}

Result<void> Service::add_groups(const std::vector<GroupId>& groups, const CallLimits& limits) {
  placement::ListChange change;
  for (const GroupId group : groups)
    change.added.try_emplace(group);
  return change_list(*service_, change, limits);
}

Result<void> Service::remove_groups(const std::vector<GroupId>& groups, const CallLimits& limits) {
  return change_list(*service_, {.removed = groups}, limits);
}

Result<void> Service::retire(NodeId host, bool is_retired, const CallLimits& limits) {
  return change_list(*service_, {.retired = {{host, is_retired}}}, limits);
}

Result<void> Service::pause_placement(bool is_paused, const CallLimits& limits) {
  return change_list(*service_, {.paused = is_paused}, limits);
}

Result<void> Service::backup_cluster(const std::string& directory, const BackupOptions& options) {
  const auto use = service_->use();
  if (use == nullptr) return Errc::stopped;
  placement::Placement* cluster = service_->cluster();
  if (cluster == nullptr) return not_placed();
  if (auto allowed = detail::Callee{service_.get()}.check_may_block(); !allowed) return allowed;
  const auto written = placement::back_up_cluster(*cluster, directory, options);
  return written ? Result<void>() : written.error();
}

}  // namespace raftkit

// The calls of Service and Replica that go through the placement.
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

/// Adds to an error without a message why this host knows nothing of its cluster.
Error explain(placement::Placement& cluster, GroupId group, const Error& error) {
  if (!error.detail().empty()) return error;
  std::string text = "group " + std::to_string(group.value) + ": " +
                     (error == Errc::not_found ? "the cluster has no such group" : error.message());
  if (const placement::Overview seen = cluster.overview();
      seen.leaders.empty() && !seen.waiting.empty())
    text += "; " + seen.waiting.front();
  return {error.code(), text};
}

/// The completion handler of a routed call. It only wakes the caller, or posts the callback.
template <class T>
struct Routed {
  void operator()(error_code failed, T value) {
    (*this)(failed ? Result<T>(Error(failed)) : Result<T>(std::move(value)));
  }
  void operator()(Result<T> result) {
    if (!result) result = explain(*inner.service->cluster(), group, result.error());
    inner(std::move(result));
  }

  GroupId group;
  serving::Answering<T> inner;
};

template <class T>
auto routed(serving::RunningService& service,
            serving::RunningService::Use use,
            GroupId group,
            detail::Answer<T> answer,
            const CallLimits& limits) {
  return with_limits(
      limits,
      detail::AtOnce<Routed<T>>{{group, {&service, {std::move(use), nullptr}, std::move(answer)}}});
}

/// Calls `start` with the group's replica here, and with the completion of a query.
template <class Start>
void query_here(serving::RunningService& service,
                GroupId group,
                detail::Answer<Bytes> answer,
                const CallLimits& limits,
                const Start& start) {
  const serving::HeldNode held = serving::hold(service, group);
  serving::Answering<Bytes> handler{&service, held, std::move(answer)};
  if (held.node == nullptr) return handler(Result<Bytes>(not_running(service, group)));
  auto explained = [handler = std::move(handler)](Result<Bytes> result) mutable {
    result || !result.error().detail().empty() ? handler(std::move(result))
                                               : handler(result.error().code(), Bytes());
  };
  runtime::Group& replica = runtime::Group::of(*held.node);
  start(replica,
        placement::Router::Answer(
            with_limits(limits, std::move(explained)), replica.executor(), detail::Effect::read));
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

bool serving::maybe_route(RunningService& service,
                          GroupId group,
                          detail::Answer<ProposeResult>& answer,
                          const CallLimits& limits,
                          const Bytes& command) {
  const auto use = service.use();
  placement::Placement* cluster = use == nullptr ? nullptr : service.cluster();
  if (cluster == nullptr) return false;
  cluster->propose(group,
                   command,
                   service.session_options(),
                   {routed(service, use, group, std::move(answer), limits),
                    cluster->executor(),
                    detail::Effect::write});
  return true;
}

bool serving::maybe_route(RunningService& service,
                          GroupId group,
                          detail::Answer<ProposeResult>& answer,
                          const CallLimits& limits,
                          const SessionRequest& request) {
  const auto use = service.use();
  placement::Placement* cluster = use == nullptr ? nullptr : service.cluster();
  if (cluster == nullptr) return false;
  cluster->forward(group,
                   request,
                   service.session_options().retry_for,
                   {routed(service, use, group, std::move(answer), limits),
                    cluster->executor(),
                    detail::Effect::write});
  return true;
}

void Replica::start_query(detail::Answer<Bytes> answer,
                          const CallLimits& limits,
                          Bytes question) const {
  const auto use = service_->use();
  if (placement::Placement* cluster = use == nullptr ? nullptr : service_->cluster()) {
    return cluster->query(
        group_,
        std::move(question),
        {service_->session_options().retry_for, limits.timeout.value_or(std::chrono::seconds())},
        {routed(*service_, use, group_, std::move(answer), limits),
         cluster->executor(),
         detail::Effect::read});
  }
  query_here(*service_, group_, std::move(answer), limits, [&](auto& replica, auto done) {
    const auto caller = std::make_shared<decltype(done)>(std::move(done));
    replica.query(
        question, caller->call(), [caller](Result<Bytes> given) { (*caller)(std::move(given)); });
  });
}

void Replica::start_watch(detail::Answer<Bytes> answer,
                          const CallLimits& limits,
                          Bytes question,
                          Bytes known) const {
  runtime::WatchCall call{group_, std::move(question), std::move(known), {}};
  answer.give = [give = std::move(answer.give), group = group_, is_unchanged = call.is_unchanged](
                    Result<Bytes> result) mutable {
    if (result || result.error() != Errc::timed_out || *is_unchanged)
      return give(std::move(result));
    give(Error(Errc::no_leader,
               "group " + std::to_string(group.value) +
                   ": this host could not find out in time whether the answer has changed"));
  };
  const auto use = service_->use();
  if (placement::Placement* cluster = use == nullptr ? nullptr : service_->cluster()) {
    call.done = {routed(*service_, use, group_, std::move(answer), limits),
                 cluster->executor(),
                 detail::Effect::read};
    return cluster->watch(std::move(call), {service_->session_options().retry_for});
  }
  query_here(*service_, group_, std::move(answer), limits, [&](auto& replica, auto done) {
    call.done = std::move(done);
    replica.watches().watch(std::move(call));
  });
}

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
Result<GroupId> Service::group_of(std::string_view key) const {
  const placement::Placement* cluster = service_->cluster();
  if (cluster == nullptr) return not_placed();
  const PlacementOptions& own = cluster->options();
  const auto range = own.groups > 0 ? placement::GroupRange{own.first_group, own.groups}
                                    : cluster->list()->fixed_range();
  if (!range)
    return Error(Errc::invalid_option, "group_of() needs PlacementOptions::groups, which is 0");
  return GroupId{range->first.value + crc32c(std::as_bytes(std::span(key))) % range->count};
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
  if (auto changed = change_list(*service_, {.retired = {{host, is_retired}}}, limits); !changed)
    return changed;
  const std::vector<ClusterStatus::Host> hosts = cluster_status().value().hosts;
  if (std::ranges::any_of(hosts, [host](const auto& each) { return each.member.id == host; }))
    return {};
  return Error(Errc::peer_not_found, "the cluster has no host " + to_string(host));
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

#include "raftkit/service.hpp"

#include "base/no_throw.hpp"
#include "placement/placement.hpp"
#include "service/service_calls.hpp"

namespace raftkit {

namespace {

using detail::Answer;
using serving::Answering;
using serving::RunningService;

Error not_a_host() {
  return {Errc::not_supported, "this call needs a Service that was started with HostLaunchOptions"};
}

/// Calls `start` with the host and a completion token.
template <class Start>
void on_host(RunningService& service, Answer<void> answer, const Start& start) {
  const auto use = service.use();
  Answering<void> handler{&service, {use, nullptr}, std::move(answer)};
  if (use == nullptr) return handler(Result<void>(Errc::stopped));
  if (service.host() == nullptr) return handler(Result<void>(not_a_host()));
  start(service.host()->host(), std::move(handler));
}

template <class Options>
Result<std::shared_ptr<RunningService>> start_service(Options launch_options,
                                                      ServiceOptions options) {
  if (auto fits = options.sessions.validate(); !fits) return std::move(fits).error();
  std::shared_ptr<RunningService> service;
  auto started = base::no_throw(Errc::overloaded, [&] {
    service = std::make_shared<RunningService>(std::move(options));
    return service->start(std::move(launch_options));
  });
  if (started) return service;
  if (service != nullptr) service->stop();
  return std::move(started).error();
}

}  // namespace

Result<Service> Service::start(LaunchOptions member, ServiceOptions options) {
  auto running = start_service(std::move(member), std::move(options));
  if (!running) return std::move(running).error();
  return Service(*std::move(running));
}

Result<Service> Service::start(HostLaunchOptions host, ServiceOptions options) {
  auto running = start_service(std::move(host), std::move(options));
  if (!running) return std::move(running).error();
  return Service(*std::move(running));
}

Service::~Service() {
  if (service_ != nullptr) service_->stop();
}

int Service::run_until_signal() {
  return service_->run_until_signal();
}

int Service::run_with_input(const std::function<void(std::istream&)>& read) {
  return service_->run_with_input(read);
}

void Service::hold_level(std::optional<std::uint32_t> level) {
  // The cluster's hold takes the place of this host's own.
  if (placement::Placement* cluster = service_->cluster())
    cluster->hold_level(std::exchange(level, std::nullopt));
  if (HostInstance* instance = service_->host()) return instance->host().hold_level(level);
  service_->find(group_)->hold_level(level);
}

void Service::begin_replica(Answer<void> answer, GroupId group, ReplicaOptions options) {
  on_host(*service_, std::move(answer), [&](Host& host, auto token) {
    host.async_start_replica(group, std::move(options), std::move(token));
  });
}

void Service::begin_erasure(Answer<void> answer, GroupId group) {
  on_host(*service_, std::move(answer), [&](Host& host, auto token) {
    host.async_erase_group(group, std::move(token));
  });
}

void Service::begin_drain(Answer<void> answer,
                          const CallLimits& limits,
                          NodeId from,
                          std::vector<Member> to) {
  on_host(*service_, std::move(answer), [&](Host& host, auto token) {
    host.async_drain(from, std::move(to), with_limits(limits, std::move(token)));
  });
}

Member Service::self() const {
  if (const HostInstance* instance = service_->host()) return instance->self();
  const NodeStatus status = service_->find(group_)->status();
  const Member* listed = status.membership->find(status.id);
  return listed == nullptr ? Member{status.id} : *listed;
}

std::vector<Member> Service::founding_hosts() const {
  return service_->host() == nullptr ? std::vector<Member>() : service_->host()->founding_hosts();
}

std::vector<GroupId> Service::stored_groups() const {
  if (HostInstance* instance = service_->host()) return instance->host().stored_groups();
  return {group_};
}

std::vector<NodeStatus> Service::replicas() const {
  if (HostInstance* instance = service_->host()) return instance->host().replicas();
  return {service_->find(group_)->status()};
}

Result<HostStatus> Service::host_status() const {
  if (HostInstance* instance = service_->host()) return instance->host().status();
  return not_a_host();
}

}  // namespace raftkit

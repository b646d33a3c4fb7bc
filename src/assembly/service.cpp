#include "raftkit/service.hpp"

#include "assembly/running_service.hpp"
#include "base/no_throw.hpp"

namespace raftkit {

namespace {

using assembly::RunningService;
using detail::Answer;

/// A replica that neither its host nor the Service destroys.
struct HeldNode {
  RunningService::Use use;
  std::shared_ptr<Node> node;
};

HeldNode hold(RunningService& service, GroupId group) {
  auto use = service.use();
  return {use, use ? service.find(group) : nullptr};
}

Error not_running(GroupId group) {
  return {Errc::stopped, "no replica of group " + std::to_string(group.value) + " is running here"};
}

Error not_a_host() {
  return {Errc::not_supported, "this call needs a Service that was started with HostLaunchOptions"};
}

/// The completion handler of all calls.
template <class T>
struct Answering {
  template <class... Values>
  void operator()(error_code failed, [[maybe_unused]] Values... values) {
    if constexpr (std::is_void_v<T>) {
      (*this)(failed ? Result<T>(Error(failed)) : Result<T>());
    } else {
      (*this)(failed ? Result<T>(Error(failed)) : Result<T>(std::move(values)...));
    }
  }

  void operator()(Result<T> result) {
    const HeldNode until_return = std::move(held);
    if (!answer.is_callback || until_return.use == nullptr) return answer.give(std::move(result));
    service->call_back([give = std::move(answer.give), result = std::move(result)]() mutable {
      give(std::move(result));
    });
  }

  RunningService* service;
  HeldNode held;
  Answer<T> answer;
};

/// Calls `start` with the node and a completion token.
template <class T, class Start>
void on_node(RunningService& service,
             GroupId group,
             Answer<T> answer,
             const CallLimits& limits,
             const Start& start) {
  const HeldNode held = hold(service, group);
  Answering<T> handler{&service, held, std::move(answer)};
  if (held.node == nullptr) return handler(Result<T>(not_running(group)));
  start(held.node, with_limits(limits, std::move(handler)));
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

void Replica::start_propose(Answer<ProposeResult> answer,
                            const CallLimits& limits,
                            Bytes command) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    if (const auto session = service_->session(group_, node))
      return session->async_propose(std::move(command), std::move(token));
    return node->async_propose(std::move(command), std::move(token));
  });
}

void Replica::start_forward(Answer<ProposeResult> answer,
                            const CallLimits& limits,
                            SessionRequest request) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    Session::async_forward(
        *node, node->state_machine().clock_of_sessions(), std::move(request), std::move(token));
  });
}

void Replica::start_read(Answer<void> answer, const CallLimits& limits, Reader look) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_read(
        [look = std::move(look), &machine = node->state_machine()] {
          look(machine);
          return true;
        },
        std::move(token));
  });
}

Result<void> Replica::read_here(const CallLimits& limits, const Reader& look) const {
  const HeldNode held = hold(*service_, group_);
  if (held.node == nullptr) return not_running(group_);
  if (&held.node->state_machine() == &witness_state_machine()) return Errc::is_witness;
  auto caught_up = detail::answer_to<void>(detail::Wait{}, [&](Answer<void> answer) {
    held.node->async_read_index(
        with_limits(limits, Answering<void>{service_.get(), {}, std::move(answer)}));
  });
  if (!caught_up) return caught_up;
  try {
    const auto pinned = held.node->state_machine().pin_state_for_thread();
    look(held.node->state_machine());
  } catch (const StateDamaged& found) {
    held.node->report_damage(found.what());
    return Error(Errc::damaged, found.what());
  }
  return {};
}

void Replica::start_add_learner(Answer<NodeId> answer,
                                const CallLimits& limits,
                                const std::string& peer_urls) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_add_learner(peer_urls, std::move(token));
  });
}

void Replica::start_promote(Answer<void> answer, const CallLimits& limits, NodeId learner) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_promote(learner, std::move(token));
  });
}

void Replica::start_remove(Answer<void> answer, const CallLimits& limits, NodeId member) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_remove(member, std::move(token));
  });
}

void Replica::start_change(Answer<MembershipPtr> answer,
                           const CallLimits& limits,
                           const MembershipChange& change) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_change_membership(change, std::move(token));
  });
}

void Replica::start_move(Answer<void> answer,
                         const CallLimits& limits,
                         NodeId from,
                         const Member& to) const {
  on_node(*service_, group_, std::move(answer), limits, [&](const auto& node, auto token) {
    node->async_move_replica(from, to, std::move(token));
  });
}

void Replica::start_snapshot(Answer<Index> answer, const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [](const auto& node, auto token) {
    node->async_snapshot(std::move(token));
  });
}

void Replica::start_compare(Answer<DigestComparison> answer, const CallLimits& limits) const {
  on_node(*service_, group_, std::move(answer), limits, [](const auto& node, auto token) {
    node->async_compare(std::move(token));
  });
}

Result<NodeStatus> Replica::status() const {
  const HeldNode held = hold(*service_, group_);
  if (held.node == nullptr) return not_running(group_);
  return held.node->status();
}

std::shared_ptr<Node> Replica::node() const {
  const auto held = std::make_shared<HeldNode>(hold(*service_, group_));
  if (held->node == nullptr) return nullptr;
  return {held, held->node.get()};
}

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

void Service::hold_level(std::optional<std::uint32_t> level) {
  if (HostInstance* instance = service_->host()) return instance->host().hold_level(level);
  service_->find(group_)->hold_level(level);
}

void Service::begin_replica(Answer<void> answer, GroupId group, ReplicaOptions options) {
  on_host(*service_, std::move(answer), [&](Host& host, auto token) {
    host.async_start_replica(group, std::move(options), std::move(token));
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

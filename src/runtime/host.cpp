// A host's front door, its status and its stop.
#include "raftkit/host.hpp"

#include <array>
#include <utility>

#include "base/no_throw.hpp"
#include "runtime/group_manager.hpp"

namespace raftkit {

namespace {

/// In the order of kHostGaugeMetrics.
std::array<std::uint64_t, kHostGaugeMetrics.size()> gauges_of(const HostStatus& status) {
  return {status.groups,
          status.leaders,
          status.leaderless,
          status.awake,
          status.waiting,
          status.held_bytes,
          status.log_bytes,
          status.holding_log.size(),
          status.failed.size()};
}

}  // namespace

// --- the front door

Host::Host(std::shared_ptr<runtime::GroupManager> impl) : impl_(std::move(impl)) {}

// NOLINTNEXTLINE(bugprone-exception-escape): Asio throws only for an empty executor
Host::~Host() {
  impl_->close();
}

Result<std::unique_ptr<Host>> Host::create(boost::asio::any_io_executor executor,
                                           const HostOptions& options,
                                           HostParts parts) {
  if (auto valid = options.validate(); !valid) return std::move(valid).error();
  if (parts.log == nullptr || parts.stores == nullptr || !parts.transport)
    return Error(Errc::invalid_argument, "HostParts: log, stores and transport are required");
  return base::no_throw(Errc::io_error, [&]() -> Result<std::unique_ptr<Host>> {
    runtime::EngineOptions own = runtime::engine_options(options);
    if (auto* system = runtime::system_of(executor)) own.hub.epoch = system->draw_number();
    auto engine = std::make_shared<runtime::Engine>(std::move(executor),
                                                    std::move(own),
                                                    runtime::EngineParts{std::move(parts.log),
                                                                         std::move(parts.transport),
                                                                         std::move(parts.log_sink),
                                                                         std::move(parts.metrics)});
    std::unique_ptr<Host> host(new Host(std::make_shared<runtime::GroupManager>(
        std::move(engine), options, std::move(parts.stores))));
    if (parts.state_machine) host->impl_->own_replicas(parts);
    if (auto started = host->impl_->start(); !started) return std::move(started).error();
    return host;
  });
}

std::vector<GroupId> Host::stored_groups() const {
  return impl_->stored_groups();
}

bool Host::is_stored(GroupId group) const {
  return impl_->is_stored(group);
}

std::vector<NodeStatus> Host::replicas() const {
  return impl_->replicas();
}

std::shared_ptr<Node> Host::find(GroupId group) const {
  return impl_->find(group);
}

HostStatus Host::status() const {
  return impl_->status();
}

Subscription Host::subscribe(boost::asio::any_io_executor on,
                             std::function<void(GroupId, const NodeStatus&)> observer) {
  return impl_->subscribe(std::move(on), std::move(observer));
}

boost::asio::any_io_executor Host::executor() const {
  return impl_->executor();
}

void Host::start_group(GroupId group,
                       GroupOptions options,
                       StateMachine& state_machine,
                       detail::Completion<Result<std::unique_ptr<Node>>> done) {
  if (impl_->owns_replicas())
    return done(
        Error(Errc::invalid_argument, "this host owns its replicas: call async_start_replica()"));
  auto wrap = [done = std::move(done)](Result<std::shared_ptr<runtime::Group>> started) mutable {
    if (!started) return done(std::move(started).error());
    done(std::unique_ptr<Node>(new Node(*std::move(started))));
  };
  impl_->start_group(group, std::move(options), state_machine, std::move(wrap));
}

void Host::start_replica(GroupId group,
                         ReplicaOptions options,
                         detail::Completion<Result<void>> done) {
  if (impl_->owns_replicas()) return impl_->order(group, {std::move(options), std::move(done)});
  done(Error(Errc::invalid_argument,
             "this host has no factory of state machines: set `state_machine`, or call "
             "async_start_group()"));
}

void Host::erase_group(GroupId group, detail::Completion<Result<void>> done) {
  if (impl_->owns_replicas()) return impl_->order(group, {.done = std::move(done)});
  impl_->erase_group(group, std::move(done));
}

void Host::drain(NodeId from, std::vector<Member> to, detail::Completion<Result<void>> done) {
  impl_->drain(from, std::move(to), std::move(done));
}

void Host::hold_level(std::optional<std::uint32_t> level) {
  impl_->hold_level(level);
}

void Host::stop(detail::Completion<error_code> done) {
  impl_->stop(std::move(done));
}

namespace runtime {

// --- starting

GroupManager::GroupManager(std::shared_ptr<Engine> engine,
                           HostOptions options,
                           std::unique_ptr<GroupStores> stores)
    : options_(std::move(options)), stores_(std::move(stores)), engine_(std::move(engine)) {
  engine_->set_listener(*this);
}

Result<void> GroupManager::start() {
  if (auto whole = engine_->check("HostParts"); !whole) return whole;
  if (engine_->shared_log() == nullptr) {
    return Error(Errc::not_supported,
                 "HostParts::log does not implement SharedLog; the write-ahead log does");
  }
  if (engine_->group_transport() == nullptr)
    return Error(Errc::not_supported, "HostParts::transport does not implement GroupTransport");
  const hub::Catalog& catalog = engine_->hub().catalog();
  const auto with_files = stores_->list();
  if (!with_files) return with_files.error();
  for (const GroupId group : *with_files) {
    if (catalog.member_of(group) || !catalog.has_erased(group)) continue;
    if (auto erased = stores_->erase(group); !erased) return erased;
  }
  for (const GroupId group : catalog.groups())
    note_stored(group);
  for (const HostGaugeMetric gauge : kHostGaugeMetrics)
    engine_->metrics().set_host_gauge(gauge, 0);
  publish_status();
  if (!owner_) return engine_->listen({});
  return engine_->listen({shared_from_this(), [this] {
                            for (const GroupId group : stored_groups())
                              owner_->add(group, {ReplicaOptions()});
                          }});
}

// --- owned replicas

void GroupManager::order(GroupId group, ReplicaOwner::Order order) {
  in_strand([this, group, order = std::move(order)]() mutable {
    if (layer_ != nullptr && order.start) layer_->complete(group, *order.start);
    owner_->add(group, std::move(order));
  });
}

void GroupManager::on_placement(NodeId host, const hub::Notice& notice) {
  if (notice.kind == hub::NoticeKind::invite && layer_ && !layer_->takes_invitation(notice.group))
    return;
  if (owner_) in_strand([this, host, notice] { owner_->on_placement(host, notice); });
}

Errc GroupManager::failure_of(const ReplicaId& replica) const {
  if (engine_->hub().catalog().member_of(replica.group) != replica.member)
    return owner_ ? owner_->failure_of(replica) : Errc{};
  const auto failed = failed_.find(replica.group);
  return failed == failed_.end() ? Errc{} : driver::code_of(failed->second.error);
}

void GroupManager::hold_level(std::optional<std::uint32_t> level) {
  in_strand([this, level] {
    held_level_.emplace(level);
    for (const auto& group : engine_->groups())
      group->ask([level](driver::Driver& own) { own.hold_level(level); });
  });
}

void GroupManager::set_cluster_hold(std::optional<std::uint32_t> level) {
  if (std::exchange(cluster_hold_, level) == level) return;
  for (const auto& group : engine_->groups()) {
    if (group->id() != kHostListGroup)
      group->ask([level](driver::Driver& own) { own.set_cluster_hold(level); });
  }
}

void GroupManager::on_tick() {
  if (owner_) owner_->tick();
  if (layer_ != nullptr) {
    layer_->tick();
    go_on_stopping();
  }
  publish_status();
}

// --- status

std::vector<GroupId> GroupManager::stored_groups() const {
  const std::lock_guard lock(mutex_);
  std::vector<GroupId> groups(stored_.begin(), stored_.end());
  std::erase(groups, kHostListGroup);
  return groups;
}

bool GroupManager::is_stored(GroupId group) const {
  const std::lock_guard lock(mutex_);
  return stored_.contains(group);
}

std::vector<NodeStatus> GroupManager::replicas() const {
  const std::vector<FailedReplica> failed = status().failed;
  std::vector<NodeStatus> all;
  for (const GroupId group : stored_groups()) {
    const auto running = engine_->find(group);
    NodeStatus& status =
        all.emplace_back(running != nullptr ? running->status().copy() : NodeStatus());
    status.group = group;
    const auto found = std::ranges::lower_bound(failed, group, {}, &FailedReplica::group);
    if (running != nullptr || found == failed.end() || found->group != group) continue;
    status.failure = found->error;
    status.id = found->member;
  }
  return all;
}

HostStatus GroupManager::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void GroupManager::on_status(const NodeStatus& status) {
  if (status.failure && *status.failure != Errc::removed) {
    failed_.insert_or_assign(
        status.group, FailedReplica{status.group, status.applied + 1, *status.failure, status.id});
  } else {
    failed_.erase(status.group);
  }
  if (owner_) owner_->on_status(status);
  observers_.notify(status);
}

void GroupManager::publish_status() {
  hub::HubStatus hub = engine_->hub().status();
  HostStatus status{.id = options_.self.id,
                    .groups = hub.groups,
                    .leaders = hub.leaders,
                    .leaderless = hub.leaderless,
                    .awake = hub.awake,
                    .waiting = hub.waiting,
                    .held_bytes = hub.held_bytes,
                    .log_bytes = hub.log_bytes,
                    .log_full = hub.log_full,
                    .holding_log = std::move(hub.holding_log),
                    .failure = engine_->hub().failure()};
  for (const auto& [group, replica] : failed_)
    status.failed.push_back(replica);
  const auto now = gauges_of(status);
  {
    const std::lock_guard lock(mutex_);
    std::swap(status_, status);
  }
  const auto before = gauges_of(status);
  for (std::size_t at = 0; at < now.size(); ++at) {
    if (now.at(at) != before.at(at))
      engine_->metrics().set_host_gauge(kHostGaugeMetrics.at(at), now.at(at));
  }
}

Subscription GroupManager::subscribe(boost::asio::any_io_executor on,
                                     std::function<void(GroupId, const NodeStatus&)> observer) {
  auto token = std::make_shared<Observer>(std::move(on),
                                          [call = std::move(observer)](const NodeStatus& status) {
                                            if (status.group != kHostListGroup)
                                              call(status.group, status);
                                          });
  in_strand([this, weak = std::weak_ptr(token)] {
    const auto alive = weak.lock();
    if (alive == nullptr) return;
    observers_.add(weak);
    for (const auto& group : engine_->groups())
      alive->tell(group->status().copy());
  });
  return Subscription(std::move(token));
}

// --- stopping

void GroupManager::stop(detail::Completion<error_code> done) {
  in_strand([this, done = std::move(done)]() mutable {
    if (is_closed_) return done({});
    stop_done_.push_back(std::move(done));
    begin_stop();
  });
}

void GroupManager::on_failed() {
  publish_status();
  in_strand([this] { begin_stop(); });
}

void GroupManager::begin_stop() {
  if (is_closed_ || std::exchange(is_stopping_, true)) return;
  engine_->hub().begin_stop();
  if (owner_) owner_->stop();
  for (const auto& group : engine_->groups())
    left_to_stop_.push_back(group->id());
  go_on_stopping();
}

void GroupManager::on_stopped(GroupId group) {
  if (owner_) owner_->on_stopped(group);
  stopping_.erase(group);
  unreserve(group);
}

/// Each leader that stops causes an election, so only so many groups stop at a time.
void GroupManager::go_on_stopping() {
  if (!is_stopping_ || is_disconnected_) return;
  for (; !left_to_stop_.empty() && stopping_.size() < options_.max_waking;
       left_to_stop_.pop_back()) {
    const auto group = engine_->find(left_to_stop_.back());
    if (group == nullptr) continue;
    stopping_.insert(left_to_stop_.back());
    group->stop({});
  }
  if (layer_ != nullptr && !layer_->stop()) return;
  if (!stopping_.empty() || !starts_.empty() || !erasures_.empty()) return;
  if (owner_ && owner_->is_working()) return;
  is_disconnected_ = true;
  in_strand([this] {
    if (is_closed_) return;
    engine_->turn();  // tells the other hosts that the last groups have ended
    engine_->disconnect([this] {
      engine_->after_writes([this] {
        engine_->finish({shared_from_this(), [this] {
                           is_closed_ = true;
                           for (auto& done : std::exchange(stop_done_, {}))
                             done({});
                         }});
      });
    });
  });
}

void GroupManager::close() {
  const bool has_stopped = engine_->is_finished();
  engine_->close();
  if (!has_stopped) {
    is_closed_ = true;
    for (auto& [group, start] : std::exchange(starts_, {})) {
      start.parts.snapshots.reset();
      start.done(Errc::stopped);
    }
    for (auto& [group, done] : std::exchange(erasures_, {}))
      done(Errc::stopped);
    for (auto& done : std::exchange(stop_done_, {}))
      done({});
  }
  if (layer_ != nullptr) layer_->close();
  if (owner_) owner_->close();
  stores_.reset();
}

}  // namespace runtime

}  // namespace raftkit

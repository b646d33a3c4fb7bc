// The life of an engine, its clock and its turns.
#include "runtime/engine.hpp"

#include <algorithm>
#include <utility>

#include "runtime/group.hpp"
#include "runtime/guarded_metrics.hpp"

namespace raftkit::runtime {

namespace {

/// Each turn costs a packet for each peer, and often a sync and two wake-ups. While several groups
/// are busy, the executor therefore polls its sockets and runs callers' handlers a few more times.
constexpr unsigned kTurnDelays = 8;

hub::StoredLog stored_in(SharedLog* log) {
  return log == nullptr ? hub::StoredLog() : hub::StoredLog{log->catalog(), log->used_bytes()};
}

}  // namespace

Engine::Engine(boost::asio::any_io_executor executor, EngineOptions options, EngineParts parts)
    : options_(std::move(options)),
      executor_(std::move(executor)),
      loop_(executor_, system_of(executor_)),
      tracer_(parts.tracer),
      log_sink_(parts.log_sink ? std::move(parts.log_sink) : null_log_sink()),
      metrics_(guard_metrics(std::move(parts.metrics))),
      log_(std::move(parts.log)),
      shared_log_(is_hosted() ? dynamic_cast<SharedLog*>(log_.get()) : nullptr),
      transport_(parts.transport(strand())),
      request_transport_(dynamic_cast<RequestTransport*>(transport_.get())),
      group_transport_(is_hosted() ? dynamic_cast<GroupTransport*>(transport_.get()) : nullptr),
      hub_(options_.hub, stored_in(shared_log_), *this, *metrics_),
      disk_(*log_,
            *metrics_,
            disk_reports(),
            {options_.worker_spin, shared_log_, system_of(executor_)}),
      apply_pool_(options_.apply_threads, options_.worker_spin, system_of(executor_)),
      background_("raftkit-fetch", system_of(executor_)),
      query_threads_(system_of(executor_), is_hosted()) {
  if (auto* comparing = dynamic_cast<base::HeritageTransport*>(transport_.get()))
    comparing->set_standing(*this);
}

// --- life

Result<void> Engine::check(const std::string& parts) const {
  if (transport_ == nullptr)
    return Error(Errc::invalid_argument, parts + "::transport returned a null pointer");
  if (!disk_.started()) return disk_.started();
  if (!background_.started()) return background_.started();
  return apply_pool_.started();
}

Result<void> Engine::listen(Job first) {
  if (request_transport_ != nullptr) request_transport_->set_request_handler(*this);
  if (group_transport_ != nullptr) group_transport_->set_group_handler(*this);
  transport_->set_metrics(metrics_);
  if (auto listening = transport_->start(*this, options_.identity); !listening) return listening;
  loop_.post([self = shared_from_this(), first = std::move(first)]() mutable {
    if (self->phase_ != Phase::running) return;  // closed before the executor ran
    first.work();
    self->next_tick_ = self->loop_.now();
    self->arm_tick();
    self->turn();  // the first request must find the peers in the transport
  });
  return {};
}

void Engine::disconnect(std::function<void()> done) {
  phase_ = Phase::disconnected;
  host_requests_.stop();
  ending_.emplace(executor_);
  tick_timer_.cancel();
  alarm_timer_.cancel();
  turn_timer_.cancel();
  transport_->stop([weak = weak_from_this(), done = std::move(done)] {
    const auto self = weak.lock();
    if (self != nullptr && !self->is_finished()) done();
  });
}

/// The caller that waits for `last` may destroy everything, so neither the transport nor a turn may
/// be on its stack.
void Engine::finish(Job last) {
  loop_.post([self = shared_from_this(), last = std::move(last)]() mutable {
    if (self->is_finished()) return;
    self->phase_ = Phase::finished;
    self->ending_.reset();
    last.work();
  });
}

void Engine::close() {
  const auto all = groups();
  if (!is_finished()) {
    phase_ = Phase::finished;  // for what is still queued, should the executor run once more
    ending_.reset();
    host_requests_.stop();
    for (const auto& group : all)
      group->end_abruptly();
  }
  // A handler that will never run may keep this object, but not what it stands on.
  transport_.reset();
  disk_.stop();
  for (const auto& group : all)
    group->leave_state_machine();
  apply_pool_.stop();
  query_threads_.stop();
  background_.stop();
  log_.reset();
  for (const auto& group : all)
    group->close_snapshots();
  const std::lock_guard lock(mutex_);
  groups_.clear();
}

// --- groups

void Engine::adopt(const std::shared_ptr<Group>& group) {
  const std::lock_guard lock(mutex_);
  groups_.emplace(group->id(), group);
}

void Engine::release(GroupId group) {
  {
    const std::lock_guard lock(mutex_);
    groups_.erase(group);
  }
  listener_->on_stopped(group);
}

std::shared_ptr<Group> Engine::find(GroupId id) const {
  const std::lock_guard lock(mutex_);
  const auto at = groups_.find(id);
  return at == groups_.end() ? nullptr : at->second;
}

std::vector<std::shared_ptr<Group>> Engine::groups() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::shared_ptr<Group>> all;
  all.reserve(groups_.size());
  for (const auto& [id, group] : groups_)
    all.push_back(group);
  return all;
}

// --- the clock

/// However long a tick's turn takes, the sockets are read for a while before the next tick.
void Engine::arm_tick() {
  next_tick_ += options_.heartbeat_interval;
  const std::chrono::steady_clock::duration pause = options_.heartbeat_interval;
  tick_timer_.wait_until(std::max(next_tick_, loop_.now() + pause / 4), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self != nullptr && self->phase_ == Phase::running) self->on_tick();
  });
}

void Engine::on_tick() {
  const auto now = loop_.now();
  // A process that was stopped for a while has missed ticks, not lived through them: catching up in
  // a burst would let it time out, or campaign, before it has read a single waiting message.
  if (now - next_tick_ > options_.heartbeat_interval) {
    metrics_->add(CounterMetric::late_heartbeats, 1);
    slow_loop_.report(
        "slow_loop", "work on the event loop that sends heartbeats", now - next_tick_);
    next_tick_ = now;
  }
  if (tracer_ != nullptr) tracer_->before_tick();
  hub_.tick();
  scrubber_.tick();
  host_requests_.tick();
  apply_pool_.tick(options_.hub.election_timeout_ticks);
  watch_budget_.tick();
  std::erase_if(asking_, [this](GroupId id) {
    const auto group = find(id);
    return group == nullptr || !group->tick_requests();
  });
  while (!timers_.empty() && timers_.begin()->first <= this->now()) {
    const auto group = find(timers_.extract(timers_.begin()).value().second);
    if (group != nullptr) group->timer().review();
  }
  has_ticked_ = true;
  schedule_turn();
}

// --- turns

void Engine::in_strand(Job job) {
  bool is_unscheduled = false;
  inbox_.add(std::move(job), [&](auto burst) {
    is_unscheduled = loop_.enqueue([self = shared_from_this(), burst = std::move(burst)]() mutable {
      self->run_jobs(std::move(burst));
    });
  });
  if (is_unscheduled) loop_.schedule();
}

void Engine::run_jobs(Inbox<Job>::Burst burst) {
  std::vector<Job> jobs = std::move(spare_jobs_);
  inbox_.take(std::move(burst), jobs);
  std::size_t count = 0;
  for (Job& each : jobs) {
    each.replica == nullptr ? each.work() : each.replica->request(std::move(each.work));
    if (++count % options_.jobs_per_turn == 0) turn();
  }
  jobs.clear();
  spare_jobs_ = std::move(jobs);
  if (gathers_input()) return schedule_turn();
  if (!is_turn_scheduled_) turn();
}

void Engine::schedule_turn() {
  if (!std::exchange(is_turn_scheduled_, true)) post_turn(gathers_input() ? kTurnDelays : 0);
}

void Engine::post_turn(unsigned delays) {
  auto handler = [self = shared_from_this(), delays] {
    if (delays > 0) return self->post_turn(delays - 1);
    self->is_turn_scheduled_ = false;
    self->turn();
  };
  delays > 0 ? loop_.defer(std::move(handler)) : loop_.post(std::move(handler));
}

void Engine::turn_soon() {
  if (phase_ != Phase::running || std::exchange(is_turn_timed_, true)) return;
  turn_timer_.wait_until(loop_.now() + std::chrono::milliseconds(5), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->is_turn_timed_ = false;
    self->apply_pool_.release(driver::ApplyDelay::few_milliseconds);
    self->turn();
  });
}

void Engine::turn() {
  if (is_finished()) return;
  const std::size_t awake = hub_.awake_groups();
  if (hub_.turn()) schedule_turn();
  if (tracer_ != nullptr) tracer_->after_turn(awake);
  if (has_ticked_ || phase_ != Phase::running) apply_pool_.release(driver::ApplyDelay::until_tick);
  if (apply_pool_.wake()) turn_soon();
  query_threads_.wake();
  if (!std::exchange(has_ticked_, false) || phase_ != Phase::running) return;
  if (listener_ != nullptr) listener_->on_tick();
  arm_tick();
}

}  // namespace raftkit::runtime

#include "raftkit/node.hpp"

#include <random>
#include <sstream>

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/boot_clock.hpp"
#include "runtime/driver_options.hpp"
#include "runtime/node_impl.hpp"

namespace raftkit {

using base::no_throw;

namespace {

/// Disk and followers begin with a large burst while the strand still takes in the rest of it.
constexpr std::size_t kWorkPerFlush = 256;

class NullMetrics final : public MetricsSink {
 public:
  void add(CounterMetric, std::uint64_t) override {}
  void set(GaugeMetric, std::uint64_t) override {}
  void observe(HistogramMetric, double) override {}
};

}  // namespace

// --- the front door

Node::Node(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Node::~Node() {
  impl_->close();
}

Result<std::unique_ptr<Node>> Node::create(boost::asio::any_io_executor executor,
                                           const NodeOptions& options,
                                           NodeParts parts) {
  if (auto valid = options.validate(); !valid) return std::move(valid).error();
  if (parts.log == nullptr || parts.snapshots == nullptr || !parts.transport) {
    return Error(Errc::invalid_argument, "NodeParts: log, snapshots and transport are required");
  }
  const auto kind = no_throw(Errc::state_machine_failed, [&]() -> Result<StateMachineKind> {
    return parts.state_machine.kind();
  });
  if (!kind) return kind.error();
  using Made = Result<std::unique_ptr<Node>>;
  auto node = no_throw(Errc::io_error, [&]() -> Made {
    return std::unique_ptr<Node>(
        new Node(std::make_shared<Impl>(std::move(executor), options, std::move(parts), *kind)));
  });
  if (!node) return node;
  auto started = no_throw(Errc::io_error, [&] { return (*node)->impl_->start(); });
  if (!started) return std::move(started).error();
  return node;
}

NodeStatus Node::status() const {
  return impl_->status();
}

Subscription Node::subscribe(boost::asio::any_io_executor on,
                             std::function<void(const NodeStatus&)> observer) {
  return impl_->subscribe(std::move(on), std::move(observer));
}

boost::asio::any_io_executor Node::executor() const {
  return impl_->executor();
}

void Node::propose(Bytes command, detail::Completion<error_code, ProposeResult> done) {
  impl_->propose(std::move(command), std::move(done));
}

void Node::propose_in_term(Term term,
                           Bytes command,
                           detail::Completion<error_code, ProposeResult> done) {
  impl_->propose(std::move(command), std::move(done), term);
}

void Node::read_index(detail::Completion<error_code, Index> done) {
  impl_->read_index(std::move(done));
}

void Node::read_state(std::function<void()> read, std::function<void(error_code)> done) {
  impl_->read_state(std::move(read), std::move(done));
}

void Node::transfer_leadership(std::optional<NodeId> target, detail::Completion<error_code> done) {
  impl_->transfer_leadership(target, std::move(done));
}

void Node::change_membership(const MembershipChange& change,
                             detail::Completion<error_code, MembershipPtr> done) {
  impl_->change_membership(change, std::move(done));
}

void Node::add_learner(const std::string& peer_urls, detail::Completion<error_code, NodeId> done) {
  std::random_device device;
  const NodeId id{(std::uint64_t{device()} << 32U) | device() | 1U};
  MembershipChange change;
  MemberStep& step = change.steps.emplace_back();
  step.operation = MemberOperation::make_learner;
  step.member.id = id;
  std::istringstream urls(peer_urls);
  for (std::string url; std::getline(urls, url, ',');)
    if (!url.empty()) step.member.peer_urls.push_back(url);
  // It would never be reached, and count as one that is down once it votes.
  if (step.member.peer_urls.empty()) return done(make_error_code(Errc::invalid_argument), {});
  impl_->change_membership(
      change,
      {[id, done = std::move(done)](error_code failed, const MembershipPtr&) mutable {
         done(failed, failed ? NodeId{} : id);
       },
       executor()});
}

void Node::change_one(MemberOperation operation,
                      NodeId member,
                      detail::Completion<error_code> done) {
  if (!status().membership->contains(member)) return done(make_error_code(Errc::peer_not_found));
  if (operation == MemberOperation::make_voter) return impl_->promote(member, std::move(done));
  MembershipChange change;
  change.steps.push_back({operation, {member, {}, {}, {}, {}}, true});
  impl_->change_membership(
      change,
      {[done = std::move(done)](error_code failed, const MembershipPtr&) mutable { done(failed); },
       executor()});
}

void Node::request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done) {
  impl_->request(to, std::move(request), std::move(done));
}

void Node::stop(detail::Completion<error_code> done) {
  impl_->stop(std::move(done));
}

// --- life

Node::Impl::Impl(boost::asio::any_io_executor executor,
                 const NodeOptions& options,
                 NodeParts parts,
                 StateMachineKind kind)
    : options_(options),
      executor_(std::move(executor)),
      strand_(boost::asio::make_strand(executor_)),
      log_sink_(parts.log_sink ? std::move(parts.log_sink) : null_log_sink()),
      metrics_(parts.metrics ? std::move(parts.metrics) : std::make_shared<NullMetrics>()),
      state_machine_(parts.state_machine),
      kind_(kind),
      log_(std::move(parts.log)),
      snapshots_(std::move(parts.snapshots)),
      transport_(parts.transport(strand_)),
      requests_(strand_, executor_, runtime::take_request_options(options_)),
      disk_(*log_, *metrics_, disk_reports(), options_.worker_spin),
      apply_(state_machine_, kind_, *snapshots_, *metrics_, apply_reports(), options_.worker_spin),
      tick_timer_(strand_),
      alarm_timer_(strand_) {}

Result<driver::Recovered> Node::Impl::recover() {
  const auto applied =
      no_throw(Errc::state_machine_failed, [&] { return state_machine_.applied_index(); });
  if (!applied) return applied.error();
  return no_throw(Errc::storage_failed, [&]() -> Result<driver::Recovered> {
    auto loaded = log_->load({});
    if (!loaded) return std::move(loaded).error();
    if (!*loaded) {
      if (options_.bootstrap == nullptr && !options_.join) {
        return Error(Errc::not_found, "the log is empty, and no initial membership was given");
      }
      auto begun = options_.bootstrap == nullptr ? driver::begin_to_join(*log_, {})
                                                 : driver::bootstrap(*log_, {}, options_.bootstrap);
      if (!begun) return std::move(begun).error();
    }
    return driver::recover(*log_, *snapshots_, {{}, kind_, *applied});
  });
}

Result<void> Node::Impl::start() {
  if (transport_ == nullptr)
    return Error(Errc::invalid_argument, "NodeParts::transport returned a null pointer");
  for (const auto* started : {&disk_.started(), &apply_.started(), &background_.started()}) {
    if (!*started) return *started;
  }
  auto recovered = recover();
  if (!recovered) return std::move(recovered).error();
  auto driver = driver::Driver::create(
      runtime::driver_options(options_, kind_), *std::move(recovered), *this, *metrics_);
  if (!driver) return std::move(driver).error();
  driver_ = *std::move(driver);
  publish_status();

  requests_.use(*transport_);
  transport_->set_metrics(metrics_);
  const Member& self = options_.self;
  auto listening =
      transport_->start(*this, {options_.cluster, self.id, self.store, self.name, self.peer_urls});
  if (!listening) return listening;
  boost::asio::post(strand_, [self = shared_from_this()] {
    if (self->life_ == Life::stopped) return;  // destroyed before the executor ran
    self->driver_->start();
    self->next_tick_ = std::chrono::steady_clock::now();
    self->lead_alone();
    self->arm_tick();
    self->schedule_flush();
  });
  return {};
}

void Node::Impl::close() {
  if (life_ != Life::stopped) {
    life_ = Life::stopped;  // for what is still queued, should the executor run once more
    if (driver_ != nullptr) driver_->end_stop();
  }
  ending_.reset();
  is_closed_ = true;  // an async_stop() that is still queued is answered by this
  for (auto& done : std::exchange(stop_done_, {}))
    done({});
  requests_.stop();
  // Some handler that nobody will run may keep this object, but not what it stands on.
  transport_.reset();
  disk_.stop();
  apply_.stop();
  background_.stop();
  log_.reset();
  snapshots_.reset();
}

void Node::Impl::stop(detail::Completion<error_code> done) {
  in_strand([done = std::move(done)](Impl& self) mutable {
    if (self.is_closed_) return done({});
    self.stop_done_.push_back(std::move(done));
    if (self.life_ == Life::running) self.begin_stop();
  });
}

void Node::Impl::begin_stop() {
  life_ = Life::stopping;
  // What was taken is finished: the leadership first, then the disk, then the state machine.
  driver_->begin_stop([this] {
    boost::asio::post(strand_, [self = shared_from_this()] { self->drain_then_end(); });
  });
  schedule_flush();
}

void Node::Impl::drain_then_end() {
  disk_.when_drained([this] {
    in_strand([](Impl& self) {
      // The writes' consequences reach the state machine before this does.
      boost::asio::post(self.strand_, [keep = self.shared_from_this()] {
        keep->flush();
        keep->apply_.when_drained(
            [raw = keep.get()] { raw->in_strand([](Impl& at) { at.end_stop(); }); });
      });
    });
  });
}

void Node::Impl::end_stop() {
  if (life_ == Life::stopped) return;
  life_ = Life::stopped;
  ending_.emplace(executor_);
  driver_->end_stop();
  requests_.stop();
  tick_timer_.cancel();
  alarm_timer_.cancel();
  notify_due_ = true;
  publish_status();
  transport_->stop([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->requests_.when_drained([self] { self->drain_workers(); });
  });
}

void Node::Impl::drain_workers() {
  // After a failure they may still be busy with the embedder's log or state machine. The last step
  // is a task of its own, so that the transport is not on its stack: whoever waits may destroy it.
  disk_.when_drained([this] {
    apply_.when_drained([this] {
      background_.add([this] {
        boost::asio::post(strand_, [self = shared_from_this()] {
          self->is_closed_ = true;
          self->ending_.reset();
          for (auto& done : std::exchange(self->stop_done_, {}))
            done({});
        });
      });
    });
  });
}

void Node::Impl::failed(const Error& error) {
  log_sink_->log(
      LogLevel::error,
      "node_failed",
      "the node has stopped after a fatal error and no longer participates in the cluster",
      {{"error", error.code().message()}, {"detail", error.detail()}});
  notify_due_ = true;
  boost::asio::post(strand_, [self = shared_from_this()] { self->end_stop(); });
}

// --- the clock

void Node::Impl::arm_tick() {
  next_tick_ += options_.heartbeat_interval;
  tick_timer_.expires_at(next_tick_);
  tick_timer_.async_wait([weak = weak_from_this()](error_code code) {
    const auto self = weak.lock();
    if (!code && self != nullptr && self->life_ != Life::stopped) self->on_tick();
  });
}

void Node::Impl::on_tick() {
  const auto now = std::chrono::steady_clock::now();
  // A process that was stopped for a while has missed ticks, not lived through them: catching up in
  // a burst would let it time out, or campaign, before it has read a single waiting message.
  if (now - next_tick_ > options_.heartbeat_interval) {
    metrics_->add(CounterMetric::late_heartbeats, 1);
    slow_loop_.report(
        "slow_loop", "work on the event loop that sends heartbeats", now - next_tick_);
    next_tick_ = now;
  }
  driver_->tick();
  requests_.tick();
  disk_.wake();
  schedule_flush();
  arm_tick();
}

/// Without other voters there is no leader to wait for.
void Node::Impl::lead_alone() {
  if (!options_.shorten_first_wait || options_.lease_reads) return;
  const Membership& membership = *driver_->membership();
  const bool is_alone =
      !membership.is_joint() && membership.voters == std::vector{options_.self.id};
  if (!is_alone) {
    if (options_.pre_vote) first_peers_.emplace();
    return;
  }
  const auto most = 2 * (options_.election_timeout / options_.heartbeat_interval);
  for (auto tick = most; tick > 0 && driver_->status().role == Role::follower; --tick)
    driver_->tick();
}

/// As etcd does. Two intervals are left for a leader to be heard of.
void Node::Impl::shorten_first_wait(const PeerReport& report) {
  if (!first_peers_ || report.state != PeerState::connected) return;
  first_peers_->insert(report.peer);
  if (first_peers_->size() < 2) return;
  first_peers_.reset();
  const RaftStatus status = driver_->status();
  if (status.role != Role::follower || status.leader) return;
  for (auto tick = options_.election_timeout / options_.heartbeat_interval; tick > 2; --tick)
    driver_->tick();
}

std::uint64_t Node::Impl::now() const {
  return runtime::boot_clock_nanoseconds();
}

void Node::Impl::set_alarm(std::uint32_t milliseconds) {
  alarm_timer_.expires_after(std::chrono::milliseconds(milliseconds));
  alarm_timer_.async_wait([weak = weak_from_this()](error_code code) {
    const auto self = weak.lock();
    if (code || self == nullptr || self->life_ == Life::stopped) return;
    self->driver_->alarm();
    self->schedule_flush();
  });
}

void Node::Impl::in_strand(Work work) {
  inbox_.add(std::move(work), [this](auto burst) {
    boost::asio::post(strand_, [self = shared_from_this(), burst = std::move(burst)] {
      std::size_t count = 0;
      for (Work& each : self->inbox_.take(burst)) {
        each(*self);
        if (++count % kWorkPerFlush == 0) self->driver_->flush();
      }
      if (!self->is_flush_scheduled_) self->flush();
    });
  });
}

void Node::Impl::schedule_flush() {
  if (is_flush_scheduled_) return;
  is_flush_scheduled_ = true;
  boost::asio::post(strand_, [self = shared_from_this()] { self->flush(); });
}

void Node::Impl::flush() {
  is_flush_scheduled_ = false;
  driver_->flush();
  publish_status();
}

// --- requests

void Node::Impl::propose(Bytes command,
                         detail::Completion<error_code, ProposeResult> done,
                         std::optional<Term> only_in) {
  if (command.empty()) return done(Errc::invalid_argument, {});
  if (command.size() > options_.max_command_bytes) return done(Errc::command_too_large, {});
  in_strand([command = std::move(command), done = std::move(done), only_in](Impl& self) mutable {
    driver::ProposeHandler handler = [done = std::move(done)](error_code code,
                                                              driver::Proposed proposed) mutable {
      done(code, {proposed.index, std::move(proposed.result)});
    };
    if (!only_in) return self.driver_->propose(std::move(command), std::move(handler));
    self.driver_->propose_in_term(*only_in, std::move(command), std::move(handler));
  });
}

void Node::Impl::read_index(detail::Completion<error_code, Index> done) {
  in_strand(
      [done = std::move(done)](Impl& self) mutable { self.driver_->read_index(std::move(done)); });
}

void Node::Impl::read_state(std::function<void()> read, std::function<void(error_code)> done) {
  const auto asked = std::make_shared<runtime::StateRead>(std::move(read), std::move(done));
  in_strand([asked](Impl& self) {
    self.driver_->read_index([asked, &self](error_code failed, Index) {
      if (failed) return asked->end(failed);
      self.apply_.look([asked](const Result<void>& state) { asked->carry_out(state); });
    });
  });
}

void Node::Impl::transfer_leadership(std::optional<NodeId> target,
                                     detail::Completion<error_code> done) {
  in_strand([target, done = std::move(done)](Impl& self) mutable {
    self.driver_->transfer_leadership(target, std::move(done));
  });
}

void Node::Impl::change_membership(const MembershipChange& change,
                                   detail::Completion<error_code, MembershipPtr> done) {
  const std::size_t most = std::max(options_.max_command_bytes, kMaxMembershipBytes);
  if (change.context.size() > options_.max_command_bytes || encode(change).size() > most)
    return done(Errc::command_too_large, nullptr);
  in_strand([change, done = std::move(done)](Impl& self) mutable {
    self.driver_->request_change(
        change, [&self, done = std::move(done)](error_code code, const driver::Proposed&) mutable {
          done(code, code ? nullptr : self.driver_->membership());
        });
  });
}

void Node::Impl::promote(NodeId learner, detail::Completion<error_code> done) {
  in_strand([learner, done = std::move(done)](Impl& self) mutable {
    self.driver_->promote(
        learner,
        [done = std::move(done)](error_code code, const driver::Proposed&) mutable { done(code); });
  });
}

void Node::Impl::request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done) {
  in_strand([to, request = std::move(request), done = std::move(done)](Impl& self) mutable {
    if (self.life_ != Life::running) return done(Errc::stopped, {});
    self.requests_.ask(to, std::move(request), std::move(done));
  });
}

Subscription Node::Impl::subscribe(boost::asio::any_io_executor on,
                                   std::function<void(const NodeStatus&)> observer) {
  auto token = std::make_shared<runtime::Observer>(std::move(on), std::move(observer));
  in_strand(
      [weak = std::weak_ptr(token)](Impl& self) { self.observers_.add(weak, self.status()); });
  return Subscription(std::move(token));
}

NodeStatus Node::Impl::status() const {
  const std::lock_guard lock(status_mutex_);
  return status_;
}

void Node::Impl::publish_status() {
  const RaftStatus raft = driver_->status();
  NodeStatus now{.id = raft.id,
                 .cluster = options_.cluster,
                 .role = raft.role,
                 .term = raft.term,
                 .leader = raft.leader,
                 .first = raft.first,
                 .last = raft.last,
                 .commit = raft.commit,
                 .applied = driver_->applied_index(),
                 .membership = driver_->membership(),
                 .log_full = driver_->is_log_full(),
                 .published = driver_->is_published(),
                 .failure = driver_->failure(),
                 .stalled = driver_->is_stalled()};
  if (life_ == Life::stopped || now.failure) {
    now.role = Role::follower;
    now.leader.reset();
  }
  for (const ProgressStatus& each : raft.progress) {
    if (now.role == Role::leader && each.node != raft.id)
      now.followers.push_back(
          {each.node, each.match, each.state, driver_->is_connected(each.node)});
  }
  {
    const std::lock_guard lock(status_mutex_);
    status_ = now;
  }
  if (std::exchange(notify_due_, false)) observers_.notify(now);
}

}  // namespace raftkit

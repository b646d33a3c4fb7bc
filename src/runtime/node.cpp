#include "raftkit/node.hpp"

#include <algorithm>
#include <limits>
#include <sstream>

#include "base/founders.hpp"
#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/driver_options.hpp"
#include "runtime/node_impl.hpp"
#include "runtime/state_read.hpp"

namespace raftkit {

using base::no_throw;

namespace {

Result<void> begin_if_empty(LogStorage& log, StateMachine& machine, const NodeOptions& options) {
  const auto loaded = log.load({});
  if (!loaded) return loaded.error();
  if (*loaded) return {};
  if (auto empty = driver::check_empty(machine); !empty) return empty;
  if (options.bootstrap != nullptr)
    return driver::bootstrap(log, {}, base::with_founders(*options.bootstrap));
  if (options.join) return driver::begin_to_join(log, {});
  return Error(Errc::not_found, "the log is empty, and no initial membership was given");
}

std::vector<std::string> split_urls(const std::string& list) {
  std::vector<std::string> urls;
  std::istringstream text(list);
  for (std::string url; std::getline(text, url, ',');)
    if (!url.empty()) urls.push_back(url);
  return urls;
}

}  // namespace

// --- the front door

Node::Node(std::shared_ptr<runtime::Group> impl) : impl_(std::move(impl)) {}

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
  return no_throw(Errc::io_error, [&]() -> Result<std::unique_ptr<Node>> {
    const auto engine =
        std::make_shared<runtime::Engine>(std::move(executor),
                                          runtime::engine_options(options),
                                          runtime::EngineParts{std::move(parts.log),
                                                               std::move(parts.transport),
                                                               std::move(parts.log_sink),
                                                               std::move(parts.metrics)});
    auto group =
        runtime::start_alone(engine, options, std::move(parts.snapshots), parts.state_machine);
    if (!group) return std::move(group).error();
    return std::unique_ptr<Node>(new Node(*std::move(group)));
  });
}

NodeStatus Node::status() const {
  return impl_->status();
}

StateMachine& Node::state_machine() const {
  return impl_->state_machine();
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

void Node::read_state(Consistency consistency,
                      std::function<void(const ReadPosition&)> read,
                      std::function<void(error_code)> done) {
  const auto asked = std::make_shared<runtime::StateRead>(std::move(read), std::move(done));
  consistency == Consistency::local ? impl_->read_local(asked) : impl_->read_state(asked);
}

void Node::request_leadership(detail::Completion<error_code> done) {
  impl_->request_leadership(std::move(done));
}

void Node::set_priority(std::uint32_t priority) {
  impl_->set_priority(priority);
}

void Node::transfer_leadership(std::optional<NodeId> target, detail::Completion<error_code> done) {
  impl_->transfer_leadership(target, std::move(done));
}

void Node::change_membership(const MembershipChange& change,
                             detail::Completion<error_code, MembershipPtr> done) {
  impl_->change_membership(change, std::move(done));
}

void Node::add_learner(const std::string& peer_urls, detail::Completion<error_code, NodeId> done) {
  impl_->add_member({.id = {}, .peer_urls = split_urls(peer_urls)}, std::move(done));
}

void Node::add_learner_on(const Member& host, detail::Completion<error_code, NodeId> done) {
  if (host.id == NodeId{0}) return done(make_error_code(Errc::invalid_argument), {});
  impl_->add_member({.id = {}, .peer_urls = host.peer_urls, .host = host.id}, std::move(done));
}

void Node::add_witness(const std::string& peer_urls, detail::Completion<error_code, NodeId> done) {
  impl_->add_member({.id = {}, .peer_urls = split_urls(peer_urls), .is_witness = true},
                    std::move(done));
}

void Node::add_witness_on(const Member& host, detail::Completion<error_code, NodeId> done) {
  if (host.id == NodeId{0}) return done(make_error_code(Errc::invalid_argument), {});
  impl_->add_member({.id = {}, .peer_urls = host.peer_urls, .host = host.id, .is_witness = true},
                    std::move(done));
}

void Node::change_one(MemberOperation operation,
                      NodeId member,
                      detail::Completion<error_code> done) {
  if (operation == MemberOperation::make_voter) return impl_->promote(member, std::move(done));
  impl_->remove(member, std::move(done));
}

void Node::move_replica(NodeId from, const Member& to, detail::Completion<error_code> done) {
  impl_->move_replica(from, to, std::move(done));
}

void Node::request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done) {
  impl_->request(to, std::move(request), std::move(done));
}

void Node::wait_applied(Index index,
                        std::chrono::milliseconds timeout,
                        detail::Completion<error_code, Index> done) {
  impl_->wait_applied(index, timeout, std::move(done));
}

void Node::capture(detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done) {
  impl_->capture(std::move(done));
}

void Node::snapshot(detail::Completion<error_code, Index> done) {
  impl_->snapshot(std::move(done));
}

void Node::compare(detail::Completion<error_code, DigestComparison> done) {
  impl_->compare(std::move(done));
}

void Node::report_damage(std::string what) {
  impl_->report_damage({Errc::damaged, std::move(what)});
}

void Node::repair(std::optional<NodeId> source) {
  impl_->repair(source);
}

void Node::shrink_log() {
  impl_->shrink_log();
}

void Node::hold_level(std::optional<std::uint32_t> level) {
  impl_->hold_level(level);
}

void Node::stop(detail::Completion<error_code> done) {
  impl_->stop(std::move(done));
}

namespace runtime {

EngineOptions engine_options(const NodeOptions& options) {
  const Member& self = options.self;
  const auto ticks = options.election_timeout / options.heartbeat_interval;
  return {.hub = {.self = self.id,
                  .election_timeout_ticks = static_cast<std::uint32_t>(ticks),
                  .requests_per_turn = std::numeric_limits<std::size_t>::max()},
          .identity = {options.cluster, self.id, self.store, self.name, self.peer_urls},
          .heartbeat_interval = options.heartbeat_interval,
          .worker_spin = options.worker_spin,
          .health = options.health};
}

Result<std::shared_ptr<Group>> start_alone(const std::shared_ptr<Engine>& engine,
                                           const NodeOptions& options,
                                           std::unique_ptr<SnapshotStore> snapshots,
                                           StateMachine& state_machine) {
  if (auto whole = engine->check(); !whole) return std::move(whole).error();
  StateMachine& machine = state_machine_of(options.self, state_machine);
  GroupParts parts{std::move(snapshots), machine};
  if (auto known = parts.ask_state_machine(); !known) return std::move(known).error();
  auto recovered = recover(*engine, {}, options.self, parts, [&] {
    return begin_if_empty(engine->log(), machine, options);
  });
  if (!recovered) return std::move(recovered).error();
  auto group = Group::create(engine, {}, options, std::move(parts), *recovered);
  if (!group) return group;

  const auto listening = no_throw(Errc::io_error, [&] {
    return engine->listen({*group, [&only = **group] { only.start(); }});
  });
  if (listening) return group;
  engine->close();
  return listening.error();
}

// --- requests

void Group::propose(Bytes command,
                    detail::Completion<error_code, ProposeResult> done,
                    std::optional<Term> only_in) {
  if (command.empty()) return done(Errc::invalid_argument, {});
  if (command.size() > max_command_bytes_) return done(Errc::command_too_large, {});
  driver::ProposalTerms terms{.only_in = only_in, .call = done.call()};
  if (versions_.of) {
    const auto version = no_throw(Errc::invalid_argument,
                                  [&] { return Result<std::uint32_t>(versions_.of(command)); });
    if (!version) return done(Errc::invalid_argument, {});
    terms.version = *version;
  }
  as_request([this, command = std::move(command), done = std::move(done), terms]() mutable {
    auto handler = [done = std::move(done)](error_code code, driver::Proposed proposed) mutable {
      done(code, {proposed.index, std::move(proposed.result)});
    };
    driver().propose(std::move(command), std::move(handler), terms);
  });
}

void Group::hold_level(std::optional<std::uint32_t> level) {
  as_request([this, level] { driver().publication().hold_level(level); });
}

void Group::read_index(detail::Completion<error_code, Index> done) {
  as_request([this, done = std::move(done)]() mutable { driver().read_index(std::move(done)); });
}

void Group::request_leadership(detail::Completion<error_code> done) {
  as_request([this, done = std::move(done)]() mutable {
    driver().request_leadership([this, done = std::move(done)](error_code code) mutable {
      if (!code) publish_status();  // so that the caller sees its role
      done(code);
    });
  });
}

void Group::set_priority(std::uint32_t priority) {
  in_strand([this, priority] { driver().set_priority(priority); });
}

void Group::transfer_leadership(std::optional<NodeId> target, detail::Completion<error_code> done) {
  as_request([this, target, done = std::move(done)]() mutable {
    driver().transfer_leadership(target, std::move(done));
  });
}

void Group::change_membership(const MembershipChange& change,
                              detail::Completion<error_code, MembershipPtr> done) {
  const std::size_t most = std::max(max_command_bytes_, kMaxMembershipBytes);
  if (change.context.size() > max_command_bytes_ || encode(change).size() > most)
    return done(Errc::command_too_large, nullptr);
  as_request([this, change, done = std::move(done)]() mutable {
    if (const auto placed = check_hosts(change); !placed)
      return done(placed.error().code(), nullptr);
    driver().membership_requests().request_change(
        change, [this, done = std::move(done)](error_code code, const driver::Proposed&) mutable {
          done(code, code ? nullptr : replica_->driver().membership());
        });
  });
}

Result<void> Group::check_new_host(NodeId host) const {
  const hub::HostedReplica* hosted = replica_->hosted();
  return hosted == nullptr ? Errc::not_supported : hosted->check_new_host(host);
}

Result<void> Group::check_hosts(const MembershipChange& change) const {
  const Membership& membership = *replica_->driver().membership();
  for (const MemberStep& step : change.steps) {
    const bool adds =
        step.operation != MemberOperation::remove && step.operation != MemberOperation::update;
    if (!adds || step.member.host == NodeId{0} || membership.contains(step.member.id)) continue;
    if (auto placed = check_new_host(step.member.host); !placed) return placed;
  }
  return {};
}

void Group::add_member(Member member, detail::Completion<error_code, NodeId> done) {
  // It would never be reached, and count as one that is down once it votes.
  if (member.peer_urls.empty()) return done(make_error_code(Errc::invalid_argument), {});
  // Only group 0 can have members that run on no host.
  if (member.host == NodeId{0} && group_ != GroupId{0}) {
    log_.log(LogLevel::warn,
             "member_needs_host",
             "a peer URL does not identify a host; pass the host's Member to async_add_learner() "
             "or async_add_witness()");
    return done(make_error_code(Errc::invalid_argument), {});
  }
  const NodeId id{engine_->draw_number() | 1U};
  member.id = id;
  const auto operation =
      member.is_witness ? MemberOperation::make_witness : MemberOperation::make_learner;
  change_membership({.steps = {{operation, std::move(member)}}},
                    {[id, done = std::move(done)](error_code failed, const MembershipPtr&) mutable {
                       done(failed, failed ? NodeId{} : id);
                     },
                     executor()});
}

void Group::promote(NodeId learner, detail::Completion<error_code> done) {
  as_request([this, learner, done = std::move(done)]() mutable {
    driver().membership_requests().promote(
        learner,
        [done = std::move(done)](error_code code, const driver::Proposed&) mutable { done(code); });
  });
}

void Group::remove(NodeId member, detail::Completion<error_code> done) {
  as_request([this, member, done = std::move(done)]() mutable {
    driver().membership_requests().remove(
        member,
        [done = std::move(done)](error_code code, const driver::Proposed&) mutable { done(code); });
  });
}

void Group::move_replica(NodeId from, const Member& to, detail::Completion<error_code> done) {
  if (to.id == NodeId{0} || to.id == from || to.peer_urls.empty())
    return done(Errc::invalid_argument);
  const driver::MoveRequest request{
      from,
      {.id = NodeId{engine_->draw_number()}, .peer_urls = to.peer_urls, .host = to.id},
      done.call()};
  as_request([this, request, done = std::move(done)]() mutable {
    const auto placed = check_new_host(request.to.host);
    if (!placed && placed.error() != Errc::already_exists) return done(placed.error().code());
    if (!engine_->can_use(request.to.peer_urls)) return done(Errc::invalid_argument);
    driver().moves().add(request, std::move(done));
  });
}

// --- status

Subscription Group::subscribe(boost::asio::any_io_executor on,
                              std::function<void(const NodeStatus&)> observer) {
  auto token = std::make_shared<Observer>(std::move(on), std::move(observer));
  in_strand([this, weak = std::weak_ptr(token)] { observers_.add(weak, status()); });
  return Subscription(std::move(token));
}

NodeStatus Group::status() const {
  const std::lock_guard lock(status_mutex_);
  return status_;
}

void Group::status_changed() {
  if (tracer_ != nullptr) tracer_->on_status_changed();
  notify_due_ = true;
}

void Group::flushed() {
  if (tracer_ != nullptr) tracer_->on_flushed();
  if (!replica_->driver().may_delay_apply()) engine_->hurry_apply();
  publish_status();
}

void Group::publish_status() {
  const driver::Driver& driver = replica_->driver();
  const RaftStatus raft = driver.status();
  NodeStatus now{.id = raft.id,
                 .cluster = engine_->options().identity.cluster,
                 .role = raft.role,
                 .term = raft.term,
                 .leader = raft.leader,
                 .first = raft.first,
                 .last = raft.last,
                 .commit = raft.commit,
                 .applied = driver.applied_index(),
                 .membership = driver.membership(),
                 .log_full = driver.is_log_full(),
                 .published = driver.is_published() && driver.is_sound(),
                 .failure = driver.life().revealed_failure(),
                 .stalled = driver.handover().is_stalled(),
                 .group = group_,
                 .relies_on_witness = raft.relies_on_witness,
                 .leader_commit = std::max(raft.commit, driver.heard_commit()),
                 .health = driver.repairs().health(),
                 .comparison = driver.comparisons().latest()};
  wants_state_.store(driver.repairs().wants_state(), std::memory_order_relaxed);
  if (life_ == Life::stopped || now.failure) {
    now.role = Role::follower;
    now.leader.reset();
    now.relies_on_witness = false;
  }
  // Only this strand writes status_, so it can read it without the mutex.
  if (now.relies_on_witness != status_.relies_on_witness) log_reliance(now);
  if (status_.membership != nullptr && now.membership->level > status_.membership->level) {
    log_.log(LogLevel::info,
             "level_raised",
             "the group now uses a newer version of the application's commands",
             {{"level", std::to_string(now.membership->level)}});
  }
  now.followers.reserve(raft.progress.size());
  for (const ProgressStatus& each : raft.progress) {
    if (now.role == Role::leader && each.node != raft.id)
      now.followers.push_back({each.node, each.match, each.state, driver.is_connected(each.node)});
  }
  {
    const std::lock_guard lock(status_mutex_);
    std::swap(status_, now);
  }
  if (!std::exchange(notify_due_, false)) return;
  observers_.notify(status_);
  if (EngineListener* host = engine_->listener()) host->on_status(status_);
}

}  // namespace runtime

}  // namespace raftkit

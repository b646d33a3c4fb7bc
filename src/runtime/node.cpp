#include "raftkit/node.hpp"

#include <limits>
#include <sstream>

#include "base/founders.hpp"
#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/group.hpp"

namespace raftkit {

using base::no_throw;
using driver::Driver;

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
  if (impl_ != nullptr) impl_->close();
}

std::shared_ptr<Node> runtime::Group::borrow() {
  return {new Node(shared_from_this()),
          [](Node* node) { std::unique_ptr<Node>(node)->impl_.reset(); }};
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
  return impl_->status().copy();
}

StateMachine& Node::state_machine() const {
  return impl_->state_machine().present_object();
}

Subscription Node::subscribe(boost::asio::any_io_executor on,
                             std::function<void(const NodeStatus&)> observer) {
  auto token = std::make_shared<runtime::Observer>(std::move(on), std::move(observer));
  impl_->in_strand([&status = impl_->status(), weak = std::weak_ptr(token)] { status.add(weak); });
  return Subscription(std::move(token));
}

void Subscription::end() {
  if (token_ != nullptr && observer_ != nullptr) observer_->end();
  token_.reset();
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
  impl_->ask([done = std::move(done)](Driver& own) mutable {
    detail::CallPtr call = done.call();
    own.read_index(std::move(done), std::move(call));
  });
}

void Node::read_state(Consistency consistency,
                      detail::CallPtr call,
                      std::function<void(const ReadPosition&)> read,
                      std::function<void(error_code)> done) {
  const auto asked = std::make_shared<runtime::StateRead>(std::move(read), std::move(done));
  consistency == Consistency::local ? impl_->read_local(asked)
                                    : impl_->read_state(asked, std::move(call));
}

void Node::request_leadership(detail::Completion<error_code> done) {
  impl_->ask([&status = impl_->status(), done = std::move(done)](Driver& own) mutable {
    own.request_leadership([&status, done = std::move(done)](error_code code) mutable {
      if (!code) status.publish();  // so that the caller sees its role
      done(code);
    });
  });
}

void Node::set_priority(std::uint32_t priority) {
  impl_->in_strand([&group = *impl_, priority] {
    group.check_priority(priority);
    group.driver().set_priority(priority);
  });
}

void Node::transfer_leadership(std::optional<NodeId> target, detail::Completion<error_code> done) {
  impl_->ask([target, done = std::move(done)](Driver& own) mutable {
    own.transfer_leadership(target, std::move(done));
  });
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
  impl_->ask([operation, member, done = std::move(done)](Driver& own) mutable {
    auto answer = [done = std::move(done)](error_code code, const auto&) mutable { done(code); };
    if (operation == MemberOperation::make_voter)
      return own.membership_requests().promote(member, std::move(answer));
    own.membership_requests().remove(member, std::move(answer));
  });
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
  if (timeout.count() < 0) return done(Errc::invalid_argument, {});
  const auto interval = impl_->engine().options().heartbeat_interval;
  const auto ticks =
      static_cast<std::uint64_t>(timeout / interval) + ((timeout % interval).count() > 0 ? 1U : 0U);
  const detail::CallPtr call = done.call();
  auto answer = [&status = impl_->status(), done = std::move(done)](error_code code,
                                                                    Index applied) mutable {
    // The caller may look at status() before the next flush has published it.
    if (status.latest().applied < applied) status.publish();
    done(code, applied);
  };
  impl_->ask([index, ticks, call, answer = std::move(answer)](Driver& own) mutable {
    own.wait_applied(index, ticks, std::move(answer), call);
  });
}

void Node::capture(detail::Completion<error_code, std::unique_ptr<SnapshotSource>> done) {
  impl_->capture(std::move(done));
}

void Node::snapshot(detail::Completion<error_code, Index> done) {
  const detail::CallPtr call = done.call();
  auto answer = [&status = impl_->status(), done = std::move(done)](error_code code,
                                                                    Index index) mutable {
    if (!code) status.publish();  // so that the caller sees the compacted log
    done(code, index);
  };
  impl_->ask([call, answer = std::move(answer)](Driver& own) mutable {
    own.retention().request_snapshot(std::move(answer), call);
  });
}

void Node::compare(detail::Completion<error_code, DigestComparison> done) {
  impl_->ask(
      [done = std::move(done)](Driver& own) mutable { own.comparisons().ask(std::move(done)); });
}

void Node::repair_damage(std::string what, UntilRepaired meanwhile) {
  impl_->report_damage({Errc::damaged, std::move(what)}, meanwhile);
}

void Node::report_intact() {
  impl_->ask([](driver::Driver& own) { own.repairs().report_intact(); });
}

void Node::repair(std::optional<NodeId> source) {
  impl_->ask([source](Driver& own) { own.repairs().repair(source); });
}

void Node::shrink_log() {
  impl_->ask([](Driver& own) { own.retention().shrink_log(); });
}

void Node::hold_level(std::optional<std::uint32_t> level) {
  impl_->ask([level](Driver& own) { own.hold_level(level); });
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
          .health = options.health,
          // The disk and the followers begin with a large burst while the strand still takes in the
          // rest of it. On a host, the hub limits each group's share of a turn.
          .jobs_per_turn = 256};
}

Result<std::shared_ptr<Group>> start_alone(const std::shared_ptr<Engine>& engine,
                                           const NodeOptions& options,
                                           std::unique_ptr<SnapshotStore> snapshots,
                                           StateMachine& state_machine) {
  if (auto whole = engine->check("NodeParts"); !whole) return std::move(whole).error();
  StateMachine& machine = state_machine_of(options.self, state_machine);
  GroupParts parts{std::move(snapshots), machine};
  if (auto known = parts.ask_state_machine(engine->options().identity.cluster, {}); !known)
    return std::move(known).error();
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

}  // namespace runtime

}  // namespace raftkit

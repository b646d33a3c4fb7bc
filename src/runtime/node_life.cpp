// How a group starts and stops.
#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/driver_options.hpp"
#include "runtime/node_impl.hpp"
#include "runtime/snapshot_room.hpp"

namespace raftkit::runtime {

namespace {

/// An entry that is appended but cannot be sent would stop the group for good.
void fit_to_transport(NodeOptions& options, Engine& engine, GroupId group) {
  constexpr std::size_t envelope_bytes = 1024;
  const std::size_t carried = engine.max_message_bytes();
  if (carried == 0) return;
  const std::size_t most = carried - std::min(envelope_bytes, carried / 2);
  for (const auto& [name, limit] : {std::pair("max_command_bytes", &options.max_command_bytes),
                                    std::pair("max_append_bytes", &options.max_append_bytes)}) {
    if (*limit <= most) continue;
    engine.log_sink().log(
        LogLevel::warn,
        "limit_lowered",
        "an option exceeds what the transport carries, and is lowered; raise "
        "HostLaunchOptions::max_command_bytes or the transport's max_message_bytes",
        {{"group", std::to_string(group.value)},
         {"option", name},
         {"given", std::to_string(*limit)},
         {"used", std::to_string(most)}});
    *limit = most;
  }
}

}  // namespace

// --- starting

Result<void> GroupParts::ask_state_machine() {
  return base::no_throw(Errc::state_machine_failed, [this]() -> Result<void> {
    kind = state_machine.kind();
    versions = state_machine.command_versions();
    digest_version = state_machine.digest_version();
    return {};
  });
}

Result<driver::Recovered> recover(Engine& engine,
                                  GroupId group,
                                  const Member& self,
                                  GroupParts& parts,
                                  const std::function<Result<void>()>& prepare_log) {
  const auto applied = base::no_throw(Errc::state_machine_failed,
                                      [&] { return parts.state_machine.applied_index(); });
  if (!applied && applied.error() != Errc::damaged) return applied.error();
  return base::no_throw(Errc::storage_failed, [&]() -> Result<driver::Recovered> {
    if (auto prepared = prepare_log ? prepare_log() : Result<void>(); !prepared)
      return std::move(prepared).error();
    return driver::recover(engine.log(),
                           *parts.snapshots,
                           {group,
                            parts.kind,
                            applied ? *applied : Index{0},
                            {self.id, self.is_witness},
                            engine.is_hosted(),
                            self.store,
                            parts.is_forced,
                            engine.options().health.max_repairs > 0,
                            applied ? std::nullopt : std::optional(applied.error())});
  });
}

Result<std::shared_ptr<Group>> Group::create(const std::shared_ptr<Engine>& engine,
                                             GroupId group,
                                             NodeOptions options,
                                             GroupParts parts,
                                             const driver::Recovered& recovered) {
  const StateMachineKind kind = parts.kind;
  const std::uint32_t digest_version = parts.digest_version;
  fit_to_transport(options, *engine, group);
  auto node = std::make_shared<Group>(engine, group, options, std::move(parts));
  if (node->tracer_ != nullptr) node->tracer_->on_recovered(*node, recovered);
  auto given = driver_options(options, kind, engine->draw_number());
  given.newest_version = node->versions_.newest;
  given.digest_version = digest_version;
  given.max_repairs = engine->options().health.max_repairs;
  auto replica = engine->hub().add(group, given, recovered, *node);
  if (!replica) return std::move(replica).error();
  node->replica_ = *std::move(replica);
  node->publish_status();
  engine->adopt(group, node);
  return node;
}

Group::Group(std::shared_ptr<Engine> engine, GroupId group, NodeOptions& options, GroupParts parts)
    : engine_(std::move(engine)),
      group_(group),
      max_command_bytes_(options.max_command_bytes),
      versions_(std::move(parts.versions)),
      applies_on_strand_(options.apply_on_strand),
      is_witness_(options.self.is_witness),
      restores_by_copy_(parts.kind == StateMachineKind::on_disk &&
                        (!parts.may_unpack || !takes_files_over(parts.state_machine))),
      log_(engine_->log_sink(), engine_->is_hosted() ? std::optional(group) : std::nullopt),
      state_machine_(parts.state_machine),
      snapshots_(std::move(parts.snapshots)),
      request_options_(take_request_options(options)),
      apply_(engine_->apply_pool(),
             state_machine_,
             parts.kind,
             *snapshots_,
             engine_->metrics(),
             *this,
             group) {
  if (engine_->is_hosted() && request_options_.answer) {
    answer_permit_ = std::make_shared<char>();
    request_options_.answer = [permit = std::weak_ptr(answer_permit_),
                               answer = std::move(request_options_.answer)](
                                  NodeId from, auto request, auto reply) {
      if (!permit.expired()) answer(from, std::move(request), std::move(reply));
    };
  }
  // On a host, the voter with the highest rank campaigns at once.
  if (options.shorten_first_wait && !options.lease_reads && !engine_->is_hosted())
    first_wait_ = std::make_unique<FirstWait>();
}

void Group::start() {
  replica_->start();
  if (first_wait_ != nullptr) first_wait_->on_start(driver());
}

void Group::shorten_first_wait(const PeerReport& report) {
  if (first_wait_ != nullptr) first_wait_->on_peer(report, driver());
}

// --- stopping. What was taken is finished: the leadership first, then the disk, then the state
// machine. The engine keeps this object until finish_stop(), so the steps can use `this`.

void Group::stop(detail::Completion<error_code> done) {
  in_strand([this, done = std::move(done)]() mutable {
    if (is_closed_) return done({});
    stop_done_.push_back(std::move(done));
    replica_->after_requests([this] { begin_stop(); });
  });
}

void Group::begin_stop() {
  if (life_ != Life::running) return;
  life_ = Life::stopping;
  replica_->begin_stop([this] { in_strand([this] { drain_then_end(); }); });
}

void Group::drain_then_end() {
  if (life_ == Life::stopped) return;
  engine_->turn();
  // A failure may end the stop sooner, so these steps keep the object.
  engine_->after_writes([self = shared_from_this()]() mutable {
    Group& node = *self;
    node.engine_->in_strand({std::move(self), [&node] {
                               if (node.life_ == Life::stopped) return;
                               node.engine_->turn();  // passes on what the writes have committed
                               node.apply_.when_drained(
                                   [&node] { node.in_strand([&node] { node.end_stop(); }); });
                             }});
  });
}

void Group::failed(const Error& error) {
  if (tracer_ != nullptr) tracer_->on_failed(error);
  if (engine_->is_hosted() && error == Errc::removed) {  // Every move of a replica ends like this.
    log_.log(LogLevel::info, "replica_removed", "the group has removed this host's replica");
  } else if (!engine_->is_hosted() || !engine_->hub().failure()) {
    log_.log(LogLevel::error,
             "node_failed",
             "the node has stopped after a fatal error and no longer participates in the cluster",
             {{"error", error.code().message()}, {"detail", error.detail()}});
  }
  notify_due_ = true;
  in_strand([this] { end_stop(); });
}

void Group::end_stop() {
  if (life_ == Life::stopped) return;
  life_ = Life::stopped;
  replica_->end_stop();
  if (exchanges_ != nullptr) exchanges_->requests.stop();
  request_options_.answer = nullptr;
  notify_due_ = true;
  publish_status();
  const auto go_on = [this] {
    if (exchanges_ == nullptr) return leave_hub();
    exchanges_->requests.when_drained([self = shared_from_this()] { self->leave_hub(); });
  };
  engine_->is_hosted() ? go_on() : engine_->disconnect(go_on);
}

/// Any thread.
void Group::leave_hub() {
  in_strand([this] {
    if (engine_->is_finished()) return;
    engine_->hub().remove(*replica_, [this](const Result<void>&) { drain_workers(); });
  });
}

/// After a failure the workers may still be busy with the embedder's code.
void Group::drain_workers() {
  apply_.when_drained([this] {
    engine_->in_background([this] {
      gate_->close([this] {
        Engine::Job last{shared_from_this(), [this] { finish_stop(); }};
        engine_->is_hosted() ? engine_->in_strand(std::move(last))
                             : engine_->finish(std::move(last));
      });
    });
  });
}

void Group::finish_stop() {
  if (is_closed_) return;
  apply_.stop();
  if (engine_->is_hosted()) {
    close_snapshots();
    engine_->release(group_);
  }
  auto waiting = std::exchange(stop_done_, {});
  is_closed_ = true;
  for (auto& done : waiting)
    done({});
}

// --- destruction

void Group::close() {
  backups_.drop_all();
  if (!engine_->is_hosted()) return engine_->close();
  answer_permit_.reset();
  leave_state_machine();
  // The host goes on, so the rest of the stop belongs to its strand.
  if (!is_closed_) in_strand([this] { end_stop(); });
}

void Group::end_abruptly() {
  life_ = Life::stopped;
  replica_->end_stop();
  if (exchanges_ != nullptr) exchanges_->requests.stop();
  notify_due_ = false;  // the observers may be gone with the executor
  publish_status();
  request_options_.answer = nullptr;
  is_closed_ = true;  // an async_stop() that is still queued is answered by this
  for (auto& done : std::exchange(stop_done_, {}))
    done({});
}

void Group::leave_state_machine() {
  apply_.stop();
  const auto closed = std::make_shared<std::promise<void>>();
  gate_->close([closed] { closed->set_value(); });
  closed->get_future().wait();
}

}  // namespace raftkit::runtime

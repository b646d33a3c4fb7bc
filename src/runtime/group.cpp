#include "runtime/group.hpp"

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "base/no_throw.hpp"
#include "driver/recovery.hpp"
#include "runtime/driver_options.hpp"
#include "runtime/snapshot_room.hpp"
#include "sessions/encoding.hpp"

namespace raftkit::runtime {

namespace {

/// An entry that is appended but cannot be sent would stop the group for good.
void fit_to_transport(NodeOptions& options, Engine& engine, GroupId group) {
  constexpr std::size_t envelope_bytes = 1024;
  const std::size_t carried = engine.max_message_bytes();
  options.self.settings = {};
  if (carried == 0) return;
  const std::size_t most = carried - std::min(envelope_bytes, carried / 2);
  options.self.settings.max_payload_bytes = most;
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

Result<void> GroupParts::ask_state_machine(ClusterId cluster, GroupId group) {
  return base::no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
    kind = state_machine.kind();
    versions = state_machine.command_versions();
    digest_version = state_machine.digest_version();
    clock = state_machine.clock_of_sessions();
    if (&state_machine != &witness_state_machine()) has_sessions = clock != nullptr;
    has_parallel_queries = state_machine.answers_queries_in_parallel();
    return clock == nullptr ? Result<void>() : GroupClock::claim(*clock, cluster, group);
  });
}

const Result<Index>& GroupParts::applied_index() {
  if (!applied)
    applied.emplace(base::no_throw(Errc::state_machine_failed,
                                   [this] { return state_machine.applied_index(); }));
  return *applied;
}

Result<driver::Recovered> recover(Engine& engine,
                                  GroupId group,
                                  const Member& self,
                                  GroupParts& parts,
                                  const std::function<Result<void>()>& prepare_log) {
  const Result<Index>& applied = parts.applied_index();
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
                            engine.options().remedies,
                            parts.is_forced,
                            engine.options().health.max_repairs > 0,
                            applied ? std::nullopt : std::optional(applied.error()),
                            parts.has_sessions,
                            parts.versions.level_of_typed != nullptr});
  });
}

Result<std::shared_ptr<Group>> Group::create(const std::shared_ptr<Engine>& engine,
                                             GroupId id,
                                             NodeOptions options,
                                             GroupParts parts,
                                             const driver::Recovered& recovered) {
  fit_to_transport(options, *engine, id);
  options.self.settings.has_sessions = parts.has_sessions;
  options.self.settings.is_typed = parts.versions.level_of_typed != nullptr;
  if (!options.seed) options.seed = engine->draw_number();
  auto given = driver_options(options, parts.kind, engine->draw_number());
  // A state machine may have sessions without showing their clock, so every leader does this.
  given.complete_command = [random = base::Random(engine->draw_number()),
                            is_typed = options.self.settings.is_typed](Bytes& command) mutable {
    sessions::complete_opening(command, random, is_typed);
  };
  given.newest_version = parts.versions.newest;
  given.digest_version = parts.digest_version;
  given.max_repairs = engine->options().health.max_repairs;
  given.remedies = engine->options().remedies;
  given.cluster_hold = parts.cluster_hold;
  given.may_share_urls = parts.may_share_urls;
  auto applied = recovered.lost ? std::make_unique<Result<Index>>(parts.applied.value()) : nullptr;
  auto group = std::make_shared<Group>(engine, id, options, std::move(parts));
  group->applied_at_start_ = std::move(applied);
  given.clock = group->clock_.get();
  if (group->tracer_ != nullptr) group->tracer_->on_recovered(*group, recovered);
  auto replica = engine->hub().add(id, given, recovered, *group);
  if (!replica) return std::move(replica).error();
  group->replica_ = *std::move(replica);
  group->apply_.begin_at(group->replica_->driver().applied_index());
  if (recovered.lacks_empty_state) group->save_empty_state(recovered.snapshot);
  group->status_.publish();
  engine->adopt(group);
  return group;
}

Group::Group(std::shared_ptr<Engine> engine, GroupId id, NodeOptions& options, GroupParts parts)
    : engine_(std::move(engine)),
      id_(id),
      max_command_bytes_(options.max_command_bytes),
      versions_(std::move(parts.versions)),
      applies_on_strand_(options.apply_on_strand),
      is_witness_(options.self.is_witness),
      log_(engine_->log_sink(), engine_->is_hosted() ? std::optional(id) : std::nullopt),
      state_machine_(parts.state_machine),
      snapshots_(std::move(parts.snapshots)),
      transfers_(*this,
                 parts.kind == StateMachineKind::on_disk &&
                     (!parts.may_unpack || !takes_files_over(parts.state_machine))),
      clock_(parts.clock ? std::make_unique<GroupClock>(parts.clock) : nullptr),
      gate_(parts.has_parallel_queries ? std::make_shared<QueryThreads::Gate>() : nullptr),
      requests_(*this, take_request_options(options)),
      first_wait_(options.shorten_first_wait && !options.lease_reads ? std::make_unique<FirstWait>()
                                                                     : nullptr),
      apply_(engine_->apply_pool(),
             state_machine_,
             parts.kind,
             *snapshots_,
             engine_->metrics(),
             *this,
             id) {}

void Group::check_priority(std::uint32_t priority) {
  if (priority == 0 || !engine_->is_hosted() || !engine_->options().hub.balance_leaders) return;
  log_.log(LogLevel::warn,
           "priority_overridden",
           "the host moves leaders by HostOptions::rank, whatever their priority is; set that, or "
           "turn balance_leaders off");
}

/// A state machine that keeps a file, but does not say so with kind(), would otherwise get the
/// commands in the log a second time at its next start. Any other one loses nothing by a failure.
void Group::save_empty_state(const SnapshotMeta& snapshot) {
  apply_.look([this, snapshot](const Result<void>& /*state*/) {
    const driver::SnapshotSteps steps(state_machine_, StateMachineKind::in_memory, *snapshots_);
    const auto saved = steps.save_empty(snapshot);
    if (saved || saved.error() == Errc::not_supported) return;
    log_.log(LogLevel::warn,
             "capture_failed",
             "the empty state could not be saved",
             {{"error", saved.error().message()}});
  });
}

void Group::start() {
  check_priority(replica_->driver().options().raft.priority);
  replica_->start();
  if (first_wait_ != nullptr) first_wait_->on_start(driver());
}

void Group::restart() {
  const driver::DriverOptions& options = replica_->driver().options();
  engine_->in_background([this, self = options.self, kind = options.kind] {
    GroupParts parts{snapshots_, state_machine_, kind};
    parts.applied.emplace(*applied_at_start_);
    in_strand([this, recovered = recover(*engine_, id_, self, parts)] {
      if (!driver().takes_requests()) return;
      if (!recovered) return driver().fail(recovered.error());
      if (tracer_ != nullptr) tracer_->on_recovered(*this, *recovered);
      replica_->restart(*recovered);
    });
  });
}

void Group::on_peer(const PeerReport& report) {
  if (first_wait_ != nullptr) first_wait_->on_peer(report, driver());
}

// --- stopping. What was taken is finished: the leadership first, then the disk, then the state
// machine. The engine keeps this object until finish_stop(), so the steps can use `this`.

void Group::stop(detail::Completion<error_code> done) {
  in_strand([this, done = std::move(done)]() mutable {
    if (is_closed_) return done({});
    stop_done_.push_back(std::move(done));
    replica_->after_requests([this] {
      if (phase_ != Phase::running) return;
      phase_ = Phase::stopping;
      watches_.end_all(Errc::stopped);
      replica_->begin_stop([this] { in_strand([this] { drain_then_end(); }); });
    });
  });
}

void Group::drain_then_end() {
  if (phase_ == Phase::stopped) return;
  engine_->turn();
  // A failure may end the stop sooner, so these steps keep the object.
  engine_->after_writes([this, self = shared_from_this()]() mutable {
    const auto drain_state_machine = [this] {
      if (phase_ == Phase::stopped) return;
      engine_->turn();  // passes on what the writes have committed
      apply_.when_drained([this] { in_strand([this] { end_stop(); }); });
    };
    engine_->in_strand({std::move(self), drain_state_machine});
  });
}

void Group::failed(const Error& error) {
  if (tracer_ != nullptr) tracer_->on_failed(error);
  // A host logs the failure of its log once for all groups. Every move ends with a removal.
  if (!engine_->is_hosted() || (error != Errc::removed && !engine_->hub().failure())) {
    log_.log(LogLevel::error,
             "node_failed",
             "the node has stopped after a fatal error and no longer participates in the cluster",
             {{"error", error.code().message()}, {"detail", error.detail()}});
  } else if (error == Errc::removed) {
    log_.log(LogLevel::info, "replica_removed", "the group has removed this host's replica");
  }
  status_.set_has_news(true);
  in_strand([this] { end_stop(); });
}

/// A single Node closes its connections at once, so that the others elect a leader without delay.
void Group::end_stop() {
  if (std::exchange(phase_, Phase::stopped) == Phase::stopped) return;
  replica_->end_stop();
  requests_.stop();
  watches_.end_all(Errc::stopped);
  status_.set_has_news(true);
  status_.publish();
  const auto leave_hub = [this] {
    if (engine_->is_finished()) return;
    engine_->hub().remove(*replica_, [this](const Result<void>&) { drain_workers(); });
  };
  const auto go_on = [this, leave_hub] {
    requests_.when_drained([self = shared_from_this(), leave_hub] { self->in_strand(leave_hub); });
  };
  engine_->is_hosted() ? go_on() : engine_->disconnect(go_on);
}

/// After a failure the workers may still be busy with the embedder's code.
void Group::drain_workers() {
  const auto leave_host = [this] {
    if (is_closed_) return;
    apply_.stop();
    close_snapshots();
    engine_->release(id_);
    finish_stop();
  };
  const auto finish = [this, leave_host] {
    if (engine_->is_hosted()) return in_strand(leave_host);
    engine_->finish({shared_from_this(), [this] { finish_stop(); }});
  };
  const auto drain_commands = [this, finish] {
    apply_.when_drained(
        [this, finish] { engine_->in_background([this, finish] { transfers_.close(finish); }); });
  };
  const auto drain_queries = [this, drain_commands] {
    gate_->close();
    in_strand(drain_commands);
  };
  if (gate_ == nullptr || !engine_->query_threads().add(id_, drain_queries)) drain_commands();
  engine_->query_threads().wake();
}

void Group::finish_stop() {
  apply_.stop();
  auto waiting = std::exchange(stop_done_, {});
  is_closed_ = true;
  for (auto& done : waiting)
    done({});
}

// --- destruction

void Group::close() {
  backups_.drop_all();
  requests_.forbid_answers();
  if (!engine_->is_hosted()) return engine_->close();
  leave_state_machine();
  // The host goes on, so the rest of the stop belongs to its strand.
  if (!is_closed_) in_strand([this] { end_stop(); });
}

void Group::end_abruptly() {
  phase_ = Phase::stopped;
  replica_->end_stop();
  requests_.stop();
  watches_.end_all(Errc::stopped);
  status_.set_has_news(false);  // The observers may be gone with the executor.
  status_.publish();
  is_closed_ = true;  // An async_stop() that is still queued is answered by this.
  for (auto& done : std::exchange(stop_done_, {}))
    done({});
}

void Group::leave_state_machine() {
  if (gate_ != nullptr) gate_->close();
  apply_.stop();
  const auto closed = std::make_shared<std::promise<void>>();
  transfers_.close([closed] { closed->set_value(); });
  closed->get_future().wait();
}

}  // namespace raftkit::runtime

// How a host starts and erases its groups. Whatever blocks runs on a worker.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/founders.hpp"
#include "base/level.hpp"
#include "base/no_throw.hpp"
#include "core/membership_changer.hpp"
#include "driver/peers/era.hpp"
#include "driver/recovery.hpp"
#include "hub/catalog.hpp"
#include "runtime/group_manager.hpp"
#include "runtime/snapshot_room.hpp"

namespace raftkit::runtime {

namespace {

std::string name_of(GroupId group) {
  return "group " + std::to_string(group.value);
}

/// Sets the member ID of a stored replica, which needs nothing to begin with.
Result<void> resolve_stored(GroupId group, GroupOptions& options, NodeId host, NodeId stored) {
  NodeOptions& node = options.node;
  if (node.self.id != host && node.self.id != stored) {
    return Error(Errc::already_exists,
                 "this host stores member " + to_string(stored) + " of " + name_of(group) +
                     ", not member " + to_string(node.self.id) + ": erase the group first");
  }
  node.self.id = stored;
  node.bootstrap = nullptr;
  return {};
}

/// A program may pass the same options at each start, so these are not refused.
void warn_of_ignored(
    GroupId group, const GroupOptions& options, NodeId host, NodeId stored, LogSink& log) {
  if (!options.seed) {
    if (options.generation == 0 || options.node.bootstrap == nullptr || options.node.join) return;
    const auto founders = hub::derive_founders(options.node.bootstrap, options.generation, {});
    const Member* founder = hub::member_on(*founders, host);
    if (founder == nullptr || founder->id == stored) return;
  }
  log.log(LogLevel::warn,
          "founding_ignored",
          "the group is stored on this host and keeps its data, so its seed and generation are "
          "ignored; to restore it or found it again, erase it first",
          {{"group", std::to_string(group.value)}});
}

Result<void> resolve_new(GroupId group, GroupOptions& options, NodeId host) {
  NodeOptions& node = options.node;
  if (options.force_new_group || (node.bootstrap == nullptr && !node.join)) {
    return Error(Errc::not_found,
                 name_of(group) + " is not stored on this host" +
                     (options.force_new_group ? "" : ", and neither bootstrap nor join is set"));
  }
  if (node.join) return {};
  const Member* founder = hub::member_on(*node.bootstrap, host);
  if (founder == nullptr || (node.self.id != host && node.self.id != founder->id)) {
    return Error(Errc::invalid_option,
                 "bootstrap of " + name_of(group) + " has no member " + to_string(node.self.id) +
                     " on this host, " + to_string(host));
  }
  node.self.id = founder->id;
  return {};
}

Result<MembershipPtr> at_first_level(Membership founders,
                                     const GroupOptions& options,
                                     const GroupParts& parts) {
  // The level of a placed cluster has risen already, so no hold applies to it.
  const auto held = parts.cluster_hold ? std::nullopt : options.node.held_level;
  const std::uint32_t most = std::min(parts.versions.newest, held.value_or(options.level));
  if (options.level > most && !options.node.self.is_witness) {
    return Error(Errc::invalid_option,
                 "level = " + std::to_string(options.level) + ": must be at most " +
                     std::to_string(most) +
                     ", which the state machine's newest version and held_level allow");
  }
  return base::founded_at_level(std::move(founders), options.level);
}

/// Moves `beginning` to the end of the seed, and returns the seed's digest.
Result<std::string> install_seed(GroupOptions& options,
                                 GroupParts& parts,
                                 SnapshotMeta& beginning) {
  const auto seed = options.seed();
  if (!seed) return seed.error();
  if (!seed->install) return Error(Errc::invalid_argument, "Seed::install must be set");
  beginning = {seed->last, base::at_level(*beginning.membership, seed->level)};
  if (auto known = base::check_level(*beginning.membership, parts.versions.newest); !known)
    return std::move(known).error();
  if (auto valid = driver::check_seed(beginning); !valid) return std::move(valid).error();
  const auto installed = seed->install(parts.state_machine.present_object(), beginning);
  if (!installed) return installed.error();
  if (auto fits = driver::check_installed(parts.state_machine, seed->last.index); !fits)
    return std::move(fits).error();
  return to_string(seed->last) + "/" + *installed;
}

/// Returns the snapshot after which the log of a new replica begins. A founder gets its final
/// member ID and the seed's data here.
Result<SnapshotMeta> prepare_beginning(GroupOptions& options, GroupParts& parts, NodeId host) {
  NodeOptions& node = options.node;
  const bool has_seed = options.seed && !node.join;
  if (auto empty = has_seed ? Result<void>() : driver::check_empty(parts.state_machine); !empty)
    return std::move(empty).error();
  if (node.bootstrap == nullptr) return SnapshotMeta{{}, std::make_shared<const Membership>()};
  if (auto fits = core::check_growth({}, *node.bootstrap); !fits) return std::move(fits).error();
  SnapshotMeta beginning{driver::kBootstrap, node.bootstrap};
  std::string digest;
  if (has_seed) {
    auto installed = install_seed(options, parts, beginning);
    if (!installed) return std::move(installed).error();
    digest = *std::move(installed);
  }
  beginning.membership =
      base::with_founders(*hub::derive_founders(beginning.membership, options.generation, digest));
  if (options.level > 0 && !options.seed) {
    auto raised = at_first_level(*beginning.membership, options, parts);
    if (!raised) return std::move(raised).error();
    beginning.membership = *std::move(raised);
  }
  if (node.join) return beginning;
  node.self.id = hub::member_on(*beginning.membership, host)->id;
  if (!options.seed || parts.kind != StateMachineKind::in_memory) return beginning;
  auto saved = driver::save_seed(parts.state_machine, *parts.snapshots, beginning);
  if (!saved) return std::move(saved).error();
  return beginning;
}

Result<void> survive(LogStorage& log,
                     GroupId group,
                     const Member& self,
                     const driver::Survival& how) {
  const auto plan = driver::plan_to_survive(log, group, self, how);
  if (!plan) return plan.error();
  return *plan ? log.write({&**plan, 1}) : Result<void>();
}

}  // namespace

Result<void> GroupManager::reserve(GroupId group) {
  if (is_closed_ || is_stopping_) return Error(Errc::stopped, "the host has stopped");
  return engine_->hub().catalog().reserve(group);
}

void GroupManager::unreserve(GroupId group) {
  engine_->hub().catalog().unreserve(group);
  publish_status();
  go_on_stopping();
}

void GroupManager::note_stored(GroupId group) {
  const bool is_stored = engine_->hub().catalog().member_of(group).has_value();
  const std::lock_guard lock(mutex_);
  if (is_stored) {
    stored_.insert(group);
  } else {
    stored_.erase(group);
    failed_.erase(group);
  }
}

void GroupManager::note_failure(GroupId group, const Error& error) {
  if (const auto member = engine_->hub().catalog().member_of(group))
    failed_.insert_or_assign(group, FailedReplica{group, {}, error, *member});
}

// --- starting

void GroupManager::start_group(GroupId group,
                               GroupOptions options,
                               StateMachine& machine,
                               StartCompletion done) {
  StateMachine& used = state_machine_of(options.node.self, machine);
  Start start{group, std::move(options), {nullptr, used}, std::move(done)};
  in_strand([this, start = std::move(start)]() mutable {
    if (auto reserved = reserve(start.group); !reserved)
      return start.done(std::move(reserved).error());
    const GroupId reserved = start.group;
    begin_start(starts_.emplace(reserved, std::move(start)).first->second);
  });
}

void GroupManager::begin_start(Start& start) {
  if (held_level_ && start.group != kHostListGroup) start.options.node.held_level = *held_level_;
  if (start.group != kHostListGroup) start.parts.cluster_hold = cluster_hold_;
  const NodeId host = options_.self.id;
  const auto stored = engine_->hub().catalog().member_of(start.group);
  if (stored) warn_of_ignored(start.group, start.options, host, *stored, engine_->log_sink());
  auto valid = stored ? resolve_stored(start.group, start.options, host, *stored)
                      : resolve_new(start.group, start.options, host);
  if (valid) valid = check_group_options(start.options.node, options_);
  if (!valid) return end_start(start, std::move(valid).error());
  // The application's code may take long, and other groups wait for the background thread.
  engine_->apply_pool().write([this, &start, host, is_new = !stored] {
    auto outcome = base::no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
      if (auto opened = open_stores(start); !opened || !is_new) return opened;
      const auto beginning = prepare_beginning(start.options, start.parts, host);
      if (!beginning) return beginning.error();
      start.first = driver::first_batch(start.group, *beginning);
      if (start.options.seed) start.seed = beginning->last;
      return {};
    });
    if (outcome) start.parts.applied_index();
    then(start, std::move(outcome), is_new ? &GroupManager::create_log : &GroupManager::recover);
  });
}

Result<void> GroupManager::open_stores(Start& start) {
  GroupParts& parts = start.parts;
  if (auto known = parts.ask_state_machine(engine_->options().identity.cluster, start.group);
      !known)
    return known;
  parts.may_unpack =
      parts.kind == StateMachineKind::on_disk && takes_files_over(parts.state_machine);
  auto snapshots = base::no_throw(Errc::io_error, [&] {
    auto store = parts.may_unpack ? stores_->open_unpacking(start.group) : Errc::not_supported;
    parts.may_unpack = store || store.error() != Errc::not_supported;
    if (!parts.may_unpack) store = stores_->open(start.group);
    return base::not_null(Errc::io_error, "GroupStores::open", std::move(store));
  });
  if (!snapshots) return std::move(snapshots).error();
  parts.snapshots = *std::move(snapshots);
  return {};
}

void GroupManager::then(Start& start, Result<void> outcome, Step next) {
  in_strand([this, &start, outcome = std::move(outcome), next] {
    if (is_closed_) return;
    if (!outcome) return end_start(start, outcome.error());
    if (is_stopping_) return end_start(start, Error(Errc::stopped, "the host has stopped"));
    (this->*next)(start);
  });
}

void GroupManager::create_log(Start& start) {
  PersistBatch first = std::move(start.first).value();
  const GroupOptions& options = start.options;
  if (!options.node.join && (options.seed || options.generation != 0)) {
    const std::uint64_t digest = first.snapshot.value().membership->founding_digest;
    Term& term = first.hard_state.value().term;
    // The era tells a restored group from the replicas that it leaves behind.
    if (layer_ != nullptr)
      term =
          std::max(term, Term{layer_->era_of_restored(start.group, digest) << driver::kEraShift});
    term = driver::first_term_after(term, start.parts.clock != nullptr, engine_->unix_seconds());
  }
  engine_->hub().create_log({options.node.self.id, std::move(first)},
                            [this, &start](const Result<void>& outcome) {
                              note_stored(start.group);
                              if (outcome || outcome.error() == Errc::storage_failed)
                                start.seed.reset();
                              then(start, outcome, &GroupManager::recover);
                            });
}

void GroupManager::recover(Start& start) {
  Member& self = start.options.node.self;
  self.host = self.id == options_.self.id ? NodeId{} : options_.self.id;
  start.parts.is_forced = std::exchange(start.options.force_new_group, false);
  engine_->in_background([this, &start] {
    auto recovered = runtime::recover(*engine_, start.group, start.options.node.self, start.parts);
    if (!recovered) return then(start, std::move(recovered).error(), nullptr);
    start.recovered = *std::move(recovered);
    then(start, {}, start.parts.is_forced ? &GroupManager::force : &GroupManager::run);
  });
}

/// Forcing cannot be undone, so it follows a first recovery that has checked the state machine.
void GroupManager::force(Start& start) {
  engine_->after_writes([this, &start, era = layer_ == nullptr ? 0 : layer_->era_of(start.group)] {
    const auto call = [&] {
      return survive(
          engine_->log(),
          start.group,
          start.options.node.self,
          {driver::Fence::by_era, era, start.parts.clock != nullptr, engine_->unix_seconds()});
    };
    then(start, base::no_throw(Errc::storage_failed, call), &GroupManager::recover);
  });
}

void GroupManager::run(Start& start) {
  // On a host, the voter with the highest rank campaigns at once.
  start.options.node.shorten_first_wait = false;
  if (held_level_) start.options.node.held_level = *held_level_;
  if (start.group != kHostListGroup) start.parts.cluster_hold = cluster_hold_;
  start.parts.may_share_urls = layer_ != nullptr;
  auto group = Group::create(engine_,
                             start.group,
                             std::move(start.options.node),
                             std::move(start.parts),
                             start.recovered.value());
  if (!group) return end_start(start, std::move(group).error());
  (*group)->start();
  on_status((*group)->status().copy());
  end_start(start, std::move(group));
}

void GroupManager::end_start(Start& start, Result<std::shared_ptr<Group>> result) {
  // The group is not stored, so no erasure could remove the snapshot of its seed later.
  if (const auto seed = std::exchange(start.seed, std::nullopt)) {
    return engine_->in_background([this, &start, seed, error = result.error()] {
      static_cast<void>(
          base::no_throw(Errc::io_error, [&] { return start.parts.snapshots->remove(*seed); }));
      then(start, error, nullptr);
    });
  }
  const GroupId group = start.group;
  if (!result && !result.error().message().contains(name_of(group)))
    result = Error(result.error().code(), name_of(group) + ": " + result.error().message());
  if (!result && result.error() != Errc::stopped) note_failure(group, result.error());
  StartCompletion done = std::move(start.done);
  starts_.erase(group);
  result ? publish_status() : unreserve(group);
  done(std::move(result));
}

// --- erasing. The tombstone comes first, so that a start removes what a crash leaves.

void GroupManager::erase_group(GroupId group,
                               EraseCompletion done,
                               std::vector<NodeId> departures) {
  in_strand([this, group, done = std::move(done), departures = std::move(departures)]() mutable {
    if (auto reserved = reserve(group); !reserved) return done(std::move(reserved));
    erasures_.emplace(group, std::move(done));
    hub::Hub& hub = engine_->hub();
    if (!hub.catalog().member_of(group) && hub.catalog().has_erased(group))
      return remove_files(group);
    const auto on_erased = [this, group](const Result<void>& outcome) {
      note_stored(group);
      outcome ? remove_files(group) : end_erasure(group, outcome);
    };
    hub.erase_log(group, on_erased, departures);
  });
}

void GroupManager::remove_files(GroupId group) {
  engine_->in_background([this, group] {
    in_strand([this, group, outcome = base::no_throw(Errc::io_error, [&] {
                              return stores_->erase(group);
                            })] {
      if (!is_closed_) end_erasure(group, outcome);
    });
  });
}

void GroupManager::end_erasure(GroupId group, Result<void> outcome) {
  EraseCompletion done = std::move(erasures_.extract(group).mapped());
  unreserve(group);
  done(std::move(outcome));
}

}  // namespace raftkit::runtime

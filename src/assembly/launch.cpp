#include "raftkit/launch.hpp"

#include "raftkit/backup.hpp"
#include "raftkit/file_snapshot.hpp"
#include "raftkit/storage.hpp"

#include "assembly/advertised_urls.hpp"
#include "assembly/data_directory.hpp"
#include "assembly/first_start.hpp"
#include "assembly/forced_cluster.hpp"
#include "assembly/identity.hpp"
#include "assembly/initialisation.hpp"
#include "assembly/log_kinds.hpp"
#include "assembly/log_place.hpp"
#include "assembly/progress_log.hpp"
#include "assembly/startup.hpp"
#include "assembly/witness.hpp"
#include "base/no_throw.hpp"
#include "driver/recovery.hpp"

namespace raftkit {

namespace {

using assembly::in_context;
using assembly::kReplace;
using assembly::with_remedy;

}  // namespace

/// One launch; its steps in the order of the functions.
class Launcher : assembly::Startup<LaunchOptions, NodeOptions> {
 public:
  Launcher(boost::asio::any_io_executor executor,
           LaunchOptions options,
           assembly::Surroundings around = {})
      : Startup(std::move(options), std::move(around)), executor_(std::move(executor)) {}

  Result<std::unique_ptr<Instance>> run() {
    auto done = take_steps({&Launcher::check_options,
                            &Launcher::open_member,
                            &Launcher::review_forcing,
                            &Launcher::find_log,
                            &Launcher::find_identity,
                            &Launcher::open_stores,
                            &Launcher::initialise,
                            &Launcher::spend_forcing,
                            &Launcher::start_node});
    if (!done) return std::move(done).error();
    instance_->backup_file_ = options_.member.backup_file;
    instance_->log_sink_ = options_.log_sink;
    instance_->data_directory_ = options_.member.data_dir;
    instance_->unsynced_disk_ = std::move(unsynced_disk_);
    instance_->disk_ = &disk_;
    instance_->lock_ = std::move(lock_);
    return std::move(instance_);
  }

  Result<void> run_offline() {
    is_offline_ = true;
    return take_steps({&Launcher::check_options,
                       &Launcher::complete_and_validate,
                       &Launcher::check_new_founder,
                       &Launcher::take_directory,
                       &Launcher::find_log,
                       &Launcher::find_identity,
                       &Launcher::open_stores,
                       &Launcher::initialise});
  }

 private:
  using Step = Result<void> (Launcher::*)();

  Result<void> take_steps(std::initializer_list<Step> steps) {
    for (const Step step : steps) {
      if (auto done = (this->*step)(); !done) return done;
    }
    return {};
  }

  [[nodiscard]] bool is_witness() const { return options_.member.witness; }

  Result<void> check_options() {
    if (!options_.state_machine && !is_witness())
      return Error(Errc::invalid_argument, "LaunchOptions::state_machine is not set");
    log_kind_ = assembly::find_log_kind(options_.member.log_storage, options_.log);
    if (log_kind_ == nullptr)
      return Error(Errc::invalid_option,
                   "MemberOptions::log_storage is invalid: use wal or leveldb");
    if (is_witness() && !options_.member.backup_file.empty()) {
      log(LogLevel::warn,
          "option_unused",
          "--backup-file has no effect, because a witness stores no data: back up a data member");
    }
    return {};
  }

  Result<void> review_forcing() {
    bool& is_forced = options_.member.force_new_cluster;
    is_forced = consent_to("force-new-cluster").holds(is_forced, *options_.log_sink);
    return {};
  }

  [[nodiscard]] bool may_repair() const {
    return options_.member.max_repairs > 0 && !options_.member.force_new_cluster;
  }

  [[nodiscard]] std::string path_of(const assembly::LogKind& kind) const {
    return log_place_->path(kind);
  }

  Result<void> find_log() {
    log_place_.emplace(member_directory(), options_.member.wal_dir);
    const auto kind = assembly::find_existing_log(
        disk_, *log_place_, *log_kind_, path("identity"), *options_.log_sink);
    if (!kind) return kind.error();
    log_kind_ = *kind;
    return {};
  }

  Result<void> check_new_founder() {
    if (assembly::is_joining(options_.member)) {
      return Error(Errc::invalid_option,
                   "only an initial member of a new cluster can be initialised without starting "
                   "it: remove --initial-join and --initial-cluster-state existing");
    }
    if (!disk_.exists(path("identity"))) return {};
    return Error(Errc::already_exists,
                 "--data-dir " + options_.member.data_dir +
                     " holds the data of a member already: choose an empty directory");
  }

  Result<void> find_identity() {
    auto identity = assembly::read_identity(disk_, path("identity"));
    if (identity && is_offline_) return check_new_founder();  // another process was quicker
    if (identity && identity->is_host) {
      return Error(Errc::invalid_option,
                   "--data-dir " + options_.member.data_dir +
                       " belongs to a host of many groups, and this program runs a single member. "
                       "Start it with a program that calls launch_host(), or choose another "
                       "--data-dir");
    }
    if (identity) {
      identity_ = *identity;
      return check_parts();
    }
    if (!(identity.error() == Errc::not_found)) {
      return Error(identity.error().code(), identity.error().message() + ". " + kReplace);
    }
    return plan_first_start();
  }

  // The directories of a member that has taken part hold its promises.
  Result<void> check_parts() {
    if (auto checked = assembly::check_stored_role(*identity_, options_.member); !checked)
      return checked;
    if (auto checked = log_place_->check(disk_, *log_kind_, *identity_); !checked)
      return with_remedy(checked.error());
    auto parts = may_repair() ? assembly::create_missing_parts(
                                    disk_, member_directory(), *identity_, *options_.log_sink)
                              : assembly::check_member_parts(disk_, member_directory(), *identity_);
    if (!parts) return parts;
    log(LogLevel::info,
        "member_restart",
        "restarting a member from its data directory; the --initial options are ignored, except "
        "that a changed --initial-advertise-peer-urls announces a new address to the cluster");
    log_ignored_seed("this member has data already. To restore, use an empty --data-dir");
    return assembly::check_initial_options(*identity_, options_.member, *options_.log_sink);
  }

  // An operator who gave --initial-backup may believe that it was restored.
  void log_ignored_seed(const std::string& why) {
    if (!options_.member.initial_backup.empty()) {
      log(LogLevel::warn, "seed_ignored", "--initial-backup is ignored, because " + why);
    } else if (options_.seed) {
      log(LogLevel::info, "seed_ignored", "the initial data are ignored, because " + why);
    }
  }

  [[nodiscard]] SeedFactory seed_factory() const {
    const std::string& file = options_.member.initial_backup;
    if (file.empty()) return options_.seed;
    const BackupOptions reading{&disk_,
                                assembly::log_progress(options_.log_sink, "reading " + file)};
    return [from_backup = seed_from_backup(file, reading)]() -> Result<Seed> {
      auto seed = from_backup();
      if (!seed) return in_context("--initial-backup", seed.error());
      return seed;
    };
  }

  Result<void> plan_first_start() {
    if (is_witness()) {
      if (auto checked = assembly::check_no_state(disk_, options_.member.data_dir); !checked)
        return checked;
    }
    if (!is_offline_) assembly::await_own_names(options_.member, *port(), *options_.log_sink);
    const bool joins = assembly::is_joining(options_.member);
    if (!joins && !is_offline_) {
      auto alone = assembly::check_nobody_calls(options_.member, *port(), *options_.log_sink);
      if (!alone) return alone;
    }
    if (joins) log_ignored_seed("this member joins a running cluster, which sends it the data");
    auto plan = joins ? assembly::plan_to_join(options_.member,
                                               member_directory(),
                                               *port(),
                                               options_.admin_tool,
                                               *options_.log_sink)
                      : assembly::plan_to_found(options_.member, seed_factory(), *port());
    if (!plan) return std::move(plan).error();
    first_start_ = *std::move(plan);
    is_new_ = !first_start_->seed || !first_start_->seed->founding;
    if (auto recorded = record_heritage(); !recorded) return recorded;
    return joins || first_start_->seed ? Result<void>() : check_founder();
  }

  /// An offline restore cannot ask the backup's source, and leaves that to the member's next start.
  Result<void> record_heritage() {
    const std::string& file = options_.member.initial_backup;
    auto done = assembly::write_heritage(disk_, options_.member.data_dir, first_start_->heritage);
    if (done && disk_.exists(path("source"))) done = disk_.remove_file(path("source"));
    if (!done || !first_start_->seed || file.empty()) return done;
    const auto backup = open_backup(file, {&disk_});
    if (!backup) return in_context("--initial-backup", backup.error());
    const MembershipPtr source = (*backup)->meta().membership;
    if (source == nullptr) return {};
    if (is_offline_)
      return storage::write_file_atomically(disk_, path("source"), encode(*source).span());
    return replace_source(*source, *first_start_->membership, first_start_->identity.member);
  }

  Result<void> replace_source(const Membership& source, const Membership& founders, NodeId self) {
    assembly::Restore restore{
        .backup = options_.member.initial_backup, .source = source, .self = self};
    for (const Member& each : founders.members)
      (each.id == self ? restore.own_urls : restore.founder_urls).append_range(each.peer_urls);
    auto heritage = assembly::review_restore(restore, *port());
    if (!heritage) return heritage.error();
    heritage->add(assembly::read_heritage(disk_, options_.member.data_dir));
    return assembly::write_heritage(disk_, options_.member.data_dir, *heritage);
  }

  Result<void> finish_offline_restore() {
    if (!disk_.exists(path("source"))) return {};
    const auto text = storage::read_file(disk_, path("source"), kMaxMembershipBytes);
    const auto source = text ? decode_membership(Bytes::copy_of(*text)) : text.error();
    if (!source) return in_context(path("source"), source.error());
    const auto founders = driver::newest_membership(*log_store_, {});
    if (!founders) return founders.error();
    return replace_source(*source, **founders, identity_->member)
        .and_then([this] { return disk_.remove_file(path("source")); })
        .and_then([this] { return disk_.sync_directory(member_directory()); });
  }

  /// A cluster of 0.8.0 has no record of its lone founder. A full disk must not stop the start.
  void remember_lone_founder() {
    base::Heritage own = assembly::read_heritage(disk_, options_.member.data_dir);
    if (!own.lone_founders.empty()) return;
    const auto loaded = log_store_->load({});
    if (!loaded || !*loaded) return;
    own.add(assembly::find_lone_founder(identity_->cluster, *loaded->value().snapshot.membership));
    if (!own.lone_founders.empty())
      static_cast<void>(assembly::write_heritage(disk_, options_.member.data_dir, own));
  }

  [[nodiscard]] Result<void> check_founder() const {
    if (is_offline_) return {};
    return assembly::check_founder(*first_start_, member_directory(), *port());
  }

  Result<void> open_stores() {
    if (auto made = log_place_->make(disk_); !made) return made;
    auto log_store = open_log();
    if (!log_store) return with_remedy(log_store.error());
    log_store_ = *std::move(log_store);
    if (auto own = is_offline_ ? Result<void>() : check_program([this] { return has_data(); });
        !own)
      return own;
    auto snapshots = storage::open_file_snapshot_store(disk_, path("snapshots"));
    if (!snapshots) return with_remedy(snapshots.error());
    snapshots_ = *std::move(snapshots);
    if (is_witness()) return {};
    auto state_machine = base::no_throw(Errc::state_machine_failed, [&] {
      return options_.state_machine({path("state"),
                                     first_start_.has_value(),
                                     &disk_,
                                     nullptr,
                                     options_.log_sink,
                                     false,
                                     may_repair()});
    });
    if (!state_machine) return with_remedy(state_machine.error());
    if (!*state_machine)
      return Error(Errc::state_machine_failed,
                   "LaunchOptions::state_machine returned a null pointer");
    instance_->state_machine_ = *std::move(state_machine);
    if (auto checked = check_kind(); !checked) return checked;
    return maybe_unpack_snapshots();
  }

  [[nodiscard]] Result<bool> has_data() const {
    if (!identity_) return false;
    // The recovery deals with a damaged log.
    const auto loaded = log_store_->load({});
    return !loaded || (*loaded && loaded->value().last > driver::kBootstrap.index);
  }

  Result<void> maybe_unpack_snapshots() {
    const StateMachine& machine = *instance_->state_machine_;
    if (machine.kind() != StateMachineKind::on_disk || !machine.has_file_snapshots()) return {};
    auto store =
        storage::open_unpacking_snapshot_store(disk_, path("snapshots"), std::move(snapshots_));
    if (!store) return with_remedy(store.error());
    snapshots_ = *std::move(store);
    return {};
  }

  Result<std::unique_ptr<LogStorage>> open_log() {
    assembly::LogSettings settings{
        path_of(*log_kind_), options_.log_sink, options_.member.max_wals, options_.log};
    settings.state_directory = assembly::state_directory_to_watch(options_.member, "state");
    settings.may_repair = options_.member.max_repairs > 0;
    assembly::fit_segments_to_disk(disk_, settings);
    if (is_witness()) assembly::shrink_for_witness(settings);
    return base::no_throw(Errc::storage_failed, [&] {
      return base::not_null(
          Errc::storage_failed, "LaunchOptions::log", log_kind_->open(disk_, settings));
    });
  }

  [[nodiscard]] Result<void> check_kind() const {
    if (!identity_ || identity_->kind == instance_->state_machine_->kind()) return {};
    const bool was_on_disk = identity_->kind == StateMachineKind::on_disk;
    return Error(
        Errc::invalid_option,
        "--data-dir " + options_.member.data_dir + " belongs to a program whose state machine is " +
            (was_on_disk ? "on disk; this one is in memory" : "in memory; this one is on disk"));
  }

  Result<void> initialise() {
    if (!first_start_) return resume();
    auto done = assembly::initialise_member({.options = options_.member,
                                             .disk = disk_,
                                             .log_sink = *options_.log_sink,
                                             .log_place = *log_place_,
                                             .log_path = path_of(*log_kind_),
                                             .log = *log_store_,
                                             .snapshots = *snapshots_,
                                             .state_machine = instance_->state_machine(),
                                             .advertised = advertised_urls(),
                                             .check_founder = [this] { return check_founder(); },
                                             .unix_seconds = port()->unix_seconds()},
                                            *first_start_);
    if (done) identity_ = first_start_->identity;
    return done;
  }

  Result<void> resume() {
    if (auto used =
            assembly::check_log_is_begun(*log_store_, path_of(*log_kind_), path("identity"));
        !used)
      return used;
    if (auto finished = finish_offline_restore(); !finished) return finished;
    remember_lone_founder();
    const auto splits = assembly::may_split(disk_, *log_store_, *identity_, options_, *port());
    if (!splits) return splits.error();
    if (!*splits)
      return assembly::check_not_alone(*identity_, options_.member, *log_store_, {GroupId{}});
    const bool has_sessions = instance_->state_machine().clock_of_sessions() != nullptr;
    return assembly::force_new_cluster(
        disk_, *log_store_, *identity_, has_sessions, options_, *port());
  }

  /// Also at a first start, where the option does nothing, and before the cluster can grow again.
  Result<void> spend_forcing() {
    return options_.member.force_new_cluster ? consent_to("force-new-cluster").spend()
                                             : Result<void>();
  }

  [[nodiscard]] Result<NodeOptions> node_options() const {
    NodeOptions node = identity_and_timing(advertised_urls().urls);
    assembly::apply_group_settings(options_.member, node);
    node.max_command_bytes = options_.max_command_bytes;
    node.answer = options_.answer;
    node.await_initial_members = true;
    node.self.is_witness = is_witness();
    if (is_witness()) assembly::shrink_for_witness(node);
    if (auto tuned = tune(node); !tuned) return std::move(tuned).error();
    if (node.self.is_witness != is_witness()) {
      return Error(Errc::invalid_option,
                   "LaunchOptions::tune must not change self.is_witness: set "
                   "MemberOptions::witness instead");
    }
    // The backup of a lone founder names it anyway.
    if (const base::Heritage own = heritage(); !own.origins.empty() || !own.predecessors.empty())
      node.self.attributes[base::kHeritageAttribute] = own.text();
    // Clients must never be sent to a witness.
    if (is_witness()) node.self.attributes.erase(std::string(kClientUrlsAttribute));
    if (has_own_identity(node) && node.bootstrap == nullptr && !node.join) return node;
    return Error(
        Errc::invalid_option,
        "LaunchOptions::tune must not change this member's identity (cluster, self.id, self.store, "
        "bootstrap or join), which comes from the data directory and the --initial options. To "
        "start a member that was added, use --initial-cluster-state existing");
  }

  Result<void> start_node() {
    auto tuned = node_options();
    if (!tuned) return tuned.error();
    if (auto valid = tuned->validate(); !valid) return valid;
    const assembly::Consent withdrawal = consent_to("withdraw-verdict");
    tuned->withdraw_verdict = withdrawal.holds(tuned->withdraw_verdict, *options_.log_sink);
    if (auto spent = tuned->withdraw_verdict ? withdrawal.spend() : Result<void>(); !spent)
      return spent;
    const assembly::AdvertisedUrls advertised = advertised_urls();
    announces_move_ = !advertised.urls.empty() && advertised.are_new();
    auto tcp = transport(*tuned);
    if (!tcp) return std::move(tcp).error();
    auto node = Node::create(executor_,
                             *tuned,
                             {.log = std::move(log_store_),
                              .snapshots = std::move(snapshots_),
                              .transport = *std::move(tcp),
                              .state_machine = instance_->state_machine(),
                              .log_sink = events_,
                              .metrics = options_.metrics});
    if (!node) return std::move(node).error();
    instance_->node_ = *std::move(node);
    if (announces_move_) {
      instance_->until_move_is_recorded_ =
          advertised.save_when_recorded(*instance_->node_, executor_, options_.log_sink);
    }
    control::Target target = target_of(runtime::Group::of(*instance_->node_).engine(), tuned->self);
    target.plan_recovery = [&disk = disk_, directory = target.data_directory](Index last) {
      return assembly::plan_recovery(disk, directory, last);
    };
    target.has_failed = [node = instance_->node_.get()] {
      return node->status().failure.has_value();
    };
    control_->start(target);
    instance_->control_ = std::move(control_);
    return {};
  }

  boost::asio::any_io_executor executor_;
  bool is_offline_ = false;  // no port is opened, and no other member is contacted
  std::unique_ptr<Instance> instance_ = std::make_unique<Instance>();
  std::optional<assembly::LogPlace> log_place_;
  const assembly::LogKind* log_kind_ = nullptr;
  std::optional<assembly::FirstStart> first_start_;
  std::unique_ptr<LogStorage> log_store_;
  std::unique_ptr<SnapshotStore> snapshots_;
};

Result<std::unique_ptr<Instance>> launch(boost::asio::any_io_executor executor,
                                         LaunchOptions options) {
  return base::no_throw(Errc::io_error,
                        [&] { return Launcher(std::move(executor), std::move(options)).run(); });
}

Result<std::unique_ptr<Instance>> assembly::launch_in(Surroundings around,
                                                      boost::asio::any_io_executor executor,
                                                      LaunchOptions options) {
  return Launcher(std::move(executor), std::move(options), std::move(around)).run();
}

Result<void> initialise(LaunchOptions options) {
  return base::no_throw(Errc::io_error,
                        [&] { return Launcher({}, std::move(options)).run_offline(); });
}

}  // namespace raftkit

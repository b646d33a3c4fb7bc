#include "raftkit/launch.hpp"

#include <algorithm>
#include <chrono>

#include "raftkit/backup.hpp"
#include "raftkit/file_snapshot.hpp"
#include "raftkit/storage.hpp"
#include "raftkit/stream.hpp"
#include "raftkit/tcp_transport.hpp"

#include "assembly/advertised_urls.hpp"
#include "assembly/first_start.hpp"
#include "assembly/identity.hpp"
#include "assembly/listen_probe.hpp"
#include "assembly/log_kinds.hpp"
#include "assembly/log_place.hpp"
#include "assembly/progress_log.hpp"
#include "assembly/seeding.hpp"
#include "base/no_throw.hpp"
#include "driver/recovery.hpp"

namespace raftkit {

namespace {

using assembly::Identity;

constexpr std::size_t kMessageOverhead = std::size_t{1} << 20;

const std::string kReplace =
    "This member cannot continue with the remaining data: remove it from the cluster, and add it "
    "again as a new member with an empty --data-dir";

/// The same error, saying where it happened.
Error in_context(const std::string& where, const Error& error) {
  return {error.code(), where + ": " + error.message()};
}

/// Returns whether the log holds no entry and no vote, so that its member has promised nothing.
bool is_only_begun(const LoadedLog& loaded) {
  return loaded.last == loaded.base.index && !loaded.hard_state.voted_for &&
         loaded.hard_state.term <= loaded.base.term;
}

}  // namespace

/// One launch; its steps in the order of the functions.
class Launcher {
 public:
  Launcher(boost::asio::any_io_executor executor, LaunchOptions options)
      : executor_(std::move(executor)),
        options_(std::move(options)),
        instance_(std::make_unique<Instance>()),
        disk_(choose_disk()) {}

  Result<std::unique_ptr<Instance>> run() {
    auto done = take_steps({&Launcher::check_options,
                            &Launcher::check_addresses,
                            &Launcher::check_certificates,
                            &Launcher::take_directory,
                            &Launcher::make_certificate,
                            &Launcher::find_log,
                            &Launcher::find_identity,
                            &Launcher::open_stores,
                            &Launcher::initialise,
                            &Launcher::start_node});
    if (!done) return std::move(done).error();
    instance_->backup_file_ = options_.member.backup_file;
    instance_->log_sink_ = options_.log_sink;
    instance_->disk_ = &disk_;
    return std::move(instance_);
  }

  Result<void> run_offline() {
    is_offline_ = true;
    return take_steps({&Launcher::check_options,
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

  [[nodiscard]] storage::Disk& choose_disk() {
    storage::Disk& disk = options_.disk != nullptr ? *options_.disk : storage::posix_disk();
    if (!options_.member.unsafe_no_fsync) return disk;
    instance_->unsynced_disk_ = storage::make_unsynced_disk(disk);
    return *instance_->unsynced_disk_;
  }

  [[nodiscard]] std::string member_directory() const {
    return instance_->data_directory_ + "/member";
  }
  [[nodiscard]] std::string path(const char* name) const { return member_directory() + "/" + name; }
  void log(LogLevel level, std::string_view event, const std::string& text) {
    options_.log_sink->log(level, event, text);
  }

  // Those of a command line have been through this; the ones that an embedder filled in have not.
  Result<void> check_options() {
    if (!options_.log_sink) options_.log_sink = null_log_sink();
    if (!options_.state_machine)
      return Error(Errc::invalid_argument, "LaunchOptions::state_machine is not set");
    log_kind_ = assembly::find_log_kind(options_.member.log_storage, options_.log);
    if (log_kind_ == nullptr)
      return Error(Errc::invalid_option,
                   "MemberOptions::log_storage is invalid: use wal or leveldb");
    config::log_notices(*options_.log_sink, config::complete(options_.member));
    if (options_.member.unsafe_no_fsync)
      log(LogLevel::warn,
          "unsafe_no_fsync",
          "fsync is disabled, so no write is durable: if this machine loses power, remove this "
          "member from the cluster, and add it again with an empty --data-dir");
    return config::validate(options_.member);
  }

  // Before anything is written: a first start that fails here can be repeated with other options.
  Result<void> check_addresses() {
    auto free = assembly::probe_listen_urls(config::texts(options_.member.listen_peer_urls));
    if (free) return {};
    return Error(free.error().code(),
                 "--listen-peer-urls: " + free.error().message() + note_on_host(options_.member));
  }

  Result<void> check_certificates() {
    tls_ = options_.member.peer_tls.options;
    if (const auto readable = Tls::open(tls_, null_log_sink()); !readable)
      return in_context("peer TLS", readable.error());
    return {};
  }

  // It lies in the data directory, as with etcd.
  Result<void> make_certificate() {
    if (!options_.member.peer_tls.auto_tls || !tls_.cert_file.empty()) return {};
    auto made = with_own_certificate(std::move(tls_),
                                     instance_->data_directory_ + "/fixtures/peer",
                                     config::hosts(options_.member.listen_peer_urls),
                                     options_.member.self_signed_cert_validity);
    if (!made) return in_context("--peer-auto-tls", made.error());
    tls_ = *std::move(made);
    return {};
  }

  Result<void> take_directory() {
    instance_->data_directory_ = options_.member.data_dir;
    const std::string where = "--data-dir " + instance_->data_directory_;
    if (auto checked =
            assembly::check_directory(disk_, instance_->data_directory_, *options_.log_sink);
        !checked)
      return checked;
    if (auto made = disk_.create_directories(instance_->data_directory_ + "/member"); !made) {
      return in_context(where, made.error());
    }
    auto lock = disk_.lock(path("lock"));
    if (!lock && lock.error() == Errc::already_locked) {
      return Error(
          Errc::already_locked,
          where + " is in use by another process; stop that one, or choose another directory");
    }
    if (!lock) return in_context(where, lock.error());
    instance_->lock_ = *std::move(lock);
    log_place_.emplace(instance_->data_directory_ + "/member", options_.member.wal_dir);
    return {};
  }

  [[nodiscard]] std::string path_of(const assembly::LogKind& kind) const {
    return log_place_->path(kind);
  }

  // What there is decides, also if an earlier start came no further than that.
  Result<void> find_log() {
    const auto kinds = assembly::log_kinds();
    const auto other = std::find_if(kinds.begin(), kinds.end(), [this](const auto& kind) {
      return &kind != log_kind_ && disk_.exists(path_of(kind));
    });
    if (other == kinds.end()) return {};
    const bool was_in_use = disk_.exists(path("identity"));
    const auto second = std::find_if(kinds.begin(), kinds.end(), [&](const auto& kind) {
      return &kind != &*other && disk_.exists(path_of(kind));
    });
    if (second != kinds.end()) {
      return Error(Errc::corrupt_data,
                   "found two logs, " + path_of(*second) + " and " + path_of(*other) +
                       ", where a member has only one" +
                       (was_in_use ? ": move away the one that this member never used"
                                   : ", but no " + path("identity") + ". " + kReplace));
    }
    log_kind_ = &*other;
    options_.log_sink->log(
        was_in_use ? LogLevel::info : LogLevel::warn,
        "log_storage_kept",
        was_in_use ? "this member already has a log of another type, so --log-storage is ignored"
                   : "an earlier start created a log of another type, so --log-storage is ignored; "
                     "remove that log to choose again",
        {{"log", path_of(*other)}});
    return {};
  }

  Result<void> check_new_founder() {
    if (assembly::is_joining(options_.member)) {
      return Error(Errc::invalid_option,
                   "only an initial member of a new cluster can be initialised without starting "
                   "it: remove --initial-join and --initial-cluster-state existing");
    }
    if (!disk_.exists(options_.member.data_dir + "/member/identity")) return {};
    return Error(Errc::already_exists,
                 "--data-dir " + options_.member.data_dir +
                     " holds the data of a member already: choose an empty directory");
  }

  Result<void> find_identity() {
    auto identity = assembly::read_identity(disk_, path("identity"));
    if (identity && is_offline_) return check_new_founder();  // another process was quicker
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
    if (auto checked = log_place_->check(disk_, *log_kind_, *identity_); !checked) {
      const bool is_lost = checked.error() == Errc::corrupt_data;
      return is_lost ? Error(Errc::corrupt_data, checked.error().message() + ". " + kReplace)
                     : checked;
    }
    std::vector<std::string> parts = {path("snapshots")};
    if (identity_->kind == StateMachineKind::on_disk) parts.push_back(path("state"));
    for (const std::string& part : parts) {
      if (!disk_.exists(part)) {
        return Error(Errc::corrupt_data,
                     part + " is missing, but " + path("identity") +
                         " says that this member was in use. " + kReplace);
      }
    }
    log(LogLevel::info,
        "member_restart",
        "restarting a member from its data directory; the --initial options are ignored, except "
        "that a changed --initial-advertise-peer-urls announces a new address to the cluster");
    log_ignored_seed("this member has data already. To restore, use an empty --data-dir");
    return warn_of_other_cluster();
  }

  // Of a member that joined, they say who belonged to the cluster then.
  Result<void> warn_of_other_cluster() {
    if (assembly::is_joining(options_.member)) return {};
    auto given =
        config::make_initial_cluster(options_.member.initial_cluster,
                                     config::ClusterToken{options_.member.initial_cluster_token});
    if (!given) return {};
    const bool is_founder = std::any_of(
        given->members.begin(), given->members.end(), [this](const config::ClusterMember& member) {
          return member.id == identity_->member;
        });
    if (is_founder && assembly::may_differ_only_in_seed(given->id, identity_->cluster))
      given->id = identity_->cluster;
    if (given->id == identity_->cluster)
      return assembly::check_owner(*identity_, *given, options_.member);
    // A cluster of this member alone is what stands there when none was given.
    if (given->members.size() == 1 && given->find(options_.member.name) != nullptr) return {};
    options_.log_sink->log(
        LogLevel::warn,
        "other_cluster",
        "--initial-cluster and --initial-cluster-token describe another cluster than the "
        "one this data directory belongs to; they are ignored",
        {{"described", to_string(given->id)}, {"data_directory", to_string(identity_->cluster)}});
    return {};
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
    const bool joins = assembly::is_joining(options_.member);
    if (joins) log_ignored_seed("this member joins a running cluster, which sends it the data");
    auto plan = joins ? assembly::plan_to_join(
                            options_.member, member_directory(), tls_, options_.admin_tool)
                      : assembly::plan_to_found(options_.member, seed_factory());
    if (!plan) return std::move(plan).error();
    first_start_ = *std::move(plan);
    return joins || first_start_->seed ? Result<void>() : check_founder();
  }

  [[nodiscard]] Result<void> check_founder() const {
    if (is_offline_) return {};
    return assembly::check_founder(*first_start_, member_directory(), tls_);
  }

  Result<void> open_stores() {
    if (auto made = log_place_->make(disk_); !made) return made;
    auto log_store = open_log();
    if (!log_store) return with_remedy(log_store.error());
    log_store_ = *std::move(log_store);
    auto snapshots = storage::open_file_snapshot_store(disk_, path("snapshots"));
    if (!snapshots) return with_remedy(snapshots.error());
    snapshots_ = *std::move(snapshots);
    auto state_machine = base::no_throw(Errc::state_machine_failed, [&] {
      return options_.state_machine({path("state"), first_start_.has_value(), &disk_});
    });
    if (!state_machine) return with_remedy(state_machine.error());
    if (!*state_machine)
      return Error(Errc::state_machine_failed,
                   "LaunchOptions::state_machine returned a null pointer");
    instance_->state_machine_ = *std::move(state_machine);
    if (auto checked = check_kind(); !checked) return checked;
    return maybe_unpack_snapshots();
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
    return base::no_throw(Errc::storage_failed, [&] {
      return base::not_null(
          Errc::storage_failed,
          "LaunchOptions::log",
          log_kind_->open(
              disk_,
              {path_of(*log_kind_), options_.log_sink, options_.member.max_wals, options_.log}));
    });
  }

  // Damage to what this member has promised cannot be mended here.
  [[nodiscard]] static Error with_remedy(const Error& error) {
    if (!(error == Errc::corrupt_data)) return error;
    return {Errc::corrupt_data, error.message() + ". " + kReplace};
  }

  [[nodiscard]] Result<void> check_kind() const {
    if (!identity_ || identity_->kind == instance_->state_machine_->kind()) return {};
    const bool was_on_disk = identity_->kind == StateMachineKind::on_disk;
    return Error(
        Errc::invalid_option,
        "--data-dir " + instance_->data_directory_ +
            " belongs to a program whose state machine is " +
            (was_on_disk ? "on disk; this one is in memory" : "in memory; this one is on disk"));
  }

  // The identity comes last: it says that everything else was made.
  Result<void> initialise() {
    auto loaded = log_store_->load({});
    if (!loaded) return with_remedy(loaded.error());
    if (!first_start_) {
      if (*loaded) return options_.member.force_new_cluster ? leave_the_others() : Result<void>();
      return Error(Errc::corrupt_data,
                   path_of(*log_kind_) + " is empty, but " + path("identity") +
                       " says that this member was in use. " + kReplace);
    }
    const bool is_untouched = !*loaded || ((*loaded)->last <= driver::kBootstrap.index &&
                                           !(*loaded)->hard_state.voted_for &&
                                           (*loaded)->hard_state.term <= driver::kBootstrap.term);
    if (!is_untouched && !was_begun_for_seed(**loaded)) {
      return Error(Errc::corrupt_data,
                   path("identity") + " is missing, but " + path_of(*log_kind_) + " was in use. " +
                       log_place_->remedy_for_used_log() + remedy_for_other_seed(**loaded) +
                       kReplace);
    }
    const MembershipPtr& founders = first_start_->membership;
    if (founders == nullptr && *loaded && (*loaded)->last > Index{0}) {
      return Error(
          Errc::invalid_option,
          path_of(*log_kind_) +
              " was created for a new cluster, but --initial-cluster-state is existing: remove " +
              path("") + " and start again");
    }
    if (auto installed = install_seed(); !installed) return installed;
    if (auto saved = advertised_urls().save(); !saved)
      return in_context("--data-dir " + instance_->data_directory_, saved.error());
    if (auto begun = begin_log(); !begun) return begun;
    identity_ = first_start_->identity;
    identity_->kind = instance_->state_machine_->kind();
    if (auto claimed = log_place_->claim(disk_, *identity_); !claimed) return claimed;
    if (auto written = assembly::write_identity(disk_, path("identity"), *identity_); !written) {
      return in_context("--data-dir " + instance_->data_directory_, written.error());
    }
    options_.log_sink->log(LogLevel::info,
                           "member_bootstrap",
                           founders == nullptr ? "initialised a new member of a running cluster"
                                               : "initialised a member of a new cluster",
                           {{"cluster", to_string(identity_->cluster)},
                            {"member", to_string(identity_->member)},
                            {"name", options_.member.name}});
    return {};
  }

  // An earlier first start with the same seed was interrupted before it wrote the identity.
  [[nodiscard]] bool was_begun_for_seed(const LoadedLog& loaded) const {
    return first_start_->seed && loaded.base == first_start_->seed->last && is_only_begun(loaded);
  }

  [[nodiscard]] std::string remedy_for_other_seed(const LoadedLog& loaded) const {
    if (!is_only_begun(loaded)) return {};
    return "If a first start from a backup or from initial data was interrupted, repeat it with "
           "the same data, or remove " +
           path("") + " and that log. ";
  }

  // The cluster ID depends on the data, so only now can the other members be asked about it.
  // An interrupted first start may have left its seed in the state machine. With an identity, the
  // directory could then neither start nor be seeded again.
  Result<void> check_unseeded() const {
    StateMachine& machine = *instance_->state_machine_;
    if (machine.kind() != StateMachineKind::on_disk) return {};
    const auto applied =
        base::no_throw(Errc::state_machine_failed, [&] { return machine.applied_index(); });
    if (!applied) return applied.error();
    if (*applied <= driver::kBootstrap.index) return {};
    return Error(Errc::corrupt_data,
                 "the state machine in " + path("state") + " has applied index " +
                     to_string(*applied) +
                     ", but this member has no log. If a first start with initial data was "
                     "interrupted, repeat it with the same data. Otherwise start a new cluster "
                     "from a backup, or remove " +
                     path(""));
  }

  Result<void> install_seed() {
    if (!first_start_->seed) return check_unseeded();
    const Seed& seed = *first_start_->seed;
    options_.log_sink->log(
        LogLevel::info,
        "seed_install",
        "installing the initial data of a new cluster",
        {{"term", to_string(seed.last.term)}, {"index", to_string(seed.last.index)}});
    ClusterId& cluster = first_start_->identity.cluster;
    const auto derived =
        assembly::install_seed(seed, *instance_->state_machine_, first_start_->membership, cluster);
    if (!derived) return in_context("cannot install the initial data", derived.error());
    cluster = *derived;
    return check_founder();
  }

  Result<void> begin_log() {
    const MembershipPtr& founders = first_start_->membership;
    if (founders == nullptr) return driver::begin_to_join(*log_store_, {});
    if (!first_start_->seed) return driver::bootstrap(*log_store_, {}, founders);
    return driver::bootstrap_from_seed(*log_store_,
                                       *snapshots_,
                                       *instance_->state_machine_,
                                       {},
                                       {first_start_->seed->last, founders});
  }

  // Under a new ID, so that the others, should they come back, do not take it for one of theirs: it
  // is written first, for what follows may be cut short.
  Result<void> leave_the_others() {
    const Member self{.id = identity_->member,
                      .peer_urls = config::texts(options_.member.initial_advertise_peer_urls)};
    const auto plan = driver::plan_to_survive(*log_store_, {}, self);
    if (!plan) return in_context("--force-new-cluster", plan.error());
    if (!*plan) {
      options_.log_sink->log(LogLevel::info,
                             "new_cluster_not_needed",
                             "this member is already the only member of its cluster; start it "
                             "without --force-new-cluster the next time",
                             {{"cluster", to_string(identity_->cluster)}});
      return {};
    }
    identity_->cluster = assembly::draw_cluster_id();
    if (auto written = assembly::write_identity(disk_, path("identity"), *identity_); !written)
      return in_context("--data-dir " + instance_->data_directory_, written.error());
    if (auto written = log_store_->write({&**plan, 1}); !written) return written;
    options_.log_sink->log(
        LogLevel::warn,
        "new_cluster_forced",
        "this member is now the only member of a new cluster; start it without --force-new-cluster "
        "the next time, and never start the other members with their old data",
        {{"cluster", to_string(identity_->cluster)}});
    return {};
  }

  // A restart without the option advertises nothing: its default is no address that was given.
  [[nodiscard]] assembly::AdvertisedUrls advertised_urls() const {
    auto urls = config::texts(options_.member.initial_advertise_peer_urls);
    const bool has_founding = first_start_ && first_start_->seed && first_start_->seed->founding;
    if ((!first_start_ || has_founding) &&
        urls == std::vector{std::string(config::kDefaultPeerUrl)})
      urls.clear();
    return {&disk_, path("advertised"), std::move(urls)};
  }

  [[nodiscard]] Result<NodeOptions> node_options() const {
    const config::MemberOptions& member = options_.member;
    NodeOptions node;
    node.cluster = identity_->cluster;
    node.self = {identity_->member,
                 member.name,
                 advertised_urls().urls,
                 identity_->store,
                 options_.attributes};
    node.heartbeat_interval = std::chrono::milliseconds(member.heartbeat_interval);
    node.election_timeout = std::chrono::milliseconds(member.election_timeout);
    node.pre_vote = member.pre_vote;
    node.shorten_first_wait = member.initial_election_tick_advance;
    node.snapshot_count = member.snapshot_count;
    node.retained_entries = member.snapshot_catchup_entries;
    node.max_command_bytes = options_.max_command_bytes;
    node.promote_learners = false;  // in etcd that is for the operator to ask for
    node.answer = options_.answer;
    if (!options_.tune) return node;
    const NodeOptions untuned = node;
    options_.tune(node);
    if (node.cluster == untuned.cluster && node.self.id == untuned.self.id &&
        node.self.store == untuned.self.store && node.bootstrap == nullptr && !node.join)
      return node;
    return Error(
        Errc::invalid_option,
        "LaunchOptions::tune must not change this member's identity (cluster, self.id, self.store, "
        "bootstrap or join), which comes from the data directory and the --initial options. To "
        "start a member that was added, use --initial-cluster-state existing");
  }

  Result<void> start_node() {
    const auto tuned = node_options();
    if (!tuned) return tuned.error();
    const NodeOptions& node_options = *tuned;
    if (auto valid = node_options.validate(); !valid) return valid;
    TcpTransportOptions transport;
    // What the node sends must get through: the largest entry, or as many as go into one message.
    transport.max_message_bytes = std::max(transport.max_message_bytes,
                                           std::max({node_options.max_command_bytes,
                                                     node_options.max_append_bytes,
                                                     node_options.max_request_bytes}) +
                                               kMessageOverhead);
    transport.listen_urls = config::texts(options_.member.listen_peer_urls);
    transport.tls = tls_;
    transport.program_version = options_.program_version;
    transport.admit_program = options_.admit_program;
    transport.admin_tool = options_.admin_tool;
    const assembly::AdvertisedUrls advertised = advertised_urls();
    transport.announces_move = !advertised.urls.empty() && advertised.are_new();
    transport.checks_certificate_hosts = !options_.member.skip_peer_san_verification;
    if (!options_.version_json.empty()) transport.version_json = options_.version_json;
    transport.dial_timeout = std::chrono::milliseconds(1000) +
                             std::chrono::milliseconds(options_.member.election_timeout);
    transport.snapshot_bytes_per_second = options_.member.snapshot_bytes_per_second;
    auto node = Node::create(executor_,
                             node_options,
                             {.log = std::move(log_store_),
                              .snapshots = std::move(snapshots_),
                              .transport =
                                  [&](boost::asio::any_io_executor strand) {
                                    return make_tcp_transport(
                                        std::move(strand), transport, options_.log_sink);
                                  },
                              .state_machine = *instance_->state_machine_,
                              .log_sink = options_.log_sink,
                              .metrics = options_.metrics});
    if (!node) return std::move(node).error();
    instance_->node_ = *std::move(node);
    if (transport.announces_move) {
      instance_->until_move_is_recorded_ =
          advertised.save_when_recorded(*instance_->node_, executor_, options_.log_sink);
    }
    return {};
  }

  boost::asio::any_io_executor executor_;
  bool is_offline_ = false;  // no port is opened, and no other member is contacted
  LaunchOptions options_;
  TlsOptions tls_;  // of the peer port
  std::unique_ptr<Instance> instance_;
  storage::Disk& disk_;
  std::optional<assembly::LogPlace> log_place_;
  const assembly::LogKind* log_kind_ = nullptr;
  std::optional<Identity> identity_;
  std::optional<assembly::FirstStart> first_start_;
  std::unique_ptr<LogStorage> log_store_;
  std::unique_ptr<SnapshotStore> snapshots_;
};

Result<std::unique_ptr<Instance>> launch(boost::asio::any_io_executor executor,
                                         LaunchOptions options) {
  return Launcher(std::move(executor), std::move(options)).run();
}

Result<void> initialise(LaunchOptions options) {
  return Launcher({}, std::move(options)).run_offline();
}

std::string note_on_host(const config::MemberOptions& options) {
  const auto members = config::parse_initial_cluster(options.initial_cluster);
  if (!members) return {};
  std::vector<std::string> here;
  for (const auto& [name, urls] : *members) {
    if (std::any_of(urls.begin(), urls.end(), [](const config::Url& url) {
          return assembly::is_own_address(url.host());
        }))
      here.push_back(name);
  }
  if (here.size() != 1 || here.front() == options.name) return {};
  return ". According to --initial-cluster, this host belongs to member " + here.front() +
         ", not to " + options.name + ": correct --name, --data-dir and all URLs";
}

}  // namespace raftkit

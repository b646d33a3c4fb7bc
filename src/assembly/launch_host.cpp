#include "raftkit/launch_host.hpp"

#include <algorithm>
#include <atomic>
#include <iterator>

#include "raftkit/shared_log.hpp"

#include "assembly/advertised_urls.hpp"
#include "assembly/data_directory.hpp"
#include "assembly/first_start.hpp"
#include "assembly/host_directory.hpp"
#include "assembly/host_search.hpp"
#include "assembly/own_system_posix.hpp"
#include "assembly/placed_host.hpp"
#include "assembly/startup.hpp"
#include "base/no_throw.hpp"
#include "base/origin.hpp"
#include "base/text/text.hpp"
#include "storage/snapshots/group_directory.hpp"

namespace raftkit {

namespace {

Result<void> refuse_options_of_one_group(const HostLaunchOptions& options) {
  const config::MemberOptions& member = options.member;
  const auto refused = [](const std::string& option, const std::string& remedy) {
    return Error(Errc::invalid_option, option + " cannot be used with a host: " + remedy);
  };
  if (member.force_new_cluster) {
    return refused("--force-new-cluster",
                   "remove it, start the host, and run `raftkit-ctl recover` on it");
  }
  if (!member.initial_backup.empty() && !options.placement) {
    return refused("--initial-backup " + member.initial_backup,
                   "remove it, start the host, and restore each group with `raftkit-ctl restore`");
  }
  if (options.seed && options.placement.value_or(PlacementOptions()).groups == 0) {
    return refused("HostLaunchOptions::seed without PlacementOptions::groups",
                   "set those, or pass ReplicaOptions::seed to start_replica()");
  }
  if (!member.backup_file.empty()) {
    return refused("--backup-file " + member.backup_file,
                   "remove it, and take backups with `raftkit-ctl backup`");
  }
  if (member.witness || !member.initial_witnesses.empty()) {
    return refused(member.witness ? "--witness"
                                  : "--initial-witnesses " + config::join(member.initial_witnesses),
                   "each group has its own witnesses, so remove it, and add them with `raftkit-ctl "
                   "add-witness`");
  }
  if (member.log_storage != config::LogStorageKind::wal)
    return refused("--log-storage leveldb", "its groups share a log, so use --log-storage wal");
  return {};
}

std::string state_directory_of(const config::MemberOptions& member, GroupId group) {
  return storage::group_directory(member.data_dir + "/member/groups", group) + "/state";
}

}  // namespace

/// Performs one launch_host(). The functions are its steps, in their order.
class HostLauncher : assembly::Startup<HostLaunchOptions, HostOptions> {
 public:
  explicit HostLauncher(HostLaunchOptions options, assembly::Surroundings around = {})
      : Startup(std::move(options), std::move(around)) {
    if (options_.transport) opens_peer_port_ = false;
  }

  Result<std::unique_ptr<HostInstance>> run(boost::asio::any_io_executor executor) {
    // A failure before open_directory() leaves the data of a single member as they were.
    auto done = refuse_options_of_one_group(options_);
    if (done && options_.placement) done = check_placement();
    if (done && options_.placement) done = choose_role();
    if (done) done = open_member();
    if (done) done = find_identity();
    if (done) done = choose_settings();
    if (done && options_.placement) done = plan_placement();
    if (done) done = review_withdrawal();
    if (!done) return std::move(done).error();
    auto parts = open_directory();
    if (!parts) return std::move(parts).error();
    auto host = Host::create(std::move(executor), host_options_, *std::move(parts));
    if (!host) return std::move(host).error();
    auto instance = std::make_unique<HostInstance>();
    instance->unsynced_disk_ = std::move(unsynced_disk_);
    instance->disk_ = &disk_;
    instance->log_sink_ = options_.log_sink;
    instance->lock_ = std::move(lock_);
    instance->host_ = *std::move(host);
    instance->member_ = options_.member;
    instance->max_command_bytes_ = options_.max_command_bytes;
    instance->self_ = host_options_.self;
    instance->founding_hosts_ = identity_->founders;
    runtime::GroupManager& manager = runtime::GroupManager::of(*instance->host_);
    if (options_.placement)
      *greeter_ = instance->placement_ = &placement::Placement::attach(manager, std::move(setup_));
    control::Target target = target_of(
        manager.engine(),
        host_options_.self,
        options_.placement ? std::optional(options_.placement->max_disk_use) : std::nullopt);
    target.has_failed = [own = instance->host_.get()] { return own->status().failure.has_value(); };
    target.host = &manager;
    target.cluster = instance->placement_;
    control_->start(target);
    instance->control_ = std::move(control_);
    return instance;
  }

 private:
  /// It needs the completed options.
  assembly::HostDirectory& directory() {
    return directory_ ? *directory_ : directory_.emplace(disk_, options_);
  }

  Result<void> check_placement() const {
    if (options_.state_machine) return options_.placement.value().validate();
    return Error(Errc::invalid_option, "HostLaunchOptions::placement needs `state_machine`");
  }

  /// With --find-hosts, only a host that --initial-cluster names may found.
  Result<void> choose_role() {
    config::MemberOptions& member = options_.member;
    setup_.service = assembly::mark_of(disk_, options_);
    if (member.initial_cluster_token != config::MemberOptions().initial_cluster_token)
      setup_.given_token = setup_.service.token;
    greet_ = [greeter = greeter_] {
      const placement::Placement* attached = *greeter;
      return (attached == nullptr ? placement::Greeting{placement::Greeting::Stage::starting}
                                  : attached->greeting())
          .text();
    };
    addresses_ = assembly::urls_to_ask(member);
    const std::string& given = options_.placement.value().find_hosts;
    if (!given.empty()) {
      const auto urls = config::parse_url_list(given);
      if (!urls) return assembly::in_context("--find-hosts", urls.error());
      const auto founders = config::parse_initial_cluster(member.initial_cluster);
      if (!founders) return assembly::in_context("--initial-cluster", founders.error());
      const bool founds = !assembly::is_cluster_implied(member) && founders->contains(member.name);
      if (!founds && member.initial_join.empty()) member.initial_join = *urls;
    }
    setup_.founds_alone = assembly::founds_alone(member);
    if (!given.empty())
      std::ranges::copy(config::texts(config::parse_url_list(given).value()),
                        std::back_inserter(addresses_));
    return {};
  }

  [[nodiscard]] bool can_ask() const { return options_.placement && !options_.transport; }

  /// Returns the cluster that an empty directory joins, or nothing if it founds one. The ordinary
  /// join says why none answers.
  Result<std::optional<ClusterId>> find_cluster() {
    if (options_.cluster || !can_ask()) return options_.cluster;
    auto found = assembly::find_cluster(
        options_.member, addresses_, setup_.service, *port(), *options_.log_sink);
    if (!found) return found.error();
    setup_.has_listened = found->has_listened;
    setup_.contacts = std::move(found->hosts);
    return found->id;
  }

  /// The cluster may have listed a host that has joined, so a new ID would leave a dead host there.
  /// One of several founders may have joined under a wrong name, while the others wait for it.
  [[nodiscard]] bool is_still_joining(const assembly::Identity& stored) const {
    if (!stored.founders.empty()) return false;
    const bool may_be_awaited = !assembly::is_joining(options_.member) && !setup_.founds_alone;
    const auto found = assembly::find_hosts(addresses_, *port());
    if (found.empty()) return !may_be_awaited;
    return std::ranges::any_of(found, [&](const assembly::FoundHost& each) {
      return each.cluster == stored.cluster &&
             (!may_be_awaited || each.greeting.stage == placement::Greeting::Stage::founded);
    });
  }

  /// Until a host has had a list or a replica, its identity is only a guess.
  Result<void> maybe_forget_identity() {
    if (!identity_ || !identity_->is_host || !can_ask()) return {};
    const auto is_blank = directory().is_blank();
    if (!is_blank) return is_blank.error();
    if (!*is_blank || is_still_joining(*identity_)) return {};
    identity_.reset();
    return disk_.remove_file(path("identity"));
  }

  Result<void> find_identity() {
    config::MemberOptions& member = options_.member;
    const std::string given_token = member.initial_cluster_token;
    member.initial_cluster_token += assembly::token_suffix(disk_, member);
    auto found = directory().examine();
    if (!found) return std::move(found).error();
    identity_ = *std::move(found);
    if (auto kept = maybe_forget_identity(); !kept) return kept;
    is_new_ = !identity_;
    if (is_new_) return plan_identity(given_token);
    log(LogLevel::info,
        "host_restart",
        "restarting a host from its data directory; the --initial options are ignored, except "
        "that --initial-advertise-peer-urls is announced to the other hosts");
    log_ignored_backup(
        "this host has data already, and it only finishes a restore that it has begun. To restore, "
        "use an empty --data-dir");
    return {};
  }

  Result<void> plan_identity(const std::string& given_token) {
    config::MemberOptions& member = options_.member;
    assembly::await_own_names(member, *port(), *options_.log_sink);
    const auto cluster = find_cluster();
    if (!cluster) return cluster.error();
    if (*cluster && !setup_.contacts.empty())
      member.initial_cluster_state = config::ClusterState::existing;
    if (assembly::is_joining(member))
      log_ignored_backup("this host joins a running cluster, which sends it the data");
    auto taken = options_.placement ? assembly::take_cluster_backup(disk_, options_, *port())
                                    : Result<void>();
    if (taken) taken = inherit_from_contacts();
    if (!taken) return taken;
    member.initial_cluster_token = given_token + assembly::token_suffix(disk_, member);
    auto planned = assembly::plan_host(member, *port(), *cluster, *options_.log_sink);
    if (!planned) return std::move(planned).error();
    identity_ = *std::move(planned);
    return {};
  }

  Result<void> inherit_from_contacts() {
    for (const PeerAddress& each : setup_.contacts) {
      if (const auto answer = port()->members(each.peer_urls, std::chrono::seconds(1)))
        return assembly::write_heritage(disk_, options_.member.data_dir, answer->heritage);
    }
    return {};
  }

  void log_ignored_backup(const std::string& why) const {
    if (!options_.member.initial_backup.empty()) {
      log(LogLevel::warn, "seed_ignored", "--initial-backup is ignored, because " + why);
    } else if (options_.seed) {
      log(LogLevel::info, "seed_ignored", "the initial data are ignored, because " + why);
    }
  }

  Result<void> choose_settings() {
    advertised_ = advertised_urls();
    // A group that does not run cannot record a new address, so every restart announces it again.
    announces_move_ = !is_new_ && !advertised_.urls.empty();
    if (advertised_.urls.empty()) advertised_.urls = advertised_.saved();

    NodeOptions limits;
    limits.max_command_bytes = options_.max_command_bytes;
    limits.self = {.id = identity_->member, .store = identity_->store};
    if (auto valid = limits.validate(); !valid) return valid;
    auto tcp = options_.transport ? TransportFactory(options_.transport) : transport(limits);
    if (!tcp) return std::move(tcp).error();
    transport_ = *std::move(tcp);

    host_options_ = identity_and_timing(advertised_.urls);
    std::sort(host_options_.self.peer_urls.begin(), host_options_.self.peer_urls.end());
    if (options_.placement) host_options_.restart_pause = placement::kRestartPause;
    if (auto tuned = tune(host_options_); !tuned) return tuned;
    if (has_own_identity(host_options_)) return host_options_.validate();
    return Error(Errc::invalid_option,
                 "HostLaunchOptions::tune must not change this host's identity (cluster, self.id "
                 "or self.store), which comes from the data directory and the --initial options");
  }

  Result<void> plan_placement() {
    const PlacementOptions& given = options_.placement.value();
    setup_.options = given;
    setup_.heritage = heritage();
    setup_.founding_hosts = given.founders.empty() ? identity_->founders : given.founders;
    setup_.balances_leaders = host_options_.balance_leaders && !host_options_.rank;
    setup_.set_aside = assembly::setting_aside(disk_, options_.member);
    setup_.proven = assembly::proven_part(setup_.service, disk_, *identity_, options_.member);
    if (auto added = assembly::add_identity_files(disk_, options_.member, setup_); !added)
      return added;
    setup_.measure = assembly::measuring(disk_, options_.member);
    assembly::add_held_level(disk_, options_.member, setup_);
    assembly::add_accepted_range(disk_, options_.member, setup_);
    if (given.machine.empty()) setup_.kernel = assembly::boot_id();
    assembly::add_seeds(disk_, options_, setup_);
    if (auto added = assembly::add_cluster_backup(disk_, options_.member, setup_); !added)
      return added;
    if (setup_.balances_leaders) host_options_.balance_leaders = false;
    if (auto planned = can_ask() ? plan_search() : Result<void>(); !planned) return planned;
    if (!is_new_ || !setup_.contacts.empty() || !setup_.founding_hosts.empty())
      return assembly::remember_contacts(disk_, options_.member, is_new_, setup_.contacts);
    return Error(Errc::peer_unreachable,
                 options_.transport
                     ? "a host with a transport of its own needs running hosts in "
                       "PlacementOptions::founders to join"
                     : "no host answers at --initial-join: check the URL, and start again");
  }

  /// A host keeps looking whenever it is out of touch, because all addresses may have changed.
  Result<void> plan_search() {
    if (setup_.contacts.empty() &&
        (is_new_ ? assembly::is_joining(options_.member) : options_.tunnel != nullptr)) {
      const auto found = assembly::find_hosts(addresses_, *port());
      if (const auto fits = placement::JoinPolicy::choose_cluster(found, setup_.service, false);
          is_new_ && !fits)
        return fits.error();
      setup_.contacts = placement::hosts_of(identity_->cluster, found);
    }
    if (around_.port != nullptr) {
      setup_.find_hosts = [urls = addresses_, own = port()] {
        return assembly::find_hosts(urls, *own);
      };
    } else if (!addresses_.empty() && options_.tunnel == nullptr) {
      setup_.find_hosts = assembly::searching(addresses_, port());
    }
    return {};
  }

  Result<void> review_withdrawal() {
    const assembly::Consent consent = consent_to("withdraw-verdict");
    bool& withdraws = options_.member.withdraw_verdict;
    withdraws = consent.holds(withdraws, *options_.log_sink);
    const auto was_marked = assembly::withdraw_replaced_mark(disk_, options_.member);
    if (!was_marked) return was_marked.error();
    if (!withdraws) return {};
    // The operator has meant the mark, and not the verdicts that its replicas may have besides.
    withdraws = !*was_marked;
    return consent.spend();
  }

  Result<HostParts> open_directory() {
    const auto has_data = [this]() -> Result<bool> {
      if (is_new_ || !identity_->is_host) return !is_new_;
      return directory().is_blank().transform(std::logical_not());
    };
    if (auto own = check_program(has_data); !own) return std::move(own).error();
    auto parts = directory().open(*identity_);
    if (!parts) return parts;
    if (auto checked = check_not_alone(*parts->log); !checked) return std::move(checked).error();
    if (auto saved = advertised_.are_new() ? advertised_.save() : Result<void>(); !saved)
      return assembly::in_context("--data-dir " + options_.member.data_dir, saved.error());
    parts->metrics = options_.metrics;
    parts->log_sink = events_;
    parts->transport = transport_;
    if (options_.state_machine) add_factory(*parts);
    if (options_.placement) placement::Placement::prepare(*parts);
    return parts;
  }

  Result<void> check_not_alone(LogStorage& log_store) const {
    auto* shared = dynamic_cast<SharedLog*>(&log_store);
    if (shared == nullptr) return {};
    LogCatalog catalog = shared->catalog();
    std::erase_if(catalog.erased,
                  [](const auto& each) { return each.group == base::kOriginGroup; });
    if (!catalog.erased.empty()) return {};  // Its groups may have moved to other hosts.
    std::vector<GroupId> groups;
    for (const ReplicaId& replica : catalog.stored)
      groups.push_back(replica.group);
    return assembly::check_not_alone(*identity_, options_.member, log_store, groups);
  }

  void add_factory(HostParts& parts) const {
    parts.state_machine = [make = options_.state_machine,
                           member = options_.member,
                           disk = &disk_,
                           sink = options_.log_sink,
                           is_placed = options_.placement.has_value()](GroupId group,
                                                                       bool is_first_start) {
      return make(group,
                  {state_directory_of(member, group),
                   is_first_start,
                   disk,
                   nullptr,
                   sink,
                   is_placed,
                   member.max_repairs > 0});
    };
    parts.tune_group = [tune = options_.tune_group,
                        member = options_.member,
                        withdrawals = std::make_shared<assembly::Withdrawals>(
                            disk_, options_.member, options_.log_sink),
                        limit = options_.max_command_bytes](GroupId group, NodeOptions& node) {
      assembly::apply_group_settings(member, node);
      node.max_command_bytes = limit;
      if (tune) tune(group, node);
      node.withdraw_verdict = withdrawals->holds(group, node.withdraw_verdict);
    };
  }

  assembly::AdvertisedUrls advertised_;
  TransportFactory transport_;
  HostOptions host_options_;
  placement::Setup setup_;
  std::vector<std::string> addresses_;  // all at which the options expect other hosts
  std::optional<assembly::HostDirectory> directory_;
  std::shared_ptr<std::atomic<const placement::Placement*>> greeter_ =
      std::make_shared<std::atomic<const placement::Placement*>>();
};

GroupOptions HostInstance::group_options() const {
  GroupOptions options{.node = host_->node_options()};
  assembly::apply_group_settings(member_, options.node);
  options.node.max_command_bytes = max_command_bytes_;
  return options;
}

StateMachineHome HostInstance::home(GroupId group) const {
  return {state_directory_of(member_, group),
          !host_->is_stored(group),
          disk_,
          nullptr,
          log_sink_,
          placement_ != nullptr,
          member_.max_repairs > 0};
}

Result<std::unique_ptr<HostInstance>> launch_host(boost::asio::any_io_executor executor,
                                                  HostLaunchOptions options) {
  return base::no_throw(Errc::io_error,
                        [&] { return HostLauncher(std::move(options)).run(std::move(executor)); });
}

Result<std::unique_ptr<HostInstance>> assembly::launch_in(Surroundings around,
                                                          boost::asio::any_io_executor executor,
                                                          HostLaunchOptions options) {
  return HostLauncher(std::move(options), std::move(around)).run(std::move(executor));
}

}  // namespace raftkit

#include "raftkit/launch_host.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

#include "assembly/advertised_urls.hpp"
#include "assembly/data_directory.hpp"
#include "assembly/first_start.hpp"
#include "assembly/host_directory.hpp"
#include "assembly/member_settings.hpp"
#include "assembly/peer_port.hpp"
#include "base/no_throw.hpp"
#include "base/text/text.hpp"
#include "storage/snapshots/group_directory.hpp"

namespace raftkit {

namespace {

Result<void> refuse_options_of_one_group(const config::MemberOptions& member) {
  const auto refused = [](const std::string& option, const std::string& remedy) {
    return Error(Errc::invalid_option, option + " cannot be used with a host: " + remedy);
  };
  if (member.force_new_cluster) {
    return refused("--force-new-cluster",
                   "remove it, and start each group that has lost its quorum with "
                   "GroupOptions::force_new_group");
  }
  if (!member.initial_backup.empty()) {
    return refused("--initial-backup " + member.initial_backup,
                   "remove it, and restore each group with GroupOptions::seed");
  }
  if (!member.backup_file.empty()) {
    return refused("--backup-file " + member.backup_file,
                   "remove it, and back up each group with async_backup()");
  }
  if (member.witness || !member.initial_witnesses.empty()) {
    return refused(member.witness ? "--witness"
                                  : "--initial-witnesses " + config::join(member.initial_witnesses),
                   "each group has its own witnesses, so remove it, and set Member::is_witness in "
                   "the GroupOptions of a group");
  }
  if (member.log_storage != config::LogStorageKind::wal)
    return refused("--log-storage leveldb", "its groups share a log, so use --log-storage wal");
  return {};
}

}  // namespace

/// Performs one launch_host(). The functions are its steps, in their order.
class HostLauncher {
 public:
  explicit HostLauncher(HostLaunchOptions options)
      : options_(std::move(options)), instance_(std::make_unique<HostInstance>()) {
    if (!options_.log_sink) options_.log_sink = null_log_sink();
  }

  Result<std::unique_ptr<HostInstance>> run(boost::asio::any_io_executor executor) {
    // A failure before open_directory() leaves the data of a single member as they were.
    for (const auto step : {&HostLauncher::check_options,
                            &HostLauncher::take_directory,
                            &HostLauncher::find_identity,
                            &HostLauncher::choose_settings,
                            &HostLauncher::open_directory}) {
      if (auto done = (this->*step)(); !done) return std::move(done).error();
    }
    auto host = Host::create(std::move(executor), host_options_, std::move(parts_));
    if (!host) return std::move(host).error();
    instance_->host_ = *std::move(host);
    instance_->member_ = options_.member;
    instance_->max_command_bytes_ = options_.max_command_bytes;
    instance_->self_ = host_options_.self;
    instance_->founding_hosts_ = identity_.founders;
    return std::move(instance_);
  }

 private:
  Result<void> check_options() {
    auto done = refuse_options_of_one_group(options_.member);
    if (done) done = assembly::complete_and_validate(options_.member, *options_.log_sink);
    if (done) done = assembly::check_peer_port(options_.member);
    return done;
  }

  Result<void> take_directory() {
    instance_->disk_ = options_.disk != nullptr ? options_.disk : &storage::posix_disk();
    if (options_.member.unsafe_no_fsync) {
      instance_->unsynced_disk_ = storage::make_unsynced_disk(*instance_->disk_);
      instance_->disk_ = instance_->unsynced_disk_.get();
    }
    storage::Disk& disk = *instance_->disk_;
    auto lock = assembly::lock_directory(disk, options_.member.data_dir, *options_.log_sink);
    if (!lock) return std::move(lock).error();
    instance_->lock_ = *std::move(lock);
    directory_.emplace(disk, options_.member, options_.log_sink);
    auto tls = assembly::prepare_peer_tls(options_.member);
    if (!tls) return std::move(tls).error();
    tls_ = *std::move(tls);
    return {};
  }

  Result<void> find_identity() {
    auto found = directory_->examine();
    if (!found) return std::move(found).error();
    is_first_start_ = !found->has_value();
    if (is_first_start_) {
      assembly::await_own_names(options_.member, *options_.log_sink);
      auto planned = assembly::plan_host(options_.member, tls_);
      if (!planned) return std::move(planned).error();
      identity_ = *std::move(planned);
      return {};
    }
    identity_ = **found;
    options_.log_sink->log(
        LogLevel::info,
        "host_restart",
        "restarting a host from its data directory; the --initial options are ignored, except "
        "that --initial-advertise-peer-urls is announced to the other hosts");
    return {};
  }

  Result<void> choose_settings() {
    const config::MemberOptions& member = options_.member;
    advertised_ = {instance_->disk_,
                   directory_->path("advertised"),
                   config::texts(member.initial_advertise_peer_urls)};
    // At a restart, the option's default is not an address that the operator gave.
    const bool is_given =
        is_first_start_ || advertised_.urls != std::vector{std::string(config::kDefaultPeerUrl)};
    if (!is_given) advertised_.urls = advertised_.saved();

    NodeOptions limits;
    limits.max_command_bytes = options_.max_command_bytes;
    transport_ = assembly::transport_settings(member, limits, tls_);
    transport_.program_version = options_.program_version;
    transport_.admit_program = options_.admit_program;
    if (!options_.version_json.empty()) transport_.version_json = options_.version_json;
    // A group that does not run cannot record a new address, so every restart announces it again.
    transport_.announces_move = is_given && !is_first_start_;
    if (auto valid = transport_.validate(); !valid) return valid;

    host_options_.cluster = identity_.cluster;
    host_options_.self = {
        identity_.member, member.name, advertised_.urls, identity_.store, options_.attributes};
    std::sort(host_options_.self.peer_urls.begin(), host_options_.self.peer_urls.end());
    host_options_.heartbeat_interval = std::chrono::milliseconds(member.heartbeat_interval);
    host_options_.election_timeout = std::chrono::milliseconds(member.election_timeout);
    return tune();
  }

  Result<void> tune() {
    const auto tuned = base::no_throw(Errc::invalid_option, [&]() -> Result<void> {
      if (options_.tune) options_.tune(host_options_);
      return {};
    });
    if (!tuned) return assembly::in_context("tune", tuned.error());
    if (host_options_.cluster == identity_.cluster && host_options_.self.id == identity_.member &&
        host_options_.self.store == identity_.store)
      return host_options_.validate();
    return Error(Errc::invalid_option,
                 "HostLaunchOptions::tune must not change this host's identity (cluster, self.id "
                 "or self.store), which comes from the data directory and the --initial options");
  }

  Result<void> open_directory() {
    auto parts = directory_->open(identity_, options_.segment_bytes);
    if (!parts) return std::move(parts).error();
    if (auto saved = advertised_.are_new() ? advertised_.save() : Result<void>(); !saved)
      return assembly::in_context("--data-dir " + options_.member.data_dir, saved.error());
    parts_ = *std::move(parts);
    parts_.metrics = options_.metrics;
    parts_.transport = [settings = transport_,
                        log = options_.log_sink](boost::asio::any_io_executor strand) {
      return make_tcp_transport(std::move(strand), settings, log);
    };
    return {};
  }

  HostLaunchOptions options_;
  std::unique_ptr<HostInstance> instance_;
  std::optional<assembly::HostDirectory> directory_;
  TlsOptions tls_;  // of the peer port
  bool is_first_start_ = false;
  assembly::Identity identity_;
  assembly::AdvertisedUrls advertised_;
  TcpTransportOptions transport_;
  HostOptions host_options_;
  HostParts parts_;  // uses the disk of instance_
};

GroupOptions HostInstance::group_options() const {
  GroupOptions options{.node = host_->node_options()};
  assembly::apply_group_settings(member_, options.node);
  options.node.max_command_bytes = max_command_bytes_;
  return options;
}

StateMachineHome HostInstance::home(GroupId group) const {
  return {storage::group_directory(member_.data_dir + "/member/groups", group) + "/state",
          !host_->is_stored(group),
          disk_};
}

Result<std::unique_ptr<HostInstance>> launch_host(boost::asio::any_io_executor executor,
                                                  HostLaunchOptions options) {
  return HostLauncher(std::move(options)).run(std::move(executor));
}

}  // namespace raftkit

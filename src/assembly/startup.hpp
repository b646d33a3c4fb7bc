// The steps of a start that launch() and launch_host() have in common.
#pragma once

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/config.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/stream.hpp"
#include "raftkit/tcp_transport.hpp"

#include "assembly/advertised_urls.hpp"
#include "assembly/consent.hpp"
#include "assembly/data_directory.hpp"
#include "assembly/identity.hpp"
#include "assembly/listen_probe.hpp"
#include "assembly/program_record.hpp"
#include "assembly/start_port.hpp"
#include "assembly/succession.hpp"
#include "assembly/surroundings.hpp"
#include "base/no_throw.hpp"
#include "base/text/text.hpp"
#include "config/guards.hpp"
#include "control/control.hpp"
#include "control/local_socket.hpp"
#include "transport/tcp/heritage_transport.hpp"

namespace raftkit::assembly {

/// Copies the options that concern elections and snapshots to `node`, but not the timing.
inline void apply_group_settings(const config::MemberOptions& member, NodeOptions& node) {
  node.pre_vote = member.pre_vote;
  node.withdraw_verdict = member.withdraw_verdict;
  node.shorten_first_wait = member.initial_election_tick_advance;
  node.snapshot_count = member.snapshot_count;
  node.retained_entries = member.snapshot_catchup_entries;
  node.promote_learners = false;  // In etcd, the operator promotes learners.
}

/// The base of both launchers, so its disk and lock outlive whatever a failed start has opened.
/// `Settings` is what `Options::tune` changes. Owner: one start.
template <class Options, class Settings>
class Startup {
 protected:
  Startup(Options options, Surroundings around)
      : around_(std::move(around)), options_(std::move(options)), disk_(choose_disk()) {
    if (!options_.log_sink) options_.log_sink = null_log_sink();
    events_ = std::make_shared<control::RecentEvents>(options_.log_sink);
    std::string& name = options_.member.program_name;
    if constexpr (requires { options_.placement; }) {
      if (name.empty() && options_.placement) name = options_.placement->program_name;
    }
    if (name.empty()) name = control::program_name();
  }

  /// Checks the options and the peer port, locks the data directory, and prepares TLS.
  Result<void> open_member() {
    auto done = complete_and_validate();
    if (done && options_.control.notifies_systemd) control_->notify_systemd(options_.log_sink);
    if (done) done = control_->listen(options_.member, options_.log_sink, options_.metrics);
    if (done && opens_peer_port_) done = check_peer_port();
    if (done) done = take_directory();
    return done ? prepare_peer_tls() : done;
  }

  /// Also logs what an operator should know about the options. A command line has passed these
  /// checks already, but options that an application filled in have not. Errors: invalid_option.
  Result<void> complete_and_validate() {
    config::log_notices(*options_.log_sink, config::complete(options_.member));
    if (options_.member.unsafe_no_fsync)
      log(LogLevel::warn,
          "unsafe_no_fsync",
          "fsync is disabled, so no write is durable: if this machine loses power, remove this "
          "member from the cluster, and add it again with an empty --data-dir. Keep the old one "
          "until the member has caught up, in case no other member has the data");
    auto valid = config::validate(options_.member);
    if (valid) make_paths_absolute();
    return valid;
  }

  Result<void> take_directory() {
    auto lock = lock_directory(disk_, options_.member.data_dir, *options_.log_sink);
    if (!lock) return std::move(lock).error();
    lock_ = *std::move(lock);
    return {};
  }

  /// It must come before the state machine is opened.
  Result<void> check_program(const std::function<Result<bool>()>& has_data) {
    auto later = ProgramRecord(disk_, options_.member).review(has_data);
    if (!later) return std::move(later).error();
    on_ready_ = *std::move(later);
    return {};
  }

  /// A restart without the option advertises nothing: its default is no address that was given.
  [[nodiscard]] AdvertisedUrls advertised_urls() const {
    auto urls = config::texts(options_.member.initial_advertise_peer_urls);
    if (!is_new_ && urls == std::vector{std::string(config::kDefaultPeerUrl)}) urls.clear();
    return {&disk_, path("advertised"), std::move(urls)};
  }

  [[nodiscard]] Settings identity_and_timing(const std::vector<std::string>& urls) const {
    const config::MemberOptions& member = options_.member;
    Settings settings;
    settings.cluster = identity_->cluster;
    settings.self = {identity_->member, member.name, urls, identity_->store, options_.attributes};
    settings.heartbeat_interval = std::chrono::milliseconds(member.heartbeat_interval);
    settings.election_timeout = std::chrono::milliseconds(member.election_timeout);
    settings.health.max_repairs = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(member.max_repairs, std::numeric_limits<std::uint32_t>::max()));
    return settings;
  }

  [[nodiscard]] Result<void> tune(Settings& settings) const {
    const auto tuned = base::no_throw(Errc::invalid_option, [&]() -> Result<void> {
      if (options_.tune) options_.tune(settings);
      return {};
    });
    return tuned ? tuned : in_context("tune", tuned.error());
  }

  [[nodiscard]] bool has_own_identity(const Settings& settings) const {
    return settings.cluster == identity_->cluster && settings.self.id == identity_->member &&
           settings.self.store == identity_->store;
  }

  /// Returns a transport that carries everything that a node with the options `node` sends.
  [[nodiscard]] Result<TransportFactory> transport(const NodeOptions& node) const {
    const TcpTransportOptions tcp = tcp_options(node);
    if (auto valid = tcp.validate(); !valid) return std::move(valid).error();
    if (around_.transport)
      return TransportFactory(
          [make = around_.transport, own = heritage()](const auto&) { return make(own); });
    return TransportFactory(
        [tcp, own = heritage(), sink = events_](boost::asio::any_io_executor strand) {
          return transport::make_heritage_transport(std::move(strand), tcp, sink, own);
        });
  }

  /// A recovery that failed before it had drawn the new ID has replaced nothing.
  [[nodiscard]] base::Heritage heritage() const {
    base::Heritage stored = read_heritage(disk_, options_.member.data_dir);
    std::erase_if(stored.predecessors,
                  [this](const auto& each) { return each.cluster == identity_->cluster; });
    return stored;
  }

  [[nodiscard]] TcpTransportOptions tcp_options(const NodeOptions& node) const {
    constexpr std::size_t message_overhead = std::size_t{1} << 20;
    const config::MemberOptions& member = options_.member;
    TcpTransportOptions tcp;
    const std::size_t largest =
        std::max({node.max_command_bytes, node.max_append_bytes, node.max_request_bytes});
    tcp.max_message_bytes = std::max(tcp.max_message_bytes, largest + message_overhead);
    tcp.listen_urls = config::texts(member.listen_peer_urls);
    tcp.tls = tls_;
    tcp.tunnel = options_.tunnel;
    tcp.checks_certificate_hosts = !member.skip_peer_san_verification;
    tcp.dial_timeout = std::chrono::seconds(1) + std::chrono::milliseconds(member.election_timeout);
    tcp.snapshot_bytes_per_second = member.snapshot_bytes_per_second;
    tcp.program_version = options_.program_version;
    tcp.admit_program = options_.admit_program;
    tcp.admin_tool = options_.admin_tool;
    tcp.announces_move = announces_move_;
    if (!options_.version_json.empty()) tcp.version_json = options_.version_json;
    tcp.greet = greet_;
    return tcp;
  }

  [[nodiscard]] control::Target target_of(runtime::Engine& engine,
                                          const Member& self,
                                          std::optional<std::uint32_t> max_disk_use = {}) const {
    const bool uses_tls = opens_peer_port_ || options_.tunnel != nullptr;
    const control::Vitals::Sources sources{&disk_,
                                           uses_tls ? tls_ : TlsOptions(),
                                           self.peer_urls,
                                           options_.program_version,
                                           max_disk_use,
                                           options_.control.watched_tls};
    control::Target target{&engine,
                           self,
                           options_.member.data_dir,
                           options_.control,
                           events_,
                           std::make_shared<control::Vitals>(options_.member, sources)};
    target.on_ready = on_ready_;
    return target;
  }

  [[nodiscard]] Consent consent_to(const char* option) const {
    return {disk_, options_.member.data_dir, option};
  }
  /// It has the TLS files only after open_member().
  [[nodiscard]] std::shared_ptr<StartPort> port() const {
    return around_.port != nullptr ? around_.port : make_tcp_start_port(tcp_options({}));
  }
  [[nodiscard]] std::string member_directory() const {
    return options_.member.data_dir + "/member";
  }
  [[nodiscard]] std::string path(const char* name) const { return member_directory() + "/" + name; }
  void log(LogLevel level, std::string_view event, const std::string& text) const {
    options_.log_sink->log(level, event, text);
  }

  Surroundings around_;  // empty outside a simulation
  Options options_;
  std::unique_ptr<storage::Disk> unsynced_disk_;
  storage::Disk& disk_;
  std::unique_ptr<storage::FileLock> lock_;
  TlsOptions tls_;  // of the peer port
  std::optional<Identity> identity_;
  std::shared_ptr<control::RecentEvents> events_;  // the engine's log sink
  std::shared_ptr<control::Control> control_ = std::make_shared<control::Control>();
  bool is_new_ = false;  // the identity comes from the options, not from stored or seeded data
  bool announces_move_ = false;
  std::function<std::string()> greet_;
  std::function<void()> on_ready_;
  bool opens_peer_port_ = options_.tunnel == nullptr && !around_.transport;

 private:
  /// The program may change its working directory later. Its own disk may have other paths.
  void make_paths_absolute() {
    config::MemberOptions& member = options_.member;
    std::vector<std::string*> paths;
    if (options_.disk == nullptr)
      paths = {&member.data_dir, &member.wal_dir, &member.initial_backup, &member.backup_file};
    for (TlsOptions* tls : {&member.peer_tls.options, &member.status_tls}) {
      paths.insert(paths.end(),
                   {&tls->cert_file,
                    &tls->key_file,
                    &tls->client_cert_file,
                    &tls->client_key_file,
                    &tls->trusted_ca_file,
                    &tls->crl_file});
    }
    for (std::string* path : paths) {
      std::error_code failed;
      std::string whole = std::filesystem::absolute(*path, failed);
      if (!failed && !path->empty()) *path = std::move(whole);
    }
  }

  /// Checks that the listen URLs can be bound and the TLS files can be read. It writes nothing, so
  /// a first start that fails here can be repeated with other options. Errors: address_unavailable
  /// · those of check_guard() and Tls::open().
  [[nodiscard]] Result<void> check_peer_port() const {
    const config::MemberOptions& options = options_.member;
    if (const auto free = probe_listen_urls(config::texts(options.listen_peer_urls)); !free) {
      return Error(free.error().code(),
                   "--listen-peer-urls: " + free.error().message() + note_on_host(options));
    }
    // With the default URL, a member has no peers.
    if (!disk_.exists(path("identity")) &&
        options.listen_peer_urls != config::MemberOptions().listen_peer_urls) {
      // A proxy on this machine may do the TLS of an advertised URL.
      std::vector<config::Url> urls = options.listen_peer_urls;
      std::ranges::copy_if(options.initial_advertise_peer_urls,
                           std::back_inserter(urls),
                           &config::Url::is_encrypted);
      auto guarded =
          config::check_guard(config::PortUse::peers, options.peer_tls, "listen-peer-urls", urls);
      if (!guarded) return guarded;
    }
    if (const auto readable = Tls::open(options.peer_tls.options, null_log_sink()); !readable)
      return in_context("peer TLS", readable.error());
    return {};
  }

  /// With --peer-auto-tls this creates the certificate in the data directory, as etcd does, so the
  /// directory must be locked.
  Result<void> prepare_peer_tls() {
    const config::MemberOptions& options = options_.member;
    tls_ = options.peer_tls.options;
    if (!options.peer_tls.auto_tls || !tls_.cert_file.empty()) return {};
    auto made = with_own_certificate(tls_,
                                     options.data_dir + "/fixtures/peer",
                                     config::hosts(options.listen_peer_urls),
                                     options.self_signed_cert_validity);
    if (!made) return in_context("--peer-auto-tls", made.error());
    tls_ = *std::move(made);
    return {};
  }

  [[nodiscard]] storage::Disk& choose_disk() {
    storage::Disk& disk = options_.disk != nullptr ? *options_.disk : storage::posix_disk();
    if (options_.member.unsafe_no_fsync) unsynced_disk_ = storage::make_unsynced_disk(disk);
    return unsynced_disk_ != nullptr ? *unsynced_disk_ : disk;
  }
};

}  // namespace raftkit::assembly

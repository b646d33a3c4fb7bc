// The options of one member of a cluster: those of etcd that raftkit itself understands.
//
// Tier: extend.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config_cluster.hpp"
#include "raftkit/config_parse.hpp"
#include "raftkit/config_table.hpp"
#include "raftkit/config_tls.hpp"

namespace raftkit::config {

inline constexpr std::string_view kDefaultName = "default";
inline constexpr std::string_view kDefaultPeerUrl = "http://localhost:2380";
inline constexpr std::string_view kDefaultInitialCluster = "default=http://localhost:2380";
inline constexpr std::uint64_t kDefaultSnapshotCount = 100'000;
inline constexpr std::uint64_t kDefaultSnapshotCatchupEntries = 5'000;
inline constexpr std::uint64_t kMinSnapshotBytesPerSecond = 65'536;

enum class ClusterState {
  new_cluster,  ///< "new": all members start together
  existing      ///< this member was added to a running cluster
};

enum class LogStorageKind {
  wal,     ///< the write-ahead log
  leveldb  ///< LevelDB
};

/// The command-line options of a member, with their defaults. `initial_cluster`, its state and
/// token, and `log_storage` apply only while there is no log.
struct MemberOptions {
  std::string config_file;
  std::string name{kDefaultName};
  std::string data_dir;  ///< empty: "<name>.etcd"
  LogStorageKind log_storage = LogStorageKind::wal;
  std::uint64_t snapshot_count = kDefaultSnapshotCount;
  std::uint64_t snapshot_catchup_entries = kDefaultSnapshotCatchupEntries;
  std::uint64_t snapshot_bytes_per_second = 0;  ///< 0: no limit
  /// This option of etcd has no effect, because raftkit keeps one snapshot.
  std::uint64_t max_snapshots = 5;
  std::uint64_t max_wals = 5;  ///< 0: any number
  Milliseconds heartbeat_interval{100};
  Milliseconds election_timeout{1000};
  std::vector<Url> listen_peer_urls = parse_url_list(kDefaultPeerUrl).value();
  std::vector<Url> initial_advertise_peer_urls = parse_url_list(kDefaultPeerUrl).value();
  std::string initial_cluster{kDefaultInitialCluster};
  ClusterState initial_cluster_state = ClusterState::new_cluster;
  std::string initial_cluster_token = "etcd-cluster";
  bool pre_vote = true;
  /// Makes this member the only one of its cluster, for recovery when a quorum is lost for good.
  bool force_new_cluster = false;
  std::string log_level = "info";
  std::vector<std::string> log_outputs = {"default"};
  std::string logger = "capnslog";
  /// The directory of the log. If it is empty, the log is in the data directory.
  std::string wal_dir;
  /// Whether the member campaigns sooner after its start; see NodeOptions::shorten_first_wait.
  bool initial_election_tick_advance = true;
  /// Turns off all syncs, so that a power cut can lose acknowledged writes.
  bool unsafe_no_fsync = false;
  /// The TLS settings of the peer port. Its TLS versions and cipher suites are also meant for the
  /// application's own ports.
  PortTls peer_tls;
  /// Accepts a member's certificate even if it is for other hosts than those of the member's peer
  /// URLs.
  bool skip_peer_san_verification = false;
  /// The lifetime of a generated self-signed certificate, in years.
  std::uint64_t self_signed_cert_validity = 1;
  /// Peer URLs of the running cluster that this member was added to. If there are any,
  /// initial_cluster and initial_cluster_state are not used.
  std::vector<Url> initial_join = {};
  /// The backup that a new cluster starts from. It takes precedence over LaunchOptions::seed.
  std::string initial_backup = {};
  /// The file to which run_until_signal() writes a backup on SIGUSR1.
  std::string backup_file = {};
  /// This member is a witness. It must be the same at every start. launch() then does not call
  /// LaunchOptions::state_machine, and Instance::state_machine() is witness_state_machine().
  bool witness = false;
  /// The names of the witnesses in initial_cluster. All initial members need the same.
  std::vector<std::string> initial_witnesses = {};
  /// How many automatic repairs are allowed within 24 hours; see HealthOptions::max_repairs.
  std::uint64_t max_repairs = 3;
  /// Lets the member take part in spite of a stored verdict; see NodeOptions::withdraw_verdict.
  bool withdraw_verdict = false;
  /// The addresses of the status page, the probes and the metrics. By default there is none.
  std::vector<Url> listen_status_urls = {};
  /// The certificate for the https URLs among `listen_status_urls`. With a trusted CA, clients need
  /// a certificate too.
  TlsOptions status_tls = {};
  /// What complete() has put into `initial_cluster`, because that was not given.
  std::string implied_cluster = {};
  /// The name of the program. A directory with data refuses another name, and so does a placed
  /// cluster at a new host. If it is empty, the name under which the program was called counts.
  std::string program_name = {};

  /// Whole heartbeat intervals in an election timeout, at least 5 if validate() agrees.
  [[nodiscard]] std::uint64_t election_timeout_ticks() const {
    return election_timeout / heartbeat_interval;
  }
};

/// Adds the rows of all members of `options`, and a check that runs complete() and validate(). A
/// parse() that gives a Run therefore leaves options that may be used. `options` must outlive the
/// table and stay in place.
void add_member_options(OptionTable& table, MemberOptions& options);

/// Adds --witness and --initial-witnesses. add_member_options() leaves them out, because the
/// program must be prepared to run without its state machine.
void add_witness_options(OptionTable& table, MemberOptions& options);

/// Fills in what follows from other options, as etcd does, and says so: the data directory and the
/// initial cluster from the name, the counts around snapshots if they are 0.
[[nodiscard]] std::vector<Notice> complete(MemberOptions& options);

/// The rules for every start. Errors: invalid_option, naming option, value and remedy.
[[nodiscard]] Result<void> validate(const MemberOptions& options);

/// Checks the options of a first start. Call it only while there is no log, because afterwards
/// these options may hold anything. Gives the members that --initial-cluster names. With
/// ClusterState::existing their IDs mean nothing, because the running cluster has given others.
/// Host names are compared in any letter case. If this member's URLs differ between
/// --initial-cluster and --initial-advertise-peer-urls, it compares the addresses that `look_up`
/// gives, as etcd and launch() do.
///
/// Errors:
/// - invalid_option: The message names the option, its value and the remedy.
/// - not_supported: member_id() cannot compute an ID.
[[nodiscard]] Result<InitialCluster> validate_bootstrap(const MemberOptions& options,
                                                        const HostLookup& look_up = {});

// For options of an embedder that hold URLs; `option` is the name without dashes.

/// Checks URLs to listen on. Each needs an IP address or "localhost", and a port of its own up to
/// 65535. The scheme must be http, or https with `serves_https`. `option` is the option's name
/// without dashes. Errors: invalid_option.
[[nodiscard]] Result<void> check_listen_urls(std::string_view option,
                                             std::span<const Url> urls,
                                             bool serves_https = false);
/// URLs to listen on, with the name of their option.
struct ListenOption {
  /// The name of the option, without dashes.
  std::string_view name;
  /// The URLs that the option holds.
  std::span<const Url> urls;
  /// Whether the program serves the schemes unix and unixs for this option.
  bool serves_unix = false;
  /// Whether the program can serve plain and encrypted connections at one address.
  bool shares_ports = false;
};
/// Checks the URLs of one option as check_listen_urls() does for a program that serves https.
[[nodiscard]] Result<void> check_listen_option(const ListenOption& option);
/// Checks that no two URLs of `options` need the same port of one address. 0.0.0.0 covers all IPv4
/// addresses, and `[::]` covers all addresses. Errors: invalid_option.
[[nodiscard]] Result<void> check_listeners(std::span<const ListenOption> options);
/// Addresses for others to connect to: any host, but some host. Errors: invalid_option.
[[nodiscard]] Result<void> check_advertise_urls(std::string_view option, std::span<const Url> urls);

}  // namespace raftkit::config
